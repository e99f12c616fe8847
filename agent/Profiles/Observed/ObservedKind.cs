using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>The members of one kind that its observed writes support, and that its profile lacks.</summary>
internal sealed class ObservedKind
{
    private static readonly string[] RevisionWords = ["cas", "rev", "revision", "version", "index", "etag", "generation"];
    private static readonly string[] Verdicts = ["ok", "success", "succeeded"];

    private readonly List<Observation> _writes;
    private readonly ResourceProfile? _known;
    private readonly ResourceView? _view;

    /// <param name="name">The kind's name.</param>
    /// <param name="item">The template of its items.</param>
    /// <param name="writes">The accepted writes of its items.</param>
    public ObservedKind(string name, string item, List<Observation> writes)
    {
        (Name, _writes, _known) = (name, writes, writes[0].Kind);
        var found = _known is { View: not null } or { Traits.EchoesWrites: true } or { Id.Segments.Length: > 1 }
            ? null
            : ObservedForm.ViewOf(writes);
        _view = _known?.View ?? found;
        AddAddress(item);
        NoteKeptByDeletion();
        AddSelfReferences();
        NoteSecretId();
        if (_known?.RenamedBy is null) NoteRenaming();
        if (found is not null) AddView(found);
        else if (_view is null && writes.Exists(ObservedForm.IsReadInList)) Members["read"] = new JsonObject();
        if (_known is not { Revision: not null } and not { Traits.HasVersionInBody: true }) AddRevision();
        if (_known is not { RefusedIf.IsEmpty: false }) AddRefusals();
        if (_known is not { Orders: not null } and not { Traits.EchoesWrites: true }) AddOrders();
        var id = _known?.Id?.Text ?? JsonTree.TextOf(Members["id"]);
        AddFields(new(writes, _view, [id, JsonTree.TextOf(Members["orders"]?["list"]), _known?.Orders?.List]));
    }

    public string Name { get; }

    /// <summary>The members to add. A list has the profile's elements too.</summary>
    public JsonObject Members { get; } = [];

    /// <summary>What a person must decide.</summary>
    public List<string> Notes { get; } = [];

    public static JsonArray ListOf(IEnumerable<string> texts) => [.. texts.Distinct().Select(static text => (JsonNode)text)];

    // A run whose creates were all refused has described their kind without its id.
    private void AddAddress(string item)
    {
        if (_known is null) AddPaths(item);
        else if (_known is { Id: null, Item.Suffix: not "" } && IdInFormat(_writes[0]) is { } id) Members["id"] = id;
    }

    private void AddPaths(string item)
    {
        var isSlashed = item.EndsWith("+}", StringComparison.Ordinal);
        var create = _writes.Find(static write => write.IsCreate) ?? _writes[0];
        var slash = !isSlashed && create.Path.EndsWith('/') ? "/" : "";
        var suffix = IdNames.SuffixOf(item);
        Members["collection"] = item[..item.LastIndexOf('/')] + suffix + slash;
        if (isSlashed || suffix.Length + slash.Length > 0) Members["item"] = item + slash;

        // Without an id, the agent goes on to verify the path of each new item.
        var id = suffix.Length > 0 ? IdInFormat(create) : _writes.Exists(static write => write.HasUnclearId) ? null : IdOf(create, item);
        var isAtItem = create.Item == create.Path.TrimEnd('/');
        if (id is not null) Members["id"] = id;
        var sent = JsonTree.TryParse(create.Sent.Span) as JsonObject;
        if (isAtItem || IsSent(create, id)) Members["idChosenBy"] = "client";
        else if (sent?["name"] is JsonValue) Members["naturalKey"] = "name";
        if (isAtItem) AddCreates();
        else if (item.Contains("{parent}", StringComparison.Ordinal)) Members["belongsTo"] = "parent";
    }

    private static bool IsSent(Observation create, string? id) =>
        id is not null && create.Here.Document![id] is { } shown
        && JsonNode.DeepEquals((JsonTree.TryParse(create.Sent.Span) as JsonObject)?[id], shown);

    // Services with a format suffix mostly wrap a resource, whose id the agent then leaves untranslated.
    private static string? IdInFormat(Observation create) => Leaves.Of(create.Here.Document)
        .Where(leaf => leaf.Path is ["id"] or [_, "id"] && JsonTree.TextOf(leaf.Value) is var id
            && (id == create.LocalId || id == create.MetaId))
        .OrderBy(static leaf => leaf.Path.Length).Select(static leaf => Leaves.TextOf(leaf.Path)).FirstOrDefault();

