using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>
/// The profile lines of one service that a run's observations support, and what a person must add. Nothing is guessed beyond them.
/// </summary>
internal sealed class ObservedService
{
    // The kind of the built-in profile 'rest'. Replicants that were made without a profile have this name.
    private const string ByConvention = "resources";

    private readonly JsonObject _resources = [];
    private readonly Dictionary<Observation, string> _kinds = [];
    private readonly List<Observation> _requests;
    private readonly ObservedPaths _paths;

    /// <param name="requests">The service's requests, oldest first.</param>
    public ObservedService(List<Observation> requests)
    {
        (_requests, _paths) = (requests, new(requests));
        foreach (var kind in _paths.Items.GroupBy(item => item.Kind?.Name ?? _paths.ItemOf(item))) AddKind(kind.Key, [.. kind]);
        foreach (var (write, of) in _paths.SecondPaths) AddSecondPath(write, of);
        foreach (var write in requests.Where(IsUnexplained)) AddUnfound(write);
        foreach (var write in requests.Where(MayCreateByPut)) AddCreateByPut(write);
        foreach (var creates in requests.Where(IsUnplaced).GroupBy(static create => create.Kind!.Name)) AddItemOfKnown(creates);
        foreach (var write in requests.Where(MayCreateBelowItem))
        {
            if (!TryAddSecondCollection(write) && write is { HasMadePart: true, Kind: not null }) AddPart(write);
        }

        RemoveActions();
        foreach (var request in requests)
        {
            AddList(request);
            AddReferences(request);
            AddListsOf(request);
            NoteUndescribed(request);
        }

        AddTask();
        AddSitePaths();
        foreach (var (name, kind) in _resources) NoteSibling(name, JsonTree.TextOf(kind!["collection"]));

        // A profile refuses changes at the paths that it leaves out, unless it keeps the conventions for them.
        if ((_resources.Count > 0 || Members.Count > 0)
            && requests[0].Profile.Resources.Values.All(static kind => kind.Collection.IsConvention))
            _resources[ByConvention] = new JsonObject { ["collection"] = "/{path+}", ["item"] = "/{path+}/{id}" };
        if (_resources.Count > 0) Members["resources"] = _resources;
    }

    /// <summary>The members to add to the service.</summary>
    public JsonObject Members { get; } = [];

    /// <summary>What a person must decide.</summary>
    public List<string> Notes { get; } = [];

    private void AddKind(string item, List<Observation> read)
    {
        var items = read.Select(static write => write.Item).ToHashSet();
        var observed = new ObservedKind(read[0].Kind?.Name ?? NameOf(item), item, _requests.FindAll(write => items.Contains(write.Item)));
        if (observed.Members.Count > 0) _resources[observed.Name] = observed.Members;
        Notes.AddRange(observed.Notes);
        foreach (var write in _requests.Where(write => items.Contains(write.Item))) _kinds[write] = observed.Name;
    }

    // A create that the service has refused for an id that it does not know has no kind yet.
    private void AddReferences(Observation write)
    {
        foreach (var (field, create) in ObservedLinks.ReferencesIn(write))
        {
            if (!_kinds.TryGetValue(create, out var referred) || FieldPath.Parse(field) is null) continue;
            if (write.Kind is { References: var known } && (known.Any(one => one.Field.Text == field) || write.Kind.Traits.EchoesWrites))
                continue;
            var name = write.Kind?.Name ?? _kinds.GetValueOrDefault(write) ?? (MayCreate(write) ? AddCollection(write.Path) : null);
            if (name is null) continue;
            ((_resources[name] ??= new JsonObject())["references"] ??= new JsonObject())[field] =
                new JsonObject { ["resource"] = referred, ["dependency"] = "reliance" };
        }
    }

    // Below an item with a format suffix, the next run shows whether a POST is an action.
    private bool MayCreate(Observation write) =>
        write.Method == "POST" && !(IdNames.SuffixOf(write.Path).Length > 0 && _paths.IsBelowItem(write.Path));

