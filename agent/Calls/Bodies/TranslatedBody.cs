using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>A JSON body whose ids are translated while it is read. Its new length is unknown until its end.</summary>
internal sealed class TranslatedBody(BodySource body, JsonTranslator translator) : ChangedBody(body)
{
    /// <inheritdoc/>
    public override BodyFraming Framing => base.Framing == BodyFraming.None ? BodyFraming.None : BodyFraming.Chunked;

    /// <inheritdoc/>
    protected override void Feed(ReadOnlySpan<byte> piece, IBufferWriter<byte> output) => translator.Feed(piece, output);

    /// <inheritdoc/>
    protected override void Complete(IBufferWriter<byte> output) => translator.Complete(output);
}
