using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>This site's baselines and findings, and the findings that other sites have reported.</summary>
/// <remarks>A note that a full disk refuses is lost. Its baseline is then older than the last operation, which a verdict sees.</remarks>
internal sealed class ReplicaNotes(string site, ReplicantStore store, StoredRecords stored, IReplicantTable table)
{
    /// <summary>Most replicants whose lost effects are kept.</summary>
    private const int LostMax = 2_048;

    // From the replay of a log until a verdict has renewed the baseline.
    private readonly ConcurrentDictionary<ReplicantKey, LoggedFields> _lost = new();
    private volatile Dictionary<ReplicantKey, Finding> _reported = [];
    private int _storedReports;

    public NoteTally Tally => stored.Tally;

    /// <summary>Counts the changes of notes and reports. A checkpoint gives back the disk that they take.</summary>
    public int Changes => stored.Changes + _storedReports;

    public ReplicaNote Of(ReplicantRecord record) => stored.NoteOf(record);

    public ReplicaNote Of(ReplicantKey key) => store.Find(key) is { } record ? Of(record) : ReplicaNote.Empty;

    /// <summary>This site's finding on a replicant, or else one that another site has reported; null for none.</summary>
    public Finding? FindingOn(ReplicantRecord record) =>
        (Tally.Faulty > 0 ? Of(record).Finding : null) ?? _reported.GetValueOrDefault(record.Key);

    /// <summary>Why a site's replica is known not to have the acknowledged state; null when nothing is known against it.</summary>
    public string? WhyWrong(ReplicantRecord record, string at)
    {
        if (FindingOn(record) is { } finding && finding.IsWrong(at)) return $"the replica {finding.Describe()}";
        return at == site && Tally.Faulty > 0 && Of(record).LacksEffect ? $"the replica at {site} lacks the effect of a change" : null;
    }

    public void SetReported(Dictionary<ReplicantKey, Finding> findings) => _reported = findings;

    /// <summary>The reports of other sites, as they were stored.</summary>
    public Dictionary<string, byte[]> StoredReports()
    {
        var reports = new Dictionary<string, byte[]>();
        if (table.MayHold(IndexKeys.Reports))
            table.Visit(
                IndexKeys.Reports, (key, value) => key.Length == 1 || reports.TryAdd(Encoding.UTF8.GetString(key[1..]), value.ToArray()));
        return reports;
    }

    /// <summary>Stores a site's report; an empty one removes it. On a full disk it is fetched again after the next start.</summary>
    /// <exception cref="TableException">The table cannot be written.</exception>
    public void StoreReport(string of, ReadOnlySpan<byte> report)
    {
        try
        {
            table.Put(IndexKeys.Reports, [1]);
            if (report.IsEmpty) table.Remove(IndexKeys.Report(of));
            else table.Put(IndexKeys.Report(of), report);
            Interlocked.Increment(ref _storedReports);
        }
        catch (TableException e) when (e.Error == TableError.Full)
        {
            // The disk has an alert of its own.
        }
    }

    /// <summary>Changes the note of a replicant. Nothing happens without a record.</summary>
    public void Edit(ReplicantKey key, Func<ReplicaNote, ReplicaNote> edit)
    {
        try
        {
            lock (store.Gate)
            {
                if (store.Find(key) is { IsTerminating: false } record) stored.Edit(record, edit);
                if (_lost.ContainsKey(key) && IsSure(Of(key))) _lost.TryRemove(key, out _);
            }
        }
        catch (TableException e) when (e.Error == TableError.Full)
        {
            // The disk has an alert of its own.
        }
    }

    /// <summary>
    /// Takes a finished operation that this site has applied. A baseline that is older, as after a crash, becomes unsure.
    /// </summary>
    /// <param name="finished">The operation.</param>
    /// <param name="isReplayed">Whether the log had it at the start. The group soon forgets it, and then nothing shows the loss.</param>
    public void NoteFinished(OperationView finished, bool isReplayed)
    {
        var key = finished.Key;
        if (!isReplayed && !_lost.ContainsKey(key)) return;

        var note = Of(key);
        var isCreate = finished.Kind == OperationKind.Create;
        var isLost = isReplayed && (isCreate ? !note.HasBaseline : note.HasBaseline && note.ChangedUnixMs < finished.AtUnixMs);
        var known = isCreate ? null : _lost.GetValueOrDefault(key);
        if (isLost && !note.Has(NoteMarks.Unsure) && _lost.Count < LostMax) known ??= LoggedFields.Unchanged;
        if (isLost && finished.Kind == OperationKind.Update) Edit(key, static stored => stored.With(NoteMarks.Unsure));

        if (known?.After(finished.Id, EffectOf(finished)) is { } logged) _lost[key] = logged;
        else _lost.TryRemove(key, out _);
    }

    /// <summary>The effects that a baseline lacks since a crash; null unless all of them are known.</summary>
    /// <param name="key">The replicant.</param>
    /// <param name="note">Its note.</param>
    /// <param name="open">Its unfinished operations, in their order.</param>
    public LoggedFields? LostEffects(ReplicantKey key, ReplicaNote note, ImmutableArray<OperationView> open)
    {
        var logged = _lost.GetValueOrDefault(key) ?? (IsSure(note) ? LoggedFields.Unchanged : null);
        foreach (var applied in open.Where(one => one.HasRenewedAt(site))) logged = logged?.After(applied.Id, EffectOf(applied));
        return logged;
    }

    private static bool IsSure(ReplicaNote note) => note.HasBaseline && !note.Has(NoteMarks.Unsure);

    private static OperationEffect? EffectOf(OperationView operation) =>
        operation.ResultAt(operation.Decider)?.Effect is { } bytes ? OperationEffect.Decode(bytes) : null;

    /// <summary>Gives a new replica its first note. Its record comes with the operation's outcome.</summary>
    public void Begin(ReplicantKey key, ReplicaNote note)
    {
        _lost.TryRemove(key, out _);
        lock (store.Gate) stored.Await(key, note);
    }

    /// <summary>Keeps a replicant's stored finding as an example, if there is room.</summary>
    public void Recall(ReplicantRecord record)
    {
        lock (store.Gate)
        {
            if (Of(record).Finding is { } finding) Tally.Offer(new(record.Group, record.Key, finding));
        }
    }
}
