using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Triggers;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>Puts this site's findings and other sites' reports together, for the status. It asks no service and no other site.</summary>
internal sealed class FindingsReader(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, SiteChecking checking, DriftTriggers triggers)
{
    /// <summary>Most findings that the metrics name.</summary>
    private const int NamedMax = 100;

    /// <summary>Adds what is known of the members' replicas and alerts to the vitals.</summary>
    /// <param name="vitals">The other vitals of replication.</param>
    /// <param name="members">The members of this site's groups. A removed site that has a finding is added.</param>
    public ReplicationVitals AddTo(ReplicationVitals vitals, Dictionary<string, MemberVitals> members)
    {
        var (tally, all) = (index.Notes.Tally, checking.Reports.OfOthers);
        var reports = all.Where(one => members.ContainsKey(one.Key)).ToList();
        foreach (var site in tally.Counts().Where(one => Counts(one.Group, one.Site)).GroupBy(static one => one.Site))
            MemberOf(site.Key).Differing = site.Sum(static one => one.Count);

        // Several sites hold the same finding, so the largest count stands.
        foreach (var (site, count) in reports.SelectMany(static one => one.Value.Counts))
        {
            if (members.ContainsKey(site) || context.IsUp(site)) MemberOf(site).Differing = Math.Max(MemberOf(site).Differing, count);
        }

        foreach (var (site, report) in reports) (members[site].Unchecked, members[site].Alerts) = (report.Unchecked, report.Alerts);
        members.GetValueOrDefault(context.Site)?.Unchecked = tally.Unchecked;
        var findings = from one in tally.Examples().Concat(reports.SelectMany(static one => one.Value.Findings))
            .DistinctBy(static one => one.Key)
                       from site in one.Finding.Sites
                       where members.GetValueOrDefault(site)?.Differing > 0
                       select Describe(one, site);
        return vitals with { Findings = [.. findings.Take(NamedMax)], Sweep = SweepOf(tally), Unreachable = UnreachableIn(all) };

        MemberVitals MemberOf(string site) => members.GetValueOrDefault(site) ?? (members[site] = new(site));
    }

    // A site that was removed counts again once it is back in the mesh: only a command brings it its replicas.
    private bool Counts(GroupId id, string site) => groups.Find(id) is { } group && group.RemainingSites.Contains(context.Site)
        && (group.RemainingSites.Contains(site) || context.IsUp(site));

    private FindingVitals Describe(NamedFinding named, string site)
    {
        var (key, finding) = (named.Key, named.Finding.HasCulprit ? named.Finding.Among(one => one == site)! : named.Finding);
        var advice = index.Find(key) is { } record ? UnwritableParts.AdviceOn(context.ResourceOf(record), finding) : null;
        return new(site, key.Service, key.DisplayPath(), finding.Missing.Contains(site) ? "" : finding.Fields, finding.IsDrift)
        {
            Text = finding.Describe(),
            Advice = advice,
            Commands = advice is null
                ? finding.CommandsFor(key)
                : [Shell.Command("cheops replicants check", key.DisplayPath(), "-s", key.Service)],
            IsUndone = site == context.Site && checking.Automatic.IsUndone(key),
            BehindAt = groups.Find(named.Group)?.BacklogOf(key).Failed.FirstOrDefault(Lapses.IsBehind)?.Origin ?? "",
        };
    }

    private SweepVitals SweepOf(NoteTally tally)
    {
        var rounds = checking.Sweep.Rounds.Where(static round => (round.LastCount ?? round.Count) > 0).ToList();
        return new()
        {
            Swept = rounds.Sum(static round => round.LastCount ?? round.Count),
            RoundEndedAt = rounds.Count > 0 && rounds.TrueForAll(static round => round.LastCount is not null)
                ? rounds.Min(static round => round.EndedAt)
                : null,
            RoundTime = rounds.Select(round => triggers.RoundOf(round.Service, round.LastCount ?? round.Count, ReplicaSweep.BatchSize))
                .DefaultIfEmpty().Max(),
            Unchecked = tally.Unchecked,
            NeedingCredential = tally.NeedingCredential,
        };
    }

    private List<(string Site, string Neighbour)> UnreachableIn(IReadOnlyDictionary<string, HealthReport> reports) =>
    [
        .. reports.Where(one => context.IsUp(one.Key))
            .SelectMany(static one => one.Value.Unreachable.Select(site => (Site: site, Neighbour: one.Key)))
            .Where(one => context.Mesh.Sites.Named(one.Site) is { IsIdle: true }).DistinctBy(static one => one.Site),
    ];
}
