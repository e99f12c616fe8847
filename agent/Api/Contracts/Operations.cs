using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>GET /operations</c>: each group's moves, then its operations.</summary>
internal sealed class OperationsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public IEnumerable<OperationInfo> Operations { get; set; } = [];

    [JsonRequired]
    public bool More { get; set; }
}

/// <summary>An operation or a move, in lists and as the response of <c>/operations/ID</c> and of its commands.</summary>
internal sealed class OperationInfo : ApiBody
{
    [JsonRequired]
    public string Id { get; set; } = "";

    public string Group { get; set; } = "";

    public long Index { get; set; }

    public string Kind { get; set; } = "";

    public string Service { get; set; } = "";

    public string Replicant { get; set; } = "";

    public string Request { get; set; } = "";

    public string Origin { get; set; } = "";

    public string Decider { get; set; } = "";

    public string Decision { get; set; } = "";

    [JsonRequired]
    public DateTimeOffset At { get; set; }

    [JsonRequired]
    public bool Finished { get; set; }

    public bool Diverged { get; set; }

    /// <summary>What holds a move up.</summary>
    public string? Problem { get; set; }

    [JsonRequired]
    public Dictionary<string, StepInfo> Sites { get; set; } = [];

    /// <summary>The job that a site waits for no longer, in the response to a skip.</summary>
    public string? GaveUp { get; set; }

    /// <summary>Whether the agent has worded the request, which then has no query. It is no member of the JSON.</summary>
    internal bool HasOwnWords { get; set; }
}

/// <summary>How far one site is with an operation.</summary>
internal sealed class StepInfo
{
    public string Step { get; set; } = "";

    public long? Status { get; set; }

    public string? Answer { get; set; }

    public string? Waits { get; set; }
}

/// <summary><c>POST /operations/ID/skip</c>, for a move.</summary>
internal sealed class MoveSkipResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    public string[] Sites { get; set; } = [];

    [JsonRequired]
    public bool CalledOff { get; set; }
}

/// <summary><c>POST /operations/retry?all=1</c>.</summary>
internal sealed class RetryAllResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public long Retried { get; set; }

    [JsonRequired]
    public IEnumerable<LeftOutInfo> LeftOut { get; set; } = [];

    [JsonRequired]
    public bool More { get; set; }

    [JsonRequired]
    public string[] Problems { get; set; } = [];
}

/// <summary>An operation that is not retried.</summary>
internal sealed class LeftOutInfo
{
    public string Id { get; set; } = "";

    public string Request { get; set; } = "";

    public string Reason { get; set; } = "";
}
