using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Fleets;
using Cheops.Tests.Simulation.Fleets;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>The application of the worlds of chains. It notes each head that is signed, and looks how far each site is.</summary>
internal sealed class Chain
{
    /// <summary>The time between two looks.</summary>
    public const int LookMs = 250;

    private const string Kind = """
        "id": "metadata.name", "idChosenBy": "client", "naturalKey": "metadata.name", "sameness": "metadata.uid", "guard": "metadata.uid",
        "createdAt": "metadata.creationTimestamp",
        "operations": { "merge": { "method": "PATCH", "idempotent": true, "contentType": "application/merge-patch+json" } },
        "siteSpecific": ["metadata.uid", "metadata.resourceVersion", "metadata.generation", "metadata.creationTimestamp",
          "metadata.managedFields", "status"]
        """;

    private readonly World _world;
    private readonly FleetHistory _history;
    private readonly Dictionary<string, Cluster> _clusters;
    private readonly Dictionary<EditionName, ChainEdition> _editions = new() { [default] = ChainEdition.None };
    private readonly Dictionary<string, (Sight Sight, int Minute)> _seen = [];

    public Chain(World world, FleetHistory history)
    {
        (_world, _history) = (world, history);
        _clusters = world.Scenario.Sites.ToDictionary(site => site, site => new Cluster(world, this, site));
        Stocks = [.. world.Scenario.Steps.OfType<Stock>()];
        world.ServiceBackups.Add(site => _clusters[site].Backup());
    }

    public static string Profile => $$"""
        { "profile": "kubernetes", "services": { "till": { "identity": "frontProxy", "operators": ["system:masters"], "resources": {
            "items": { "collection": "{{Till.Items}}", {{Kind}} },
            "jobs": { "collection": "{{Cluster.Jobs}}", {{Kind}},
              "succeededIf": "status.conditions[].type=Complete", "failedIf": "status.conditions[].type=Failed" } } } } }
        """;

    public IReadOnlyList<Stock> Stocks { get; }

    /// <summary>Whether people have made services take every value, and pods run with it.</summary>
    public bool IsMended { get; set; }

    /// <summary>How each site was at the last look.</summary>
    public IEnumerable<Sight> Sights => _world.Scenario.Sites.Select(site => _seen[site].Sight);

    public Cluster this[string site] => _clusters[site];

    /// <summary>The step that says what is wrong with a value or a hook; null for none.</summary>
    public Stock? StockOf(string value) => IsMended ? null : Stocks.FirstOrDefault(stock => stock.Value == value || stock.Hook == value);

    public void Note(ChainFact fact) => _history.Add(fact with { Ms = _world.NowMs });

    public Fleet? FleetAt(string site) => _world.SiteNamed(site).Replication?.Fleets.Site.Find(Tills.FleetName);

    /// <summary>The local minute of the day at a site, some time from now.</summary>
    public int MinuteAt(string site, int inMs = 0) =>
        (int)(_world.Clock.GetUtcNow() + _world.SiteNamed(site).ClockOff + TimeSpan.FromMilliseconds(inMs)).TimeOfDay.TotalMinutes;

    public void OnSigned(Head head)
    {
        var (settings, sites) = (head.Settings, _world.Scenario.Sites);
        var signed = new ChainHead(head.Author, IdOf(head), EditionOf(head, head.Newest), EditionOf(head, head.Stable), head.Wave)
        {
            IsHalted = head.Halt != Halt.None,
            IsPaused = settings.IsPaused,
            StoodStill = FleetAt(head.Author)?.Author?.Waves.StandsStill == true,
            Pinned = [.. sites.Where(site => settings.Pins.Contains(Entry.NameOf(site)))],
            AtOnce = settings.AtOnce,
            Admitted = [.. sites.Where(site => head.Admitted.Contains(Entry.NameOf(site)))],
            Window = settings.Window is { } window ? (window.From, window.To) : null,
            SoakSeconds = settings.SoakSeconds == FleetSettings.AutoSoak ? null : settings.SoakSeconds,
            Removes = head.End?.Removes,
            IsDeleted = head.IsDeleted,
        };
        Note(signed);
        _world.Tell(head.Author, null, head.IsDeleted ? "signs the deletion" : $"signs edition {head.Newest.Number} for wave {head.Wave}, "
            + $"stable {head.Stable.Number}, halt {head.Halt}, admitted [{string.Join(' ', signed.Admitted)}]");
    }

