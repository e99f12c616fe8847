using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Moves;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>An operator's view of the groups of <c>&amp;~</c>, the commands on their membership, and their side of handovers.</summary>
internal sealed class MergeAdministration(string self, MergeProtocol protocol, RosterCalls rosters) : IGroupAdministration
{
    public IEnumerable<string> Members => protocol.All.SelectMany(static group =>
        group.Store.Read(() => group.RemainingSites.RemoveAll(site => group.Routes.To(site) is not null)));

    public ImmutableArray<string> RemovableSites => [.. protocol.All.SelectMany(group => group.Sites.Remove(self))];

    public ImmutableArray<GroupView> DescribeGroups() =>
    [
        .. protocol.All.Select(group => new GroupView(group.Id, group.Sites)
        {
            Operator = Operation.Mergeable,
            OpenOperations = group.Open(static _ => true).Length,
            DivergedOperations = group.Diverged().Length,
            Outage = group.Store.Problem?.Message ?? (group.Roster.IsOut(self) ? group.Roster.Problem! : ""),
            Unsealed = group.MembersLacking(PeerFeature.Sealing),
            IsRemoved = group.Roster.IsOut(self),
            Problem = group.Store.Problem?.Message ?? group.Roster.Problem ?? group.Partners.DescribeCut()
                ?? group.Peers.Select(static peer => peer.Problem).FirstOrDefault(static text => text.Length > 0, ""),
        }),
    ];

    public Task LeadAsync(GroupId group, string site, CancellationToken cancellation) =>
        throw new CommandException(409, "a group of '&~' has no leader");

    public Task<SiteRemovalReport> RemoveSiteAsync(string site, bool evenIfUp) => rosters.RemoveAsync(site, evenIfUp);

    public async Task<string> LeaveAsync()
    {
        var refusals = await Task.WhenAll(protocol.All.Select(static group => group.Roster.LeaveAsync()));
        return string.Join("; ", refusals.Where(static refusal => refusal.Length > 0));
    }

    public string? StateOf(Handover handover)
    {
        var group = protocol.FindGroup(handover.Source)!;
        RequireLinked(group);
        lock (group.Store.Gate)
        {
            foreach (var peer in group.Peers) peer.Hasten();
            return RecordHandovers.StateOf(group.Store, handover);
        }
    }

    public void RequireRoom(Handover handover) => RequireLinked(protocol.Open(handover.To));

    public Task TakeAsync(Handover handover, ReplicantRecord record, ImmutableArray<Operation> copies, CancellationToken cancellation) =>
        protocol.Open(handover.To).AdoptAsync(record, copies, cancellation);

    public bool HasTaken(Handover handover)
    {
        if (protocol.FindGroup(handover.Target)?.Store is not { } store) return false;
        lock (store.Gate) return RecordHandovers.HasTaken(store, handover);
    }

    public Task GiveUpAsync(Handover handover, CancellationToken cancellation) =>
        protocol.FindGroup(handover.Source)!.GiveUpAsync(handover, cancellation);

    private static void RequireLinked(MergeGroup group)
    {
        if ((group.Roster.Problem ?? group.Partners.DescribeCut()) is { } reason) throw new CommandException(409, reason);
    }
}
