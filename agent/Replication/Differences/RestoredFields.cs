using System.Collections.Concurrent;
using Cheops.Agent.Replication.Index;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// The replicants whose own fields have come from a backup, and are not compared with the replica yet. Their records come from the other
/// sites, perhaps days later, and until then the table must not take their entries for orphans.
/// </summary>
/// <param name="file">The content of <see cref="FileName"/>; empty for none.</param>
/// <param name="keep">Replaces that file durably; no bytes delete it.</param>
internal sealed class RestoredFields(ReadOnlyMemory<byte> file, Action<ReadOnlyMemory<byte>> keep)
{
    /// <summary>The file's name in the data directory.</summary>
    public const string FileName = "restored-fields";

    /// <summary>For how long a replicant is awaited. The agent's own running time counts, since a new box may have a wrong clock.</summary>
    public const int AwaitedHoursMax = 30 * 24;

    private readonly ConcurrentDictionary<ReplicantKey, OperationId> _awaited = new();
    private ReadOnlyMemory<byte> _file = file;
    private int _hoursRun;

    public bool IsEmpty => _awaited.IsEmpty;

    public IEnumerable<KeyValuePair<ReplicantKey, OperationId>> Awaited => _awaited;

    /// <summary>Those of a site that was not restored.</summary>
    public static RestoredFields None() => new(default, static _ => { });

    public bool Awaits(DifferenceEntry entry) => _awaited.TryGetValue(entry.Key, out var createdBy) && createdBy == entry.CreatedBy;

    /// <summary>Puts the values into the table. That must precede any execution.</summary>
    /// <returns>Whether the file has values, which <see cref="Keep"/> takes out once the table is durable.</returns>
    /// <exception cref="IOException">The file is damaged, or the table does not take them.</exception>
    public bool Import(DifferenceTable table, string site)
    {
        (_hoursRun, var entries) = SavedFields.ReadFile(_file);
        _file = default;
        foreach (var saved in entries)
        {
            _awaited[saved.Key] = saved.CreatedBy;
            var record = StandInFor(saved.Key, saved.CreatedBy);
            if (saved.Fields.Count == 0 || table.Find(record) is { HasOwn: true }) continue;
            table.Edit(record, entry =>
                (entry.Fields, entry.IsOverwritten, entry.Names[site]) =
                    (saved.Fields, saved.IsOverwritten, DifferenceParts.NamesOf(saved.Fields)));
        }

        return entries.Exists(static entry => entry.Fields.Count > 0);
    }

    /// <summary>As much of a record as the table of differences looks at.</summary>
    public static ReplicantRecord StandInFor(ReplicantKey key, OperationId createdBy) =>
        new() { Key = key, CreatedBy = createdBy, Resource = "", Group = default };

    public void End(ReplicantKey key) => _awaited.TryRemove(key, out _);

    /// <summary>Counts an hour, and gives all up after the last.</summary>
    /// <returns>How many replicants were given up.</returns>
    public int PassHour()
    {
        if (++_hoursRun < AwaitedHoursMax) return 0;
        var count = _awaited.Count;
        _awaited.Clear();
        return count;
    }

    /// <summary>Records durably which replicants are awaited.</summary>
    /// <exception cref="IOException">The file is as it was.</exception>
    public void Keep() =>
        keep(IsEmpty ? [] : SavedFields.WriteFile(_hoursRun, [.. _awaited.Select(static one => new DifferenceEntry(one.Key, one.Value))]));
}