    private void NoteKeptByDeletion()
    {
        if (_known is { EndsLater: true } || _known?.Operations.Any(static operation => operation.Keeps) == true) return;
        if (!_writes.Exists(static write => write is { Method: "DELETE", IsOnlyAccepted: false, Here: { Status: 200, ShowsNothing: false } }
            && write.Item == write.Path.TrimEnd('/')))
        {
            return;
        }

        Notes.Add($"{Name}: a resource is still readable after its DELETE, which ends its replication. If it can be changed later, "
            + "add \"operations\": {\"stop\": {\"method\": \"DELETE\", \"keeps\": true}}. If it only lingers, add \"ends\": \"later\"");
    }

    // No run can show that a service takes an id which its client never sends.
    private void NoteSecretId()
    {
        if (_known is not { Id.Text: var id, HandedOn.IsEmpty: true } || !ObservedFields.IsSecret(id)) return;
        var others = from create in _writes
                     where create is { IsCreate: true, Method: "POST" }
                     let sent = JsonTree.TryParse(create.Sent.Span) as JsonObject ?? []
                     from member in create.Here.Document ?? []
                     where member.Key != id && !sent.ContainsKey(id) && !sent.ContainsKey(member.Key) && ObservedLinks.IsName(member.Key)
                         && IdShape.IsUnique(JsonTree.TextOf(member.Value))
                     select member.Key;
        if (others.FirstOrDefault() is not { } other) return;
        Notes.Add($"{Name}: each site makes its own '{id}'. If a create may name '{other}', and '{id}' follows from it, set \"id\", "
            + $"\"sameness\" and \"handedOn\" to \"{other}\", and take it out of \"siteSpecific\"");
    }

    private void AddSelfReferences()
    {
        var known = _known?.References.Select(static reference => reference.Field.Text) ?? [];
        foreach (var field in _writes.SelectMany(ObservedLinks.SelfReferencesIn).Except(known))
        {
            if (FieldPath.Parse(field) is null) continue;
            (Members["references"] ??= new JsonObject())[field] = new JsonObject { ["resource"] = Name, ["dependency"] = "composition" };
        }
    }

    private void NoteRenaming()
    {
        if (_writes.Exists(static write => write is { Method: "PATCH" or "PUT", Before.Status: 200, Here.Status: 404 }))
            Notes.Add($"{Name}: a resource left its path after a change. If a request field renames it, name the field in \"renamedBy\"");
    }

    private void AddCreates()
    {
        var methods = _writes.Where(
            static write => write.Method == "PUT" || (write.Method == "POST" && write.Item == write.Path.TrimEnd('/')));
        var operations = new JsonObject();
        foreach (var method in methods.Select(static write => write.Method).Distinct())
            operations[method.ToLowerInvariant()] = new JsonObject { ["method"] = method, ["creates"] = true };
        if (operations.Count > 0) Members["operations"] = operations;
    }

    // The field that has what the item's path ends in. Of several, a conventional one is likeliest, and then one that the service has set.
    private static string? IdOf(Observation create, string item)
    {
        var segments = ObservedPaths.SegmentsOf(create.Item)[(ObservedPaths.SegmentsOf(item).Length - 1)..];
        var id = string.Join('/', segments.Select(Uri.UnescapeDataString));
        return (create.Here.Document ?? []).Where(member => member.Value is JsonValue && JsonTree.TextOf(member.Value) == id)
            .Select(static member => member.Key).OrderBy(Rank).FirstOrDefault();

        int Rank(string name) =>
            name == "id" ? 0 : name == "name" ? 1 : JsonTree.At(JsonTree.TryParse(create.Sent.Span), [name]) is null ? 2 : 3;
    }

    private void AddView(ResourceView view)
    {
        var read = new JsonObject { ["field"] = view.Field!.Text };
        if (view.IsBase64) read["encoding"] = "base64";
        AddKeepingDeletion(read);
        Members["read"] = read;
        if (view.Wrapper is { } wrapper) Members["write"] = new JsonObject { ["field"] = wrapper.Text };
        var parameters = new JsonObject();
        foreach (var write in view.IsBase64 ? _writes : [])
        {
            foreach (var (name, value) in write.Query)
            {
                var shown = (write.Here.Document ?? [])
                    .FirstOrDefault(member => member.Key.Equals(name, StringComparison.OrdinalIgnoreCase));
                if (JsonTree.TextOf(shown.Value) == value && value.Length > 0) parameters[name] = shown.Key;
            }
        }

        if (parameters.Count > 0) Members["write"] = new JsonObject { ["parameters"] = parameters };
    }

