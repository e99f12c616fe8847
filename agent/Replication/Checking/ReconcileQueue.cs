using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A step for one replicant.</summary>
internal sealed record QueuedStep(ReconcileStep Step, ReplicantKey Key);

/// <summary>The steps that wait, each by its <see cref="StepSchedule"/>. A replicant has one step running at a time.</summary>
/// <remarks>It is in memory. It drops triggered steps beyond its bound, and the sweep brings them again.</remarks>
internal sealed class ReconcileQueue(TimeProvider time)
{
    /// <summary>Most replicants that a trigger can have waiting for one step.</summary>
    internal const int WaitingMax = 4_096;

    private readonly Lock _gate = new();
    private readonly Lane[] _lanes = [.. Enum.GetValues<ReconcileStep>().Select(static step => new Lane(step))];
    private readonly HashSet<ReplicantKey> _running = [];
    private readonly long _begunAt = time.GetTimestamp();

    private sealed class Lane(ReconcileStep step)
    {
        private readonly Dictionary<ReplicantKey, Entry> _waiting = [];
        private long _sequence;

        public ReconcileStep Step => step;

        public StepSchedule Schedule { get; } = ReconcileRules.ScheduleOf(step);

        public IReadOnlyDictionary<ReplicantKey, Entry> Waiting => _waiting;

        /// <summary>The waiting entries, by the times at which they are due. One that has run starves no other.</summary>
        public SortedSet<Entry> Turns { get; } = new(Comparer<Entry>.Create(static (one, other) =>
            one.DueMs != other.DueMs ? one.DueMs.CompareTo(other.DueMs) : one.Sequence.CompareTo(other.Sequence)));

        public Dictionary<ReplicantKey, Entry> Running { get; } = [];

        public int BegunInTick { get; set; }

        public bool HasRoom => Running.Count < Schedule.RunningMax && BegunInTick < Schedule.PerTickMax;

        public void Put(Entry entry, double dueMs)
        {
            Remove(entry.Key);
            entry.DueMs = dueMs;
            entry.Sequence = ++_sequence;
            Turns.Add(_waiting[entry.Key] = entry);
        }

        public void Remove(ReplicantKey key)
        {
            if (_waiting.Remove(key, out var entry)) Turns.Remove(entry);
        }
    }

    private sealed class Entry(ReplicantKey key, double addedMs)
    {
        public ReplicantKey Key => key;

        public double AddedMs => addedMs;

        public double DueMs { get; set; }

        public long Sequence { get; set; }

        /// <summary>The last pause after a failed attempt.</summary>
        public int BackoffMs { get; set; }

        public bool IsHastened { get; set; }
    }

    private double NowMs => time.GetElapsedTime(_begunAt).TotalMilliseconds;

    /// <summary>Queues a step. One that is running now runs again, since it may have read the state before.</summary>
    /// <param name="step">The step.</param>
    /// <param name="key">The replicant.</param>
    /// <param name="pauseMs">The pause before it.</param>
    /// <param name="putsOffForMs">A step that has waited for less than this gets the new pause. Any other keeps its own.</param>
    public void Add(ReconcileStep step, ReplicantKey key, int pauseMs, int putsOffForMs = 0)
    {
        lock (_gate)
        {
            var (lane, now) = (_lanes[(int)step], NowMs);
            if (lane.Waiting.TryGetValue(key, out var entry) ? now - entry.AddedMs < putsOffForMs : lane.Waiting.Count < WaitingMax)
                lane.Put(entry ?? new(key, now), now + pauseMs);
        }
    }

    /// <summary>Makes a step wait for exactly these replicants. Known ones keep their pauses.</summary>
    public void Sync(ReconcileStep step, List<ReplicantKey> keys)
    {
        lock (_gate)
        {
            var lane = _lanes[(int)step];
            foreach (var key in lane.Waiting.Count == 0 ? [] : lane.Waiting.Keys.Except(keys).ToList()) lane.Remove(key);

            var (pauseMs, now) = (lane.Schedule.FirstPauseMs, NowMs);
            foreach (var key in keys.Where(key => !lane.Running.ContainsKey(key) && !lane.Waiting.ContainsKey(key)))
                lane.Put(new(key, now) { BackoffMs = pauseMs }, now + pauseMs);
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

            entry.BackoffMs = 0;
            lane.Put(entry, Math.Min(entry.DueMs, NowMs));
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
                while (lane.HasRoom && NextIn(lane) is { } entry)
                {
                    lane.Remove(entry.Key);
                    lane.Running[entry.Key] = entry;
                    if (!lane.Schedule.RunsBeside) _running.Add(entry.Key);
                    lane.BegunInTick++;
                    due.Add(new(lane.Step, entry.Key));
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
            if (!lane.Schedule.RunsBeside) _running.Remove(taken.Key);
            if (result == WorkResult.Done || (givesUp && entry!.BackoffMs >= pauses.MaxMs)) return;

            var backoffMs = entry!.IsHastened ? 0 : pauses.After(result == WorkResult.Poll ? 0 : entry.BackoffMs);
            if (!lane.Waiting.ContainsKey(taken.Key) && (!givesUp || lane.Waiting.Count < WaitingMax))
                lane.Put(new(taken.Key, NowMs) { BackoffMs = backoffMs }, NowMs + backoffMs);
        }
    }

    private Entry? NextIn(Lane lane)
    {
        if (lane.Turns.Count == 0) return null;
        var now = NowMs;
        return lane.Turns.TakeWhile(entry => entry.DueMs <= now)
            .FirstOrDefault(entry => lane.Schedule.RunsBeside || !_running.Contains(entry.Key));
    }
}
