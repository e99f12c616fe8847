using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications;

/// <summary>
/// The fields that an application's bodies have by convention. They apply where a profile names none. In a list of fields, the first that a
/// body has counts.
/// </summary>
public sealed record FieldConventions
{
    /// <summary>The fields with a resource's id.</summary>
    public required ImmutableArray<FieldPath> Ids { get; init; }

    /// <summary>The fields that may have a resource's own URL.</summary>
    public ImmutableArray<FieldPath> SelfLinks { get; init; } = [];

    /// <summary>The fields that a resource's path may end in, where it does not end in the id.</summary>
    public ImmutableArray<FieldPath> Addresses { get; init; } = [];

    /// <summary>The field by which a create asks for a generated id with a prefix; null for none.</summary>
    public FieldPath? IdPrefix { get; init; }

    /// <summary>
    /// The fields that distinguish a resource from an earlier one of its name. Their values are stored with the replicant.
    /// </summary>
    public ImmutableArray<FieldPath> Identities { get; init; } = [];

    /// <summary>The fields with a resource's creation time.</summary>
    public ImmutableArray<FieldPath> CreationTimes { get; init; } = [];

    /// <summary>The fields with times of creation and change. Comparisons ignore all of them.</summary>
    public ImmutableArray<FieldPath> Timestamps { get; init; } = [];

    /// <summary>The members that may hold a list of any kind of resource; at least one.</summary>
    public required ImmutableArray<string> Lists { get; init; }

    /// <summary>The members in which a watch event or a table's row has its resource.</summary>
    public ImmutableArray<string> Envelopes { get; init; } = [];

    /// <summary>The members that hold data about a resource beside its other members, and so never wrap the whole resource.</summary>
    public ImmutableArray<string> MetadataMembers { get; init; } = [];

    /// <summary>The prefixes that a collection's path segment has and its list member lacks, with <c>_</c> for <c>-</c>.</summary>
    public ImmutableArray<string> CollectionPrefixes { get; init; } = [];

    /// <summary>The members that identify an element in a list inside a resource, the most distinctive first.</summary>
    public ImmutableArray<string> ElementKeys { get; init; } = [];

    /// <summary>The field with a resource's version, which any change may carry as a precondition; null for none.</summary>
    public FieldPath? Version { get; init; }

    /// <summary>The query parameter that names the owner of an applied manifest's fields; null for none.</summary>
    public string? ManagerParameter { get; init; }

    /// <summary>The token by which a paged list continues; null for none.</summary>
    public PageToken? PageToken { get; init; }

    /// <summary>Parses paths that the code itself states.</summary>
    public static ImmutableArray<FieldPath> Paths(params string[] paths) => [.. paths.Select(Path)];

    /// <summary>Parses a path that the code itself states.</summary>
    public static FieldPath Path(string path) => FieldPath.Parse(path) ?? throw new ArgumentException("is no field path", nameof(path));
}

/// <summary>
/// A list has a token in <paramref name="Field"/>, and a request with that token in <paramref name="Parameter"/> gets the next page.
/// </summary>
public sealed record PageToken(FieldPath Field, string Parameter);
