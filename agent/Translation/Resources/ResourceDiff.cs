using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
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

    private static readonly ConditionalWeakTable<ResourceProfile, DocumentDiff> Diffs = [];

    /// <summary>
    /// The paths of the fields in which two representations differ, without their values. <paramref name="resource"/> is null for an
    /// unknown kind. Unless <paramref name="isWhole"/>, only the fields that <paramref name="other"/> has are compared.
    /// </summary>
    /// <returns>At most <see cref="ReportedMax"/> paths; null when either body is not JSON.</returns>
    public static ImmutableArray<string>? Differences(
        ResourceProfile? resource, ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other, bool isWhole) =>
        isWhole
            ? Report(other, one, DiffOf(resource).Between)
            : Report(one, other, (DiffOf(resource) with { IgnoresRemovals = true }).Between);

    /// <summary>
    /// The paths of the fields that a PUT of <paramref name="body"/> would change or erase in a resource. A field that only repeats the
    /// resource's <paramref name="id"/> or path is not among them, since the service adds it again.
    /// </summary>
    /// <returns>As <see cref="Differences"/>.</returns>
    public static ImmutableArray<string>? ChangedByPut(
        ResourceProfile? resource, string id, ReadOnlyMemory<byte> existing, ReadOnlyMemory<byte> body) =>
        Report(body, existing, (sent, shown) => BeyondPut(resource, id, shown, sent));

    /// <summary>All differences that <see cref="ChangedByPut"/> reports the first of. Each has the resource's value as the later.</summary>
    internal static IEnumerable<Difference> BeyondPut(ResourceProfile? resource, string id, JsonNode? existing, JsonNode? body) =>
        DiffOf(resource).Between(body, existing).Where(found => !OmitsId(found, id));

    /// <summary>Whether two representations both have all of these fields, with equal values.</summary>
    public static bool AreEqual(ImmutableArray<FieldPath> fields, ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other)
    {
        try
        {
            using var first = JsonDocument.Parse(one, Reading);
            using var second = JsonDocument.Parse(other, Reading);
            return fields.All(field => JsonElements.At(first.RootElement, field) is var here
                && !IsNothing(here) && JsonElements.AreSame(here, JsonElements.At(second.RootElement, field)));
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

    private static DocumentDiff DiffOf(ResourceProfile? resource) => resource is null
        ? DocumentDiff.Lenient
        : Diffs.GetValue(resource, static resource =>
            DocumentDiff.Lenient with { Ignored = new(IgnoredFields(resource), keep: resource.SiteSpecificExcept.AsSpan()) });

    // The fields are reported in the order of the second body.
    private static ImmutableArray<string>? Report(
        ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> second, Func<JsonNode?, JsonNode?, IEnumerable<Difference>> find)
    {
        if (first.IsEmpty || second.IsEmpty) return null;
        try
        {
            return [.. find(JsonTree.Parse(first.Span), JsonTree.Parse(second.Span)).Take(ReportedMax).Select(found => found.Display())];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // A name or a string with half of a surrogate pair cannot be read either.
            return null;
        }
    }

    private static bool OmitsId(Difference found, string id) =>
        DocumentDiff.IsNothing(found.Before) && FieldContent.Of(found.After).Text is { } shown
        && $"/{shown}".EndsWith($"/{id}", StringComparison.Ordinal);

    private static bool IsNothing(JsonElement element) =>
        element.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined
        || (element.ValueKind == JsonValueKind.Array && element.GetArrayLength() == 0);
}
