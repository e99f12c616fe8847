using System.Collections.Immutable;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Has this site's service judge the client's own request before the <see cref="RepairExecutor"/> ties or copies anything for it. A refused
/// request must leave nothing behind. The two requests return false when nothing is to be tied or copied.
/// </summary>
internal interface IClientVerdict
{
    /// <summary>Whether the verdict needs <see cref="ExecuteAsync"/>, as known after <see cref="AskAsync"/>.</summary>
    bool IsOpen { get; }

    /// <summary>Whether the request shows the right to change the resource only by changing it. Readers may send some actions.</summary>
    bool NeedsEffect { get; }

    /// <summary>Why the request does not mean what its path has shown, which is no replicant yet; null when it may.</summary>
    Problem? WhyNoItem(Original original);

    /// <summary>Asks as far as that changes nothing. It comes before other sites are asked whether the user may change theirs.</summary>
    /// <param name="original">The resource here.</param>
    /// <param name="tied">The sites whose own resources are to become replicas.</param>
    /// <param name="canAsk">Whether the service has a dry run for a change of the resource.</param>
    Task<bool> AskAsync(Original original, ImmutableArray<string> tied, bool canAsk);

    /// <summary>Sends the request itself. It comes last, when nothing else can refuse.</summary>
    Task<bool> ExecuteAsync();
}
