using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>The logs of this site's groups and fleets, and the questions by which it finds out what it lacks of them.</summary>
/// <remarks>All deletions share one question for each log, so a backlog of them asks no more than a single one.</remarks>
internal sealed class ChangeLogs(ReplicationContext context, GroupRegistry groups)
{
    /// <summary>For how long after a start with data this site may lack changes that it has missed while it was off.</summary>
    private const int StartMs = 10_000;

    /// <summary>For how long after a start a site that seems down may only be unheard.</summary>
    private const int LinkingMs = 3 * Bounds.HeartbeatMs;

    private readonly Lock _gate = new();
    private readonly Dictionary<GroupId, CatchUp> _catchUps = [];
    private readonly Dictionary<(GroupId Log, string Site), Question> _questions = [];
    private Func<IEnumerable<IChangeLog>>? _fleets;
    private long? _resumedAt;

    private sealed record CatchUp(long BegunUnixMs, Task Ended);

    private sealed record Question(long AskedAt, Task<IReadOnlyList<LogPlace>?> End);

    /// <summary>False while the agent starts. A protocol resumes its operations before the others have read their logs.</summary>
    public bool AreOpen => _fleets is not null;

    /// <summary>Whether the agent has just started with the data of an earlier run.</summary>
    public bool HasJustResumed => HasResumedWithin(StartMs);

    public void Open(Func<IEnumerable<IChangeLog>> fleets, bool hasData) =>
        (_resumedAt, _fleets) = (hasData ? context.Time.GetTimestamp() : null, fleets);

    /// <summary>The logs that this site executes, but for one.</summary>
    public IEnumerable<IChangeLog> Beside(GroupId own) =>
        groups.All.Select(static group => group.Log).OfType<IChangeLog>().Concat(_fleets?.Invoke() ?? [])
            .Where(log => log.Id != own && log.Reaches(context.Site));

    /// <summary>Finds a log, also that of a group which is not ready yet.</summary>
    public IChangeLog? Find(GroupId id) => groups.Find(id)?.Log ?? _fleets?.Invoke().FirstOrDefault(log => log.Id == id);

    /// <summary>Completes when this site has fetched a log, at the earliest at some time, or has tried for long enough.</summary>
    public Task CatchUpAsync(IChangeLog log, long afterUnixMs)
    {
        lock (_gate)
        {
            if (_catchUps.GetValueOrDefault(log.Id) is not { } known || known.BegunUnixMs < afterUnixMs)
                _catchUps[log.Id] = known = new(context.Time.GetUtcNow().ToUnixTimeMilliseconds(), RunCatchUpAsync(log));
            return known.Ended;
        }
    }

    /// <summary>Where a site has said that a log ends, if it was asked after a timestamp. Else it is asked, and this is null.</summary>
    public IReadOnlyList<LogPlace>? EndAt(IChangeLog log, string site, long askedAfter)
    {
        lock (_gate)
        {
            var known = _questions.GetValueOrDefault((log.Id, site));
            if (known is { End.IsCompleted: false }) return null;
            if (known is { End: { IsCompletedSuccessfully: true, Result: { } end } } && known.AskedAt >= askedAfter) return end;
            if (known is null || context.Time.GetElapsedTime(known.AskedAt).TotalMilliseconds >= Bounds.RunPauseMaxMs)
                _questions[(log.Id, site)] = new(context.Time.GetTimestamp(), TryAskAsync(log, site));
            return null;
        }
    }

    // Nothing says that the log has any change for the deletion, so a log that does not respond holds it only for a while.
    private async Task RunCatchUpAsync(IChangeLog log)
    {
        await Scheduling.Yield();
        using var deadline = context.DeadlineIn(Bounds.FollowPauseMaxMs, context.Closing);
        var end = (IReadOnlyList<LogPlace>?)null;
        while (!deadline.Token.IsCancellationRequested && (HasResumedWithin(LinkingMs) || IsAnyOtherUp(log)))
        {
            end ??= await TryAskAsync(log, null);
            if (end is not null && log.HasReceived(end)) return;
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), context.Time, deadline.Token).IgnoringErrors();
        }
    }

    private bool HasResumedWithin(int ms) => _resumedAt is { } at && context.Time.GetElapsedTime(at).TotalMilliseconds < ms;

    private bool IsAnyOtherUp(IChangeLog log) =>
        context.Mesh.Sites.Any(site => site is { IsSelf: false, State: SiteState.Up } && log.Reaches(site.Name));

    private async Task<IReadOnlyList<LogPlace>?> TryAskAsync(IChangeLog log, string? site)
    {
        await Scheduling.Yield();
        try
        {
            using var deadline = context.GroupDeadlineIn(Bounds.FollowFreshMs, context.Closing);
            return await log.AskForEndAsync(site, deadline.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or TimeoutException)
        {
            return null;
        }
    }
}
