using Cheops.Proto;
using NATS.Client.Core;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Answers a newcomer's questions.</summary>
/// <param name="door">Where it came (<see cref="MeshDoor.Id"/>): the account that it is in proves it.</param>
/// <param name="what">What it asks, a word.</param>
/// <param name="question">What came with it.</param>
/// <param name="isShared">Whether others at the door may take the response for theirs, as agents up to 0.3.0 do.</param>
internal delegate Task<ReadOnlyMemory<byte>> NewcomerHandler(string door, string what, ReadOnlyMemory<byte> question, bool isShared);

/// <summary>Where a newcomer asks (<see cref="LeafCall"/>): in an account that only the holders of one invitation enter.</summary>
internal sealed class NewcomerDoor : IAsyncDisposable
{
    private readonly NatsConnection _connection;
    private readonly string _door;
    private readonly NewcomerHandler _answer;
    private readonly CancellationTokenSource _closing = new();
    private readonly Task _running;
    private NatsSubscription? _subscription;

    /// <summary>Opens it.</summary>
    /// <param name="door">Its id.</param>
    /// <param name="signIn">How to sign in now.</param>
    /// <param name="answer">Answers.</param>
    public NewcomerDoor(string door, Func<NatsSignIn> signIn, NewcomerHandler answer)
    {
        (_door, _answer) = (door, answer);
        _connection = new NatsConnection(signIn().Options($"cheops door {door}"))
        {
            OnConnectingAsync = _ => ValueTask.FromResult((new Uri(signIn().Url).Host, new Uri(signIn().Url).Port)),
        };
        _running = OpenAsync();
    }

    private async Task OpenAsync()
    {
        while (!_closing.IsCancellationRequested)
        {
            try
            {
                await _connection.ConnectAsync();
                _subscription = new NatsSubscription(_connection, "ask.*.*", (subject, noResponders, payload) =>
                {
                    var words = subject.Split('.');
                    _ = AnswerAsync(words[1], words[2], payload.ToArray());
                });
                await _connection.AddSubAsync(_subscription, _closing.Token);
                return;
            }
            catch (Exception e) when (e is NatsException or OperationCanceledException or ObjectDisposedException or IOException)
            {
                await Task.Delay(Bounds.NatsRestartPauseMinMs);
            }
        }
    }

    private async Task AnswerAsync(string what, string token, ReadOnlyMemory<byte> question)
    {
        // Not on the thread that reads from the server.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            var response = await _answer(_door, what, question, isShared: token.All(char.IsAsciiDigit));
            await _connection.PublishAsync($"answer.{token}", response, cancellationToken: _closing.Token);
        }
        catch (Exception e) when (e is NatsException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            // The newcomer gets no answer, and asks again.
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await _running;
        await _connection.DisposeAsync();
        _closing.Dispose();
    }
}
