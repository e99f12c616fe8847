using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Translation.Json;

/// <summary>Searches one streamed body for fields with given values, in constant memory.</summary>
public interface IValueSearch
{
    /// <summary>Takes the next piece of the body, and returns whether it completes a match. In a list, any element may match.</summary>
    bool Feed(ReadOnlySpan<byte> input);
}

/// <summary>The values that a search wants in one field.</summary>
internal sealed class WantedValues
{
    private readonly List<byte[]> _values = [];

    /// <summary>Arranges the values by their fields.</summary>
    public static FieldNode<WantedValues> TreeOf(ImmutableArray<FieldValue> values)
    {
        var root = new FieldNode<WantedValues>();
        foreach (var (field, value) in values) root.Reach(field.Segments).Data._values.Add(Encoding.UTF8.GetBytes(value));
        return root;
    }

    public bool Has(ReadOnlySpan<byte> value)
    {
        foreach (var one in _values)
        {
            if (value.SequenceEqual(one)) return true;
        }

        return false;
    }
}

/// <summary>Searches a JSON body for fields with given values.</summary>
internal sealed class JsonValueSearch(ImmutableArray<FieldValue> values) : IValueSearch
{
    private readonly JsonCursor<WantedValues> _cursor = new(new JsonTokenizer(), WantedValues.TreeOf(values));

    /// <inheritdoc/>
    public bool Feed(ReadOnlySpan<byte> input)
    {
        for (var at = 0; _cursor.TryRead(input, ref at, out var token, out var node);)
        {
            var text = token.Bytes;
            if ((token.Kind != JsonTokenKind.String || _cursor.TryUnescape(token.Bytes, out text)) && node.Data.Has(text)) return true;
        }

        return false;
    }
}
