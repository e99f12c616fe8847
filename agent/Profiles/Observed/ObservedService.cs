using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>
/// The profile lines of one service that a run's observations support, and what a person must add. Nothing is guessed beyond them.
/// </summary>
internal sealed class ObservedService
{
    private readonly JsonObject _resources = [];
    private readonly ObservedPaths _paths;

    /// <param name="requests">The service's requests, oldest first.</param>
    public ObservedService(List<Observation> requests)
    {
        var writes = requests.FindAll(static request => request.Item.Length > 0);
        var refused = requests.FindAll(static request => request is { IsRefused: true, Kind: null, Method: not ("GET" or "HEAD") });
        _paths = new(writes, refused);
        foreach (var kind in _paths.Items.GroupBy(item => item.Kind?.Name ?? _paths.ItemOf(item)))
        {
            var (first, items) = (kind.First(), kind.Select(static item => item.Item).ToHashSet());
            var observed = new ObservedKind(first.Kind?.Name
                ?? NameOf(kind.Key), kind.Key, [.. kind, .. writes.Where(write => items.Contains(write.Item)).Except(kind)]);
            if (observed.Members.Count > 0) _resources[observed.Name] = observed.Members;
            Notes.AddRange(observed.Notes);
        }

        foreach (var (write, of) in _paths.SecondPaths) AddSecondPath(write, of);
        foreach (var request in requests) AddList(request);
        foreach (var write in writes.Where(IsUnexplained)) AddWithoutItems(write);
        foreach (var request in refused.Except(_paths.SecondPaths.Select(static second => second.Write))) NoteUndescribed(request);
        if (_resources.Count > 0) Members["resources"] = _resources;
    }

    /// <summary>The members to add to the service.</summary>
    public JsonObject Members { get; } = [];

    /// <summary>What a person must decide.</summary>
    public List<string> Notes { get; } = [];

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
            if (request.Query is not [var (name, _), ..] || request.Query.Any(one => IsListedIn(kind, one.Name))) return;
            kind["listsIf"] = ObservedKind.ListOf((kind["listsIf"] as JsonArray ?? []).Select(JsonTree.TextOf).Append($"?{name}"));
        }
        else if (request.ListElements.Length > 0 && Find(request.Path.TrimEnd('/')) is null)
        {
            AddWithoutItems(request.Path);
        }

        static bool IsListedIn(JsonObject kind, string name) =>
            (kind["listsIf"] as JsonArray ?? []).Any(mark => JsonTree.TextOf(mark) == $"?{name}");
    }

    // A request below an item is an action, and needs no line.
    private bool IsUnexplained(Observation write) => write is { Kind: null, Method: not "DELETE" } && !_paths.IsBelowItem(write.Path)
        && !_paths.Items.Any(item => item.Item == write.Item) && SlashedAt(write.Path) is null
        && !_paths.SecondPaths.Exists(second => second.Write.Path == write.Path);

    private void AddWithoutItems(Observation write)
    {
        var path = write.Path.TrimEnd('/');
        if (Find(path) is not null) return;
        if (write.Method == "POST") AddWithoutItems(path);
        Notes.Add(write.Method == "POST"
            ? $"POST {path}: no read shows what it makes, so each site merely repeats it. "
                + "If it makes a resource, name its \"item\" and \"id\". "
                + "If it signs in or searches, say \"visibility\": \"none\". If it changes many resources, say \"instead\""
            : $"{write.Method} {path}: no read shows what it changes. Describe it as an \"item\" with \"readAt\", or with \"about\"");
    }

    private void AddWithoutItems(string path)
    {
        if (PathTemplate.Parse(path.TrimEnd('/'), out _) is { Variables.IsEmpty: true } template)
            _resources[NameOf(template.Text)] = new JsonObject { ["collection"] = template.Text, ["items"] = "none" };
    }

    private void NoteUndescribed(Observation request)
    {
        if (request.Status != 422 || request.Profile.Paths.Has(PathFeatures.Convention)) return;
        Notes.Add($"{request.Method} {request.Path}: the profile has no resource there. "
            + "Add one, or run this without the profile to see its lines");
    }

    private JsonObject? Find(string collection) => _resources.Select(static kind => kind.Value!.AsObject())
        .FirstOrDefault(kind => JsonTree.TextOf(kind["collection"]) == collection);

    // The new kind whose last variable takes the rest of a path.
    private JsonObject? SlashedAt(string path) => _resources.Select(static kind => kind.Value!.AsObject()).FirstOrDefault(kind =>
        PathTemplate.Parse(JsonTree.TextOf(kind["item"] ?? kind["collection"]), out _) is { EndsInMany: true } template
        && ObservedPaths.SegmentsOf(path) is var segments && segments.Length >= template.Segments.Length
        && template.Segments.Zip(segments).All(static pair => pair.First == PathTemplate.VariableSegment || pair.First == pair.Second));

    // The last word of a template, and a number if another kind has that name.
    private string NameOf(string template)
    {
        var word = ObservedPaths.SegmentsOf(template).LastOrDefault(static segment => segment is [not '{', _, ..], "items");
        var name = word;
        for (var number = 2; _resources.ContainsKey(name); number++) name = $"{word}{number}";
        return name;
    }
}
