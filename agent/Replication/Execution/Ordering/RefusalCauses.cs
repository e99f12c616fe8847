using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>An operation that comes earlier in its protocol's order, and that was unfinished here when a later one was sent.</summary>
/// <param name="ReadRequestAsync">Reads its request, which a protocol need not have in memory.</param>
internal sealed record Predecessor(OperationView View, Func<ValueTask<Operation>> ReadRequestAsync);

/// <summary>Finds, for every protocol, the predecessor that may have caused a service's refusal. Such a refusal does not count.</summary>
internal static class RefusalCauses
{
    /// <param name="readMax">How many of the predecessors' requests are read at most.</param>
    /// <returns>The predecessor, which may be done by now; null when the refusal counts.</returns>
    public static async Task<OperationView?> FindAsync(
        ReplicationContext context, DecodedOperation refused, BufferedResponse refusal, List<Predecessor> predecessors, int readMax)
    {
        var dependencies = new OperationDependencies(refused);
        if (predecessors.Find(earlier => dependencies.MayBeCausedBy(refusal, earlier.View)) is { } named) return named.View;

        foreach (var earlier in predecessors.Take(readMax))
        {
            if (await IsRelatedAsync(earlier)) return earlier.View;
        }

        // In a long backlog, an operation that was not read may be the cause.
        return predecessors.ElementAtOrDefault(readMax)?.View;

        async Task<bool> IsRelatedAsync(Predecessor earlier)
        {
            try
            {
                return dependencies.IsRelatedTo(new(context.Decode(await earlier.ReadRequestAsync())));
            }
            catch (IOException)
            {
                // A log may have dropped an operation that has finished meanwhile. One more attempt shows whether it was the cause.
                return true;
            }
        }
    }
}
