namespace Cheops.Agent.Api.Contracts;

/// <summary>The response to a long command's request with <c>async=1</c>.</summary>
internal sealed class CommandAcceptedResponse : ApiBody
{
    /// <summary>The path of its <see cref="ProgressResponse"/>; empty in the response of an agent before 0.2.0.</summary>
    public string Progress { get; set; } = "";
}

/// <summary><c>GET /progress</c>.</summary>
internal sealed class CommandsResponse : ApiBody
{
    public string Site { get; set; } = "";

    public IEnumerable<ProgressResponse> Commands { get; set; } = [];
}

/// <summary>
/// <c>GET /progress/ID</c>. A command that has ended has <see cref="Status"/>, and one that runs has <see cref="Phase"/>.
/// </summary>
internal sealed class ProgressResponse : ApiBody
{
    public string Id { get; set; } = "";

    public string Command { get; set; } = "";

    public string Subject { get; set; } = "";

    public DateTimeOffset StartedAt { get; set; }

    public long? Status { get; set; }

    public bool? Final { get; set; }

    /// <summary>The body of the command's response.</summary>
    public string? Response { get; set; }

    public string? Phase { get; set; }

    public string[]? Sites { get; set; }

    public string? Reason { get; set; }

    public long? ItemsDone { get; set; }

    public long? ItemsTotal { get; set; }

    public long? BytesDone { get; set; }

    public long? BytesTotal { get; set; }
}
