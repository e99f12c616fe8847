namespace Cheops.Agent.Api.Contracts;

/// <summary>What a run of <c>cheops profile try</c> has seen since it last asked.</summary>
internal sealed class TryResponse : ApiBody
{
    public string Id { get; set; } = "";

    public TriedRequestInfo[] Requests { get; set; } = [];

    /// <summary>The lines to add, as a profile. Only at the run's end, and only if there are any.</summary>
    public string? Profile { get; set; }

    /// <summary>What you must decide. Only at the run's end.</summary>
    public string[]? Notes { get; set; }
}

/// <summary>One request of such a run.</summary>
internal sealed class TriedRequestInfo : ApiBody
{
    public string Service { get; set; } = "";

    public string Method { get; set; } = "";

    /// <summary>The path, and the names of the query's parameters.</summary>
    public string Target { get; set; } = "";

    public long Status { get; set; }

    /// <summary>The profile's kind; empty where the profile describes none.</summary>
    public string Kind { get; set; } = "";

    /// <summary>What each site has done.</summary>
    public string Sites { get; set; } = "";

    /// <summary><c>equal</c>, <c>different</c> or <c>unknown</c>; empty for a request that has changed no replica.</summary>
    public string Replicas { get; set; } = "";

    /// <summary>Why the replicas are not equal, or why the agent has refused the request.</summary>
    public string Detail { get; set; } = "";

    public string[] Warnings { get; set; } = [];

    /// <summary>Whether the request needs no attention.</summary>
    public bool Clean { get; set; }
}
