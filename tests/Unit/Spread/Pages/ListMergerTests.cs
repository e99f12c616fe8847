using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using CsCheck;

namespace Cheops.Tests.Unit.Spread.Pages;

public class ListMergerTests
{
    private static readonly FieldPath Label = FieldPath.Parse("metadata.annotations['cheops.io/site']")!;

    private static readonly Gen<List<Thing>> Things = Gen.Select(Gen.Int[0, 40], Gen.Int[0, 4]).List[0, 12]
        .Select(drawn => drawn.DistinctBy(one => one.Item1).Select(one => new Thing($"t{one.Item1:00}", one.Item2)).ToList());

    private sealed record World(bool IsKubernetes, List<Thing>[] Sites, int[] PageMax, int? Limit, bool BySize, int Seed);

    private static readonly Gen<World> Worlds = Gen.Select(
        Gen.Bool, Things.Array[1, 5], Gen.Int[1, 9].Array[5], Gen.Int[0, 7], Gen.Bool, Gen.Int[0, 1_000_000])
        .Select((isKubernetes, sites, pageMax, limit, bySize, seed) =>
            new World(isKubernetes, sites, pageMax, limit == 0 ? null : limit, bySize, seed));

    // Names are distinct over all sites: each has its own.
    private static PagingSite[] SitesOf(World world) =>
        [.. world.Sites.Select((things, i) => new PagingSite($"Site{i + 1}", world.IsKubernetes,
            things.Select(thing => thing with { Name = $"{thing.Name}-{i}" }), world.PageMax[i]))];

    private static string TargetOf(World world) => "/v1/things?x=a%20b" + (world.Limit is { } limit
        ? $"&limit={limit}" : "") + (world.BySize && !world.IsKubernetes ? "&sort_key=size" : "");

    [Fact]
    public Task A_client_that_follows_the_pages_sees_every_element_once_in_order() => Worlds.SampleAsync(async world =>
    {
        var sites = SitesOf(world);
        var seen = new List<(string Site, string Name, int Size)>();
        var target = TargetOf(world);
        for (var pages = 0; target.Length > 0; pages++)
        {
            Assert.True(pages < 300, "it never ends");
            var (page, next) = await PageAsync(world.IsKubernetes, sites, target, world.Seed + pages);
            Assert.True(page.Count <= (world.Limit ?? int.MaxValue));
            Assert.True(page.Count > 0 || next.Length == 0, "a page without elements is taken for the last");
            seen.AddRange(page);
            target = next;
        }

        var all = sites.SelectMany(site => site.Things.Select(thing => (site.Name, thing.Name, thing.Size))).ToList();
        Assert.Equal(all.Order(), seen.Order());
        if (world.IsKubernetes)
            Assert.Equal(all.OrderBy(one => one.Item1, StringComparer.Ordinal).ThenBy(one => one.Item2, StringComparer.Ordinal), seen);
        else if (world.BySize)
            Assert.Equal(all.OrderByDescending(one => one.Size).ThenByDescending(one => one.Item2, StringComparer.Ordinal), seen);
        else Assert.Equal(all.OrderByDescending(one => one.Item2, StringComparer.Ordinal), seen);
    });

    [Fact]
    public Task What_stays_is_seen_once_while_others_come_and_go() => Worlds.Where(world => world.IsKubernetes).SampleAsync(async world =>
    {
        var sites = SitesOf(world);
        var staying = sites.SelectMany(site => site.Things.Where((_, i) => i % 2 == 0).Select(thing => thing.Name))
            .Order(StringComparer.Ordinal).ToList();
        var chance = new Random(world.Seed);
        var seen = new List<string>();
        for (var (target, pages) = (TargetOf(world), 0); target.Length > 0; pages++)
        {
            var (page, next) = await PageAsync(isKubernetes: true, sites, target, world.Seed + pages);
            seen.AddRange(page.Select(one => one.Name));
            target = next;
            foreach (var site in sites)
            {
                site.Things.RemoveAll(thing => !staying.Contains(thing.Name) && chance.Next(3) == 0);
                if (pages < 20 && chance.Next(2) == 0) site.Things.Add(new Thing($"t{chance.Next(40):00}-{site.Name}-{pages}", 1));
            }
        }

        Assert.Equal(seen.Count, seen.Distinct().Count());
        Assert.Equal(staying, seen.Where(staying.Contains).Order(StringComparer.Ordinal));
    });

