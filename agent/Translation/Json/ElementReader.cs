using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;

namespace Cheops.Agent.Translation.Json;

/// <summary>Says where an <see cref="ElementReader"/> stores a field's value.</summary>
internal sealed class ValueSlot
{
    /// <summary>The index of the value; negative for none.</summary>
    public int Slot { get; set; } = -1;

    /// <summary>A second index that gets the same value; negative for none.</summary>
    public int Also { get; set; } = -1;

    /// <summary>Whether the field is one resource, such as an element of a list.</summary>
    public bool IsElement { get; set; }
}

/// <summary>Reads chosen values of each resource in a streamed JSON text.</summary>
internal sealed class ElementReader
{
    private readonly JsonTokenizer _tokens = new();
    private readonly JsonCursor<ValueSlot> _cursor;
    private readonly string?[] _values;
    private bool _begun;
    private bool _isMalformed;

    /// <summary>Creates a reader of <paramref name="count"/> values for each resource.</summary>
    public ElementReader(int count, FieldNode<ValueSlot> root)
    {
        _values = new string?[count];
        _cursor = new JsonCursor<ValueSlot>(_tokens, root);
    }

    /// <summary>Receives the values of each resource.</summary>
    public Action<ImmutableArray<string?>> Found { get; init; } = _ => { };

    /// <summary>The values that were read last; null for an absent one.</summary>
    public ImmutableArray<string?> Values => ImmutableCollectionsMarshal.AsImmutableArray<string?>([.. _values]);

    /// <summary>Whether the text has ended.</summary>
    public bool IsWhole => _begun && !_isMalformed && _tokens.Depth == 0;

    /// <summary>Takes the next piece of the text.</summary>
    public void Feed(ReadOnlySpan<byte> input)
    {
        var at = 0;
        while (!_isMalformed)
        {
            var token = _tokens.Next(input, ref at);
            if (token.Kind == JsonTokenKind.None) return;
            _begun = true;
            Take(token);
        }
    }

    private void Take(in JsonToken token)
    {
        switch (token.Kind)
        {
            case JsonTokenKind.Malformed:
                _isMalformed = true;
                break;
            case JsonTokenKind.Name:
                _cursor.Name(token.Bytes);
                break;
            case JsonTokenKind.LongName:
                _cursor.Member(null);
                break;
            case JsonTokenKind.StartObject or JsonTokenKind.StartArray:
                var node = _cursor.OfOpened;
                if (node?.Data.IsElement == true) Array.Clear(_values);
                _cursor.Enter(node);
                break;
            case JsonTokenKind.EndObject when _cursor.JustLeft?.Data.IsElement == true:
                Found(Values);
                break;
            case JsonTokenKind.String or JsonTokenKind.Number or JsonTokenKind.Literal
                when _cursor.OfValue?.Data.Slot is >= 0 and var slot:
                _values[slot] ??= TextOf(token);
                if (_cursor.OfValue.Data.Also is >= 0 and var also) _values[also] ??= _values[slot];
                break;
        }
    }

    // A JSON null counts as an absent value.
    private string? TextOf(in JsonToken token)
    {
        if (token.Kind == JsonTokenKind.Literal && token.Bytes[0] == 'n') return null;
        if (token.Kind != JsonTokenKind.String) return Encoding.UTF8.GetString(token.Bytes);
        return _cursor.TryUnescape(token.Bytes, out var text) ? Encoding.UTF8.GetString(text) : null;
    }
}
