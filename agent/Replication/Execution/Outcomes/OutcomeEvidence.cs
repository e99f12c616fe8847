using Cheops.Agent.Interception;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>What reading from the service has shown of an operation. The default value is "inconclusive".</summary>
/// <param name="Executed">Whether the operation was executed; null when the read does not show that.</param>
/// <param name="Resource">The resource as it was read; null for none.</param>
/// <param name="LocalId">The id of what a create has made, where the resource was found by its natural key; else empty.</param>
internal readonly record struct OutcomeEvidence(bool? Executed, BufferedResponse? Resource = null, string LocalId = "")
{
    /// <summary>Whether the resource has a PUT's values, and may have had them before. Only a repetition can make sure.</summary>
    public bool IsPartial { get; init; }
}