    [Fact]
    public Task Any_split_of_any_answer_gives_the_same_bytes() =>
        Gen.Select(Worlds, Gen.Int[0, 1_000_000]).SampleAsync(async (world, other) =>
    {
        var sites = SitesOf(world);
        Assert.Equal(await BytesAsync(world.IsKubernetes, sites, TargetOf(world), world.Seed),
            await BytesAsync(world.IsKubernetes, sites, TargetOf(world), other));
    });

    [Fact]
    public Task After_an_id_that_a_client_names_come_those_behind_it() =>
        Worlds.Where(world => !world.IsKubernetes).SampleAsync(async world =>
    {
        var sites = SitesOf(world);
        var all = sites.SelectMany(site => site.Things).OrderByDescending(thing => thing.Id, StringComparer.Ordinal)
            .Select(thing => thing.Name).ToList();
        for (var i = 0; i < all.Count; i++)
        {
            var (page, _) = await PageAsync(isKubernetes: false, sites, $"/v1/things?limit=3&marker=id-{all[i]}", world.Seed);
            Assert.Equal(all.Skip(i + 1).Take(page.Count), page.Select(one => one.Name));
            Assert.True(page.Count > 0 || i == all.Count - 1);
        }
    }, iter: 30);

    private static async Task<(List<(string Site, string Name, int Size)> Page, string Next)> PageAsync(bool isKubernetes,
        PagingSite[] sites, string target, int seed)
    {
        var answer = JsonNode.Parse(await BytesAsync(isKubernetes, sites, target, seed))!;
        if (!isKubernetes)
        {
            var link = (string?)answer["things_links"]?[0]!["href"] ?? "";
            return ([.. answer["things"]!.AsArray()
                .Select(thing => ((string)thing!["cheops_site"]!, (string)thing["name"]!, (int)thing["size"]!))], link);
        }

        Assert.Equal(["apiVersion", "items", "kind", "metadata"],
            answer.AsObject().Select(member => member.Key).Order(StringComparer.Ordinal));
        var version = JointVersion.Read((string)answer["metadata"]!["resourceVersion"]!)!;
        Assert.True(version.IsOf([.. sites.Select(site => site.Name)]));
        Assert.All(sites, site => Assert.Equal(new SiteVersion(Shown.All, 7), version.Of(site.Name)));
        var page = answer["items"]!.AsArray().Select(thing =>
            ((string)thing!["metadata"]!["annotations"]!["cheops.io/site"]!, (string)thing["metadata"]!["name"]!, (int)thing["size"]!));
        var word = (string?)answer["metadata"]!["continue"] ?? "";
        var plain = string.Join('&', target.Split('&').Where(pair => !pair.StartsWith("continue=", StringComparison.Ordinal)));
        return ([.. page], word.Length == 0 ? "" : $"{plain}&continue={word}");
    }

    private static async Task<string> BytesAsync(bool isKubernetes, PagingSite[] sites, string target, int seed)
    {
        var lists = isKubernetes ? PagingSite.Kube : PagingSite.Nova;
        var query = new ListQuery(target, lists);
        ImmutableArray<ListPlace> places = [];
        Assert.True(query.From.Length == 0 || !Continuation.IsOne(query.From) || Continuation.TryRead(query.From, out places));
        var plan = ListPage.Of([.. sites.Select(site => site.Name)], places, lists, query);
        var merger = new ListMerger([.. plan.Asked.Select(Ask)], new MergeRules
        {
            Lists = lists,
            Query = query,
            SiteField = isKubernetes ? Label : FieldPath.Parse("cheops_site"),
            Marker = Continuation.IsOne(query.From) ? "" : query.From,
            Done = plan.Done,
            Others = plan.Others,
            Limit = query.Limit,
            Follow = place => new(AnswerOf(place)),
            SitesOf = list => new(list.Site),
        });
        var body = new MergedBody(merger, query.TargetAfter);
        var text = new StringBuilder();
        for (ReadOnlyMemory<byte> piece; !(piece = await body.ReadAsync()).IsEmpty;) text.Append(Encoding.UTF8.GetString(piece.Span));
        return text.ToString();

        SiteList Ask(ListPlace place) => new(place, AnswerOf(place), lists, null, mayBeCut: query.Limit is not null);

        PiecewiseBody AnswerOf(ListPlace place)
        {
            var site = sites.Single(site => site.Name == place.Site);
            return new PiecewiseBody(site.Answer(query.TargetFor(place.From, query.Limit + place.Skipped, place.Version)),
                seed + site.Asked);
        }
    }
}