    // Each site lists its replica under its own id, which a joined list translates only if it knows the kind.
    private void AddListsOf(Observation write)
    {
        foreach (var (list, create) in write.Listed)
        {
            if (!_kinds.TryGetValue(create, out var listed) || !_requests.Exists(read => read.Kind is null && read.Path == list)) continue;
            if (AddCollection(list) is { } name && _resources[name]!.AsObject() is var kind && kind["id"] is null)
                (kind["listsOf"], kind["items"]) = (listed, "none");
        }
    }

    // Returns the name of the kind at a collection's path, which may be new; null for a path that no profile can have.
    private string? AddCollection(string path)
    {
        var template = _paths.TemplateOf(path) + (path.EndsWith('/') ? "/" : "");
        if (PathTemplate.Parse(template, out _) is null) return null;
        if (Find(template) is { } known) return known.GetPropertyName();
        var name = NameOf(template);
        _resources[name] = new JsonObject { ["collection"] = template };
        if (IdNames.SuffixOf(template) is [_, ..] suffix) _resources[name]!["item"] = $"{IdNames.WithoutSuffix(template)}/{{id}}{suffix}";
        return name;
    }

    private void AddSecondPath(Observation write, Observation of)
    {
        var (path, item) = _paths.TemplatesOf(write, of);
        if (Find(path) is not { } kind)
            _resources[NameOf(path)] = kind = new JsonObject { ["collection"] = path, ["about"] = new JsonObject { ["item"] = item } };
        if (kind["about"] is not { } about) return;
        if (write.Method == "DELETE" && write.Affected.Contains((of.Item, true))) about["deletes"] = "DELETE";
        if (write.IsRefused)
            Notes.Add($"{path}: the request was not executed. If it deletes the item, add \"deletes\" to \"about\"");
        if (Leaves.Of(JsonTree.TryParse(write.Sent.Span)).Exists(static leaf => leaf.Path[^1] is "versions" or "revisions"))
            about["sameRevision"] = true;
    }

    private void AddList(Observation request)
    {
        if (request.ListElements.Length > 0 && request.Profile.Lists.Elements.IsEmpty)
            Members["lists"] = new JsonObject { ["elements"] = request.ListElements };
        var isItem = _paths.Items.Any(item => item.Item == request.Path);
        var mayList = request.ListElements.Length > 0 || (!isItem && (request.IsJoined || request.Method == "DELETE"));
        if (!mayList || request.Kind is not null) return;

        // An id with slashes takes every path below it, so only the query tells a list from an item.
        if (SlashedAt(request.Path) is { } kind)
        {
            if (request.Query is not [var (first, _), ..] || request.Query.Any(one => IsListedIn(kind, one.Name))) return;
            kind["listsIf"] = ObservedKind.ListOf((kind["listsIf"] as JsonArray ?? []).Select(JsonTree.TextOf).Append($"?{first}"));
        }
        else if ((request.ListElements.Length > 0 || (request.IsJoined && WouldBeItem(request.Path)))
            && Find(_paths.TemplateOf(request.Path)) is null && AddCollection(request.Path) is { } name)
        {
            _resources[name]!["items"] = "none";
        }

        static bool IsListedIn(JsonObject kind, string name) =>
            (kind["listsIf"] as JsonArray ?? []).Any(mark => JsonTree.TextOf(mark) == $"?{name}");
    }

    // A new kind would take a list such as /db/_all_docs for one of its items, and so show one site's.
    private bool WouldBeItem(string path) =>
        _paths.TemplateOf(path).TrimEnd('/') is var template && template.LastIndexOf('/') is > 0 and var slash
        && Find(template[..slash]) is { } kind && kind["items"] is null;

    // A request below an item is an action, and needs no line.
    private bool IsUnexplained(Observation write) => write is { Item.Length: > 0, Kind: null, Method: not "DELETE" }
        && !_kinds.ContainsKey(write) && !_paths.IsBelowItem(write.Path) && SlashedAt(write.Path) is null
        && !_paths.SecondPaths.Exists(second => second.Write.Path == write.Path);

