using System.Text.Json;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Inference;

/// <summary>The members of a profile's resource that an OpenAPI document gives for one kind.</summary>
internal sealed class InferredKind
{
    private readonly OpenApiDocument _document;
    private readonly OpenApiPaths _paths;
    private readonly ApiKind _kind;
    private readonly string[] _usual;
    private readonly ApiVariable _variable;
    private readonly ApiBody _request;
    private readonly ApiBody _made;
    private readonly ApiBody _body;
    private readonly List<string> _names;
    private readonly List<string> _collections = [];
    private readonly Dictionary<string, Source> _sources = [];
    private readonly SortedDictionary<string, string> _actions = new(StringComparer.Ordinal);

    /// <summary>Reads what the document says of a kind. The agent finds ids in the <paramref name="usual"/> fields by itself.</summary>
    public InferredKind(OpenApiDocument document, OpenApiPaths paths, ApiKind kind, string[] usual)
    {
        (_document, _paths, _kind, _usual) = (document, paths, kind, usual);
        _variable = document.VariableOf(kind.Item);
        _request = document.RequestOf(kind.Creating, "post");
        _made = document.ResponseOf(kind.Creating, "post");
        _body = paths.BodyOf(kind.Item) is { Fields.Count: > 0 } read ? read : _made;
        _names = NamesOf(kind.Item.Variables[..^1]);
        foreach (var collection in kind.Collections)
        {
            if (TemplateOf(collection) is not { } template) continue;
            _collections.Add(document.Base + template);
            Placed.Add(collection.Shape);
        }

        if (_collections.Count == 0) return;
        Placed.Add(kind.Item.Shape);
        foreach (var path in paths.All.Where(path => path.IsBelow(kind.Item) && paths.KindAt(path) is null)) AddAction(path);
    }

    /// <summary>The shapes of the document's paths of which it says something; none when no collection leads to its item.</summary>
    public HashSet<string> Placed { get; } = [];

    /// <summary>The words of its main collection.</summary>
    public string[] Words => _kind.Collections[0].Words;

    /// <summary>Whether one of its collections is the path of an action of another kind.</summary>
    public bool IsAtActionOf(InferredKind other) =>
        other._actions.Keys.Any(action => _kind.Collections.Exists(collection => collection.Shape == other._kind.Item.Shape + action));

    /// <summary>Writes its members into an open object.</summary>
    public void Write(Utf8JsonWriter json)
    {
        var id = IdOf(_body);
        var item = _document.Base + _kind.Item.Template(index => index < _names.Count ? _names[index] : "id");
        if (id is null && _kind.Creating is not null && _body.Fields.Count > 0)
            json.WriteString("description", $"The document does not say which field is the path's {{{_variable.Name}}}: name it in 'id'.");
        json.WriteString("collection", _collections[0]);
        WriteTexts(json, "alsoAt", _collections[1..]);
        json.WriteString("item", item);
        WriteSources(json);
        WriteId(json, id, item);
        var isCreated = _kind.Creating is not null || _kind.Item.Has("put");
        if (isCreated && _paths.Kinds.Exists(parent => _kind.Item.IsBelow(parent.Item) && parent.Creating is not null))
            json.WriteString("belongsTo", "parent");
        var own = _body.Fields.Where(field => field.IsReadOnly && field != id && !_usual.Contains(field.Name));
        WriteTexts(json, "siteSpecific", [.. from field in own where FieldPath.Parse(field.Name) is not null select field.Name]);
        if (_actions.Count == 0) return;
        json.WriteStartObject("actions");
        foreach (var (path, rule) in _actions) json.WriteString(path, rule);
        json.WriteEndObject();
    }

    private static void WriteTexts(Utf8JsonWriter json, string member, List<string> texts)
    {
        if (texts.Count == 0) return;
        json.WriteStartArray(member);
        texts.ForEach(json.WriteStringValue);
        json.WriteEndArray();
    }

    // A profile's variables have letters, digits and '_', differ, and leave {id} to the item.
    private static List<string> NamesOf(List<string> variables, List<string>? taken = null)
    {
        var names = new List<string>();
        foreach (var variable in variables)
        {
            var plain = string.Concat(variable.Select(static c => char.IsAsciiLetterOrDigit(c) ? c : '_'));
            if (plain == "id" || !char.IsAsciiLetter(plain[0])) plain = "parent";
            var name = plain;
            for (var number = 2; names.Contains(name) || taken?.Contains(name) == true; number++) name = $"{plain}{number}";
            names.Add(name);
        }

        return names;
    }

    private ApiField? IdOf(ApiBody body) =>
        ItemId.Find(_variable, _kind.Item.Words[^1], body, _request, _usual) is { } id && FieldPath.Parse(id.Name) is not null ? id : null;

