using System.Buffers;

namespace Cheops.Agent.Translation.Json;

/// <summary>Rewrites one body as it streams, from any split of its bytes.</summary>
public interface IBodyFilter
{
    /// <summary>Takes the next piece of the body, and writes the output that is certain by now.</summary>
    void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output);

    /// <summary>Ends the body, and writes the bytes that were held back.</summary>
    void Complete(IBufferWriter<byte> output);
}
