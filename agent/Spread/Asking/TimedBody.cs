using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Asking;

/// <summary>A call's response body with a time bound on each piece. No time is counted while nobody reads it.</summary>
internal sealed class TimedBody(Call call) : BodySource
{
    private readonly BodySource _body = call.OpenAnswer();

    /// <inheritdoc/>
    public override BodyFraming Framing => _body.Framing;

    /// <inheritdoc/>
    public override bool IsComplete => _body.IsComplete;

    /// <inheritdoc/>
    public override bool IsTouched => _body.IsTouched;

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        call.AwaitBody(Bounds.ListPieceTimeMaxMs);
        var piece = await _body.ReadAsync();
        call.AwaitBody(int.MaxValue);
        return piece;
    }
}
