namespace Cheops.Agent.Api.Contracts;

/// <summary>The response to a long command's request with <c>async=1</c>.</summary>
internal sealed class CommandAcceptedResponse : ApiBody
{
    /// <summary>The path at which to follow the command.</summary>
    public string Progress { get; set; } = "";
}

/// <summary>The long commands that are running, 64 at most.</summary>
internal sealed class CommandsResponse : ApiBody
{
    public string Site { get; set; } = "";

    public IEnumerable<ProgressResponse> Commands { get; set; } = [];
}

/// <summary>A long command. One that has ended has <c>status</c> for 60 s, and one that runs has <c>phase</c>.</summary>
internal sealed class ProgressResponse : ApiBody
{
    public string Id { get; set; } = "";

    public string Command { get; set; } = "";

    public string Subject { get; set; } = "";

    public DateTimeOffset StartedAt { get; set; }

    /// <summary>The status code of the command's response.</summary>
    public long? Status { get; set; }

    /// <summary>If false, the work is unfinished: repeat the POST.</summary>
    public bool? Final { get; set; }

    /// <summary>The body of the command's response, as a string. Only administrators get it.</summary>
    public string? Response { get; set; }

    /// <summary>
    /// <c>comparing</c>, <c>reading</c>, <c>moving</c>, <c>sending</c>, <c>waiting</c>, <c>checking</c>, <c>connecting</c>, <c>joining</c>,
    /// <c>linking</c> or <c>working</c>.
    /// </summary>
    public string? Phase { get; set; }

    public string[]? Sites { get; set; }

    /// <summary>Why the command waits. Only administrators get it.</summary>
    public string? Reason { get; set; }

    public long? ItemsDone { get; set; }

    public long? ItemsTotal { get; set; }

    /// <summary>The bytes of the running transfers, before compression.</summary>
    public long? BytesDone { get; set; }

    public long? BytesTotal { get; set; }
}
