using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>A body that is rewritten while it is read, in constant memory.</summary>
internal abstract class ChangedBody(BodySource body) : BodySource
{
    private readonly ArrayBufferWriter<byte> _output = new(4096);
    private bool _ended;

    /// <inheritdoc/>
    public override BodyFraming Framing => body.Framing;

    /// <inheritdoc/>
    public override bool IsComplete => _ended;

    /// <inheritdoc/>
    public override bool IsTouched => body.IsTouched;

    /// <inheritdoc/>
    public override ReadOnlySpan<byte> Trailers => body.Framing == BodyFraming.Chunked ? body.Trailers : default;

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        while (!_ended)
        {
            _output.ResetWrittenCount();
            var piece = await body.ReadAsync();
            _ended = piece.IsEmpty;
            if (_ended) Complete(_output);
            else Feed(piece.Span, _output);

            // The piece may end inside a value. The held bytes then come out with the next piece.
            if (_output.WrittenCount > 0) return _output.WrittenMemory;
        }

        return default;
    }

    /// <summary>Takes the next piece, and writes the output that is certain by now.</summary>
    protected abstract void Feed(ReadOnlySpan<byte> piece, IBufferWriter<byte> output);

    /// <summary>Writes the held bytes at the end of the body.</summary>
    protected abstract void Complete(IBufferWriter<byte> output);
}
