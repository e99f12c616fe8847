using Cheops.Proto;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>
/// Ends a world at rest, whatever its faults have done to the baselines. Equal replicas must have no finding. Then somebody changes one
/// past its agent: all sites must name that site and no other, and a repair must bring the value back.
/// </summary>
internal sealed class DriftTrial(World world, Stores stores, StoreOperator person, Action<long> pass)
{
    private const string Field = "a";
    private const int VerdictMs = 15_000;

    /// <returns>Whether the world had a replica to change.</returns>
    public bool Run()
    {
        var equal = stores.Plan.Items.Where(item => person.Paths.ContainsKey(item.Name) && IsEqual(item)).ToList();
        if (equal.Any(item => FindingsOn(item).Any())) pass(Bounds.SamplePauseMs + VerdictMs);
        foreach (var item in equal)
        {
            foreach (var finding in FindingsOn(item)) world.Violate("no false alarm", $"{item.Name}: {finding}");
        }

        var chance = world.ChanceFor("drift");
        var candidates = equal.FindAll(item => !FindingsOn(item).Any() && item.Sites.Count > 1 && ValueAt(item, item.Sites[0]) is not null
            && person.Look(item).All(static site => site.IsListed));
        if (candidates.Count == 0) return false;
        var changed = candidates[chance.Next(candidates.Count)];
        Try(changed, changed.Sites[chance.Next(changed.Sites.Count)], changed.Sites[chance.Next(changed.Sites.Count)]);
        return true;
    }

    private void Try(Item item, string site, string repairedAt)
    {
        var value = ValueAt(item, site);
        world.Tell(site, item.Name, $"somebody changes {item.Name} past the agent");
        stores[site].Tamper(item.Name, Field, "past the agent");
        pass(Bounds.SamplePauseMs + VerdictMs);
        var told = FindingsOn(item).ToList();
        if (!told.SequenceEqual(item.Sites.Select(at => $"{at} says that {site} is wrong")))
            world.Violate("the site that is named is the wrong one", $"{item.Name} was changed at {site}: {string.Join("; ", told)}");

        person.Mend(repairedAt, item.Name, site);
        pass(VerdictMs);
        if (item.Sites.Any(at => ValueAt(item, at) != value) || FindingsOn(item).Any())
        {
            var left = item.Sites.Select(at => $"{at} has {ValueAt(item, at)}").Concat(FindingsOn(item));
            world.Violate("a repair goes towards the acknowledged state", $"{item.Name} had {value}: {string.Join("; ", left)}");
        }
    }

    private string? ValueAt(Item item, string site) => stores[site].FieldsOf(item.Name).GetValueOrDefault(Field);

    private bool IsEqual(Item item) => item.Sites.All(site => stores[site].CountOf(item.Name) == stores[item.Sites[0]].CountOf(item.Name)
        && stores[site].CountOf(item.Name) <= 1
        && stores[site].FieldsOf(item.Name).ToHashSet().SetEquals(stores[item.Sites[0]].FieldsOf(item.Name)));

    private IEnumerable<string> FindingsOn(Item item) =>
        from at in item.Sites
        from finding in world.SiteNamed(at).Replication!.Vitals.Read().Findings
        where finding.Path == person.Paths[item.Name]
        select $"{at} says that {finding.Site} {(finding.IsWrong ? "is wrong" : $"differs in {finding.Fields}")}";
}