    private void WriteId(Utf8JsonWriter json, ApiField? id, string item)
    {
        var created = IdOf(_made);
        var isRenamed = id is not null && created is not null && created.Name != id.Name && _made.Field(id.Name) is null;
        var asked = id is null ? null : _request.Field(id.Name);
        var isChosen = _kind.Creating is null
            ? _kind.Item.Has("put")
            : asked is { IsReadOnly: false } && _request.Required.Contains(asked.Name);
        if (id is not null && (isRenamed || !_usual.Contains(id.Name) || (isChosen && asked is not null))) json.WriteString("id", id.Name);
        if (isRenamed) json.WriteString("newId", created!.Name);
        if (isChosen) json.WriteString("idChosenBy", "client");
        if (_variable.Format == "uuid") json.WriteString("idShape", "uuid");

        // Where an item takes no change, a POST that may name an id, and may not find it, is the change.
        if (isChosen || asked is not { IsReadOnly: false } || _kind.Item.Has("put") || _kind.Item.Has("patch")) return;
        if (!OpenApiDocument.Responds(_kind.Creating!, "post", "404") || _names.Count > 0) return;
        json.WriteStartObject("about");
        json.WriteString("item", item);
        json.WriteEndObject();
    }

    private void WriteSources(Utf8JsonWriter json)
    {
        if (_sources.Count == 0) return;
        json.WriteStartObject("variables");
        foreach (var (name, source) in _sources)
        {
            json.WriteStartObject(name);
            if (source.Read.Length > 0) json.WriteString("read", source.Read);
            json.WriteString("field", source.Field);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    // A collection with the item's names for its variables; null when a create there does not tell the item's path.
    private string? TemplateOf(ApiPath collection)
    {
        var (own, wanted) = (collection.Variables, _kind.Item.Variables[..^1]);
        var names = NamesOf(own, _names);
        var common = 0;
        for (var at = 0; at < collection.Segments.Length && at < _kind.Item.Segments.Length - 1; at++)
        {
            var isVariable = ApiPath.IsVariable(collection.Segments[at]);
            if (isVariable ? !ApiPath.IsVariable(_kind.Item.Segments[at]) : collection.Segments[at] != _kind.Item.Segments[at]) break;
            if (isVariable) names[common] = _names[common++];
        }

        var lacking = new List<string>();
        for (var index = common; index < wanted.Count; index++)
        {
            // An only variable on each side is the same, as in /orgs/{org}/repos and /repos/{owner}/{repo}.
            var at = own.Count == common + 1 && wanted.Count == common + 1 ? common : own.IndexOf(wanted[index], common);
            if (at >= 0) names[at] = _names[index];
            else lacking.Add(wanted[index]);
        }

        if (lacking.Exists(variable => SourceOf(collection, variable) is null)) return null;
        foreach (var variable in lacking)
        {
            var (name, source) = (_names[wanted.IndexOf(variable)], SourceOf(collection, variable)!);
            if (!_sources.TryAdd(name, source) && _sources[name] != source) return null;
        }

        return collection.Template(index => names[index]);
    }

    // The request has the value, or the path above the collection is the thing that it names: /user for /user/repos.
    private Source? SourceOf(ApiPath collection, string variable)
    {
        if (_document.RequestOf(collection, "post").Field(variable) is { Type: "string" or "integer" }) return new Source("", variable);
        if (_paths.At(collection.Above) is not { Variables.Count: 0 } above) return null;
        var body = _document.ResponseOf(above, "get");
        if (body is not { IsList: false, Name.Length: > 0 } || _body.Field(variable)?.Type != body.Name) return null;
        var item = _paths.All.Find(path => path.EndsInVariable && _paths.BodyOf(path).Name == body.Name);
        var id = item is null ? null : ItemId.Find(_document.VariableOf(item), item.Words[^1], body, body, _usual);
        return id is null ? null : new Source(_document.Base + above.Text, id.Name);
    }

    private void AddAction(ApiPath path)
    {
        // What is below the item of another kind is that kind's.
        if (_paths.Kinds.Exists(other => other.Item.IsBelow(_kind.Item) && path.IsBelow(other.Item))) return;
        var below = path.Segments[_kind.Item.Segments.Length..];
        var action = string.Concat(below.TakeWhile(static segment => !ApiPath.IsVariable(segment)).Select(static segment => "/" + segment));
        if (action.Length == 0) return;

        // Each site numbers by itself what such a request names or makes, so it cannot be repeated at another.
        var made = _document.ResponseOf(path, "post");
        var isOfSite = path.EndsInVariable
            ? path.Changes && _document.VariableOf(path) is { Type: "integer" } variable
                && variable.Name.EndsWith("id", StringComparison.OrdinalIgnoreCase)
            : made.Name != _body.Name && OpenApiDocument.Responds(path, "post", "201")
                && made.Fields.Exists(field => _usual.Contains(field.Name));

        // An action's rule holds for all paths below it, so it is "never" only if none of them changes anything.
        if (path.Changes && _actions.GetValueOrDefault(action) == "never") _actions[action] = "operation";
        if (!isOfSite && below.Any(ApiPath.IsVariable)) return;
        if (isOfSite) _actions[action] = "local";
        else _actions.TryAdd(action, path.Changes ? "operation" : "never");
        Placed.Add(path.Shape);
    }

    private sealed record Source(string Read, string Field);
}