    private void AddUnfound(Observation write)
    {
        var path = _paths.TemplateOf(write.Path);
        if (write.Method != "POST")
        {
            Notes.Add($"{write.Method} {path}: no read shows what it changes. "
                + "Describe it as an \"item\" with \"readAt\", or with \"about\"");
        }
        else if (ObservedLinks.ItemOf(write, After(write)) is { } found && AddCollection(write.Path) is { } name)
        {
            MoveItems(_paths.TemplateOf(found.Above), name);
            AddFound(name, write, found);
        }
        else
        {
            Notes.Add($"POST {path}: no read shows its result. If it creates a resource, give it a kind with \"item\" and \"id\". "
                + "If each site should just repeat it, set \"items\": \"none\". If it signs in or searches, set \"visibility\": \"none\"");
            if (ObservedLinks.IdSentBack(write, After(write)) is { } id)
            {
                Notes.Add($"POST {path}: later requests send its '{id}' in a body or a query, where no site translates it. They may "
                    + "reach another resource at other sites, also with \"items\": \"none\". Send them to one site, unless ids are equal");
            }
        }
    }

    // Changes of items have given their path a kind, before a create has shown that their collection is elsewhere.
    private void MoveItems(string above, string name)
    {
        if (Find(above) is not { } items || items.GetPropertyName() is var old && old == name) return;
        foreach (var (member, value) in items.Where(static one => one.Key is not ("collection" or "id")))
            _resources[name]![member] = value?.DeepClone();
        foreach (var write in _kinds.Keys.Where(write => _kinds[write] == old).ToList()) _kinds[write] = name;
        _resources.Remove(old);
    }

    private bool MayCreateByPut(Observation write) => write is { Method: "PUT", IsRefused: true, Kind: null }
        && ObservedPaths.MayBeToCollection(write) && !_paths.SecondPaths.Exists(second => second.Write.Path == write.Path);

    // A path without a GET is a collection only if a later request names below it what was sent there.
    private void AddCreateByPut(Observation write)
    {
        var found = ObservedLinks.ItemOf(write, After(write));
        if ((found is null && write.Here.Status == 405) || AddCollection(write.Path) is not { } name) return;
        _resources[name]!["createdBy"] = "PUT";
        if (found is not null) AddFound(name, write, found.Value);
    }

    private bool MayCreateBelowItem(Observation write) => write.HasMadePart
        || (write is { Method: "POST", IsCreate: true, Kind: null, Here.Status: 404 } && _paths.IsBelowItem(write.Path));

    // What /posts/1/comments has made may be an item of /comments. Only a kind whose first collection is the nested one keeps its items
    // at one path.
    private bool TryAddSecondCollection(Observation create)
    {
        if (ObservedLinks.RequestForMade(create, After(create)) is not { } later) return false;
        var above = _paths.TemplateOf(later.Path[..later.Path.TrimEnd('/').LastIndexOf('/')]);
        var known = later.Kind is { AlsoAt.IsEmpty: true } kind && kind.Item.Text == $"{above}/{{id}}" && kind.Collection.Text == above;
        var nested = _paths.TemplateOf(create.Path);
        if ((known ? later.Kind!.Name : Find(above)?.GetPropertyName()) is not { } name || nested == above || Find(nested) is not null)
            return Find(nested) is not null;
        var lines = (_resources[name] ??= new JsonObject()).AsObject();
        (lines["collection"], lines["alsoAt"], lines["item"]) = (nested, above, $"{above}/{{id}}");
        return true;
    }

    private void AddPart(Observation write)
    {
        var item = IdNames.WithoutSuffix(write.Kind!.Item.Text.TrimEnd('/')).Replace("{id}", "{parent}", StringComparison.Ordinal);
        var below = ObservedPaths.SegmentsOf(_paths.TemplateOf(write.Path)).Skip(ObservedPaths.SegmentsOf(item).Length);
        var template = $"{item}/{string.Join('/', below)}{(write.Path.EndsWith('/') ? "/" : "")}";
        if (Find(template) is null && PathTemplate.Parse(template, out _) is not null)
            _resources[NameOf(template)] = new JsonObject { ["collection"] = template, ["belongsTo"] = "parent" };
    }

