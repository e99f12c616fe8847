namespace Cheops.Agent.Health;

/// <summary>The events by which a site's replicas have stopped following: a removal, a new machine, and a restriction.</summary>
internal static class LeftOutEvents
{
    public static IEnumerable<SiteEvent> In(Vitals now) =>
        now.Replication.LeftOut.Where(static one => one.Why != Exclusion.Restricting).DistinctBy(static one => (one.Site, one.Why))
            .OrderBy(static one => one.Why).Select(one => Of(now, one));

    private static SiteEvent Of(Vitals now, LeftOutVitals left)
    {
        var (site, repair) = (left.Site, AlertRules.RepairOf(left.Site));
        var drop = $"'cheops replicants remove-site PATH {site}";
        return left.Why switch
        {
            Exclusion.OutOfMesh => new(
                SiteEvent.Removed, site, $"{site} was removed, or has left the mesh of its replicants' other sites", "no change passes")
            {
                Advice = $"To return, run 'cheops invite {site}' at a site of the mesh, join with that line here, and run '{repair}'. "
                    + "To serve alone, restart the agent. If it is another site that is gone, run 'cheops sites remove SITE'.",
                Commands = ["cheops join --help"],
                Explains = Explains,
            },
            Exclusion.Restricted => new(SiteEvent.Restricted, site, $"{site} is restricted, so its replicas get no changes", left.Reason)
            {
                Advice = $"Change that setting and reload the agent there, then run '{repair}'. "
                    + $"Or make each replica this site's own, with {drop} --keep-replica'.",
                Commands = ["cheops replicants"],
                Explains = Explains,
            },
            Exclusion.Replaced => new(
                SiteEvent.Replaced, site, $"{site} is back without its data, as after a replaced machine", "it lacks its replicas")
            {
                Advice = $"Run the repair at any site, before clients write at {site}. It copies the replicas to {site}.",
                Commands = [repair],
                Explains = Explains,
            },
            _ => new(SiteEvent.Removed, site, $"{site} was removed, and is not back in its groups", "its replicas get no changes")
            {
                Advice = $"Run the repair at any site. It takes {site} back, and brings it what it has missed. "
                    + $"To drop {site} for good, run {drop}' for each replicant.",
                Commands = [repair],
                Explains = Explains,
            },
        };

        bool Explains(Alert alert) => (alert.Is(Gauges.LeftOut, site) && alert.Reading[Gauges.State] == left.State)
            || alert.Is(Gauges.Differing, site) || (site == now.Site && FollowsHere(now, alert));
    }

    // What this site has accepted reaches nobody. A group that has not left it out has an outage for a reason of its own.
    private static bool FollowsHere(Vitals now, Alert alert) => alert.Is(Gauges.UnavailableGroups)
        ? now.Replication.Groups.All(group => group.Outage.Length == 0 || IsLeftOutOf(now, group))
        : alert.Is(Gauges.LagSeconds) && now.Replication.Groups.All(group => IsLeftOutOf(now, group));

    private static bool IsLeftOutOf(Vitals now, GroupVitals group) =>
        now.Replication.LeftOut.Any(one => one.Site == now.Site && one.Group == group.Name);
}
