using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// Orders operations whose paths no profile describes. A request below a replicant has a queue of its own there, since it may create a
/// resource. It may as well be an action on the replicant, and must then keep its place among the replicant's other changes.
/// </summary>
internal static class NestedPaths
{
    /// <summary>The earlier operations that are open here, and may change what an operation changes, although their keys differ.</summary>
    /// <remarks>One that is undecided or in doubt counts, since the other sites execute it first if it is accepted.</remarks>
    /// <param name="state">The group's state.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="above">For a POST, the replicant that its path is below; else null.</param>
    public static IEnumerable<OperationState> Overlapping(GroupState state, OperationView operation, ReplicantKey? above)
    {
        var (key, before) = (operation.Key, operation.Position);
        var nested = state.OpenBelow(key, before).Concat(state.OpenAbove(key, before));
        return above is null ? nested : state.OpenBelow(above, before).Where(static open => open.View.Method == "POST").Concat(nested);
    }
}
