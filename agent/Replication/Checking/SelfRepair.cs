using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Has this site's replicas mended where it is known to be the wrong site, for services with <c>CHEOPS_DRIFT=repair</c>.</summary>
/// <remarks>A finding without a culprit is left alone: it may be a client's deletion. So is one after a broad write.</remarks>
internal sealed class SelfRepair
{
    /// <summary>How long a replica is wrong before it is mended, and the pause between two attempts.</summary>
    public const int PauseMs = 30_000;

    /// <summary>Most repairs of one replicant in a day. Something that undoes more needs a person.</summary>
    public const int RepairsMax = 3;

    /// <summary>Most replicants whose repairs are counted.</summary>
    private const int CountedMax = 4_096;

    private const string Round = "round";

    private readonly ReplicationContext _context;
    private readonly ReplicaNotes _notes;
    private readonly BroadWrites _writes;
    private readonly MendCalls _calls;
    private readonly Func<string, DriftMode> _modeOf;
    private readonly WorkQueue<string> _queue;
    private readonly ExpiringMap<ReplicantKey, Attempts> _attempts;

    private sealed record Attempts(int Repairs, long LastAt, int PauseMs, string Told);

    public SelfRepair(ReplicationContext context, ReplicaNotes notes, BroadWrites writes, MendCalls calls, Func<string, DriftMode> modeOf)
    {
        (_context, _notes, _writes, _calls, _modeOf) = (context, notes, writes, calls, modeOf);
        _attempts = new(CountedMax, TimeSpan.FromDays(1), context.Time);
        _queue = context.NewQueue<string>(_ => RunAsync());
    }

    /// <summary>Whether a replicant has had all its repairs of the day.</summary>
    public bool IsUndone(ReplicantKey key) => _attempts.Find(key)?.Repairs >= RepairsMax;

    public void Tick()
    {
        if (_notes.Tally.Faulty > 0 && _queue.IsEmpty && Due().Count > 0) _queue.Add(Round);
        _queue.Tick();
    }

    // What others need comes first: it has the shorter path, or is done by the next attempt.
    private List<NamedFinding> Due()
    {
        var before = _context.Time.GetUtcNow().ToUnixTimeMilliseconds() - PauseMs;
        return
        [
            .. from one in _notes.Tally.Examples()
               where _modeOf(one.Key.Service) == DriftMode.Repair && one.Finding.IsWrong(_context.Site) && one.Finding.SinceUnixMs <= before
               where one.Finding.Other.Length > 0 && !IsUndone(one.Key)
               where _attempts.Find(one.Key) is not { } last || _context.Time.GetElapsedTime(last.LastAt).TotalMilliseconds >= last.PauseMs
               orderby one.Key.Collection.Length
               select one,
        ];
    }

    private async Task<WorkResult> RunAsync()
    {
        await Scheduling.Yield();
        foreach (var (_, key, finding) in Due())
        {
            using var repair = _writes.BeginRepair(key);
            if (repair.Cause.Length > 0 || _notes.Of(key).IsOfClient) continue;
            var result = await _calls.MendAsync(finding.Other, key, _context.Site, MendMode.Automatic, _context.Closing);
            var last = _attempts.Find(key) ?? new(0, 0, 0, "");
            var isMended = result.State is MendState.Mended or MendState.Incomplete;
            var told = isMended ? $"the agent has repaired it (CHEOPS_DRIFT): {result.Detail}"
                : result.State == MendState.Unmended
                    ? $"the agent cannot repair it. Run {key.Advice("repair", "--site", _context.Site)} to see why"
                : "";
            if (told.Length > 0 && (isMended || told != last.Told)) _context.Events.Publish(new DriftRepaired(key, told));
            var pauseMs = result.State == MendState.Unmended ? new Backoff(PauseMs, Bounds.RestTalkMs).After(last.PauseMs) : PauseMs;
            _attempts.Set(key, new(last.Repairs + (isMended ? 1 : 0), _context.Time.GetTimestamp(), pauseMs, told));

            // What a copy lacks, no later look can see.
            if (result.State == MendState.Incomplete)
                _context.Events.Publish(new DataDamaged($"{key} was repaired at {_context.Site}, but {result.Detail}"));
        }

        return WorkResult.Done;
    }
}