    private static bool IsUnplaced(Observation write) =>
        write is { IsCreate: true, Kind.Id: null } and ({ HasPath: false } or { Method: "POST", Here.Status: 404, Status: not 202 });

    // The run that has found such a collection has made nothing in it, so only the next one may show its items.
    private void AddItemOfKnown(IGrouping<string, Observation> creates)
    {
        foreach (var create in creates)
        {
            if (ObservedLinks.ItemOf(create, After(create)) is not { } found) continue;
            AddFound(creates.Key, create, found);
            return;
        }

        Notes.Add($"{creates.Key}: no request shows a created resource's path. Read one in the script, or give \"item\" and \"id\"");
    }

    private IEnumerable<Observation> After(Observation write) => _requests.SkipWhile(other => other != write);

    // Where the service chooses the ids, a POST that sends one changes that item.
    private void AddFound(string name, Observation create, (string Above, string Id, bool IsSent) found)
    {
        var kind = (_resources[name] ??= new JsonObject()).AsObject();
        var (item, id, isSent) = ($"{_paths.TemplateOf(found.Above)}/{{id}}", found.Id, found.IsSent);
        if (!kind.ContainsKey("id"))
        {
            (kind["item"], kind["id"]) = (item, id);
            if (isSent) kind["idChosenBy"] = "client";

            // A service that wraps its reads too has the wrapper in this response.
            if (isSent && id.Split('.') is [var wrapper, _] && JsonTree.TryParse(create.Response.Span) is JsonObject response
                && !response.ContainsKey(wrapper))
            {
                kind["write"] = new JsonObject { ["field"] = wrapper };
            }
        }
        else if (isSent && !kind.ContainsKey("idChosenBy") && !kind.ContainsKey("about"))
        {
            (kind["about"], kind["newId"], kind["id"]) = (new JsonObject { ["item"] = item }, JsonTree.TextOf(kind["id"]), id);
        }
    }

    // What looked like the item of a collection, such as /indexes/a/settings, is an action once that collection proves to be an item.
    private void RemoveActions()
    {
        var items = _resources.Select(static kind => ShapeOf(kind.Value!["item"] ?? UsualItemOf(kind.Value))).ToHashSet();
        foreach (var (name, kind) in _resources.ToList())
        {
            if (kind!["about"] is null && ShapeOf(kind["collection"]) is { Length: > 0 } shape && items.Contains(shape))
                _resources.Remove(name);
        }

        static JsonNode? UsualItemOf(JsonNode kind) => kind["collection"] is { } collection && (kind["items"] ?? kind["about"]) is null
            ? $"{JsonTree.TextOf(collection).TrimEnd('/')}/{{id}}"
            : null;

        static string ShapeOf(JsonNode? template) => string.Join(
            '/', ObservedPaths.SegmentsOf(JsonTree.TextOf(template)).Select(static one => one is ['{', .., not '+', '}'] ? "{}" : one));
    }

    // One run cannot tell a word of the API from a name that its script has chosen. The next one has another number there.
    private void NoteSibling(string name, string collection)
    {
        var segments = ObservedPaths.SegmentsOf(collection);
        foreach (var known in _requests[0].Profile.Resources.Values.Where(static kind => !kind.Collection.IsConvention))
        {
            var theirs = ObservedPaths.SegmentsOf(known.Collection.Text);
            if (collection.Length == 0 || theirs.Length != segments.Length) continue;
            if (segments.Zip(theirs).Where(static pair => pair.First != pair.Second).ToArray() is not [var (one, other)]) continue;
            if (!$"{one}{other}".Any(char.IsAsciiDigit)) continue;
            Notes.Add($"{name}: {collection} differs from {known.Collection.Text} only in '{one}' and '{other}'. If these are names, "
                + "keep one kind, and write a variable such as {name} in their place");
            return;
        }
    }

