using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>A body whose pieces are shown to somebody as they pass.</summary>
internal sealed class WatchedBody(BodySource body, Action<ReadOnlyMemory<byte>> see) : BodySource
{
    public override BodyFraming Framing => body.Framing;

    public override bool IsComplete => body.IsComplete;

    public override bool IsTouched => body.IsTouched;

    public override ReadOnlySpan<byte> Trailers => body.Trailers;

    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        var piece = await body.ReadAsync();
        see(piece);
        return piece;
    }
}
