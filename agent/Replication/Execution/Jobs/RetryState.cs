using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>What the attempts of one operation at this site pass on to each other.</summary>
/// <param name="startedAt">The timestamp at which the first attempt was due.</param>
/// <param name="mayBeExecuted">Whether an earlier run may have executed the operation.</param>
internal sealed class RetryState(long startedAt, bool mayBeExecuted)
{
    /// <summary>Longest backoff between two reads that check whether a service has finished an operation that it accepted.</summary>
    private const int ReadinessPauseMaxMs = 2_000;

    private static readonly Backoff AfterFailure = new(Bounds.FollowPauseMinMs, Bounds.FollowPauseMaxMs);
    private static readonly Backoff UntilReady = new(Bounds.FollowPauseMinMs, ReadinessPauseMaxMs);

    private long? _refusedAt;
    private int _pauseMs;
    private bool _isReported;

    public long StartedAt { get; private set; } = startedAt;

    /// <summary>Whether the service may have executed the operation. The next attempt then resolves that first.</summary>
    public bool MayBeExecuted { get; set; } = mayBeExecuted;

    /// <summary>Whether a deciding site has gone on after an attempt that settled nothing.</summary>
    public bool IsSecondTry { get; set; }

    /// <summary>The resources that had a create's natural key before it was first sent; null when that is not known.</summary>
    public IReadOnlyCollection<string>? Namesakes { get; set; }

    /// <summary>The replica as the deciding site has read it before a first request that may have been executed; else null.</summary>
    public BufferedResponse? Unchanged { get; set; }

    /// <summary>Whether preferred values are left out, since the service has refused them.</summary>
    public bool DropsPreferences { get; set; }

    /// <summary>Whether the deciding service itself has responded with a success, which no read had to show.</summary>
    public bool HasSucceeded { get; set; }

    /// <summary>Whether a create has found an equal resource that this site had before.</summary>
    public bool HasFoundOwn { get; set; }

    /// <summary>The paths at which the site had a resource before a POST; with false, those that could not be read.</summary>
    public ImmutableDictionary<string, bool> Held { get; set; } = ImmutableDictionary<string, bool>.Empty;

    /// <summary>Whether the service has refused the request without the client's <c>If-Match</c> or <c>If-None-Match</c>.</summary>
    public bool IsTagDemanded { get; set; }

    /// <summary>Whether the service has reported, since it began to refuse, that it has loaded its users' roles.</summary>
    public bool KnowsRoles { get; set; }

    /// <summary>The outcome of a request that the service has accepted and not finished; null for none.</summary>
    public ExecutionOutcome? Accepted { get; set; }

    /// <summary>Whether a person should hear of this retry: of the first one, and of each one after the longest pause.</summary>
    public bool ShouldReport()
    {
        var isFirst = !_isReported;
        _isReported = true;
        return isFirst || _pauseMs == Bounds.FollowPauseMaxMs;
    }

    public int NextPauseMs() => _pauseMs = (Accepted is null ? AfterFailure : UntilReady).After(_pauseMs);

    /// <summary>Notes that no attempt was due yet, since the operation waits for a run. Its pauses then stay short.</summary>
    public void NoteAwaitedRun(long now) => (StartedAt, _pauseMs) = (now, Math.Min(_pauseMs, Bounds.RunPauseMaxMs / 2));

    /// <summary>Notes a refusal, and returns the timestamp of the first in an unbroken row.</summary>
    public long NoteRefusal(long now) => _refusedAt ??= now;

    /// <summary>Breaks a row of refusals: the service was unreachable, or could not judge the request.</summary>
    public void ResetRefusals() => (_refusedAt, KnowsRoles) = (null, false);
}
