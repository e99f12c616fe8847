using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Ids;

/// <summary>
/// The fields in which the bodies of one kind of resource have ids: in one resource, in each element of a list, and in watch events. Built
/// once for each kind, and immutable.
/// </summary>
internal sealed class BodyFields
{
    private static readonly ConditionalWeakTable<ResourceProfile, BodyFields> Cache = [];

    private BodyFields(ResourceProfile resource)
    {
        var wrapper = WrapperOf(resource);
        var names = ListsOf(resource);
        var envelopes = resource.Rules.Fields.Envelopes;
        foreach (var (path, target) in PathsOf(resource))
        {
            AddResource(Root, path, target);
            foreach (var list in names.Select(name => Root.Child(name)).Append(Root))
            {
                list.Data.IsList = true;
                AddResource(list.Element(), path, target);
                if (path[0] == wrapper) Add(list.Element(), path[1..], target);
            }
        }

        AnyList = Root.Child(names[0]);

        void AddResource(FieldNode<IdSlot> at, ImmutableArray<string> path, IdField target)
        {
            Add(at, path, target);
            foreach (var envelope in envelopes) Add(at.Child(envelope), path, target);
        }
    }

    /// <summary>The node of the whole text.</summary>
    public FieldNode<IdSlot> Root { get; } = new();

    /// <summary>
    /// The node of a member with a list of the resources. It also serves for a list whose name the profile does not know.
    /// </summary>
    public FieldNode<IdSlot> AnyList { get; }

    /// <summary>The fields of a kind of resource.</summary>
    public static BodyFields Of(ResourceProfile resource) => Cache.GetValue(resource, static resource => new BodyFields(resource));

    /// <summary>The fields that may hold a resource's own id, the most likely first.</summary>
    public static ImmutableArray<FieldPath> IdsOf(ResourceProfile resource) => resource.Id is { } id ? [id] : resource.Rules.Fields.Ids;

    /// <summary>
    /// The member that wraps a single resource, such as <c>image</c> in <c>{"image": {"id": …}}</c>; null for none. Elements of lists are
    /// not wrapped.
    /// </summary>
    public static string? WrapperOf(ResourceProfile resource)
    {
        if (resource.Id is not { Segments: [var first, _, ..] }) return null;
        if (resource.Rules.Fields.MetadataMembers.Contains(first)) return null;

        // References do not count. They may stand beside the wrapper, as scheduler hints do, or in an action.
        var fields = resource.NaturalKey.Concat(resource.SiteSpecific).Concat(resource.Divisible);
        return fields.All(field => field.Segments is [var start, _, ..] && start == first) ? first : null;
    }

    /// <summary>The members that may hold a list of a kind of resource.</summary>
    public static ImmutableArray<string> ListsOf(ResourceProfile resource) =>
        [.. resource.Rules.Fields.Lists.AddRange(NamesOf(resource)).Distinct()];

    private static IEnumerable<(ImmutableArray<string> Path, IdField Target)> PathsOf(ResourceProfile resource)
    {
        foreach (var id in IdsOf(resource)) yield return (id.Segments, IdField.Own);
        if (resource.NewId is { } newId) yield return (newId.Segments, IdField.Own);
        foreach (var references in resource.References.GroupBy(static reference => reference.Field))
        {
            IdField? field = null;
            foreach (var reference in references.Reverse())
                field = new IdField(reference.Service == Profile.AnyService ? null : reference.Service, reference.Resource, field);
            yield return (references.Key.Segments, field!);
        }
    }

    // For example, OpenStack lists '/v2.1/os-server-groups' as 'server_groups'.
    private static IEnumerable<string> NamesOf(ResourceProfile resource)
    {
        yield return resource.Name;
        var last = resource.Collection.Segments[^1];
        if (last == PathTemplate.VariableSegment) yield break;
        yield return last;
        var snake = last.Replace('-', '_');
        yield return snake;
        foreach (var prefix in resource.Rules.Fields.CollectionPrefixes)
        {
            if (snake.StartsWith(prefix, StringComparison.Ordinal)) yield return snake[prefix.Length..];
        }
    }

    private static void Add(FieldNode<IdSlot> from, ImmutableArray<string> path, IdField id) => from.Reach(path).Data.Id ??= id;
}

/// <summary>What a field of a body holds, as far as ids go.</summary>
internal sealed class IdSlot
{
    /// <summary>The id in this field; null for none.</summary>
    public IdField? Id { get; set; }

    /// <summary>Whether the field may hold a list of resources. It does not when the enclosing text is itself a resource.</summary>
    public bool IsList { get; set; }
}

/// <summary>The kind of resource that an id in a body names.</summary>
/// <param name="Service">Null for the body's own service.</param>
/// <param name="Resource">Null for the body's own kind.</param>
/// <param name="Or">The next kind to try, where a field may name several.</param>
internal sealed record IdField(string? Service, string? Resource, IdField? Or = null)
{
    /// <summary>The id of the resource itself.</summary>
    public static IdField Own { get; } = new(null, null);
}
