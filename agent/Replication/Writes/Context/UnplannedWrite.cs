using Cheops.Agent.Calls;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>What is known of a write whose plan names no sites, before its body is read.</summary>
/// <param name="Original">The request as it came, with its body kept. It is passed on if the write concerns this site alone.</param>
/// <param name="Refusal">Why the request's user, or its default scope, could not be determined; null when they could.</param>
/// <param name="Place">The namespace or project of a create to which a default scope may apply; null for any other write.</param>
internal sealed record UnplannedWrite(PlannedRequest Original, Problem? Refusal, DefaultScopes Defaults, string[]? Place);
