using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A verdict has made a finding that is new, or has changed.</summary>
internal sealed record FindingMade(ReplicantKey Key, Finding Finding) : ReplicationEvent;

/// <summary>Gives new findings their lines in the log. A restored service may have thousands, so most are only counted.</summary>
internal sealed class FindingLog(ReplicationContext context)
{
    /// <summary>The log has at most one line on findings in this time.</summary>
    private const int PauseMs = 10_000;

    private readonly Lock _gate = new();
    private long? _loggedAt;
    private int _unlogged;

    public void Log(FindingMade made)
    {
        int more;
        lock (_gate)
        {
            more = _unlogged++;
            if (_loggedAt is { } at && context.Time.GetElapsedTime(at).TotalMilliseconds < PauseMs) return;

            _loggedAt = context.Time.GetTimestamp();
            _unlogged = 0;
        }

        var (key, finding) = made;
        context.Events.Publish(new DriftDetected(key, finding.Describe(), finding.IsDrift ? finding.CommandsFor(key)[0] : "", more));
    }
}
