using System.IO.Pipelines;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Support;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Asking;

/// <summary>
/// A site's part of a joined list, which is read ahead while other sites have their turn. Otherwise it would hardly flow before its own
/// turn, and the links' delays would add up.
/// </summary>
internal sealed class AheadBody : BodySource
{
    private readonly Call _call;
    private readonly TimedBody _body;
    private readonly Pipe _held;
    private readonly Task _reading;
    private SequencePosition? _given;
    private bool _isComplete;

    /// <summary>Starts to read a call's response, and buffers up to <paramref name="sizeMax"/> unconsumed bytes.</summary>
    public AheadBody(Call call, int sizeMax)
    {
        (_call, _body) = (call, new TimedBody(call));
        _held = new Pipe(new PipeOptions(
            pauseWriterThreshold: sizeMax, resumeWriterThreshold: sizeMax / 2, minimumSegmentSize: 16 * 1024));
        _reading = ReadOnAsync();
    }

    /// <inheritdoc/>
    public override BodyFraming Framing => _body.Framing;

    /// <inheritdoc/>
    public override bool IsComplete => _isComplete;

    /// <inheritdoc/>
    public override bool IsTouched => true;

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        if (_given is { } given) _held.Reader.AdvanceTo(given);
        _given = null;
        var buffer = (await _held.Reader.ReadAsync()).Buffer;
        var piece = buffer.First;
        _given = buffer.GetPosition(piece.Length);
        _isComplete = piece.IsEmpty;
        return piece;
    }

    private async Task ReadOnAsync()
    {
        await Scheduling.Yield();
        Exception? broken = null;
        try
        {
            for (ReadOnlyMemory<byte> piece; !(piece = await _body.ReadAsync()).IsEmpty;)
            {
                if ((await _held.Writer.WriteAsync(piece)).IsCompleted) break;
            }
        }
        catch (IOException e)
        {
            broken = e;
        }

        await _held.Writer.CompleteAsync(broken);
    }

    /// <summary>Stops reading. Only then may the call be released, because another request may take its connection at once.</summary>
    public async ValueTask EndAsync()
    {
        await _held.Reader.CompleteAsync();
        if (!_reading.IsCompleted) _call.Break();
        await _reading;
    }
}
