using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A step for one replicant.</summary>
internal sealed record QueuedStep(ReconcileStep Step, ReplicantKey Key);

/// <summary>The steps that wait, each by its <see cref="StepSchedule"/>. A replicant has one step running at a time.</summary>
/// <remarks>It is in memory, and drops steps beyond its bound. The sweep and the stored state bring them again.</remarks>
internal sealed class ReconcileQueue(TimeProvider time)
{
    /// <summary>Most replicants that wait for one step.</summary>
    internal const int WaitingMax = 4_096;

    private readonly Lock _gate = new();
    private readonly Lane[] _lanes = [.. Enum.GetValues<ReconcileStep>().Select(static step => new Lane(step))];
    private readonly HashSet<ReplicantKey> _running = [];

    private sealed class Lane(ReconcileStep step)
    {
        public ReconcileStep Step => step;

        public StepSchedule Schedule { get; } = ReconcileRules.ScheduleOf(step);

        /// <summary>In the order of their turns. One that has run goes to the back, so that it starves no other.</summary>
        public OrderedDictionary<ReplicantKey, Entry> Waiting { get; } = [];

        public Dictionary<ReplicantKey, Entry> Running { get; } = [];

        public int BegunInTick { get; set; }

        public bool HasRoom => Running.Count < Schedule.RunningMax && BegunInTick < Schedule.PerTickMax;
    }

    private sealed class Entry(long addedAt)
    {
        public long AddedAt { get; } = addedAt;

        public long PausedAt { get; set; } = addedAt;

        public int PauseMs { get; set; }

        /// <summary>The last pause after a failed attempt.</summary>
        public int BackoffMs { get; set; }

        public bool IsHastened { get; set; }
    }

    /// <summary>Queues a step. One that is running now runs again, since it may have read the state before.</summary>
    /// <param name="step">The step.</param>
    /// <param name="key">The replicant.</param>
    /// <param name="pauseMs">The pause before it.</param>
    /// <param name="putsOffForMs">A step that has waited for less than this gets the new pause. Any other keeps its own.</param>
    public void Add(ReconcileStep step, ReplicantKey key, int pauseMs, int putsOffForMs = 0)
    {
        lock (_gate)
        {
            var waiting = _lanes[(int)step].Waiting;
            if (!waiting.TryGetValue(key, out var entry))
            {
                if (waiting.Count < WaitingMax) waiting[key] = new(time.GetTimestamp()) { PauseMs = pauseMs };
            }
            else if (MsSince(entry.AddedAt) < putsOffForMs)
            {
                entry.PausedAt = time.GetTimestamp();
                entry.PauseMs = pauseMs;
            }
        }
    }

    /// <summary>Makes a step wait for exactly these replicants. Known ones keep their pauses.</summary>
    public void Sync(ReconcileStep step, List<ReplicantKey> keys)
    {
        lock (_gate)
        {
            var lane = _lanes[(int)step];
            foreach (var key in lane.Waiting.Count == 0 ? [] : lane.Waiting.Keys.Except(keys).ToList()) lane.Waiting.Remove(key);

            var pauseMs = lane.Schedule.FirstPauseMs;
            foreach (var key in keys.Where(key => !lane.Running.ContainsKey(key) && !lane.Waiting.ContainsKey(key)))
                lane.Waiting[key] = new(time.GetTimestamp()) { PauseMs = pauseMs, BackoffMs = pauseMs };
        }
    }

    /// <summary>The replicants for which a step waits or runs.</summary>
    public List<ReplicantKey> KeysOf(ReconcileStep step)
    {
        lock (_gate) return [.. _lanes[(int)step].Waiting.Keys, .. _lanes[(int)step].Running.Keys];
    }

    /// <summary>Makes a queued step due now, and resets its backoff.</summary>
    public void Hasten(ReconcileStep step, ReplicantKey key)
    {
        lock (_gate)
        {
            var lane = _lanes[(int)step];
            lane.Running.GetValueOrDefault(key)?.IsHastened = true;
            if (!lane.Waiting.TryGetValue(key, out var entry)) return;

            entry.PauseMs = 0;
            entry.BackoffMs = 0;
        }
    }

    /// <summary>Renews each step's allowance for a heartbeat.</summary>
    public void BeginTick()
    {
        lock (_gate)
        {
            foreach (var lane in _lanes) lane.BegunInTick = 0;
        }
    }

    /// <summary>Takes the steps that may begin now. Each must be ended by <see cref="End"/>.</summary>
    public List<QueuedStep> TakeDue()
    {
        var due = new List<QueuedStep>();
        lock (_gate)
        {
            foreach (var lane in _lanes)
            {
                for (var at = 0; at < lane.Waiting.Count && lane.HasRoom; at++)
                {
                    var (key, entry) = lane.Waiting.GetAt(at);
                    if (MsSince(entry.PausedAt) < entry.PauseMs || !_running.Add(key)) continue;

                    lane.Waiting.RemoveAt(at--);
                    lane.Running[key] = entry;
                    lane.BegunInTick++;
                    due.Add(new(lane.Step, key));
                }
            }
        }

        return due;
    }

    /// <summary>Ends an attempt. <see cref="WorkResult.Poll"/> repeats it after the shortest pause.</summary>
    /// <param name="taken">The step.</param>
    /// <param name="result">How it has ended.</param>
    /// <param name="givesUp">Whether it leaves the queue once it has had its longest pause.</param>
    public void End(QueuedStep taken, WorkResult result, bool givesUp)
    {
        lock (_gate)
        {
            var lane = _lanes[(int)taken.Step];
            var pauses = lane.Schedule.Pauses;
            lane.Running.Remove(taken.Key, out var entry);
            _running.Remove(taken.Key);
            if (result == WorkResult.Done || (givesUp && entry!.BackoffMs >= pauses.MaxMs)) return;

            var backoffMs = entry!.IsHastened ? 0 : pauses.After(result == WorkResult.Poll ? 0 : entry.BackoffMs);
            if (lane.Waiting.Count < WaitingMax)
                lane.Waiting.TryAdd(taken.Key, new(time.GetTimestamp()) { PauseMs = backoffMs, BackoffMs = backoffMs });
        }
    }

    private double MsSince(long timestamp) => time.GetElapsedTime(timestamp).TotalMilliseconds;
}
