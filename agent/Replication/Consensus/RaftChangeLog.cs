using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>A Raft group's changes for the deletions of other groups. A place is an index of the log.</summary>
internal sealed class RaftChangeLog(string self, ISiteGroup group, GroupRunner runner) : GroupLog(group)
{
    /// <inheritdoc/>
    /// <remarks>What the service has executed is not left, although its report may wait for a majority.</remarks>
    public override LeftChange? FindLeft(string service, Func<IEnumerable<LeftChange>, LeftChange?> choose) => runner.Read(now =>
    {
        if (now.OpenCount == 0) return null;
        var isHeld = !now.Held.IsEmpty;
        return choose(
            now.OpenBefore(long.MaxValue, service, areDeletions: false).Concat(now.OpenBefore(long.MaxValue, service, areDeletions: true))
                .Where(open => open.Decision == Decision.Accepted && !runner.HasExecuted(open.Id))
                .Select(open => new LeftChange(open.View, runner.Payloads.Find(open.Id), new(0, open.Index), Behind(now, open))
                {
                    IsHeld = isHeld,
                }));
    });

    /// <inheritdoc/>
    public override IReadOnlyList<LogPlace> PlacesOf(IReadOnlyList<OperationView>? changes) => [new(0, runner.Read(_ => runner.Position))];

    /// <inheritdoc/>
    public override bool HasReceived(IReadOnlyList<LogPlace> places) =>
        runner.Read(_ => runner.Position) is var position && places.All(place => place.Number <= position);

    /// <inheritdoc/>
    public override async Task<IReadOnlyList<LogPlace>> AskForEndAsync(string? site, CancellationToken cancellation)
    {
        await (runner.Group ?? throw new IOException("the group is not open yet")).BarrierAsync(cancellation);
        return PlacesOf(null);
    }

    // A retried operation is queued behind later ones. No other is, so a long queue is not searched for each of its operations.
    private long Behind(GroupState now, OperationState operation) => !runner.IsRetried(operation.Id)
        ? operation.Index
        : now.QueueOf(operation.Key).TakeWhile(queued => queued != operation).Where(queued => queued.IsOpenAt(self))
            .Select(static queued => queued.Index).Append(operation.Index).Max();
}
