using Cheops.Proto.Http;

namespace Cheops.Agent.Interception;

/// <summary>A body that failed while it was read ahead. Its reader meets the failure as if nobody had read ahead.</summary>
internal sealed class FailedBody(IOException error) : BodySource
{
    public override BodyFraming Framing => BodyFraming.Length;

    public override bool IsComplete => false;

    public override bool IsTouched => true;

    public override ValueTask<ReadOnlyMemory<byte>> ReadAsync() => throw error;
}
