using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>
/// The JSON response to a create. Its beginning is held, and it is translated unless its id was a replica's until now. The
/// client would otherwise get that replicant's meta-id for its new resource.
/// </summary>
internal sealed class CreatedBody(BodySource body, JsonTranslator translator, BodyIdReader reader, Func<string?, bool> isReused)
    : ChangedBody(body)
{
    private ArrayBufferWriter<byte>? _held = new();
    private bool _passes;

    /// <inheritdoc/>
    public override BodyFraming Framing => base.Framing == BodyFraming.None ? BodyFraming.None : BodyFraming.Chunked;

    /// <inheritdoc/>
    protected override void Feed(ReadOnlySpan<byte> piece, IBufferWriter<byte> output)
    {
        if (_held is not null)
        {
            _held.Write(piece);
            reader.Feed(piece);
            if (_held.WrittenCount > Bounds.BodyMemorySizeMax) Release(output);
        }
        else if (_passes)
        {
            output.Write(piece);
        }
        else
        {
            translator.Feed(piece, output);
        }
    }

    /// <inheritdoc/>
    protected override void Complete(IBufferWriter<byte> output)
    {
        if (_held is not null) Release(output);
        if (!_passes) translator.Complete(output);
    }

    private void Release(IBufferWriter<byte> output)
    {
        (var held, _held, _passes) = (_held!, null, isReused(reader.ByProfile ?? reader.ByConvention));
        Feed(held.WrittenSpan, output);
    }
}
