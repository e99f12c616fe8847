using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Collects the ids of the resources in a streamed list.</summary>
public sealed class ListedIds
{
    private readonly ElementReader _reader;
    private readonly HashSet<string> _ids = new(StringComparer.Ordinal);

    /// <summary>Creates a reader for one list of a kind of resource.</summary>
    public ListedIds(ResourceProfile resource)
    {
        var wrapper = BodyFields.WrapperOf(resource);
        var root = new FieldNode<ValueSlot>();
        foreach (var list in BodyFields.ListsOf(resource).Select(root.Child).Append(root))
        {
            var element = list.Element();
            element.Data.IsElement = true;
            foreach (var (_, path) in BodyFields.IdsOf(resource))
            {
                element.Reach(path).Data.Slot = 0;
                if (wrapper is not null) element.Reach(path[1..]).Data.Slot = 0;
            }
        }

        _reader = new ElementReader(1, root) { Found = values => _ = values[0] is { } id && _ids.Add(id) };
    }

    /// <summary>Whether the list was read to its end.</summary>
    public bool IsWhole => _reader.IsWhole;

    /// <summary>Takes the next piece of the list.</summary>
    public void Feed(ReadOnlySpan<byte> input) => _reader.Feed(input);

    /// <summary>Whether the list has a resource with this id.</summary>
    public bool Has(string id) => _ids.Contains(id);
}
