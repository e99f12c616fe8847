using Cheops.Agent.Replication.Baselines;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>A finding with its replicant.</summary>
internal sealed record NamedFinding(GroupId Group, ReplicantKey Key, Finding Finding);

/// <summary>How many findings of one group name one site.</summary>
internal sealed record FindingCount(GroupId Group, string Site, int Count);

/// <summary>Counts the findings and the unchecked replicas in the table, and keeps some findings as examples.</summary>
/// <remarks>Its memory does not grow with the findings. A start scans the table, but only if that has ever had anything to count.</remarks>
internal sealed class NoteTally
{
    /// <summary>Most findings that are kept in memory. The sweep brings others as these end.</summary>
    public const int ExamplesMax = 256;

    private readonly Lock _gate = new();
    private readonly IReplicantTable _table;
    private readonly Dictionary<string, FindingCount> _counts = [];
    private readonly Dictionary<ReplicantKey, NamedFinding> _examples = [];
    private bool _isFlagged;

    public NoteTally(IReplicantTable table)
    {
        _table = table;
        if (!table.MayHold(IndexKeys.Tallied)) return;
        table.Visit(IndexKeys.Records, (_, stored) =>
        {
            var value = stored.ToArray();
            if (StoredRecords.NoteIn(value) is var note && IsCounted(note) && StoredRecords.RecordIn(value) is { } record)
                Change(record.Group, record.Key, ReplicaNote.Empty, note);
            return true;
        });
        Changes = 0;
    }

    /// <summary>The replicas that the last observation could not read.</summary>
    public int Unchecked { get; private set; }

    /// <summary>Those of them that a credential would let it read.</summary>
    public int NeedingCredential { get; private set; }

    /// <summary>The replicants that have a finding, or whose replicas here lack an effect.</summary>
    public int Faulty { get; private set; }

    /// <summary>Counts the findings that have begun, changed or ended. No log has them.</summary>
    public int Changes { get; private set; }

    public FindingCount[] Counts()
    {
        lock (_gate) return [.. _counts.Values];
    }

    /// <summary>The examples, oldest first.</summary>
    public NamedFinding[] Examples()
    {
        lock (_gate) return [.. _examples.Values.OrderBy(static one => one.Finding.SinceUnixMs)];
    }

    public bool HasExample(ReplicantKey key)
    {
        lock (_gate) return _examples.ContainsKey(key);
    }

    /// <summary>Keeps a stored finding as an example, if there is room. The caller holds the store's lock.</summary>
    public void Offer(NamedFinding finding)
    {
        lock (_gate)
        {
            if (_examples.Count < ExamplesMax || _examples.ContainsKey(finding.Key)) _examples[finding.Key] = finding;
        }
    }

    /// <summary>Must precede the storing of a note.</summary>
    /// <exception cref="TableException">The table cannot be written.</exception>
    public void Prepare(ReplicaNote note)
    {
        if (_isFlagged || !IsCounted(note)) return;
        _table.Put(IndexKeys.Tallied, [1]);
        _isFlagged = true;
    }

    /// <summary>Must follow each change of a stored note.</summary>
    public void Change(GroupId group, ReplicantKey key, ReplicaNote former, ReplicaNote note)
    {
        if (!IsCounted(former) && !IsCounted(note)) return;
        lock (_gate)
        {
            Add(group, former, -1);
            Add(group, note, 1);
            if (former.Finding == note.Finding) return;
            Changes++;
            if (note.Finding is { } finding) Offer(new(group, key, finding));
            else if (_examples.GetValueOrDefault(key)?.Group == group) _examples.Remove(key);
        }
    }

    private static bool IsCounted(ReplicaNote note) => note.Finding is not null || note.Has(NoteMarks.Unchecked) || note.LacksEffect;

    private void Add(GroupId group, ReplicaNote note, int step)
    {
        if (note.Has(NoteMarks.Unchecked)) Unchecked += step;
        if (note.Has(NoteMarks.Unchecked) && note.Has(NoteMarks.NeedsCredential)) NeedingCredential += step;
        if (note.Finding is not null || note.LacksEffect) Faulty += step;
        foreach (var site in note.Finding?.Sites ?? [])
        {
            var name = $"{group} {site}";
            var count = (_counts.GetValueOrDefault(name)?.Count ?? 0) + step;
            if (count == 0) _counts.Remove(name);
            else _counts[name] = new(group, site, count);
        }
    }
}
