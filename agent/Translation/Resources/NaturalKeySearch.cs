using System.Collections.Immutable;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>Searches one streamed list for resources with a <see cref="NaturalKey"/>.</summary>
public sealed class NaturalKeySearch
{
    /// <summary>The most ids that a search reports.</summary>
    public const int IdsMax = 100;

    private readonly ElementReader _reader;
    private readonly ImmutableArray<string?> _values;
    private readonly int _idSlot;
    private readonly Predicate<string> _isAnothers;
    private readonly List<string> _ids = [];
    private int _count;

    internal NaturalKeySearch(ResourceProfile resource, ImmutableArray<string?> values, Predicate<string> isAnothers)
    {
        (_values, _isAnothers) = (values, isAnothers);
        _idSlot = values.Length;
        var wrapper = BodyFields.WrapperOf(resource);
        var root = new FieldNode<ValueSlot>();
        foreach (var list in BodyFields.ListsOf(resource).Select(root.Child).Append(root))
        {
            var element = list.Element();
            element.Data.IsElement = true;
            NaturalKey.AddSlots(element, resource, wrapper);
            foreach (var (_, path) in BodyFields.IdsOf(resource))
            {
                element.Reach(path).Data.Slot = _idSlot;
                if (wrapper is not null) element.Reach(path[1..]).Data.Slot = _idSlot;
            }
        }

        _reader = new ElementReader(_idSlot + 1, root) { Found = Compare };
    }

    /// <summary>
    /// The ids of the resources that have the key, at most <see cref="IdsMax"/>. There are several where keys are not unique.
    /// </summary>
    public IReadOnlyList<string> Ids => _ids;

    /// <summary>How many resources the list has, whatever their keys.</summary>
    public int Count => _count;

    /// <summary>Whether the list was read to its end. Only then does an empty result prove absence.</summary>
    public bool IsWhole => _reader.IsWhole;

    /// <summary>Takes the next piece of the list.</summary>
    public void Feed(ReadOnlySpan<byte> input) => _reader.Feed(input);

    private void Compare(ImmutableArray<string?> element)
    {
        _count++;

        // Ignore a field that the request omitted, because the service may have filled it in.
        for (var i = 0; i < _values.Length; i++)
        {
            if (_values[i] is { } wanted && wanted != element[i]) return;
        }

        if (element[_idSlot] is { } id && _ids.Count < IdsMax && !_isAnothers(id)) _ids.Add(id);
    }
}
