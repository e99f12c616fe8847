using System.Globalization;
using System.Security.Cryptography;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Pinging;

/// <summary>Asks for some random bytes, and carries some that are only read.</summary>
/// <param name="ResponseSize">The bytes to respond with.</param>
/// <param name="Body">The bytes that are sent.</param>
/// <param name="Query">Lengthens the target, for an earlier agent that reads no body.</param>
internal sealed record EchoRequest(int ResponseSize, ReadOnlyMemory<byte> Body = default, string Query = "");

/// <summary>Answers another site's <see cref="LinkMeter"/>: <c>POST /N</c> reads the body, and gives N random bytes.</summary>
internal sealed class Echoes(IMesh mesh) : AgentServer(Echo.Endpoint, mesh)
{
    public const string LinkService = "cheops.ping";

    public static readonly AgentCall<EchoRequest, Payload> Echo = new(new(LinkService, Bounds.PingBodySizeMax), "/0")
    {
        ServesAnyPath = true,
        Request = new(static request => request.Body, Decode, static request => $"/{request.ResponseSize}{request.Query}"),
        Response = Codec.Bytes,

        // A site that may read nothing here is not to run up the bill of this one's line.
        Right = static (caller, request) => request.ResponseSize > 0 ? caller.RequireAnywhere(Access.Read) : null,
        Limits = new(Bounds.PingBodySizeMax, Bounds.PingStepTimeMaxMs),
    };

    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
        [Echo.HandledBy(static (_, request) => new Payload(RandomNumberGenerator.GetBytes(request.ResponseSize)))];

    private static EchoRequest? Decode(ReadOnlyMemory<byte> body, string target) =>
        int.TryParse(target.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out var size) && size <= Bounds.PingBodySizeMax
            ? new(size, body)
            : null;
}
