using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>That an operation waits at this site for something in another log.</summary>
/// <param name="Position">The operation's position in its own log.</param>
/// <param name="Log">The other log.</param>
/// <param name="Behind">The <see cref="LeftChange.Behind"/> of what it waits for.</param>
/// <param name="IsMarked">Whether a <see cref="LogMark"/> proves that this came first. Otherwise only clocks say so.</param>
internal sealed record WaitEdge(long Position, GroupId Log, long Behind, bool IsMarked);

/// <summary>The waits between this site's logs. It shows which further wait would close a cycle. For one thread.</summary>
/// <remarks>An operation may wait for any earlier one of its log. So all that follows a waiting one counts as waiting.</remarks>
internal sealed class WaitGraph
{
    private readonly Dictionary<GroupId, Dictionary<ReplicantKey, WaitEdge>> _byLog = [];

    public void Set(GroupId log, ReplicantKey replicant, WaitEdge? edge)
    {
        var edges = _byLog.GetValueOrDefault(log);
        if (edge is not null) (edges ?? (_byLog[log] = []))[replicant] = edge;
        else if (edges?.Remove(replicant) == true && edges.Count == 0) _byLog.Remove(log);
    }

    /// <summary>For each log, the lowest position from which its changes may wait for an operation.</summary>
    /// <param name="log">The operation's log.</param>
    /// <param name="position">The operation's position.</param>
    /// <param name="byMarksAlone">Whether to ignore the waits that only clocks have ordered. Those give way themselves.</param>
    public Dictionary<GroupId, long> Behind(GroupId log, long position, bool byMarksAlone)
    {
        var behind = new Dictionary<GroupId, long> { [log] = position };
        for (var hasGrown = true; hasGrown;)
        {
            hasGrown = false;
            foreach (var (waiting, edges) in _byLog)
            {
                // A log never waits for itself, so the usual backlog in one log costs nothing here.
                if (behind.Count == 1 && waiting == log) continue;
                foreach (var edge in edges.Values)
                {
                    if ((byMarksAlone && !edge.IsMarked) || !behind.TryGetValue(edge.Log, out var from) || edge.Behind < from) continue;
                    if (behind.TryGetValue(waiting, out var known) && known <= edge.Position) continue;
                    (behind[waiting], hasGrown) = (edge.Position, true);
                }
            }
        }

        return behind;
    }
}
