using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>Another site's request of <c>&amp;~</c>, with what its replicant's record knows.</summary>
/// <param name="Operation">The request.</param>
/// <param name="Due">The values that the replica is still to get. A replaced change has lost its own to the later ones.</param>
/// <param name="Known">The paths at which the record has a value, or that an action has touched.</param>
internal sealed record MergedRequest(DecodedOperation Operation, IReadOnlyList<Field> Due, HashSet<string> Known);
