using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>Each group's moves, then its operations.</summary>
internal sealed class OperationsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public IEnumerable<OperationInfo> Operations { get; set; } = [];

    /// <summary>Whether the list is truncated.</summary>
    [JsonRequired]
    public bool More { get; set; }
}

/// <summary>An operation, or a move of a replicant to other sites.</summary>
internal sealed class OperationInfo : ApiBody
{
    [JsonRequired]
    public string Id { get; set; } = "";

    public string Group { get; set; } = "";

    public long Index { get; set; }

    public string Kind { get; set; } = "";

    public string Service { get; set; } = "";

    public string Replicant { get; set; } = "";

    /// <summary>The method and target. Only administrators get the query string.</summary>
    public string Request { get; set; } = "";

    /// <summary>The site at which the request entered.</summary>
    public string Origin { get; set; } = "";

    /// <summary>The site whose service accepts or refuses the change for all sites.</summary>
    public string Decider { get; set; } = "";

    public string Decision { get; set; } = "";

    [JsonRequired]
    public DateTimeOffset At { get; set; }

    [JsonRequired]
    public bool Finished { get; set; }

    public bool Diverged { get; set; }

    /// <summary>
    /// Only for an operation without a request, which cannot be retried. It stands for a replica that is <c>behind</c>, for a deleted
    /// resource that may be <c>revived</c>, or for a replica that another site has <c>outrun</c> by changes of its own.
    /// </summary>
    public string? Lapse { get; set; }

    /// <summary>What blocks a move. Only administrators get it.</summary>
    public string? Problem { get; set; }

    [JsonRequired]
    public Dictionary<string, StepInfo> Sites { get; set; } = [];

    /// <summary>The job or the earlier change that a site waits for no longer, in the response to a skip.</summary>
    public string? GaveUp { get; set; }

    /// <summary>Whether the agent has worded the request, which then has no query. It is no member of the JSON.</summary>
    internal bool HasOwnWords { get; set; }
}

/// <summary>How far one site is with an operation.</summary>
internal sealed class StepInfo
{
    /// <summary>
    /// Such as <c>pending</c>, <c>applied</c>, <c>failed</c>, <c>in-doubt</c>, <c>unverified</c>, <c>skipped</c> or <c>refused</c>.
    /// </summary>
    public string Step { get; set; } = "";

    /// <summary>The status code of the service's response.</summary>
    public long? Status { get; set; }

    /// <summary>The service's response. Only administrators get it.</summary>
    public string? Answer { get; set; }

    /// <summary>What the operation waits for. Only administrators get it.</summary>
    public string? Waits { get; set; }
}

/// <summary>The result of skipping a move.</summary>
internal sealed class MoveSkipResponse : ApiBody
{
    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    public string[] Sites { get; set; } = [];

    [JsonRequired]
    public bool CalledOff { get; set; }
}

/// <summary>The result of retrying all operations of a site.</summary>
internal sealed class RetryAllResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public long Retried { get; set; }

    [JsonRequired]
    public IEnumerable<LeftOutInfo> LeftOut { get; set; } = [];

    [JsonRequired]
    public bool More { get; set; }

    /// <summary>The errors of groups.</summary>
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
