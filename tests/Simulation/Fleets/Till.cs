using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>One site's instance of the <see cref="Tills"/>. The parameter <c>project</c> chooses another tenant.</summary>
internal sealed class Till(World world, Tills tills, string site)
{
    public const string Items = "/v1/items";
    public const string OtherTenant = "project=other";

    private SortedDictionary<(bool IsOfOtherTenant, string Id), Item> _items = new(Comparer<(bool IsOther, string Id)>.Create(
        (one, other) => one.IsOther != other.IsOther ? one.IsOther.CompareTo(other.IsOther) : string.CompareOrdinal(one.Id, other.Id)));

    private int _issued = 1000 * (world.Scenario.Sites.IndexOf(site) + 1);

    private sealed record Item(string Name, int Id, int Version, DateTimeOffset At, string Value)
    {
        public string? Note { get; init; }

        public string Spec => $"\"value\":\"{Value}\"{(Note is null ? "" : $",\"note\":\"{Note}\"")}";
    }

    private sealed record Call(string Method, bool IsOfOtherTenant, string User, string Request, JsonNode? Body);

    /// <summary>What it has in the default tenant.</summary>
    public List<(string Item, string Value)> Values =>
        [.. _items.Where(one => !one.Key.IsOfOtherTenant).Select(one => (one.Value.Name, one.Value.Value))];

    /// <summary>Each item's note.</summary>
    public List<(string Item, string? Note)> Notes =>
        [.. _items.Where(one => !one.Key.IsOfOtherTenant).Select(one => (one.Value.Name, one.Value.Note)).Order()];

    /// <summary>The client's request to which its gateway responds with 504, at each attempt; null for none.</summary>
    public string? Dropped { get; set; }

    /// <summary>The path of an item here; null if there is none.</summary>
    public string? PathOf(string item) => IdOf(item) is { } id ? $"{Items}/{id}" : null;

    /// <summary>Gives the other tenant an item.</summary>
    public void PutOfOtherTenant(string item)
    {
        var made = NewItem(item, "other");
        _items[(true, IdOf(made))] = made;
    }

    /// <summary>Changes an item past the agent, or deletes it. False if there is none.</summary>
    public bool Tamper(string item, string? value)
    {
        if (IdOf(item) is not { } id) return false;
        if (value is null) _items.Remove((false, id));
        else _items[(false, id)] = _items[(false, id)] with { Value = value, Version = ++_issued };
        return true;
    }

    /// <summary>Takes a backup of its items and of the numbers that it has issued.</summary>
    /// <returns>Puts the backup back.</returns>
    public Action Backup()
    {
        var (items, issued) = (new SortedDictionary<(bool, string), Item>(_items, _items.Comparer), _issued);
        return () => (_items, _issued) = (new(items, items.Comparer), issued);
    }

    /// <summary>Responds to the review of a token, which is its user's name.</summary>
    public static (int Status, string Body) Review(JsonNode sent) =>
        (201, $$"""{"status":{"authenticated":true,"user":{"username":"{{sent["spec"]!["token"]}}","groups":["staff"]} } }""");

    public (int Status, string Body) Answer(Message asked)
    {
        var (method, target) = (asked.First.Split(' ')[0], asked.First.Split(' ')[1]);
        var (path, sent) = (target.Split('?')[0], asked.Body.Length > 0 ? JsonNode.Parse(asked.Body) : null);
        if (path.EndsWith("/tokenreviews", StringComparison.Ordinal)) return Review(sent!);
        var token = asked.Field("Authorization")?.Split(' ')[^1].Replace(Tills.StandInPrefix, "", StringComparison.Ordinal);
        if ((tills.Plan.ChoosesIds ? token : asked.Field("X-Remote-User") ?? token) is not { } user) return Refusal(401, "who are you?");
        if (path == Tills.Whoami) return (200, $$"""{"login":"{{user}}"}""");

        var call = new Call(method, target.Contains(OtherTenant, StringComparison.Ordinal), user, asked.Field("X-Operation") ?? "", sent);
        var drops = method != "GET" && call.Request == Dropped;
        var (status, body) = drops ? Refusal(504, "gateway time-out") : Route(call, path);
        if (method == "GET") return (status, body);
        var item = asked.Field("X-Thing") ?? (status < 300 ? Stores.NameIn(JsonNode.Parse(body)) : Stores.NameIn(sent));
        world.Tell(site, item, $"its till answers {status} to {user}, {call.Request}: {method} {target} {sent?["spec"]?.ToJsonString()}");
        return (status, body);
    }

    private static (int, string) Refusal(int status, string why) => (status, $$"""{"message":"{{why}}"}""");

    private static string? NoteIn(JsonNode document) => (string?)document["spec"]?["note"];

    private string? IdOf(string item) => _items.FirstOrDefault(one => !one.Key.IsOfOtherTenant && one.Value.Name == item).Key.Id;

    private string IdOf(Item item) => tills.Plan.ChoosesIds ? $"{item.Id}" : item.Name;

    private Item NewItem(string name, string value) =>
        new(name, ++_issued, _issued, world.Clock.GetUtcNow() + world.SiteNamed(site).ClockOff, value);

    private (int Status, string Body) Route(Call call, string path)
    {
        if (path == Items && call.Method == "POST") return Create(call);
        if (path == Items && call.Method == "GET")
        {
            var listed = _items.Where(one => one.Key.IsOfOtherTenant == call.IsOfOtherTenant).Select(one => Show(one.Value).ToJsonString());
            return (200, $$"""{"items":[{{string.Join(',', listed)}}]}""");
        }

        // Kubernetes asks who may write before it looks for the item, and the other application afterwards.
        if (!path.StartsWith($"{Items}/", StringComparison.Ordinal)
            || !_items.TryGetValue((call.IsOfOtherTenant, path[(Items.Length + 1)..]), out var item))
        {
            var isTrial = call is { Method: "PATCH", Request: "" } && !tills.Plan.ChoosesIds;
            return isTrial && tills.RefusalOf(site, call.User, null) is { } status
                ? Refusal(status, "not here")
                : Refusal(404, "there is none");
        }

        return (call.Method, call.Body) switch
        {
            ("GET", _) => (200, Show(item).ToJsonString()),
            ("DELETE", _) => Write(call, item, null),
            ("PUT", JsonObject whole) => Change(call, item, whole),
            ("PATCH", JsonArray patch) => Change(call, item, Documents.Patched(Show(item), patch)),
            ("PATCH", JsonObject patch) => Change(call, item, Documents.Merged(Show(item), patch)),
            _ => Refusal(405, "not allowed"),
        };
    }

    private (int, string) Create(Call call)
    {
        if (Stores.NameIn(call.Body) is not { } name || (string?)call.Body!["spec"]?["value"] is not { } value)
            return Refusal(400, "no name or value");
        return _items.ContainsKey((call.IsOfOtherTenant, name))
            ? Refusal(409, "it already exists") : Write(call, null, NewItem(name, value) with { Note = NoteIn(call.Body) });
    }

    private (int, string) Change(Call call, Item item, JsonNode? document)
    {
        if ((string?)document?["spec"]?["value"] is not { } value) return Refusal(422, "the request does not fit");
        if (Differs("uid", item.Id)) return Refusal(409, "Precondition failed: UID in precondition");
        if (Differs("resourceVersion", item.Version)) return Refusal(409, "the object has been modified");
        var name = tills.Plan.ChoosesIds ? Stores.NameIn(document) ?? item.Name : item.Name;
        return Write(call, item, item with { Name = name, Value = value, Note = NoteIn(document), Version = ++_issued });

        bool Differs(string field, int own) => (string?)document["metadata"]?[field] is { } named && named != $"{own}";
    }

    private (int, string) Write(Call call, Item? before, Item? after)
    {
        var item = (after ?? before)!;
        var refusal = tills.RefusalOf(site, call.User, call.Request.Length == 0 ? after?.Value : null);
        if (call.Request.Length == 0) Report(call, before, after, refusal);
        var keepsValue = before is not null && before.Value == after?.Value && call.Request.Length == 0;
        var written = new Written(site, item.Name, before?.Value, after?.Value, call.User)
        {
            Request = call.Request,
            IsOfOtherTenant = call.IsOfOtherTenant,
            IsRefused = refusal is not null,
            IsDuplicate = refusal is null && before is null && !call.IsOfOtherTenant && IdOf(item.Name) is not null,
        };
        if (call.Request.StartsWith("note", StringComparison.Ordinal)) tills.History.Add(new Noted(item.Name));
        else if (!keepsValue || !IsBesideValue(call, item)) tills.History.Add(written);
        if (refusal is { } status) return Refusal(status, "not here");
        if (after is null) _items.Remove((call.IsOfOtherTenant, IdOf(item)));
        else _items[(call.IsOfOtherTenant, IdOf(item))] = after;
        return (before is null ? 201 : 200, Show(item).ToJsonString());
    }

    // A write of a note keeps the value. So does the patch of managed fields after a create, also if the item has just drifted.
    private bool IsBesideValue(Call call, Item item) => tills.History.All<Noted>().Any(noted => noted.Item == item.Name)
        || (tills.History.RequestOf(item.Value) is null && !$"{call.Body}".Contains(item.Value, StringComparison.Ordinal));

    // Where services choose ids, a client's request may have met another item than it meant. The judge does not know that one.
    private void Report(Call call, Item? before, Item? after, int? refusal)
    {
        if (after is null || tills.History.RequestOf(after.Value)?.Item != after.Name) return;
        tills.Rights.OnRequest(new(site, after.Name, Tills.SenderOf(call.User), "", Changes: refusal is null, IsOfSite: false)
        {
            Brings = [.. new[] { after.Value, after.Note }.Except([before?.Value, before?.Note]).OfType<string>()],
            IsForbidden = refusal == 403 && before is not null,
            Creates = before is null,
        });
    }

    private JsonNode Show(Item item) => JsonNode.Parse(tills.Plan.ChoosesIds
        ? $$"""
            {"id":{{item.Id}},"name":"{{item.Name}}","version":{{item.Version}},"created_at":"{{item.At:s}}Z",
             "spec":{ {{item.Spec}} } }
            """
        : $$"""
            {"metadata":{"name":"{{item.Name}}","uid":"{{item.Id}}","resourceVersion":"{{item.Version}}",
               "creationTimestamp":"{{item.At:s}}Z",
               "managedFields":[{"manager":"kubectl","operation":"Update","fieldsV1":{"f:spec":{"f:value":{},"f:note":{} } } }]},
             "spec":{ {{item.Spec}} } }
            """)!;
}
