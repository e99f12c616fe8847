namespace Cheops.Agent.Api.Contracts;

/// <summary>One page of this site's own fields, for <c>cheops backup</c>.</summary>
internal sealed class OnlyValuesResponse : ApiBody
{
    /// <summary>Identifies the data directory.</summary>
    public string Incarnation { get; set; } = "";

    /// <summary>Each replicant's own fields, opaque and in Base64.</summary>
    public string[] Entries { get; set; } = [];

    /// <summary>The replicants with a change whose effect is not among them yet.</summary>
    public string[] Unrecorded { get; set; } = [];

    /// <summary>The parameter <c>after</c> of the next page; left out on the last.</summary>
    public string? Next { get; set; }
}