    // The 404 after a deletion still has a number that the item had, such as its version.
    private void AddKeepingDeletion(JsonObject read)
    {
        var kept = from write in _writes
                   where write is { Method: "DELETE", Here.Status: 404 }
                   from leaf in Leaves.Of(JsonTree.TryParse(write.Here.Body.Span))
                   where JsonTree.NumberIn(leaf.Value) > 0 && JsonNode.DeepEquals(leaf.Value, JsonTree.At(write.Before.Document, leaf.Path))
                   select Leaves.TextOf(leaf.Path);
        if (kept.FirstOrDefault() is not { } field) return;
        read["existsIf"] = field;
        (Members["operations"] ??= new JsonObject())["hide"] = new JsonObject { ["method"] = "DELETE", ["keeps"] = true };
    }

    // A change has named a value that a field had before it, and that the change has moved on. Both are named like a revision.
    private void AddRevision()
    {
        var found = (from write in _writes
                     from named in NamedIn(write)
                     from shown in Leaves.Of(write.Before.Document)
                     where IsRevision(named.Name) && IsRevision(shown.Path[^1]) && JsonTree.TextOf(shown.Value) == named.Value
                     where !JsonNode.DeepEquals(JsonTree.At(write.Here.Document, shown.Path), shown.Value)
                     where _view?.Field is not { } users || !shown.Path.AsSpan().StartsWith(users.Segments.AsSpan())
                     select (named.Member, named.Name, Shown: Leaves.TextOf(shown.Path))).ToList();
        if (found is not [var first, ..]) return;
        var revision = new JsonObject();
        foreach (var (member, name, _) in found.Where(one => one.Shown == first.Shown)) revision[member] = name;
        if (_view is not null || JsonTree.TextOf(revision["field"]) != first.Shown) revision["read"] = first.Shown;
        Members["revision"] = revision;
    }

    private static IEnumerable<(string Member, string Name, string Value)> NamedIn(Observation write) =>
        write.Query.Select(static one => ("parameter", one.Name, one.Value)).Concat(Leaves.Of(JsonTree.TryParse(write.Sent.Span))
            .Select(static leaf => ("field", Leaves.TextOf(leaf.Path), JsonTree.TextOf(leaf.Value))));

    private static bool IsRevision(string name) =>
        Array.Exists(RevisionWords, word => name.EndsWith(word, StringComparison.OrdinalIgnoreCase));

    private void AddRefusals()
    {
        var marks = _writes.SelectMany(static write => Encoding.UTF8.GetString(write.Response.Span).Trim() is "false" or "true"
            ? ["$=false"]
            : Verdicts.Where(name => (JsonTree.TryParse(write.Response.Span) as JsonObject)?[name]?.GetValueKind() == JsonValueKind.False)
                .Select(static name => $"{name}=false"));
        if (ListOf(marks) is { Count: > 0 } list) Members["refusedIf"] = list;
    }

    private void AddOrders()
    {
        if (ObservedForm.OrdersOf(_writes) is not { } orders) return;
        if (orders["remove"] is null)
        {
            orders["remove"] = "DELETE";
            Notes.Add($"{Name}: no PATCH has removed an element. Check that \"remove\" in \"orders\" is the service's word for removal");
        }

        Members["orders"] = orders;
    }

    private void AddFields(ObservedFields fields)
    {
        if (fields.IsMostlyOwn && _known is not { Copy.Fields.IsEmpty: false } && fields.Written is [_, ..] written)
        {
            Members["copy"] = new JsonObject { ["fields"] = ListOf(written) };
            Notes.Add($"{Name}: reads show many site-specific values. Add all other fields that users may set to \"fields\" in \"copy\"");
        }
        else
        {
            AddTo("siteSpecific", _known?.SiteSpecific, fields.Own);
        }

        foreach (var field in fields.Misdirected)
        {
            Notes.Add($"{Name}: '{field}' differs after a request that has named it by an id, which no site has translated. "
                + "Send that id in a JSON body, in a field that \"references\" describes");
        }

        AddTo("bookkeeping", _known?.Bookkeeping, fields.Derived);
        AddTo("sameness", _known?.Sameness, fields.Generated);
        AddTo("handedOn", _known?.HandedOn, fields.Generated);
        if (_known is null && fields.WriteOnly is [var hidden, ..] && !Members.ContainsKey("write"))
        {
            Members["write"] = "none";
            Notes.Add(
                $"{Name}: no read shows '{hidden}', so these resources are neither copied nor repaired. "
                + "Remove \"write\" if a copy can do without that field");
        }
    }

    private void AddTo(string member, IEnumerable<FieldPath>? known, List<string> found)
    {
        var had = known?.Select(static field => field.Text).ToList() ?? [];
        if (found.Except(had).Where(static text => FieldPath.Parse(text) is not null).ToList() is [_, ..] added)
            Members[member] = ListOf(had.Concat(added));
    }
}
