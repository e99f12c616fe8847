using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;
using Microsoft.Extensions.Logging;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Joins the mesh with CHEOPS_JOIN, for images that carry their invitation: what needs no other site is served meanwhile.
/// </summary>
/// <remarks>Nobody is there to try again, so only a failure that <see cref="JoinException.IsFinal"/> ends the attempts.</remarks>
internal sealed partial class JoinAtStart : IAsyncDisposable
{
    /// <summary>After how long the first attempt counts as failing. One with a stopped inviter takes most of a minute.</summary>
    private const int FirstAttemptQuietMs = 5_000;

    private static readonly Backoff Pauses = new(1_000, 32_000);

    private readonly Members _members;
    private readonly Func<string, bool> _isUp;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly long _begun;
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _running;
    private volatile string? _failure;

    /// <summary>Begins.</summary>
    /// <param name="line">The invitation.</param>
    /// <param name="members">This site as a member.</param>
    /// <param name="isUp">Whether another site is up.</param>
    /// <param name="log">Told why it is not in.</param>
    /// <param name="time">The clock.</param>
    public JoinAtStart(JoinLine line, Members members, Func<string, bool> isUp, ILogger log, TimeProvider time)
    {
        (Line, _members, _isUp, _log, _time, _begun) = (line, members, isUp, log, time, time.GetTimestamp());
        _running = Task.Run(RunAsync);
    }

    public JoinLine Line { get; }

    /// <summary>Why this site is not in; empty during the first seconds, and once it is.</summary>
    public string Failure =>
        _failure ?? (_time.GetElapsedTime(_begun).TotalMilliseconds > FirstAttemptQuietMs ? $"{Line.Inviter} has not responded yet" : "");

    // A person may have joined with another line. Or the settings have kept one that its inviter has long forgotten.
    private bool IsLinked => Line.All.Any(one => _members.State?.Other(one.Inviter) is not null && _isUp(one.Inviter));

    private async Task RunAsync()
    {
        for (var pauseMs = Pauses.MinMs; !await AttemptAsync(); pauseMs = Pauses.After(pauseMs))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), _time, _ending.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!_ending.IsCancellationRequested && !IsLinked) continue;
            _failure = "";
            return;
        }
    }

    // False when another attempt may succeed.
    private async Task<bool> AttemptAsync()
    {
        try
        {
            await _members.JoinAsync(Line, [], _ending.Token);
            _failure = "";
            return true;
        }
        catch (JoinException e) when (e is { IsFinal: true, IsOfSettings: false })
        {
            NotJoined(_log, _failure = e.Message);
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Also what is not foreseen: it would end the attempts in silence.
            var failure = $"{e.Message} (the agent retries)";
            if (failure != _failure && !_ending.IsCancellationRequested) NotJoinedYet(_log, e.Message);
            _failure = failure;
            return false;
        }
    }

    /// <summary>Ends the attempts.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _running;
        _ending.Dispose();
    }

    [LoggerMessage(EventId = 31, EventName = "NotJoined", Level = LogLevel.Error,
        Message = "this site cannot join with CHEOPS_JOIN: {Reason}")]
    private static partial void NotJoined(ILogger log, string reason);

    [LoggerMessage(EventId = 32, EventName = "NotJoinedYet", Level = LogLevel.Warning,
        Message = "this site has not joined yet, and retries CHEOPS_JOIN: {Reason}")]
    private static partial void NotJoinedYet(ILogger log, string reason);
}
