using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Health;

/// <summary>Three sites with a shop each, and a person who follows the advice of their alerts.</summary>
internal sealed class AdvisedSites(RestorableShops shops) : Terminals(shops.Sites)
{
    public const string X = "/v1/names/x";

    public static ImmutableArray<string> Names { get; } = ["Site1", "Site2", "Site3"];

    public RestorableShops Shops => shops;

    /// <summary>Creates <c>x</c> and some more at all sites.</summary>
    public async Task StockAsync(string by, int more = 2)
    {
        foreach (var name in Enumerable.Range(0, more).Select(static number => $"m{number}").Prepend("x"))
            await shops.ChangeAsync("POST", "/v1/names", $$"""{"name":"{{name}}","n":0}""", string.Join($" {by} ", Names));
        await PassAsync(2);
    }

    /// <summary>Has each of some sites allow another only to read; with null, everything again.</summary>
    public void Restrict(string? site, params string[] at)
    {
        var rules = Names.ToImmutableDictionary(static name => name, name => name == site ? "read" : "write");
        foreach (var one in at) shops.Sites[one].Policy = site is null ? SitePolicy.Open : new() { Rules = rules };
        shops.Sites.Groups!.Network.Bars = (one, other) => other == site && at.Contains(one);
    }

    public void CutOff(string site, bool isCut = true)
    {
        if (isCut) shops.Sites.Down.Add(site);
        else shops.Sites.Down.Remove(site);
        shops.Sites.Groups!.CutOff(site, isCut);
    }

    /// <summary>Lets time pass until no site that is up has an alert, but for those of sites that are down.</summary>
    public async Task UntilWellAsync()
    {
        foreach (var site in Names.Except(shops.Sites.Down))
            await UntilAsync(site, "no alert", alerts => alerts.TrueForAll(one => one.Rule.Name == "CheopsSiteDown"));
    }
}
