using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>An operator's view of the groups of <c>&amp;~</c>.</summary>
internal sealed class MergeAdministration(MergeProtocol protocol) : IGroupAdministration
{
    public IEnumerable<string> Members => protocol.All.SelectMany(static group => group.RemainingSites);

    public ImmutableArray<string> RemovableSites => [];

    public ImmutableArray<GroupView> DescribeGroups() =>
    [
        .. protocol.All.Select(static group => new GroupView(group.Id, group.Sites)
        {
            OpenOperations = group.Open(static _ => true).Length,
            DivergedOperations = group.Diverged().Length,
            Problem = group.Store.Problem?.Message ?? group.Peers.Select(static peer => peer.Problem).FirstOrDefault(text => text != "", ""),
        }),
    ];

    public ImmutableArray<MoveView> DescribeMoves(GroupId group) => [];

    public Task LeadAsync(GroupId group, string site, CancellationToken cancellation) =>
        throw new CommandException(409, "a group of '&~' has no leader");

    public bool IsLeaving(GroupId group, ReplicantKey key) => false;

    public Task MoveAsync(ReplicantRecord record, ImmutableArray<string> to, MoveOptions options, CancellationToken cancellation) =>
        throw new CommandException(501, "a replicant of '&~' keeps its sites");

    public Task<bool> CancelMoveAsync(MoveView move, CancellationToken cancellation) => Task.FromResult(false);

    public Task<SiteRemovalReport> RemoveSiteAsync(string site, bool evenIfUp) => Task.FromResult(new SiteRemovalReport([], []));

    public Task<string> LeaveAsync() => Task.FromResult("");
}
