using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Thefts;
using Cheops.Agent.Transport;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Hosting;

/// <summary>Connects the removal of stolen sites to the membership, the fleets and the groups.</summary>
internal sealed class AgentThefts
{
    private readonly AgentReplication _replication;

    public AgentThefts(
        AgentMembership membership, AgentReplication replication, IMesh mesh, NamedPeers named, Deadlines deadlines, TimeProvider time)
    {
        _replication = replication;
        var parts = new TheftParts
        {
            Members = membership.Members,
            Trust = membership.Trust,
            Labels = membership.Labels,
            Mesh = mesh,
            Fleets = () => replication.Opened?.Fleets.Commands,
            Unproven = () => named.Taken.Select(static peer => peer.Site),
            SharedWith = SharedWith,
            RemoveFromGroups = RemoveFromGroupsAsync,
            Deadlines = deadlines,
            Time = time,
        };
        Calls = new(parts);
        var command = new Lazy<TheftCommand>(() => new(parts, Calls));
        Api = new(parts.Site, () => command.Value);
    }

    public TheftCalls Calls { get; }

    public TheftsApi Api { get; }

    private List<string> SharedWith(IReadOnlyCollection<string> sites)
    {
        var shared = new List<string>();
        if (_replication.Opened is not { } opened) return shared;

        // A group goes on naming a removed site, which a record may not.
        var groups = opened.Status.Groups().Where(group => group.Sites.Any(sites.Contains)).Select(static group => group.Id).ToHashSet();
        opened.Index.Visit(record =>
        {
            if (groups.Contains(record.Group)) shared.Add($"{record.Key.Service} {record.Key.DisplayPath()}");
            return true;
        });
        return shared;
    }

    private async Task<SiteRemovalResponse> RemoveFromGroupsAsync(string site, bool isForGood)
    {
        try
        {
            var report = _replication.Opened is { } opened
                ? await opened.Administration.RemoveSiteAsync(site, evenIfUp: true)
                : new SiteRemovalReport([], []);
            return GroupInfos.OfRemoval(site, report, isForGood);
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException)
        {
            throw new IOException($"the groups of {site} have not decided yet: {e.Message}", e);
        }
    }
}
