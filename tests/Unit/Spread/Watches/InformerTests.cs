using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Watches;

/// <summary>An informer of several sites, while lines are cut, things come and go, and sites forget what has changed.</summary>
[InSimulatedTime]
public sealed class InformerTests
{
    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    [Fact]
    public async Task It_believes_nothing_gone_that_is_there_and_has_all_in_the_end() =>
        await Task.WhenAll(Enumerable.Range(1, 6).Select(seed => RunAsync(new Random(seed), seed)));

    private static async Task RunAsync(Random chance, int seed)
    {
        await using var sites = new SimulatedSites(Names);
        var clusters = Names.Select((name, i) => new PodCluster(10 * i)).ToArray();
        for (var i = 0; i < Names.Length; i++)
        {
            var cluster = clusters[i];
            cluster.Change("ADDED", $"stays-{Names[i]}");
            sites[Names[i]].Services["kube"] = asked => Task.FromResult<string?>(cluster.Answer(asked));
        }

        var informer = new Informer(query => sites.WithTimeAsync(sites["Site1"].AskAsync("kube", "GET", PodCluster.Pods + query, "Scope: everywhere\r\n")));
        var deleted = new HashSet<string>();
        for (var round = 0; round < 14; round++)
        {
            var at = chance.Next(Names.Length);
            if (chance.Next(3) == 0 && at > 0 && !sites.Down.Remove(Names[at])) sites.Down.Add(Names[at]);
            if (chance.Next(5) == 0) clusters[at].Forget();
            clusters[at].Change("ADDED", $"new-{round}");
            clusters[at].Change("MODIFIED", $"stays-{Names[at]}");
            if (chance.Next(2) == 0 && clusters[at].Names.LastOrDefault(name => name.StartsWith("new", StringComparison.Ordinal)) is { } gone)
            {
                clusters[at].Change("DELETED", gone);
                deleted.Add(gone);
            }

            await informer.StepAsync();
            Assert.All(informer.Gone, name => Assert.True(deleted.Contains(name), $"seed {seed}: {name} is there, and was told to be gone"));
        }

        sites.Down.Clear();
        var all = clusters.SelectMany(cluster => cluster.Names).Order(StringComparer.Ordinal).ToArray();
        for (var round = 0; round < 12 && !informer.Store.Keys.Order(StringComparer.Ordinal).SequenceEqual(all); round++) await informer.StepAsync();
        Assert.True(informer.Store.Keys.Order(StringComparer.Ordinal).SequenceEqual(all), $"seed {seed}: it has {string.Join(' ', informer.Store.Keys.Order(StringComparer.Ordinal))}, and there are {string.Join(' ', all)}");
    }
}
