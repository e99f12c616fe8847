using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.Moves;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>Acts when the sites of a group stop allowing each other to write, and when they allow it again.</summary>
/// <remarks>
/// A pair stays as it is, since no third site has to go on. Of more sites, one that is barred leaves the roster, which Raft's host sees
/// to. One that is refused a single service stays, and that service's replicants move to a group without it.
/// A barred site and the witness may still accept changes until one of them hears of the bar. The barring site gets those when the bar
/// ends, and one that would overwrite its own lone change fails there. A site is readmitted by itself only if an agent of the group was
/// running when the bar ended.
/// </remarks>
internal sealed class Narrowings
{
    private readonly GroupRunnerParts _parts;
    private readonly Mover _mover;
    private readonly SiteReturns _returns;
    private readonly WorkQueue<GroupId> _moves;
    private readonly WorkQueue<GroupId> _returning;

    // When each site of a group was last seen barred. A restart forgets those that are allowed again by then.
    private readonly Dictionary<string, long> _barredAt = [];
    private HashSet<string> _seen = [];

    public Narrowings(GroupRunnerParts parts, Mover mover, SiteReturns returns)
    {
        (_parts, _mover, _returns) = (parts, mover, returns);
        var backoff = new Backoff(Bounds.HeartbeatMs, Bounds.FollowPauseMaxMs);
        _moves = parts.Shared.Context.NewQueue<GroupId>(MoveAsync, backoff);
        _returning = parts.Shared.Context.NewQueue<GroupId>(TakeBackAsync, backoff);
    }

    private IMesh Mesh => _parts.Shared.Context.Mesh;

    public void Tick()
    {
        if (_seen.Count + _barredAt.Count > 0 || Mesh.IsNarrowed()) Look();
        _moves.Tick();
        _returning.Tick();
    }

    private void Look()
    {
        var (seen, isNew) = (new HashSet<string>(StringComparer.Ordinal), false);
        var services = Mesh.Sites.First(static site => site.IsSelf).Services;
        foreach (var runner in _parts.Groups.Where(runner => runner.Founding.Sites.Contains(_parts.Site)))
        {
            var (id, sites, members) = (runner.Founding.Id, runner.Founding.Sites, runner.Replicas.Members);
            foreach (var service in services.Keys)
            {
                if (WhyNotTogether(runner, service) is not { } reason) continue;
                isNew |= Note($"{id} {reason}");

                // The other sites get a moment to tell their operators, since they forget what has moved away.
                if (Note($"{id} {service} {string.Join(' ', SitesFor(runner, service))}")) _moves.Add(id, 3 * Bounds.HeartbeatMs / 2);
            }

            foreach (var site in sites.Length > 2 ? sites : []) WatchBar(id, site, members);
        }

        _seen = seen;
        if (isNew) Report();

        bool Note(string fact) => seen.Add(fact) && !_seen.Contains(fact);
    }

    // The removal that a bar has begun may come just before the bar's end, or after it. No tick then sees both at once.
    private void WatchBar(GroupId id, string site, ImmutableArray<string> members)
    {
        var (key, isOut) = ($"{id} {site}", !members.Contains(site));
        if (_parts.Groups.IsInMesh(site) && Mesh.WhyNotAmong(null, site, members) is not null)
        {
            _barredAt[key] = _parts.Time.GetTimestamp();
        }
        else if (_barredAt.TryGetValue(key, out var at)
            && (isOut || _parts.Time.GetElapsedTime(at).TotalMilliseconds > Bounds.SiteRemovalTimeMaxMs))
        {
            _barredAt.Remove(key);
            if (isOut) _returning.Add(id);
        }
    }

    // A site that has left the mesh matches no rule, and is nobody's concern.
    private string? WhyNotTogether(GroupRunner runner, string service) =>
        Mesh.WhyNotTogether(service, runner.Founding.Sites.RemoveAll(site => !_parts.Groups.IsInMesh(site)));

    private void Report()
    {
        var affected = _parts.Index.Store.FindAll(record => record.LocalIds.ContainsKey(_parts.Site) && ReasonOf(record) is not null);
        foreach (var same in affected.GroupBy(record => ReasonOf(record) ?? "").Where(static same => same.Key.Length > 0))
        {
            var named = string.Join(", ", same.Take(Bounds.NarrowedNamesMax).Select(static record => record.Key.DisplayPath()));
            _parts.Events.Publish(new ReplicantsCutOff(same.Key, same.Count(), named));
        }

        string? ReasonOf(ReplicantRecord record) =>
            _parts.Groups.Find(record.Group) is { } runner ? WhyNotTogether(runner, record.Key.Service) : null;
    }

    // The sites to which a service's replicants move; empty when this site's own setting is no reason for a move.
    private ImmutableArray<string> SitesFor(GroupRunner runner, string service)
    {
        var members = runner.Replicas.Members;
        if (members.Length < 3 || !members.Contains(_parts.Site) || Mesh.WhyNotTogether(null, members) is not null) return [];
        return members.All(site => Mesh.GrantTo(site).Of(service) == Access.Write) ? [] : Mesh.Together(service, members);
    }

    private async Task<WorkResult> MoveAsync(GroupId id)
    {
        var (runner, result) = (_parts.Groups.Find(id)!, WorkResult.Done);
        foreach (var record in _parts.Index.Store.FindAll(record => record.Group == id && !SitesFor(runner, record.Key.Service).IsEmpty))
        {
            var to = SitesFor(runner, record.Key.Service);
            if (to.IsEmpty || runner.Read(state => state.LastMarkOf(record.Key)) is { Kind: MoveMarkKind.Closed }) continue;
            try
            {
                using var deadline = _parts.Shared.Context.GroupDeadlineIn(Bounds.OperationWaitMaxMs, _parts.Closing);
                await _mover.MoveAsync(record, to, MoveOptions.None, reader: null, deadline.Token);
            }
            catch (Exception e) when (e is CommandException or GroupException)
            {
                // A group's error would be the same for all that follow.
                if (result == WorkResult.Done) _parts.Events.Publish(new MoveWaiting(record.Key, to, e.Message));
                result = WorkResult.Retry;
                if (e is GroupException) break;
            }
        }

        return result;
    }

    // One site is enough, and two would take the lead from each other.
    private async Task<WorkResult> TakeBackAsync(GroupId id)
    {
        var runner = _parts.Groups.Find(id)!;
        var first = runner.Replicas.Members.FirstOrDefault(site => !_parts.Shared.Silent.IsSilent(site));
        if (first != _parts.Site || !runner.Replicas.Members.Contains(_parts.Site)) return WorkResult.Done;
        foreach (var (site, _) in await _returns.ReadmitAsync(runner, _parts.Closing))
        {
            if (_parts.Groups.IsInMesh(site) && _returns.WhyNotAllowed(runner, site) is null) return WorkResult.Retry;
        }

        return WorkResult.Done;
    }
}