    /// <summary>Notes how the sites have changed since the last look.</summary>
    public void Look()
    {
        var author = _world.Scenario.Sites.Select(site => FleetAt(site)?.Author).OfType<Author>().ToList() is [var only] ? only : null;
        foreach (var site in _world.Scenario.Sites)
        {
            var (before, minute) = _seen.GetValueOrDefault(site, (new(site, ChainEdition.None, ""), 0));
            var now = _world.SiteNamed(site).Replication is null ? before with { IsCalm = false } : SightOf(site, author);
            if (now.Edition != before.Edition && now.Edition != ChainEdition.None)
            {
                var isFirst = before.Edition == ChainEdition.None;
                Note(new Began(site, now.Edition, (before.Head, now.Head), isFirst ? [] : [minute, MinuteAt(site, LookMs)]));
            }

            if (now != before) Note(now);
            _seen[site] = (now, MinuteAt(site, -LookMs));
        }
    }

    private static (long, long, long) IdOf(Head head) => (head.Epoch.Count, head.Epoch.Tie, head.Number);

    private Sight SightOf(string site, Author? author)
    {
        if (FleetAt(site) is not { Follower.Progress: var progress } fleet) return new(site, ChainEdition.None, "") { IsCalm = false };
        var edition = _editions[progress.Edition];
        return new(site, edition, SiteInfos.WordFor(progress.State))
        {
            Head = IdOf(fleet.Head),
            IsAuthor = fleet.Author is not null,
            IsCalm = author is { Head: { IsDeleted: false, Author: var office } }
                && (site == office || !(_world.Links.Way(site, office).IsCut || _world.Links.Way(office, site).IsCut)),
            CountsAsReady = author?.Waves.Reports.Of(site)?.Report.State is FollowState.Ready or FollowState.Differs,
            HasCrashed = edition.Items.Keys.Any(_clusters[site].HasCrashed),
        };
    }

    // An edition is first named by its author, which has stored it by then.
    private ChainEdition EditionOf(Head head, EditionName name)
    {
        if (_editions.TryGetValue(name, out var known)) return known;
        var store = FleetAt(head.Author)!.Editions;
        var (edition, items) = (store.Find(name.Root)!, new Dictionary<string, Goods>());
        foreach (var entry in edition.Entries)
        {
            var content = FleetContent.Decode(store.Read(entry.Content))!;
            var body = JsonNode.Parse(content.Create.Body.Span);
            var item = Stores.NameIn(body)!;
            if (!Goods.Is(Goods.Hook, item)) items[item] = Cluster.GoodsIn(body)!;
            var text = Encoding.UTF8.GetString([.. content.Create.Body.Span, .. content.Repair.Body.Span, .. content.Pins.Span]);
            if (text.Contains(ChainScenario.Own, StringComparison.Ordinal)) Note(new Leaked(item, name.Number));
        }

        StoreOverride[] overrides =
        [
            .. edition.Overrides.Select(one => new StoreOverride(
                one.Key.Address.Split('/')[^1], one.Key.Site, one.Key.Labels.ToString(), (string)JsonNode.Parse(one.Value)!)),
        ];
        _world.Tell(head.Author, null, $"edition {name.Number} has {string.Join(' ', items.Select(one => $"{one.Key}={one.Value.Value}"))}"
            + string.Concat(overrides.Select(one => $"; {one.Item} for [{one.Site}{one.Labels}] {one.Text}")));
        return _editions[name] = new(name.Number, items, overrides);
    }
}
