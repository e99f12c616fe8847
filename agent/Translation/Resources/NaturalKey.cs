using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// The natural key of a create, by which an agent finds out whether a create in doubt was executed. It is read from the request, and
/// compared with each element of a streamed list.
/// </summary>
public sealed class NaturalKey
{
    private readonly ResourceProfile _resource;
    private readonly ImmutableArray<string?> _values;

    private NaturalKey(ResourceProfile resource, ImmutableArray<string?> values) => (_resource, _values) = (resource, values);

    /// <summary>Reads the key from the JSON body of a create.</summary>
    /// <returns>Null when the profile names no key, or the request has none of its fields.</returns>
    public static NaturalKey? Of(ResourceProfile resource, ReadOnlySpan<byte> request)
    {
        if (resource.NaturalKey.IsEmpty) return null;
        var root = new FieldNode<ValueSlot>();
        AddSlots(root, resource, wrapper: null);
        var reader = new ElementReader(resource.NaturalKey.Length, root);
        reader.Feed(request);
        return reader.IsWhole && reader.Values.Any(value => value is not null) ? new NaturalKey(resource, reader.Values) : null;
    }

    /// <summary>A key for a kind that has none: the texts, numbers and booleans at the top of a create's body.</summary>
    /// <param name="resource">The kind.</param>
    /// <param name="request">The body.</param>
    /// <param name="names">The members that count. With none, every resource has the key.</param>
    public static NaturalKey OfValues(ResourceProfile resource, ReadOnlySpan<byte> request, IReadOnlyCollection<string> names)
    {
        var (wrapper, body) = (BodyFields.WrapperOf(resource), JsonTree.TryParse(request) as JsonObject);
        var members = (wrapper is null ? body : body?[wrapper] as JsonObject) ?? [];
        var fields = members.Where(member => member.Value is JsonValue && names.Contains(member.Key))
            .Select(member => new FieldPath(member.Key, wrapper is null ? [member.Key] : [wrapper, member.Key]));
        resource = resource with { Lookup = null, NaturalKey = [] };
        return Of(resource with { NaturalKey = [.. fields] }, request) ?? new(resource, []);
    }

    /// <summary>Whether the request has all fields of the key. The service may fill an omitted field with any value.</summary>
    public bool IsWhole => _values.All(static value => value is not null);

    /// <summary>The key's values, one a line.</summary>
    public string Text => string.Concat(_values.Select(static value => value + "\n"));

    /// <summary>Whether a resource's key has all values of this one.</summary>
    public bool IsIn(NaturalKey other) => _values.Zip(other._values).All(static both => both.First is null || both.First == both.Second);

    /// <summary>
    /// The target that lists the resources which may have the key. <paramref name="path"/> is the create's path as it was sent, and
    /// <paramref name="match"/> is its match.
    /// </summary>
    public string Target(in PathMatch match, ReadOnlySpan<byte> path)
    {
        if (_resource.Lookup is not { } lookup) return Encoding.ASCII.GetString(path);
        var variables = new Dictionary<string, string>();
        foreach (var name in _resource.Collection.Variables)
        {
            var value = match.Variable(name);
            variables[name] = Encoding.UTF8.GetString(PercentEncoding.Decode(value, new byte[value.Length]));
        }

        var filled = lookup.Fill(name => variables.TryGetValue(name, out var value) ? value : ValueOf(name));
        return filled is null ? Encoding.ASCII.GetString(path) : Encoding.ASCII.GetString(match.Prefix) + filled;
    }

    /// <summary>
    /// Starts the search of one list. <paramref name="isAnothers"/> excludes ids that are known to belong to other replicants.
    /// </summary>
    public NaturalKeySearch Search(Predicate<string>? isAnothers = null) =>
        new(_resource, _values, isAnothers ?? (static _ => false));

    private string? ValueOf(string name)
    {
        for (var i = 0; i < _values.Length; i++)
        {
            if (_resource.NaturalKey[i].Segments[^1] == name) return _values[i];
        }

        return null;
    }

    internal static void AddSlots(FieldNode<ValueSlot> element, ResourceProfile resource, string? wrapper)
    {
        for (var i = 0; i < resource.NaturalKey.Length; i++)
        {
            var path = resource.NaturalKey[i].Segments;
            element.Reach(path).Data.Slot = i;
            if (wrapper is not null) element.Reach(path[1..]).Data.Slot = i;
        }
    }
}
