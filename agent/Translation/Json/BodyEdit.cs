using System.Buffers;
using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Translation.Json;

/// <summary>Edits fields of one JSON body as it streams, from any split of its bytes, in constant memory.</summary>
/// <remarks>
/// All else passes byte for byte, except that at most <see cref="BodyEdit.JsonSpaceKeptMax"/> bytes of white space stay before a removed
/// member's neighbour. Malformed JSON passes unchanged from the error on.
/// </remarks>
public sealed class BodyEdit : IBodyFilter
{
    /// <summary>White space before a member that may be removed, kept as it is; more of it in one place is dropped.</summary>
    internal const int JsonSpaceKeptMax = 1024;

    private readonly BodyChanges _changes;
    private readonly JsonTokenizer _tokens = new();
    private readonly JsonCursor<FieldEdit> _cursor;

    // A comma and the space after it, held until a member or element follows that stays.
    private readonly ArrayBufferWriter<byte> _comma = new(64);
    private bool _dropsSpace;

    // A member's name with its colon and space, held until the value shows whether the member stays.
    private readonly ArrayBufferWriter<byte> _name = new(64);

    // The depth of the container whose value is being skipped; negative for none.
    private int _passedOver = -1;

    // For each open container: whether any content was kept, and whether the path to the field to set was met.
    private readonly Stack<(bool Kept, bool Met)> _inside = [];

    /// <summary>Creates the edit of one body.</summary>
    public BodyEdit(BodyChanges changes)
    {
        _changes = changes;
        _cursor = new JsonCursor<FieldEdit>(_tokens, changes.Root);
    }

