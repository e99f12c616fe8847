using System.Buffers;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>A handover that is under way at this site.</summary>
internal sealed class OpenHandover(Handover handover, HandoverPhase phase)
{
    public Handover Handover => handover;

    /// <summary>Only <see cref="HandoverGate"/> sets it.</summary>
    public HandoverPhase Phase { get; set; } = phase;

    /// <summary>What it waits for. Once it has ended: why it was called off, or what it has left undone.</summary>
    public string Problem { get; set; } = "";

    /// <summary>When this run has first looked at it; null before.</summary>
    public long? SeenAt { get; set; }

    /// <summary>Whether this site is still telling the others of it, as its driver.</summary>
    public bool IsBeginning { get; set; }

    /// <summary>Whether this site's own operator has asked for it, as far as this run knows. Else its driver's has.</summary>
    public bool IsAskedHere { get; set; }

    /// <summary>Completes at its end: true when the replicant has moved.</summary>
    public TaskCompletionSource<bool> Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>Stores this site's open handovers, and keeps changes away from their replicants.</summary>
/// <remarks>Whoever changes a replicant holds a pass meanwhile. A handover gives out no more passes, and waits for the others.</remarks>
internal sealed class HandoverGate
{
    /// <summary>Handovers that a site takes part in at once.</summary>
    private const int HandoversMax = 32;

    private readonly IReplicantTable _table;
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicantKey, Pass> _passes = [];
    private volatile OpenHandover[] _open = [];
    private volatile int _changes;

    public HandoverGate(IReplicantTable table)
    {
        _table = table;
        var stored = new ArrayBufferWriter<byte>();
        if (!table.MayHold(IndexKeys.Handovers) || !table.TryGet(IndexKeys.Handovers, stored)) return;
        var reader = new EntryReader(stored.WrittenMemory);
        for (var left = reader.Count(HandoversMax); left > 0; left--)
        {
            var phase = (HandoverPhase)reader.Byte();
            if (Handover.Decode(reader.Bytes(Bounds.TableValueSizeMax)) is { } handover) _open = [.. _open, new(handover, phase)];
        }
    }

    public IReadOnlyList<OpenHandover> All => _open;

    /// <summary>Counts this run's changes. No log has them, so only a checkpoint makes them durable.</summary>
    public int Changes => _changes;

    public OpenHandover? Find(ReplicantKey key)
    {
        foreach (var open in _open)
        {
            if (open.Handover.Key == key) return open;
        }

        return null;
    }

    /// <summary>A pass for a change of a replicant, to be disposed once; null during a handover.</summary>
    public IDisposable? TryEnter(ReplicantKey key)
    {
        lock (_gate)
        {
            if (Find(key) is not null) return null;
            if (!_passes.TryGetValue(key, out var pass)) _passes[key] = pass = new Pass(this, key);
            pass.Holders++;
            return pass;
        }
    }

    /// <summary>Whether somebody holds a pass.</summary>
    public bool IsEntered(ReplicantKey key)
    {
        lock (_gate) return _passes.ContainsKey(key);
    }

    /// <summary>Stops the changes of a replicant. It may be repeated.</summary>
    /// <exception cref="IOException">The replicant has another handover, there are too many, or the table cannot be written.</exception>
    public OpenHandover Stop(Handover handover)
    {
        lock (_gate)
        {
            if (Find(handover.Key) is { } open)
            {
                return open.Handover.Id == handover.Id ? open
                    : throw new CommandException(409, "another move of the replicant came first. Retry when that move has finished");
            }

            if (_open.Length == HandoversMax) throw new CommandException(503, $"{_open.Length} moves are in progress. Retry later");
            open = new OpenHandover(handover, HandoverPhase.Stopped) { IsBeginning = true };
            Store([.. _open, open], open, open.Phase);
            return open;
        }
    }

    /// <summary>Takes a handover to a later phase. False when it has ended.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public bool Advance(OpenHandover open, HandoverPhase phase)
    {
        lock (_gate)
        {
            if (open.Phase != HandoverPhase.None && open.Phase < phase) Store(_open, open, phase);
            return open.Phase != HandoverPhase.None;
        }
    }

    /// <summary>Ends a handover that is not past a phase, and lets changes in again. The replicant has moved if it had arrived.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public bool TryEnd(OpenHandover open, HandoverPhase latest, string problem)
    {
        lock (_gate)
        {
            var phase = open.Phase;
            if (phase == HandoverPhase.None || phase > latest) return false;
            Store(Array.FindAll(_open, other => other != open), open, HandoverPhase.None);
            open.Problem = problem;
            open.Ended.SetResult(phase == HandoverPhase.Arrived);
            return true;
        }
    }

    // The table comes first, since it may be full.
    private void Store(OpenHandover[] all, OpenHandover changed, HandoverPhase phase)
    {
        var writer = new EntryWriter().Small(all.Length);
        foreach (var open in all) writer.Byte((byte)(open == changed ? phase : open.Phase)).Bytes(open.Handover.Encode().Span);
        if (all.Length == 0) _table.Remove(IndexKeys.Handovers);
        else _table.Put(IndexKeys.Handovers, writer.Written.Span);
        (changed.Phase, _changes, _open) = (phase, _changes + 1, all);
    }

    private sealed class Pass(HandoverGate owner, ReplicantKey key) : IDisposable
    {
        public int Holders { get; set; }

        public void Dispose()
        {
            lock (owner._gate)
            {
                if (--Holders == 0) owner._passes.Remove(key);
            }
        }
    }
}
