using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Has a verdict made on each suspect replica after a pause, in which a service can finish what it has accepted.</summary>
/// <remarks>Suspicions are in memory, and those beyond the bound are dropped. The sweep raises them again.</remarks>
internal sealed class Suspicions
{
    /// <summary>How long a suspicion must stand before it can become a finding.</summary>
    public const int PauseMs = 5_000;

    /// <summary>Most suspicions that wait.</summary>
    private const int WaitingMax = 4_096;

    /// <summary>Most verdicts that are under way, and that begin in one second.</summary>
    private const int RunningMax = 10;

    /// <summary>The log has at most one line on findings in this time.</summary>
    private const int LogPauseMs = 10_000;

    private static readonly Backoff Pauses = new(PauseMs / 2, Bounds.SamplePauseMs);

    private readonly Lock _gate = new();
    private readonly ReplicationContext _context;
    private readonly ReplicaJudge _judge;
    private readonly WorkQueue<ReplicantKey> _running;
    private readonly OrderedDictionary<ReplicantKey, Wait> _waiting = [];
    private readonly Dictionary<ReplicantKey, int> _pauses = [];
    private long? _loggedAt;
    private int _unlogged;

    private sealed record Wait(long Since, int Ms);

    public Suspicions(ReplicationContext context, ReplicaNotes notes, ReplicaJudge judge)
    {
        (_context, _judge) = (context, judge);
        _running = context.NewQueue<ReplicantKey>(JudgeAsync, Pauses, isConcurrent: true);
        judge.Found += Log;

        // The verdict that may end a finding need not wait.
        context.Events.Subscribe<ReplicaSuspected>(one => Raise(one.Key, IsKnown(one.Key) ? 0 : PauseMs, isAnew: true));
        context.Events.Subscribe<OperationFailed>(failed => Raise(failed.Operation.Key));
        context.Events.Subscribe<OperationRefused>(refused => Raise(refused.Operation.Key));

        bool IsKnown(ReplicantKey key) => notes.Tally.HasExample(key);
    }

    /// <summary>Asks for a verdict.</summary>
    /// <param name="key">The replicant.</param>
    /// <param name="afterMs">The pause.</param>
    /// <param name="isAnew">Whether the pause begins again for a replicant that waits already, as after an operation.</param>
    public void Raise(ReplicantKey key, int afterMs = PauseMs, bool isAnew = false)
    {
        lock (_gate)
        {
            if (key.MetaId.Length > 0 && (_waiting.ContainsKey(key) ? isAnew : _waiting.Count < WaitingMax))
                _waiting[key] = new(_context.Time.GetTimestamp(), afterMs);
        }
    }

    public void Tick()
    {
        lock (_gate)
        {
            var running = _running.Keys();
            var due = _waiting.Where(one => _context.Time.GetElapsedTime(one.Value.Since).TotalMilliseconds >= one.Value.Ms)
                .Select(static one => one.Key).Except(running).Take(RunningMax - running.Length);
            foreach (var key in due.ToList())
            {
                _waiting.Remove(key);
                _running.Add(key);
            }
        }

        _running.Tick();
    }

    private async Task<WorkResult> JudgeAsync(ReplicantKey key)
    {
        await Scheduling.Yield();
        var isOpen = await _judge.JudgeAsync(key) is { IsPostponed: true } or { MayEndSoon: true };
        lock (_gate)
        {
            // The sweep takes over from a suspicion that has waited as long as its own pause.
            _pauses.Remove(key, out var lastMs);
            if (isOpen && lastMs < Bounds.SamplePauseMs && _waiting.Count < WaitingMax)
                Raise(key, _pauses[key] = Pauses.After(lastMs));
        }

        return WorkResult.Done;
    }

    private void Log(ReplicantKey key, Finding finding)
    {
        int more;
        lock (_gate)
        {
            more = _unlogged++;
            if (_loggedAt is { } at && _context.Time.GetElapsedTime(at).TotalMilliseconds < LogPauseMs) return;
            (_loggedAt, _unlogged) = (_context.Time.GetTimestamp(), 0);
        }

        _context.Events.Publish(new DriftDetected(key, finding.Describe(), finding.IsDrift ? finding.CommandsFor(key)[0] : "", more));
    }
}
