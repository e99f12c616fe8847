using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Searches a streamed object in Kubernetes' protobuf (<see cref="KubernetesObject"/>) for fields with given values. It keeps one message
/// for each level of the tree, and one short text.
/// </summary>
internal sealed class ProtobufSearch(FieldNode<WantedValues> root) : IValueSearch
{
    private static readonly ProtobufFields TypeMeta = new(new ProtobufFields.Field(KubernetesObject.TypeMetaKind, "kind"));
    private static readonly FieldNode<WantedValues> TypeNode = new();
    private static readonly FieldNode<WantedValues> KindNode = TypeNode.Child("kind");

    private readonly List<byte> _text = [];
    private Message _open = new(TypeMeta, TypeNode, long.MaxValue, null);
    private string _kind = "";

    // The bytes read so far, the end of the current field's content, and that field's node if its value is wanted.
    private long _at;
    private long _heldUntil = KubernetesObject.Magic.Length;
    private FieldNode<WantedValues>? _heldFor;

    // The tag whose length or value comes next, or 0; then the state of the varint that is being read.
    private ulong _tag;
    private ulong _number;
    private int _bits;

    private sealed record Message(ProtobufFields Fields, FieldNode<WantedValues> Node, long End, Message? Around);

    /// <inheritdoc/>
    public bool Feed(ReadOnlySpan<byte> input)
    {
        for (var at = 0; TryRead(input, ref at, out var value, out var node);)
        {
            if (node.Data.Has(value)) return true;
        }

        return false;
    }

    // Reads on to the next text or flag at a field of the tree; false when the input has no more.
    private bool TryRead(
        ReadOnlySpan<byte> input, ref int at, out ReadOnlySpan<byte> value, [NotNullWhen(true)] out FieldNode<WantedValues>? node)
    {
        value = default;
        node = null;
        while (node is null && at < input.Length)
        {
            if (_at < _heldUntil)
            {
                var piece = input.Slice(at, (int)Math.Min(_heldUntil - _at, input.Length - at));
                at += piece.Length;
                _at += piece.Length;
                if (_heldFor is null) continue;
                _text.AddRange(piece);
                if (_at < _heldUntil) continue;
                value = CollectionsMarshal.AsSpan(_text);
                if (_heldFor == KindNode) _kind = Encoding.UTF8.GetString(value);
                else node = _heldFor;
            }
            else if (IsNumberRead(input[at++]))
            {
                var (tag, number) = (_tag, _number);
                (_tag, _number, _bits) = (0, 0, 0);
                if (tag == 0) Begin(number);
                else if ((tag & 7) == 2) Open((int)(tag >> 3), number);
                else if (_open.Fields.Find((int)(tag >> 3)) is { IsFlag: true } flag && (node = NodeOf(flag)) is not null)
                    value = number == 0 ? "false"u8 : "true"u8;
            }
        }

        return node is not null;
    }

    private bool IsNumberRead(byte next)
    {
        _at++;
        _number |= (ulong)(next & 0x7F) << _bits;
        _bits += 7;
        if (next < 0x80) return true;
        if (_bits == 70) Hold(ulong.MaxValue, null);
        return false;
    }

    // Invalid protobuf is skipped to the end of the body.
    private void Begin(ulong tag)
    {
        while (_open.End < _at) _open = _open.Around!;
        if ((tag & 7) is 0 or 2 && tag >> 3 is > 0 and <= int.MaxValue) _tag = tag;
        else Hold((tag & 7) switch { 1 => 8, 5 => 4, _ => ulong.MaxValue }, null);
    }

    private void Open(int number, ulong length)
    {
        if (_open.Around is null && number == KubernetesObject.UnknownRaw) Enter(ProtobufFields.Of(_kind), root, length);
        else if (_open.Around is null && number == KubernetesObject.UnknownTypeMeta) Enter(TypeMeta, TypeNode, length);
        else if (_open.Around is null || _open.Fields.Find(number) is not { } field || NodeOf(field) is not { } node) Hold(length, null);
        else if (field.Inside is { } inside) Enter(inside, node, length);
        else Hold(length, length <= Bounds.LocalIdSizeMax ? node : null);
    }

    private FieldNode<WantedValues>? NodeOf(ProtobufFields.Field field) =>
        _open.Node.Find(Encoding.UTF8.GetBytes(field.Name)) is { } node ? node.Each ?? node : null;

    private void Enter(ProtobufFields fields, FieldNode<WantedValues> node, ulong length) =>
        _open = new Message(fields, node, EndOf(length), _open);

    private void Hold(ulong length, FieldNode<WantedValues>? node)
    {
        (_heldUntil, _heldFor) = (EndOf(length), node);
        _text.Clear();
    }

    private long EndOf(ulong length) => length <= (ulong)(long.MaxValue - _at) ? _at + (long)length : long.MaxValue;
}
