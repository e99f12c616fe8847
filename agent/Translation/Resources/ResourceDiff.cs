using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// Finds the differences between two resources of one kind. Site-specific and bookkeeping fields are ignored, and an empty value equals an
/// absent one.
/// </summary>
public static class ResourceDiff
{
    /// <summary>The most differences that are reported.</summary>
    public const int ReportedMax = 3;

    private static readonly JsonDocumentOptions Reading = new() { MaxDepth = 128 };

    private static readonly ConditionalWeakTable<ResourceProfile, BodyChanges> Ignored = [];

    /// <summary>
    /// The paths of the fields in which two representations differ, without their values. <paramref name="resource"/> is null for an
    /// unknown kind. Unless <paramref name="isWhole"/>, only the fields that <paramref name="other"/> has are compared.
    /// </summary>
    /// <returns>At most <see cref="ReportedMax"/> paths; null when either body is not JSON.</returns>
    public static ImmutableArray<string>? Differences(
        ResourceProfile? resource, ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other, bool isWhole) =>
        Differences(resource, one, other, new Search(isWhole, null));

    /// <summary>
    /// The paths of the fields that a PUT of <paramref name="body"/> would change or erase in a resource. A field that only repeats the
    /// resource's <paramref name="id"/> or path is not among them, since the service adds it again.
    /// </summary>
    /// <returns>As <see cref="Differences(ResourceProfile?, ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, bool)"/>.</returns>
    public static ImmutableArray<string>? ChangedByPut(
        ResourceProfile? resource, string id, ReadOnlyMemory<byte> existing, ReadOnlyMemory<byte> body) =>
        Differences(resource, existing, body, new Search(IsWhole: true, id));

    private sealed record Search(bool IsWhole, string? Id)
    {
        public ImmutableArray<string>.Builder Found { get; } = ImmutableArray.CreateBuilder<string>();

        public bool RepeatsId(JsonElement value) => Id is not null && value.ValueKind is JsonValueKind.String or JsonValueKind.Number
            && $"/{JsonElements.TextOf(value) ?? value.GetRawText()}".EndsWith($"/{Id}", StringComparison.Ordinal);
    }

    private static ImmutableArray<string>? Differences(
        ResourceProfile? resource, ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other, Search search)
    {
        if (one.IsEmpty || other.IsEmpty) return null;
        try
        {
            using var first = JsonDocument.Parse(one, Reading);
            using var second = JsonDocument.Parse(other, Reading);
            Compare(first.RootElement, second.RootElement, resource is null ? null : IgnoredOf(resource).Root, "", search);
            return search.Found.ToImmutable();
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether two representations both have all of these fields, with equal values.</summary>
    public static bool AreEqual(ImmutableArray<FieldPath> fields, ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other)
    {
        try
        {
            using var first = JsonDocument.Parse(one, Reading);
            using var second = JsonDocument.Parse(other, Reading);
            return fields.All(field => JsonElements.At(first.RootElement, field) is var here
                && !IsNothing(here) && IsSame(here, JsonElements.At(second.RootElement, field)));
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>The fields in which two resources of a kind may differ and still be equal.</summary>
    public static ImmutableArray<FieldPath> IgnoredFields(ResourceProfile resource) =>
    [
        .. resource.SiteSpecific, .. resource.Bookkeeping, .. resource.Sameness.RemoveRange(resource.HandedOn),
        .. resource.Rules.Fields.Timestamps,
    ];

    private static BodyChanges IgnoredOf(ResourceProfile resource) =>
        Ignored.GetValue(resource, static resource => new BodyChanges(IgnoredFields(resource), keep: resource.SiteSpecificExcept.AsSpan()));

    private static void Compare(JsonElement one, JsonElement other, FieldNode<FieldEdit>? node, string path, Search search)
    {
        if (search.Found.Count == ReportedMax) return;
        if (node?.Data is { IsRemoved: true } edit && !IsKept(edit, one) && !IsKept(edit, other)) return;
        if (one.ValueKind == JsonValueKind.Object || other.ValueKind == JsonValueKind.Object)
        {
            if (!IsObjectOrNothing(one) || !IsObjectOrNothing(other)) search.Found.Add(path);
            else CompareMembers(one, other, node, path, search);
        }
        else if (one.ValueKind == JsonValueKind.Array && other.ValueKind == JsonValueKind.Array
            && one.GetArrayLength() == other.GetArrayLength())
        {
            var at = 0;
            foreach (var (first, second) in one.EnumerateArray().Zip(other.EnumerateArray()))
                Compare(first, second, node?.Each, $"{path}[{at++}]", search);
        }
        else if (!IsSame(one, other) && !(IsNothing(other) && search.RepeatsId(one)))
        {
            search.Found.Add(path);
        }
    }

    private static void CompareMembers(JsonElement one, JsonElement other, FieldNode<FieldEdit>? node, string path, Search search)
    {
        var names = NamesOf(other);
        foreach (var name in search.IsWhole ? NamesOf(one).Union(names) : names)
        {
            var (first, second) = (JsonElements.MemberOf(one, name), JsonElements.MemberOf(other, name));
            Compare(first, second, node?.Find(Encoding.UTF8.GetBytes(name)), path.Length == 0 ? name : $"{path}.{name}", search);
        }
    }

    private static IEnumerable<string> NamesOf(JsonElement element) =>
        element.ValueKind == JsonValueKind.Object ? element.EnumerateObject().Select(member => member.Name) : [];

    private static bool IsObjectOrNothing(JsonElement element) =>
        element.ValueKind is JsonValueKind.Object or JsonValueKind.Null or JsonValueKind.Undefined;

    private static bool IsKept(FieldEdit edit, JsonElement element) =>
        edit.Kept is { } kept && element.ValueKind == JsonValueKind.String && element.ValueEquals(kept);

    private static bool IsSame(JsonElement one, JsonElement other) => IsNothing(one) ? IsNothing(other) : JsonElements.AreSame(one, other);

    private static bool IsNothing(JsonElement element) =>
        element.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined
        || (element.ValueKind == JsonValueKind.Array && element.GetArrayLength() == 0);
}
