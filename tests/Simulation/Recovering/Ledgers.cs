using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>The application of the worlds of recovery, with an instance at each site. An account's fields are numbers.</summary>
internal sealed class Ledgers
{
    public const string Service = "ledger", Accounts = "/v1/accounts";

    private const long Drifted = 7;

    private readonly World _world;
    private readonly Dictionary<string, Book> _books;
    private readonly HashSet<(string Site, string Account)> _drifted = [];
    private readonly Dictionary<(string Site, string Account), double> _deletedAtMs = [];
    private readonly HashSet<(string Site, int Request)> _everHeld = [];

    public Ledgers(World world, LedgerScenario plan)
    {
        (_world, Plan) = (world, plan);
        _books = world.Scenario.Sites.Index().ToDictionary(site => site.Item, site => new Book([], 100 * (site.Index + 1)));
        world.ServiceBackups.Add(site =>
        {
            var saved = _books[site];
            return () => _books[site] = saved;
        });
    }

    public LedgerScenario Plan { get; }

    public List<Posting> Postings { get; } = [];

    /// <summary>When a site's service has first executed an action.</summary>
    public Dictionary<(string Site, int Request), long> AddedAtMs { get; } = [];

    /// <summary>The path of each account whose client was told it.</summary>
    public Dictionary<string, string> Paths { get; } = [];

    /// <summary>Whether the scenario's steps still go on.</summary>
    public bool AreWritten { get; set; } = true;

    public string Profile => $$"""
        { "profile": "l", "services": { "{{Service}}": { "resources": { "accounts": {
            "collection": "{{Accounts}}", "naturalKey": "name", "createdAt": "at", "siteSpecific": ["at"],
            "divisible": "spec.{{Account.Seats}}",
            {{(Plan.CountsIds ? """ "id": "id", """ : """ "id": "name", "idChosenBy": "client", """)}}
            "operations": { "merge": { "method": "PATCH", "idempotent": true, "contentType": "application/merge-patch+json" },
              "add": { "method": "POST", "action": "/add" } } } } } } }
        """;

    public List<HeldAccount> CopiesOf(string account) =>
        [.. from book in _books from row in book.Value.Rows where row.Name == account select new HeldAccount(book.Key, row.Fields)];

    /// <summary>Whether a site's service has ever had what a request has written.</summary>
    public bool HasHeld(string site, int request) => _everHeld.Contains((site, request));

    /// <summary>The id of the account in which a site's service shows a request's value now; null when it shows none.</summary>
    public string? IdShowing(string site, int request) =>
        _books[site].Rows.Find(row => row.Fields.ContainsValue(request) || row.Fields.ContainsKey(Account.EntryOf(request)))?.Id;

    public void Carry(Drift drift)
    {
        if (_books[drift.Site].Rows.Find(row => row.Name == drift.Account) is not { } row) return;
        _world.Tell(drift.Site, row.Name, $"somebody {(drift.Deletes ? "deletes" : "changes")} {row.Name} past the agent");
        Replace(drift.Site, row, drift.Deletes ? null : row with { Fields = row.Fields.SetItem(Account.Fixed, Drifted) });
        _drifted.Add((drift.Site, row.Name));
        if (drift.Deletes) _deletedAtMs.TryAdd((drift.Site, row.Name), _world.NowMs);
    }

    /// <summary>When an account was deleted past the agent, by the site.</summary>
    public Dictionary<string, double> BypassingDeletionsOf(string account) =>
        _deletedAtMs.Where(one => one.Key.Account == account).ToDictionary(one => one.Key.Site, one => one.Value);

    /// <summary>A person deletes an account at a site's service.</summary>
    public void Delete(string site, string account) =>
        _books[site] = _books[site] with { Rows = _books[site].Rows.RemoveAll(row => row.Name == account) };

