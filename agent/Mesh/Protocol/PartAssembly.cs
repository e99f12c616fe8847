using System.Buffers;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>Joins the parts of a large message or opening. A link carries one at a time. Guarded by the link's lock.</summary>
internal sealed class PartAssembly
{
    private ArrayBufferWriter<byte>? _parts;

    /// <summary>Keeps a part, or makes the payload of a last part whole. Leaves other frames alone.</summary>
    /// <returns>False when a part is out of place, or the whole too large.</returns>
    public bool TryTake(in Frame frame, ref ReadOnlySpan<byte> payload)
    {
        var isPart = frame.Kind == FrameKind.Part;
        if (!isPart && (frame.Flags & FrameFlags.LastPart) == 0) return true;
        if (isPart && frame.Offset == 0) _parts = new();
        var sizeMax = frame.Kind == FrameKind.Message ? Bounds.FramePayloadSizeMax : Bounds.OpenPayloadSizeMax;
        if (_parts is null || _parts.WrittenCount + payload.Length > sizeMax) return false;
        if (isPart && frame.Offset != (ulong)_parts.WrittenCount) return false;
        _parts.Write(payload);
        if (isPart) return true;
        payload = _parts.WrittenSpan;
        Clear();
        return true;
    }

    public void Clear() => _parts = null;
}
