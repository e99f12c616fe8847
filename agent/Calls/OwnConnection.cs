using Cheops.Agent.Interception;
using Cheops.Proto;

namespace Cheops.Agent.Calls;

/// <summary>The one connection that a <see cref="SignedInClient"/> has with a service.</summary>
internal sealed class OwnConnection(UpstreamPool pool, bool asFrontProxy) : IForClient, IConnectionKeeper
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _turn;
    private UpstreamConnection? _quiet;
    private bool _ended;

    /// <summary>The connection that a client has with a service.</summary>
    public static OwnConnection Of(SignedInClient client, UpstreamPool pool, bool asFrontProxy) =>
        client.Own(one => one.IsOf(pool, asFrontProxy), () => new OwnConnection(pool, asFrontProxy));

    private bool IsOf(UpstreamPool other, bool otherAsFrontProxy) => other == pool && otherAsFrontProxy == asFrontProxy;

    /// <summary>
    /// Waits until the request before is over here too: of one that came from another site its client may know earlier. Then the
    /// turn is this request's, until <see cref="Keep"/> or <see cref="Leave"/>.
    /// </summary>
    public async Task EnterAsync(CancellationToken cancellation)
    {
        while (!TryEnter(out var before)) await before.OrCancelled(cancellation);
    }

    /// <summary>Takes the turn if nobody has it.</summary>
    /// <param name="before">Completes when whoever has it has ended it.</param>
    public bool TryEnter(out Task before)
    {
        lock (_gate)
        {
            before = _turn?.Task ?? Task.CompletedTask;
            if (_turn is not null) return false;
            _turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return true;
        }
    }

    /// <summary>Takes the connection; null when there is none that may carry another request.</summary>
    public UpstreamConnection? Take(long nowMs)
    {
        UpstreamConnection? taken;
        lock (_gate)
        {
            taken = _quiet;
            _quiet = null;
            if (taken is null) return null;
            taken.Keeper = null;
        }

        if (!taken.HasInput && !taken.Life.IsOver(nowMs)) return taken;
        _ = taken.CloseAsync();
        return null;
    }

    /// <summary>Takes a connection back that has fallen quiet; ends the turn.</summary>
    public void Keep(UpstreamConnection connection)
    {
        bool kept;
        lock (_gate)
        {
            kept = !_ended && !connection.HasInput;
            if (kept)
            {
                connection.Keeper = this;
                _quiet = connection;
            }
        }

        if (!kept) _ = connection.CloseAsync();
        Leave();
    }

    /// <summary>Ends the turn without a connection.</summary>
    public void Leave()
    {
        TaskCompletionSource? turn;
        lock (_gate)
        {
            turn = _turn;
            _turn = null;
        }

        turn?.SetResult();
    }

    void IConnectionKeeper.Drop(UpstreamConnection connection)
    {
        lock (_gate)
        {
            if (_quiet != connection) return;
            _quiet = null;
        }

        _ = connection.CloseAsync();
    }

    /// <summary>Keeps no connection from now on.</summary>
    public void End()
    {
        UpstreamConnection? quiet;
        lock (_gate)
        {
            _ended = true;
            quiet = _quiet;
            _quiet = null;
        }

        if (quiet is not null) _ = quiet.CloseAsync();
    }
}
