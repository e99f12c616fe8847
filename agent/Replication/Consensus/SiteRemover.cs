using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>Removes sites that will not come back from all groups.</summary>
/// <remarks>
/// A removal first changes each group's Raft roster. The leader then records a <see cref="RemovedEntry"/>, which ends every step that is
/// open at the site, and has another site decide what the site was to decide. The link proves who asks, each group's members decide, and
/// a member that still hears the site refuses. An invited site is marked as removed in the mesh first, so a member that hears of the mark
/// only later removes it by itself.
/// </remarks>
internal sealed class SiteRemover
{
    private readonly ReplicationContext _context;
    private readonly ReplicaGroups _groups;
    private readonly Func<IEnumerable<string>> _goneSites;
    private readonly WorkQueue<string> _queue;
    private int _ticks;

    public SiteRemover(ReplicationContext context, ReplicaGroups groups, Func<IEnumerable<string>> goneSites)
    {
        (_context, _groups, _goneSites) = (context, groups, goneSites);
        _queue = context.NewQueue<string>(RemoveGoneAsync);
    }

    /// <summary>The other sites of the mesh and of this site's groups, and those that were removed from the mesh before.</summary>
    public ImmutableArray<string> Removable =>
    [
        .. _context.Mesh.Sites.Select(site => site.Name)
            .Concat(_groups.SelectMany(runner => runner.Founding.Voters))
            .Concat(_goneSites())
            .Where(name => name != _context.Site)
            .Distinct()
            .Order(StringComparer.Ordinal),
    ];

    /// <summary>Removes a site from this site's groups, and has each linked site that is up do the same.</summary>
    /// <param name="site">The site.</param>
    /// <param name="evenIfUp">Whether other sites are to remove it although they hear it.</param>
    public async Task<SiteRemovalReport> RemoveAsync(string site, bool evenIfUp)
    {
        using var deadline = _context.GroupDeadlineIn(Bounds.SiteRemovalTimeMaxMs);
        var removals = (await _groups.Host.Result.RemoveSiteAsync(site, deadline.Token)).ToList();

        // An idle site has no link now. It belongs to a mesh of invited sites, all of which hear of the removal by gossip.
        var asked = _context.Mesh.Sites.Where(other => !other.IsSelf && !other.IsIdle && other.Name != site);
        var unreachable = await RemoveAtAsync(asked, site, evenIfUp, removals);
        foreach (var runner in _groups) await TryRecordAsync(runner);

        // A group is done if any one of its members could decide the removal.
        var groups = removals
            .GroupBy(removal => string.Join('&', removal.Sites), (_, attempts) => attempts.MinBy(removal => !removal.IsDone)!)
            .OrderBy(removal => string.Join('&', removal.Sites), StringComparer.Ordinal);
        return new SiteRemovalReport([.. groups.Select(removal => new GroupRemoval(removal.Sites, removal.Reason))], unreachable);
    }

    /// <summary>Has the other members remove this site while it is still up, so that they get the entries that only it has.</summary>
    /// <returns>The groups that do not let it go, and why; empty when all did.</returns>
    public async Task<string> LeaveAsync()
    {
        var (self, mesh) = (_context.Site, _context.Mesh);
        var own = _groups.Where(runner => !runner.Group!.Removed.Contains(self)).Select(runner => runner.Group!.Founding).ToArray();
        var others = own.SelectMany(founding => founding.Voters).Where(name => name != self).ToHashSet();
        await mesh.ReachAllAsync(others);

        var removals = new List<SiteRemoval>();
        var unreachable = (await RemoveAtAsync(mesh.Sites.Where(site => others.Contains(site.Name)), self, evenIfUp: true, removals))
            .ToDictionary(failure => failure.Site, failure => failure.Reason);
        return string.Join(
            "; ",
            from founding in own
            let reason = WhyNotLeft(founding)
            where reason.Length > 0
            select $"{string.Join(" & ", founding.Sites)}: {reason}");

        string WhyNotLeft(GroupFounding founding)
        {
            if (removals.Where(removal => removal.Sites.SequenceEqual(founding.Sites)).MinBy(removal => !removal.IsDone) is { } reported)
                return reported.Reason;

            // A response may leave out a group that is done, so one response is enough. A member that is shut out cannot be asked.
            string[] members = [.. founding.Voters.Where(name => name != self && mesh.WhyNotAmong(null, name, [self]) is null)];
            return members.All(name => unreachable.ContainsKey(name) || !mesh.Sites.Any(site => site.Name == name))
                ? string.Join(", ", members.Select(name => unreachable.GetValueOrDefault(name, $"{name} is down")))
                : "";
        }
    }

    /// <summary>Takes the sites that have left the mesh out of this site's groups, also when this site hears of that late.</summary>
    public void Tick()
    {
        if (++_ticks % Bounds.GoneSitesTicks != 0) return;
        _queue.Sync(_goneSites().Where(site =>
            _groups.Any(runner => runner.Group!.Founding.Voters.Contains(site) && !runner.Group.Removed.Contains(site))));
        _queue.Tick();
    }

    /// <summary>Records a group's removed sites in its log. If that fails, the next leader's tick repeats it.</summary>
    public async Task TryRecordAsync(GroupRunner runner)
    {
        // A group that cannot commit would keep the other groups waiting.
        if (runner.Group!.Status.Problem.Length > 0) return;
        try
        {
            await runner.Proposer.RecordRemovedAsync(_context.Closing);
        }
        catch (GroupException e)
        {
            _context.Events.Publish(new RemovalNotRecorded(runner.Founding.Sites, e.Message));
        }
    }

    private async Task<WorkResult> RemoveGoneAsync(string site)
    {
        using var deadline = _context.GroupDeadlineIn(Bounds.SiteRemovalTimeMaxMs);
        await _groups.Host.Result.RemoveGoneAsync(site, deadline.Token);
        return WorkResult.Done;
    }

    // Asks the sites concurrently, and returns those that did not respond.
    private async Task<ImmutableArray<(string Site, string Reason)>> RemoveAtAsync(
        IEnumerable<SiteStatus> asked, string site, bool evenIfUp, List<SiteRemoval> removals)
    {
        var results = await Task.WhenAll(asked.Select(async other =>
        {
            if (other.State is not (SiteState.Up or SiteState.Draining))
                return (other.Name, Reason: $"{other.Name} is down");
            try
            {
                var reported = await _groups.Host.Result.RemoveSiteAtAsync(other.Name, site, evenIfUp, _context.Closing);
                lock (removals) removals.AddRange(reported);
                return (other.Name, Reason: "");
            }
            catch (GroupException e)
            {
                return (other.Name, Reason: e.Message);
            }
        }));
        return [.. results.Where(result => result.Reason.Length > 0)];
    }
}