    /// <inheritdoc/>
    public void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        var (at, done) = (0, 0);
        while (true)
        {
            var token = _tokens.Next(input, ref at);
            Space(input[done..token.Start], output);
            if (token.Kind == JsonTokenKind.Malformed)
            {
                FlushName(output);
                output.Write(token.IsHeld ? token.Bytes : []);
                output.Write(input[(token.IsHeld ? token.End : token.Start)..]);
                return;
            }

            if (token.Kind == JsonTokenKind.None) return;
            done = token.End;
            Take(token, output);
        }
    }

    /// <inheritdoc/>
    public void Complete(IBufferWriter<byte> output)
    {
        FlushName(output);
        if (_passedOver < 0) output.Write(_tokens.Held);
    }

    private void Space(ReadOnlySpan<byte> space, IBufferWriter<byte> output)
    {
        // The rest of a long token arrives here too, although it is not white space.
        if (space.IsEmpty || _passedOver >= 0 || _dropsSpace) return;
        var held = _name.WrittenCount > 0 ? _name : _comma;
        if (held.WrittenCount == 0) output.Write(space);
        else held.Write(space[..Math.Min(space.Length, Math.Max(0, JsonSpaceKeptMax - held.WrittenCount))]);
    }

    private void Take(in JsonToken token, IBufferWriter<byte> output)
    {
        if (_passedOver >= 0)
        {
            PassOver(token.Kind);
            return;
        }

        _dropsSpace = false;
        switch (token.Kind)
        {
            case JsonTokenKind.Name or JsonTokenKind.LongName:
                TakeName(token, output);
                break;
            case JsonTokenKind.Comma when _cursor.Around?.Data.RemovesInside == true:
                // A removed member takes the comma before it along. A removed first member takes the comma after it.
                if (_inside.Peek().Kept) _comma.Write(","u8);
                else _dropsSpace = true;
                break;
            case JsonTokenKind.EndObject or JsonTokenKind.EndArray:
                TakeEnd(token, output);
                break;
            case JsonTokenKind.Colon when _name.WrittenCount > 0:
                _name.Write(token.Bytes);
                break;
            case JsonTokenKind.Colon or JsonTokenKind.Comma:
                output.Write(token.Bytes);
                break;
            default:
                TakeValue(token, output);
                break;
        }
    }

    private void PassOver(JsonTokenKind kind)
    {
        var ends = kind is JsonTokenKind.String or JsonTokenKind.Number or JsonTokenKind.Literal or JsonTokenKind.LongValue
            or JsonTokenKind.EndObject or JsonTokenKind.EndArray;
        if (ends && _tokens.Depth == _passedOver) PassedOver(kind);
    }

    private void PassedOver(JsonTokenKind kind)
    {
        _passedOver = -1;

        // The rest of a long value arrives like the space before the next token.
        _dropsSpace = kind == JsonTokenKind.LongValue;
    }

    private void TakeName(in JsonToken token, IBufferWriter<byte> output)
    {
        var node = token.Kind == JsonTokenKind.Name ? _cursor.Name(token.Bytes) : null;
        if (token.Kind == JsonTokenKind.LongName) _cursor.Member(null);
        if (node?.Data.IsRemoved == true)
        {
            if (node.Data.Kept is not null)
            {
                _name.Write(token.Bytes);
                return;
            }

            _comma.ResetWrittenCount();
            _passedOver = _tokens.Depth;
            return;
        }

        Keep(output, met: node is { Data: { Value: not null } or { Missing.IsEmpty: false } });
        output.Write(token.Bytes);
    }

    private void TakeValue(in JsonToken token, IBufferWriter<byte> output)
    {
        var opens = token.Kind is JsonTokenKind.StartObject or JsonTokenKind.StartArray;
        var node = opens ? _cursor.OfOpened : _cursor.OfValue;
        if (_name.WrittenCount > 0)
        {
            TakeValueOfName(token, node!.Data.Kept!, opens, output);
            return;
        }

        if (node?.Data.IsRemoved == true && _tokens.IsArray(opens ? _tokens.Depth - 1 : _tokens.Depth))
        {
            _comma.ResetWrittenCount();
            Replaced(token.Kind, opens);
            return;
        }

        Keep(output, met: false);
        if (node?.Data.Value is { } value)
        {
            output.Write(value.Span);
            Replaced(token.Kind, opens);
            return;
        }

        output.Write(token.Bytes);
        if (!opens) return;
        _cursor.Enter(node);
        _inside.Push((false, false));
    }

    private void TakeValueOfName(in JsonToken token, byte[] kept, bool opens, IBufferWriter<byte> output)
    {
        if (token.Kind == JsonTokenKind.String && _cursor.TryUnescape(token.Bytes, out var text) && text.SequenceEqual(kept))
        {
            Keep(output, met: false);
            FlushName(output);
            output.Write(token.Bytes);
            return;
        }

        _comma.ResetWrittenCount();
        _name.ResetWrittenCount();
        Replaced(token.Kind, opens);
    }

    // Drops the old value, with its content and the part of it that is still to come.
    private void Replaced(JsonTokenKind kind, bool opens)
    {
        if (opens) _passedOver = _tokens.Depth - 1;
        else PassedOver(kind);
    }

    private void TakeEnd(in JsonToken token, IBufferWriter<byte> output)
    {
        var (kept, met) = _inside.Pop();
        var missing = token.Kind == JsonTokenKind.EndObject && !met ? _cursor.JustLeft?.Data.Missing ?? [] : [];
        if (!missing.IsEmpty) Insert(missing, kept, output);
        output.Write(token.Bytes);
    }

    private void Insert(ImmutableArray<string> missing, bool afterOthers, IBufferWriter<byte> output)
    {
        if (afterOthers) output.Write(","u8);
        for (var i = 0; i < missing.Length; i++)
        {
            if (i > 0) output.Write("{"u8);
            JsonText.Write(Encoding.UTF8.GetBytes(missing[i]), output);
            output.Write(":"u8);
        }

        output.Write(_changes.Value.Span);
        for (var i = 1; i < missing.Length; i++) output.Write("}"u8);
    }

    private void Keep(IBufferWriter<byte> output, bool met)
    {
        Flush(output);
        if (!_inside.TryPop(out var inside)) return;
        _inside.Push((true, inside.Met || met));
    }

    private void FlushName(IBufferWriter<byte> output)
    {
        Flush(output);
        output.Write(_name.WrittenSpan);
        _name.ResetWrittenCount();
    }

    private void Flush(IBufferWriter<byte> output)
    {
        output.Write(_comma.WrittenSpan);
        _comma.ResetWrittenCount();
    }
}
