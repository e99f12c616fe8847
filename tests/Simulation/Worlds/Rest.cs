using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>Looks whether a world has come to rest, and what it holds then; <see cref="RestJudge"/> judges it.</summary>
internal static class Rest
{
    /// <summary>Whether every site hears the others, has applied what its groups have, and has nothing left to do.</summary>
    public static bool IsIn(World world, IReadOnlyCollection<Site> sites)
    {
        if (!sites.All(site => site.Replication is not null && site.Hears(sites) && Vaults.OpenMergesAt(site) is [])) return false;
        if (sites.Any(static site => site.Disk.SeemsFull)) return false;
        var groups = sites.SelectMany(site => site.Replication!.Groups).ToLookup(runner => runner.Founding.Id);
        return groups.All(group => RestJudge.IsAtRest([.. group.Select(ProgressOf)])) && world.Groups.AreRostersSettled;
    }

    private static GroupProgress ProgressOf(GroupRunner runner)
    {
        var status = runner.Group!.Status;

        // A replicant that waits for an earlier group is released with the next tick.
        return runner.Read(
            state => new GroupProgress(status.LastIndex, status.AppliedIndex, state.OpenCount, state.Moving.Count() + state.Held.Length));
    }

    /// <summary>Writes into the history what the sites hold, and tells what is wrong beyond what a history shows.</summary>
    public static void Judge(World world, IReadOnlyCollection<Site> sites, double waited)
    {
        if (!IsIn(world, sites))
        {
            var open = string.Join("; ", sites.SelectMany(WhatIsOpen).Concat(sites.SelectMany(HowGroupsStand)));
            world.Violate("comes to rest", $"{waited:0} s after everything was healed: {open}");
        }

        var standing = world.Scenario.HasChanges ? new Standing(world, sites) : null;
        standing?.Settle();
        standing?.Judge();

        // What was given up is owed to no site, and may have run only where the log has said so.
        foreach (var (name, unverified) in new GroupLogs(world.Groups.Logs).GivenUp)
        {
            if (world.History.SitesOf(name) is null) continue;
            if (world.History.ToldOf(name) != Told.Nothing)
                world.Violate("told the truth", $"{name} was given up, and its client was sure");
            world.History.OnCounted(name, [], unverified.Union(world.Places.Lost));
            if (standing is null) CountRepairs(world.History, name, unverified);
        }

        foreach (var thing in world.History.Asked.Select(asked => asked.Replicant).Distinct())
        {
            var asked = world.History.Asked.First(asked => asked.Replicant == thing).Sites;
            var scope = standing?.SitesOf(thing, asked) ?? asked;
            foreach (var site in sites.Where(site => scope.Contains(site.Name)))
            {
                var held = site.Service.Of(thing).Select(one => one.Thing.Value).ToArray();
                world.History.OnRest(site.Name, thing, held.Length == 0 ? null : string.Join(" | ", held));
            }
        }

        foreach (var site in sites.Where(site => site.Replication is not null)) JudgeIds(world, site, sites);
    }

    // A deletion that was given up may have run. That site gets the later changes with the copy that a person's repair makes.
    private static void CountRepairs(History history, string givenUp, HashSet<string> unverified)
    {
        var replicant = history.Asked.First(asked => asked.Id == givenUp).Replicant;
        foreach (var copy in history.Copied.Where(one => one.Replicant == replicant && unverified.Contains(one.Site)).ToList())
        {
            if (history.Asked.FirstOrDefault(asked => asked.Id == copy.Operation) is { } shown)
                history.OnCounted(shown.Id, shown.Sites.Except([copy.Site]), shown.MayBeAt.Append(copy.Site));
        }
    }

    private static IEnumerable<string> HowGroupsStand(Site site) =>
        from member in site.Host?.Groups ?? []
        let status = member.Status
        select $"{site.Name} in {string.Join(" & ", member.Founding.Voters)}: generation {status.Generation}, term {status.Term}, "
            + $"applied {status.AppliedIndex}, committed {status.CommitIndex} of {status.LastIndex} {status.Problem}";

    private static IEnumerable<string> WhatIsOpen(Site site)
    {
        if (site.Replication is not { } replicator) return [$"{site.Name} is not up"];
        if (Vaults.OpenMergesAt(site) is [var merged, ..]) return [$"{site.Name}: {merged.Method} {merged.Target}, {merged.Describe()}"];
        return replicator.Groups.SelectMany(runner => runner.Read(state =>
            state.Moving.Select(move => $"{site.Name} (applied {runner.AppliedIndex}): {move.Key} moves from "
                + $"{string.Join(" & ", move.From)} to {string.Join(" & ", move.To)}: {replicator.Mover.WhyWaiting(runner, move)}")
                .Concat(state.Open.Select(one => $"{site.Name} (applied {runner.AppliedIndex}): {one.Id} {one.View.Method} "
                    + $"{one.View.Target}, decision {one.Decision?.ToString() ?? "none"} by {one.Decider}, {one.View.Describe()}"
                    + (runner.WhyWaiting(one) is { } why ? $", waits: {why}" : "")))
                .ToArray()));
    }

    // What a site's table says of a replicant.
    private static void JudgeIds(World world, Site site, IReadOnlyCollection<Site> sites)
    {
        site.Replication!.Index.Visit(record =>
        {
            if (record.Key.Service != World.Service) return true;
            var replicant = $"{record.Key.Collection}/{record.Key.MetaId}";
            var ids = record.LocalIds.Select(id => world.Places.Lost.Contains(id.Key)
                ? new KnownId(id.Key, id.Value, null, IsLost: true)
                : new KnownId(id.Key, id.Value, sites.First(one => one.Name == id.Key).Service.Find(record.Key.Collection, id.Value)?.Key,
                    IsLost: false)).ToArray();
            if (ids.FirstOrDefault(id => id.Site == site.Name && !id.IsLost) is { } own)
                world.History.OnMapped(own.Site, replicant, $"{record.Key.Collection}/{own.LocalId}");
            if (RestJudge.JudgeIds(site.Name, record.Key.ToString(), ids) is { } lie) world.Violate("ids tell the truth", lie);
            return true;
        });
    }
}
