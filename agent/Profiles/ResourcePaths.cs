using System.Collections.Frozen;
using System.Text;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>Where a variable of an item's path gets its value when the path of the create lacks it.</summary>
/// <param name="Field">The field that has the value.</param>
/// <param name="Read">The path whose response has the field; empty for the create's own body.</param>
public sealed record VariableSource(FieldPath Field, string Read)
{
    /// <summary>Reads the member <c>variables</c>; null when there is none.</summary>
    internal static FrozenDictionary<string, VariableSource>? ReadAll(ProfileObject document, List<ProfileMistake> mistakes)
    {
        if (document.Object("variables") is not { } all) return null;
        var sources = new Dictionary<string, VariableSource>();
        foreach (var (name, element, path) in all.Members)
        {
            var source = new ProfileObject(element, path, mistakes);
            var (text, read) = (source.Text("field", required: true), source.Text("read") ?? "");
            source.Done();
            if (read.Length > 0 && PathTemplate.Parse(read, out _) is not { Variables.IsEmpty: true })
                source.Mistake(source.PathOf("read"), $"'{read}' is not a path without variables, such as /api/v1/user");
            if (text is null) continue;
            if (FieldPath.Parse(text) is { } field) sources[name] = new VariableSource(field, read);
            else source.Mistake(source.PathOf("field"), $"'{text}' is not {ResourceReader.AField}");
        }

        return sources.ToFrozenDictionary();
    }
}

/// <summary>Derives the paths of a kind of resource from each other. An item need not be below its collection.</summary>
public static class ResourcePaths
{
    /// <summary>The variables of an item's path that the path of its create lacks.</summary>
    public static string[] LackingIn(in PathMatch create)
    {
        if (create.Kind != PathKind.Collection || create.Resource!.Variables.Count == 0) return [];
        var given = create.Template!.Variables;
        return [.. create.Resource.Item.Variables.Where(name => name != "id" && !given.Contains(name))];
    }

    /// <summary>The path above the item that a create makes; null when that is the create's own path.</summary>
    /// <param name="create">The match of the create's path.</param>
    /// <param name="lacking">The percent-encoded values of the variables that <see cref="LackingIn"/> names.</param>
    public static string? AboveItem(in PathMatch create, Dictionary<string, string> lacking) =>
        create.Kind == PathKind.Collection && (create.Resource!.IsItemBeside || lacking.Count > 0)
            ? Fill(create.Resource.Item, create.Resource.Item.Segments.Length - 1, create, lacking)
            : null;

    /// <summary>The path above those items of a kind that have the same parents as a request's; null when it does not name them.</summary>
    public static string? AboveItemsNear(ResourceProfile kind, in PathMatch request) =>
        Fill(kind.Item, kind.Item.Segments.Length - 1, request, null);

    /// <summary>The path above an item that a request refers to; null when the request does not give all of its variables.</summary>
    /// <param name="kind">The item's kind.</param>
    /// <param name="request">The match of the request's path; the default value for a request to another service.</param>
    /// <param name="said">The percent-encoded values that the reference itself has. They come before the request's.</param>
    public static string? AboveReferent(ResourceProfile kind, in PathMatch request, Dictionary<string, string> said)
    {
        var path = Fill(kind.Item, kind.Item.Segments.Length - 1, request, said, isGivenFirst: true);
        foreach (var other in kind.IsItemBeside ? [] : kind.AlsoAt) path ??= Fill(other, other.Segments.Length, request, said, true);
        return path;
    }

    /// <summary>The collection in which an item is made; null when the item's path lacks a variable of each collection.</summary>
    /// <param name="paths">The service's paths.</param>
    /// <param name="aboveItem">The item's path without its last segment.</param>
    public static string? CollectionOf(PathMatcher paths, string aboveItem)
    {
        var item = paths.Match(Encoding.UTF8.GetBytes($"{aboveItem}/-"));
        if (item is not { Kind: PathKind.Item, Resource: { } kind } || !(kind.IsItemBeside || kind.HasSlashes)) return aboveItem;
        foreach (var collection in kind.AlsoAt.Insert(0, kind.Collection))
        {
            if (Fill(collection, collection.Segments.Length, item, null) is { } path) return path;
        }

        return null;
    }

    /// <summary>The collection of a matched item; null when the item's path lacks one of its variables.</summary>
    public static string? CollectionOf(in PathMatch item) =>
        Fill(item.Resource!.Collection, item.Resource.Collection.Segments.Length, item, null);

    /// <summary>The path by which an item is read; null when that is its own, or the match is no item's.</summary>
    public static string? ReadPathOf(in PathMatch item) =>
        item is { Kind: PathKind.Item, Resource.ReadAt: { } readAt } ? Fill(readAt, readAt.Segments.Length, item, null) : null;

    private static string? Fill(
        PathTemplate template, int segments, in PathMatch match, Dictionary<string, string>? given, bool isGivenFirst = false)
    {
        var path = new StringBuilder(Encoding.UTF8.GetString(match.Prefix));
        for (int at = 0, variable = 0; at < segments; at++)
        {
            var segment = template.Segments[at];
            if (segment == PathTemplate.VariableSegment)
            {
                var name = template.Variables[variable];
                var value = match.Variable(name);
                if (value.IsEmpty && IsSamePlace(template, match.Template, at)) value = match.Variable(match.Template!.Variables[variable]);
                segment = value.IsEmpty || (isGivenFirst && given!.ContainsKey(name))
                    ? given?.GetValueOrDefault(name)
                    : Encoding.UTF8.GetString(value);
                if (segment is null) return null;
                variable++;
            }

            path.Append('/').Append(segment);
        }

        return path.Append(segments == template.Segments.Length ? template.Suffix : "").ToString();
    }

    // What a child's path calls {repo}, its parent's own path calls {id}.
    private static bool IsSamePlace(PathTemplate one, PathTemplate? other, int at) =>
        other is { IsConvention: false } && at < other.Segments.Length
        && one.Segments.AsSpan(0, at + 1).SequenceEqual(other.Segments.AsSpan(0, at + 1));
}