    public (int Status, string Body) Answer(string site, Message asked)
    {
        var (method, target) = (asked.First.Split(' ')[0], asked.First.Split(' ')[1]);
        var path = target.Split('?')[0];
        if (!path.StartsWith(Accounts, StringComparison.Ordinal)) return (404, """{"error":"no such path"}""");
        var below = path[Accounts.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries);
        var sent = asked.Body.Length > 0 ? JsonNode.Parse(asked.Body)! : new JsonObject();
        var row = _books[site].Rows.Find(one => one.Id == below.FirstOrDefault());
        var response = (method, below.Length) switch
        {
            ("GET", 0) => (200, $"[{string.Join(',', _books[site].Rows.Select(Show))}]"),
            ("POST", 0) => Open(site, sent),
            _ when row is null => (404, """{"error":"there is none"}"""),
            ("GET", 1) => (200, Show(row)),
            ("DELETE", 1) => (200, Replace(site, row, null)),
            ("PUT", 1) => (200, Replace(site, row, With(row with { Fields = row.Fields.Clear() }, sent))),
            ("PATCH", 1) => (200, Replace(site, row, With(row, sent))),
            ("POST", 2) when Account.EntryOf((int)sent["entry"]!) is var entry =>
                (200, Replace(site, row, row with { Fields = row.Fields.SetItem(entry, row.Fields.GetValueOrDefault(entry) + 1) })),
            _ => (405, """{"error":"not allowed"}"""),
        };
        if (method == "GET" && response.Item1 == 200) return response;
        if (response.Item1 < 300 && int.TryParse(asked.Field("X-Operation"), CultureInfo.InvariantCulture, out var request))
            _everHeld.Add((site, request));
        if (response.Item1 < 300 && sent["entry"] is { } added) AddedAtMs.TryAdd((site, (int)added), _world.NowMs);
        var name = row?.Name ?? (string?)sent["name"] ?? asked.Field("X-Thing");
        _world.Tell(site, name, $"its ledger answers {response.Item1}: {method} {target} {asked.Body}");
        return response;
    }

    private static Row With(Row row, JsonNode sent) => row with
    {
        Fields = (sent["spec"]?.AsObject() ?? []).Aggregate(
            row.Fields, (fields, one) => one.Value is null ? fields.Remove(one.Key) : fields.SetItem(one.Key, (long)one.Value)),
    };

    private (int, string) Open(string site, JsonNode sent)
    {
        var (name, book) = ((string)sent["name"]!, _books[site]);
        if (!Plan.CountsIds && book.Rows.Exists(row => row.Name == name)) return (409, """{"error":"there is one"}""");
        _books[site] = book = book with { LastId = book.LastId + 1 };
        var fields = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);
        var opened = new Row(Plan.CountsIds ? $"{book.LastId}" : name, name, _world.Clock.GetUtcNow(), fields);
        return (201, Replace(site, null, With(opened, sent)));
    }

    private string Replace(string site, Row? before, Row? after)
    {
        var rows = before is null ? _books[site].Rows : _books[site].Rows.Remove(before);
        _books[site] = _books[site] with { Rows = after is null ? rows : rows.Add(after) };
        if (after is null) return "{}";

        // No client writes that field, and no person repairs while clients write.
        if (after.Fields.GetValueOrDefault(Account.Fixed) != Drifted && _drifted.Remove((site, after.Name)) && AreWritten)
            _world.OnFault(Fault.Repair, site, record => record.Key.DisplayPath() == Paths[after.Name]);
        return Show(after);
    }

    private string Show(Row row) => $"{{{(Plan.CountsIds ? $"\"id\":{row.Id}," : "")}\"name\":\"{row.Name}\",\"at\":\"{row.At:O}\","
        + $"\"spec\":{{{string.Join(',', row.Fields.Select(field => $"\"{field.Key}\":{field.Value}"))}}}}}";

    private sealed record Row(string Id, string Name, DateTimeOffset At, ImmutableSortedDictionary<string, long> Fields);

    private sealed record Book(ImmutableList<Row> Rows, int LastId);
}
