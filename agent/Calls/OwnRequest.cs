using System.Buffers;
using System.Globalization;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Calls;

/// <summary>A request of the agent's own: to a service instance, or to another site's agent.</summary>
/// <param name="Method">The method.</param>
/// <param name="Target">The target in origin form.</param>
/// <param name="Fields">Its fields, without those that delimit the body.</param>
internal sealed record OwnRequest(string Method, ReadOnlyMemory<byte> Target, FieldLines Fields)
{
    public OwnRequest(string method, string target, FieldLines fields)
        : this(method, Encoding.ASCII.GetBytes(target), fields)
    {
    }

    /// <summary>A small body, sent with the head.</summary>
    public ReadOnlyMemory<byte> Content { get; init; }

    /// <summary>Another body, delimited as it says; null for none.</summary>
    public BodySource? Body { get; init; }

    /// <summary>Bytes of <see cref="Body"/>, where it is delimited by its length.</summary>
    public long BodySize { get; init; }

    /// <summary>The method, as far as the answer is read by it.</summary>
    public HttpMethod MethodKind => Method == "HEAD" ? HttpMethod.Head : HttpMethod.Get;

    /// <summary>Writes the head, and <see cref="Content"/>.</summary>
    public void WriteTo(IBufferWriter<byte> output)
    {
        output.Write(Encoding.ASCII.GetBytes(Method));
        output.Write(" "u8);
        output.Write(Target.Span);
        output.Write(" HTTP/1.1\r\n"u8);
        output.Write(Fields.Written);
        if (Body is { Framing: BodyFraming.Chunked }) output.Write("Transfer-Encoding: chunked\r\n"u8);
        else if (Body is not null || !Content.IsEmpty)
            output.Write(Encoding.ASCII.GetBytes(
                string.Create(CultureInfo.InvariantCulture, $"Content-Length: {(Body is null ? Content.Length : BodySize)}\r\n")));
        output.Write("\r\n"u8);
        output.Write(Content.Span);
    }
}

/// <summary>What a request of the agent's own may take.</summary>
/// <param name="SizeMax">Bytes of the answer's body.</param>
/// <param name="TimeMaxMs">Milliseconds until the answer's head, and between two pieces of it.</param>
internal readonly record struct CallLimits(int SizeMax, int TimeMaxMs);
