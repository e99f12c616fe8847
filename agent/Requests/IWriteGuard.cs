using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Requests;

/// <summary>Examines a write that may touch a replicant which its path does not name for certain.</summary>
internal interface IWriteGuard
{
    /// <summary>Whether a request needs the examination; false is certain. It never blocks.</summary>
    bool MayApply(in PlannedRequest request, Plan plan);

    /// <summary>Examines a request, and may add warnings to its response.</summary>
    /// <returns>The plan to go on with, or why the request is refused.</returns>
    ValueTask<(Plan Plan, Problem? Refusal)> CheckAsync(PlannedRequest request, Plan plan);
}
