using Cheops.Agent.Api.Contracts;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>A response of an agent's API. <c>-o json</c> prints its body as it is, with the members that no record has.</summary>
internal sealed record ApiReply(int Status, string Body)
{
    private const string NoAgent = "the server is not an agent, or has another version: its response cannot be read";

    /// <summary>The error for a body that is not what its route gives.</summary>
    public static ApiUnreachableException Malformed(string message = NoAgent) => new(message) { IsMalformed = true };

    /// <summary>The body as its route's record.</summary>
    /// <exception cref="ApiUnreachableException">It is malformed.</exception>
    public T Read<T>(string ifMalformed = NoAgent)
        where T : ApiBody => TryRead<T>() ?? throw Malformed(ifMalformed);

    /// <summary>The body as a record; null if it is not one of that type.</summary>
    public T? TryRead<T>()
        where T : ApiBody => ApiJson.TryRead<T>(Body);

    /// <summary>Why the request has failed, as the agent says it.</summary>
    public string Reason() => TryRead<ErrorResponse>() is { } error && (error.Reason ?? error.Detail ?? error.Error) is { } reason
        ? Printable.Line(reason)
        : $"the agent responded with {Status}";
}
