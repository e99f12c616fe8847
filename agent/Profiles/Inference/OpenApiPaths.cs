namespace Cheops.Agent.Profiles.Inference;

/// <summary>The paths of one kind of resource.</summary>
/// <param name="Item">The path of one of them.</param>
/// <param name="Collections">Where they are created or listed, the main one first.</param>
internal sealed record ApiKind(ApiPath Item, List<ApiPath> Collections)
{
    /// <summary>The collection in which they are created; null when they are not, or at their own path.</summary>
    public ApiPath? Creating => Collections.Find(static collection => collection.Has("post"));
}

/// <summary>Finds which paths of an OpenAPI document are the item and the collections of one kind.</summary>
internal sealed class OpenApiPaths
{
    private readonly OpenApiDocument _document;
    private readonly Dictionary<string, ApiPath> _byShape = [];

    /// <summary>Finds them all.</summary>
    public OpenApiPaths(OpenApiDocument document)
    {
        _document = document;
        foreach (var path in document.Paths.Where(static path => path.IsTemplate)) _byShape.TryAdd(path.Shape, path);

        // The shallow ones come first, since they have the better right to a short name.
        All = [.. _byShape.Values.OrderBy(static path => $"{path.Segments.Length:D4}{path.Shape}", StringComparer.Ordinal)];
        var items = All.FindAll(IsItem);
        foreach (var item in items.Where(static item => !item.IsDeprecated)) AddBelowCollection(item);
        foreach (var collection in All.Where(path => !path.EndsInVariable && (path.Has("post") || path.Has("get"))))
        {
            if (KindAt(collection) is not null || ItemBeside(collection, items) is not { } item) continue;
            if (Kinds.Find(kind => kind.Item == item) is not { } kind) Kinds.Add(new ApiKind(item, [collection]));
            else kind.Collections.Insert(kind.Creating is null && collection.Has("post") ? 0 : kind.Collections.Count, collection);
        }

        foreach (var item in items.Where(static item => item.IsDeprecated)) AddBelowCollection(item);
    }

    /// <summary>The paths that a profile can have.</summary>
    public List<ApiPath> All { get; }

    /// <summary>The kinds.</summary>
    public List<ApiKind> Kinds { get; } = [];

    /// <summary>The path of a shape; null for none.</summary>
    public ApiPath? At(string shape) => _byShape.GetValueOrDefault(shape);

    /// <summary>The kind whose item or collection a path is; null for none.</summary>
    public ApiKind? KindAt(ApiPath path) =>
        Kinds.Find(kind => kind.Item == path || kind.Collections.Exists(collection => collection.Shape == path.Shape));

    /// <summary>The body of a kind's resources, as reads give it.</summary>
    public ApiBody BodyOf(ApiPath item) => ((string[])["get", "put", "patch"])
        .Select(method => _document.ResponseOf(item, method)).FirstOrDefault(static body => body is { IsList: false, Fields.Count: > 0 })
        ?? _document.ResponseOf(null, "get");

    // The value of a variable such as {filepath} has slashes, and is no id. One that selects a list is a filter.
    private bool IsItem(ApiPath path) => path.EndsInVariable && !path.Segments[^1].EndsWith("path}", StringComparison.OrdinalIgnoreCase)
        && !_document.ResponseOf(path, "get").IsList;

    // "/a/{x}/b/{y}" is an item of "/a/{x}/b" when something can be created or listed there, or be put at the item itself.
    private void AddBelowCollection(ApiPath item)
    {
        if (ApiPath.IsVariable(item.Segments[^2])) return;
        var collection = At(item.Above) ?? new ApiPath($"/{string.Join('/', item.Segments[..^1])}{item.Slash}", null);
        if (KindAt(collection) is not null || !(collection.Has("post") || collection.Has("get") || item.Has("put"))) return;

        // A POST that responds with the whole list adds things that exist, such as labels to an issue.
        if (_document.ResponseOf(collection, "post").IsList && !item.Has("get")) return;

        // A POST whose result can be neither read nor listed is an action.
        var isRead = collection.Has("get") || item.Has("get") || _document.ResponseOf(collection, "post").Fields.Count > 0;
        if (!isRead && !item.Has("put") && !item.Has("delete")) return;
        Kinds.Add(new ApiKind(item, [collection]));
    }

    // An item elsewhere has the collection's word, and either stands next to it (/silences, /silence/{id}) or has what it creates.
    private ApiPath? ItemBeside(ApiPath collection, List<ApiPath> items)
    {
        var made = _document.ResponseOf(collection, "post");
        var word = collection.Words[^1];
        return items.Where(item => ItemId.AreSameWord(item.Words[^1], word) && !item.IsDeprecated && !item.IsBelow(collection))
            .Where(item => Kinds.Find(kind => kind.Item == item) is not { } kind || kind.Creating is null || IsBeside(kind))
            .FirstOrDefault(item => (item.Shape == $"{collection.Above}/{item.Words[^1]}/{{}}" && item.Words[^1].Length < word.Length)
                || (made is { IsList: false, Name.Length: > 0 } && made.Name == BodyOf(item).Name && item.Changes));

        static bool IsBeside(ApiKind kind) => kind.Item.Above != kind.Collections[0].Shape;
    }
}
