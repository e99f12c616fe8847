using System.Text;

namespace Cheops.Agent.Calls.Agents;

/// <summary>The response to another site's agent.</summary>
internal sealed class AgentResponse(int status, string mediaType = "", ReadOnlyMemory<byte> body = default)
{
    public const string BinaryType = "application/octet-stream", TextType = "text/plain";

    public static AgentResponse Forbidden { get; } = new(403);

    public static AgentResponse NotFound { get; } = new(404);

    public static AgentResponse Unavailable { get; } = new(503);

    /// <summary>Ends the stream without a response.</summary>
    public static AgentResponse Abort { get; } = new(0);

    public int Status => status;

    public string MediaType => mediaType;

    public ReadOnlyMemory<byte> Body => body;

    public static AgentResponse Binary(ReadOnlyMemory<byte> body) => new(200, BinaryType, body);

    public static AgentResponse Text(int status, string text) => new(status, TextType, Encoding.UTF8.GetBytes(text));
}

/// <summary>What a handler returns: the call's declared response, or another one such as a refusal. Both convert to it.</summary>
internal sealed class CallReply<T>
    where T : class
{
    private T? _value;
    private AgentResponse? _other;

    public static implicit operator CallReply<T>(T value) => new() { _value = value };

    public static implicit operator CallReply<T>(AgentResponse other) => new() { _other = other };

    public AgentResponse ToResponse(Codec<T> codec) => _other ?? codec.ToResponse(_value!);
}
