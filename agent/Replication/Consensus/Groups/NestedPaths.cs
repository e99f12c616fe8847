using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// Orders operations whose paths no profile describes. A request below a replicant has a queue of its own there, since it may create a
/// resource. It may as well be an action on the replicant, and must then keep its place among the replicant's other changes.
/// </summary>
internal static class NestedPaths
{
    /// <summary>Whether an operation may change what an earlier one changes, although their keys differ.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="earlier">The earlier one.</param>
    /// <param name="above">The replicant that the operation's path is below; null for none.</param>
    public static bool MayOverlap(OperationView operation, OperationView earlier, ReplicantKey? above) =>
        earlier.Key.Service == operation.Key.Service
        && (operation.Key.IsBelow(earlier.Key) || earlier.Key.IsBelow(operation.Key)
            || (above is not null && operation.Method == "POST" && earlier.Method == "POST" && earlier.Key.IsBelow(above)));
}
