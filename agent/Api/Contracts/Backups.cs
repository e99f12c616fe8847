namespace Cheops.Agent.Api.Contracts;

/// <summary><c>POST /only-values</c>: one page of what <c>cheops backup</c> needs from a running agent.</summary>
internal sealed class OnlyValuesResponse : ApiBody
{
    /// <summary>Names the data directory that they are from.</summary>
    public string Incarnation { get; set; } = "";

    /// <summary>For each replicant its own fields, in Base64.</summary>
    public string[] Entries { get; set; } = [];

    /// <summary>The replicants with a change whose effect is not among them yet.</summary>
    public string[] Unrecorded { get; set; } = [];

    /// <summary>The parameter <c>after</c> of the next page; left out on the last.</summary>
    public string? Next { get; set; }
}
