using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>Holds up the requests that may name a replicant which the table does not have yet, as after a start.</summary>
/// <remarks>
/// The table may be as old as its last checkpoint. First the entries that are known as committed are replayed, and meanwhile every item of
/// a kind that may be shared is held up. Then only the replicants in the rest of the logs are, until a quorum has reported how far those
/// are committed. A request waits for <see cref="Bounds.RecoveryTimeMaxMs"/>, and then gets 503 with <c>Retry-After</c>.
/// </remarks>
internal sealed class TableRecovery(ResourceIndex index, ReplicaGroups groups, ReplicationContext context)
{
    private static readonly TimeSpan Bound = TimeSpan.FromMilliseconds(Bounds.RecoveryTimeMaxMs);

    private Task _replayed = Task.CompletedTask;

    /// <summary>Awaits the replay of the groups that existed before the start.</summary>
    public void Begin()
    {
        var replays = groups.All.Select(runner => runner.Replayed).Where(replay => !replay.IsCompleted).ToArray();
        if (replays.Length == 0) return;
        index.Expected.IsReplaying = true;
        _replayed = ReplayAsync(replays);
    }

    private async Task ReplayAsync(Task[] replays)
    {
        foreach (var replay in replays) await replay;
        index.Expected.IsReplaying = false;
    }

    /// <summary>Waits until it is known whether a path names a replicant.</summary>
    /// <remarks>A read goes on without a quorum, so that a site that is cut off serves what it has.</remarks>
    /// <returns>Null when the request may go on; else the reason, for a person.</returns>
    public async Task<string?> WaitAsync(string service, ReadOnlyMemory<byte> path, bool isRead)
    {
        try
        {
            await _replayed.OrCancelled(Bound, context.Time, context.Closing);
            if (index.ExpectedAt(service, path.Span) is not { } expected || groups.Find(expected.Group) is not { } runner) return null;
            var waitMs = context.TimeoutMs(Bounds.RecoveryTimeMaxMs, 6, runner.Founding.Sites);
            if (expected.Undecided is { } create)
                return Awaits(expected, service, path.Span, isRead) ? await WhyUndecidedAsync(runner, create, expected, waitMs) : null;

            var reason = await runner.WhyNotRecoveredAsync(TimeSpan.FromMilliseconds(waitMs));

            // If the service knows the replica by another id than the path has, it would respond that the resource does not exist.
            var goesOn = isRead && (!expected.HasAnotherId || index.Find(service, path.Span) is not null);
            return goesOn || reason is null
                ? null
                : $"a create from just before this agent started is not confirmed yet: {reason}";
        }
        catch (TimeoutException)
        {
            return "this agent has just started, and is still applying earlier changes";
        }
        catch (OperationCanceledException)
        {
            return "the agent is stopping";
        }
    }

    // A client may hear that this site has the replica before this site's table has its id. A read by the meta-id would then get 404,
    // while the group orders a change by it behind the create anyway.
    private bool Awaits(Expectation create, string service, ReadOnlySpan<byte> path, bool isRead) =>
        create is { IsFollowed: true, HasAnotherId: true }
            ? isRead && index.Find(service, path)?.Record?.LocalIds.ContainsKey(context.Site) != true
            : !isRead;

    private async Task<string?> WhyUndecidedAsync(GroupRunner runner, OperationId create, Expectation expected, int waitMs)
    {
        using var deadline = context.DeadlineIn(waitMs, context.Closing);
        await runner.WaitAsync(create, state => IsRecorded(state) || IsInDoubt(state), deadline.Token).IgnoringErrors();
        return runner.Read(state => !state.TryFind(create, out var found) || IsRecorded(found) ? null
            : IsInDoubt(found) ? $"the resource's create is in doubt. Resolve operation {create}, "
                + "or use the scope 'here' for this site's resource"
            : $"operation {create} may have created the resource here, and is not {(expected.IsFollowed ? "recorded" : "decided")} yet. "
                + "Run 'cheops operations' to see why");

        bool IsRecorded(OperationState state) => UndecidedCreates.IsRecorded(state, context.Site, expected.IsFollowed);

        bool IsInDoubt(OperationState state) => state.StepAt(context.Site) == SiteStep.InDoubt;
    }
}
