using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Watches;

/// <summary>An informer of several sites, while lines are cut, things come and go, and sites forget what has changed.</summary>
[InSimulatedTime]
public sealed class InformerTests
{
    private const string Pods = "/api/v1/namespaces/default/pods";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    [Fact]
    public async Task It_believes_nothing_gone_that_is_there_and_has_all_in_the_end() =>
        await Task.WhenAll(Enumerable.Range(1, 6).Select(seed => RunAsync(new Random(seed), seed)));

    private static async Task RunAsync(Random chance, int seed)
    {
        await using var sites = new SimulatedSites(Names);
        var clusters = Names.Select(name => sites.StartKubernetes(name)).ToArray();
        foreach (var cluster in clusters.Index()) cluster.Item.Add($"{Pods}/stays-{cluster.Index}");
        var informer =
            new Informer(query => sites.WithTimeAsync(sites["Site1"].AskAsync("kube", "GET", Pods + query, "Scope: everywhere\r\n")));
        var deleted = new HashSet<string>();
        for (var round = 0; round < 14; round++)
        {
            var at = chance.Next(Names.Length);
            if (chance.Next(3) == 0 && at > 0 && !sites.Down.Remove(Names[at])) sites.Down.Add(Names[at]);
            var compacts = chance.Next(5) == 0;
            clusters[at].Add($"{Pods}/new-{round}");
            if (compacts) clusters[at].Compact();
            clusters[at].Patch($"{Pods}/stays-{at}", $$$"""{"spec":{"round":{{{round}}}}}""");
            if (chance.Next(2) == 0
                && clusters[at].NamesIn(Pods).LastOrDefault(name => name.StartsWith("new", StringComparison.Ordinal)) is { } gone)
            {
                clusters[at].Remove($"{Pods}/{gone}");
                deleted.Add(gone);
            }

            await informer.StepAsync();
            Assert.All(informer.Gone, name =>
                Assert.True(deleted.Contains(name), $"seed {seed}: {name} is there, and was told to be gone"));
        }

        sites.Down.Clear();
        var all = clusters.SelectMany(cluster => cluster.NamesIn(Pods)).Order(StringComparer.Ordinal).ToArray();
        for (var round = 0; round < 12
            && !informer.Store.Keys.Order(StringComparer.Ordinal).SequenceEqual(all); round++) await informer.StepAsync();
        var stored = informer.Store.Keys.Order(StringComparer.Ordinal).ToArray();
        Assert.True(stored.SequenceEqual(all), $"seed {seed}: it has {string.Join(' ', stored)}, and there are {string.Join(' ', all)}");
    }
}
