using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Handovers;

/// <summary>The administration of all protocols as one. A protocol without moves of its own gets handovers.</summary>
internal sealed class SiteAdministration(GroupRegistry groups, HandoverGate gate, HandoverRequests handovers) : IGroupMoves
{
    /// <inheritdoc cref="IGroupAdministration.Members"/>
    public IEnumerable<string> Members => All.SelectMany(static one => one.Members);

    /// <inheritdoc cref="IGroupAdministration.RemovableSites"/>
    public ImmutableArray<string> RemovableSites =>
        [.. All.SelectMany(static one => one.RemovableSites).Distinct().Order(StringComparer.Ordinal)];

    private IEnumerable<IGroupAdministration> All => groups.Protocols.Select(static protocol => protocol.Administration);

    /// <inheritdoc cref="IGroupAdministration.DescribeGroups"/>
    public IEnumerable<GroupView> DescribeGroups() =>
        groups.Unreadable.All.Concat(All.SelectMany(static one => one.DescribeGroups())).DistinctBy(static group => group.Id);

    /// <inheritdoc cref="IGroupAdministration.LeadAsync"/>
    public Task LeadAsync(GroupId group, string site, CancellationToken cancellation) => Of(group)!.LeadAsync(group, site, cancellation);

    /// <inheritdoc/>
    public ImmutableArray<MoveView> DescribeMoves(GroupId group) =>
        [.. Of(group)?.Moves?.DescribeMoves(group) ?? [], .. handovers.Describe(group)];

    /// <inheritdoc/>
    public bool IsLeaving(GroupId group, ReplicantKey key) => gate.Find(key) is not null || Of(group)?.Moves?.IsLeaving(group, key) == true;

    /// <inheritdoc/>
    public Task MoveAsync(
        ReplicantRecord record, ImmutableArray<string> to, MoveOptions options, Operation? reader, CancellationToken cancellation) =>
        Of(record.Group)?.Moves?.MoveAsync(record, to, options, reader, cancellation)
        ?? handovers.RunAsync(record, to, record.Operator, options, cancellation);

    /// <inheritdoc/>
    public Task<bool> CancelMoveAsync(MoveView move, CancellationToken cancellation) =>
        gate.Find(move.Key) is { } open && open.Handover.Id == move.Id
            ? handovers.CancelAsync(open)
            : Of(move.Group)?.Moves?.CancelMoveAsync(move, cancellation) ?? Task.FromResult(false);

    /// <inheritdoc cref="IGroupAdministration.RemoveSiteAsync"/>
    public async Task<SiteRemovalReport> RemoveSiteAsync(string site, bool evenIfUp)
    {
        var all = new SiteRemovalReport([], []);
        foreach (var one in All)
        {
            var report = await one.RemoveSiteAsync(site, evenIfUp);
            all = new(all.Groups.AddRange(report.Groups), all.Unreachable.IsEmpty ? report.Unreachable : all.Unreachable);
        }

        return all;
    }

    /// <inheritdoc cref="IGroupAdministration.LeaveAsync"/>
    public async Task<string> LeaveAsync()
    {
        var refusals = new List<string>();
        foreach (var one in All)
        {
            if (await one.LeaveAsync() is { Length: > 0 } refusal) refusals.Add(refusal);
        }

        return string.Join("; ", refusals);
    }

    private IGroupAdministration? Of(GroupId group) =>
        groups.Protocols.FirstOrDefault(protocol => protocol.Find(group) is not null)?.Administration;
}