    private void NoteUndescribed(Observation request)
    {
        if (request is { IsRefused: true, Status: 422, Kind: null, Method: not "GET" }
            && !request.Profile.Paths.Has(PathFeatures.Convention))
        {
            Notes.Add($"{request.Method} {request.Path}: the profile has no resource there. To have its lines derived, add the kind "
                + $"\"{ByConvention}\": {{\"collection\": \"/{{path+}}\", \"item\": \"/{{path+}}/{{id}}\"}} and run this again. "
                + "'cheops profile show NAME' prints a built-in profile, which you can edit and use instead");
        }
    }

    private void AddSitePaths()
    {
        var known = _requests[0].Profile.OfEverySite.Select(static path => path.Template.Text + (path.IsTree ? "/*" : "")).ToList();
        if (ObservedSitePaths.In(_requests).Except(known).ToList() is not [_, ..] found) return;
        Members["ofEverySite"] = ObservedKind.ListOf(known.Concat(found));
        Notes.Add($"{string.Join(", ", found)}: each site has its own, and will serve it alone. "
            + "Take a path out of \"ofEverySite\" if it has resources that you will replicate");
    }

    // A response that names no task is final, so one line serves all kinds.
    private void AddTask()
    {
        var accepted = _requests.FindAll(static write => write is { IsOnlyAccepted: true, Item.Length: > 0 });
        var isFirst = _requests[0].Profile.Resources.Values.All(static kind => kind is { Task: null, Rest: null });
        if (!isFirst || accepted.Find(static write => write.Task is not null)?.Task is not { } task)
        {
            accepted.ForEach(NoteTask);
            return;
        }

        Members["defaults"] = new JsonObject { ["task"] = task.DeepClone() };

        // Each site numbers its own tasks, so a client that waits for one must not be told of namesakes.
        var read = JsonTree.TextOf(task["read"]);
        var tasks = read[..Math.Max(0, read.LastIndexOf('/'))];
        if (tasks.Length > 0 && Find(tasks) is null && _requests[0].Profile.Resources.Values.All(kind => kind.Collection.Text != tasks))
            _resources[NameOf(tasks)] = new JsonObject { ["collection"] = tasks, ["visibility"] = "local" };
    }

    private void NoteTask(Observation write)
    {
        var id = ObservedTask.IdFieldIn(write.Response.Span);
        Notes.Add(id is null
            ? "the service responds with 202. Give the affected kinds \"task\" or \"rest\", so that a change counts only when it has ended"
            : $"the service responds with 202 and '{id}'. Give the affected kinds "
                + $"\"task\": {{\"read\": \"/PATH/{{{id}}}\", \"status\": FIELD, "
                + "\"succeeded\": [VALUES], \"failed\": [VALUES]}, or put that into the service's \"defaults\"");
    }

    private JsonObject? Find(string collection) => _resources.Select(static kind => kind.Value!.AsObject())
        .FirstOrDefault(kind => JsonTree.TextOf(kind["collection"]).TrimEnd('/') == collection.TrimEnd('/'));

    // The new kind whose last variable takes the rest of a path.
    private JsonObject? SlashedAt(string path) => _resources.Select(static kind => kind.Value!.AsObject()).FirstOrDefault(kind =>
        PathTemplate.Parse(JsonTree.TextOf(kind["item"] ?? kind["collection"]), out _) is { EndsInMany: true } template
        && ObservedPaths.SegmentsOf(path) is var segments && segments.Length >= template.Segments.Length
        && template.Segments.Zip(segments).All(static pair => pair.First == PathTemplate.VariableSegment || pair.First == pair.Second));

    // The last word of a template, and a number if another kind has that name.
    private string NameOf(string template)
    {
        var word = ObservedPaths.SegmentsOf(template).LastOrDefault(static segment => segment is [not '{', _, ..], "items");
        word = IdNames.WithoutSuffix(word);
        var name = word;
        for (var number = 2; IsTaken(name); number++) name = $"{word}{number}";
        return name;

        bool IsTaken(string one) => one == ByConvention || _resources.ContainsKey(one) || _requests[0].Profile.Resources.ContainsKey(one);
    }
}
