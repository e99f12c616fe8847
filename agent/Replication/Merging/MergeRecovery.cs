using System.Collections.Immutable;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Steps;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Reads the log of <c>&amp;~</c> at a start, and finds out what of it is damaged or cannot be read.</summary>
internal sealed class MergeRecovery(
    ReplicationContext context, Func<GroupId, RecordStore?> find, Func<ImmutableArray<string>, RecordStore> open)
{
    /// <summary>Replicants that an incident names.</summary>
    private const int IncidentNamesMax = 10;

    /// <summary>The groups that have a frame which cannot be read, with the first reason.</summary>
    public Dictionary<GroupId, string> Unreadable { get; } = [];

    /// <summary>This site's own changes that lay behind the damage.</summary>
    public List<SalvagedChange> Salvaged { get; } = [];

    /// <returns>Whether frames may be lost that were durable.</returns>
    /// <exception cref="IOException">The log cannot be opened, or is of a newer version.</exception>
    public bool Run(MergeLog log) => log.Recover(Replay, Salvage);

    private void Replay(ReadOnlyMemory<byte> frame)
    {
        try
        {
            StoreFrames.Replay(frame, find, open);
        }
        catch (Exception e) when (e is not IOException)
        {
            var reason = e is InvalidDataException ? e.Message : $"a frame in 'merge' fails with {e.GetType().Name}";
            Unreadable.TryAdd(StoreFrames.GroupOf(frame), reason);
        }
    }

    private void Salvage(LogDamage damage, List<ReadOnlyMemory<byte>> behind)
    {
        var known = new HashSet<(GroupId, Dot)>();
        foreach (var frame in behind)
        {
            if (StoreFrames.DeltaIn(frame) is not { } delta) continue;

            var group = StoreFrames.GroupOf(frame);
            var own = delta.Added.OfType<Change>().Where(change => change.Site == context.Site && known.Add((group, change.Dot)));
            Salvaged.AddRange(own.Select(change => new SalvagedChange(group, delta.Key, change)));
        }

        context.Events.Publish(new DataDamaged(Describe(damage)));
    }

    private string Describe(LogDamage damage)
    {
        var lost = damage.RecordsLost > 0 ? $"its last {damage.RecordsLost} records are cut off" : "its last records may be lost";
        var keys = Salvaged.Select(static one => one.Key).Distinct().ToList();
        var more = keys.Count > IncidentNamesMax ? $" and {keys.Count - IncidentNamesMax} more" : "";
        return $"the log of '&~' in 'merge' is damaged at position {damage.Position}: {lost}"
            + (keys.Count > 0 ? $", with changes of {string.Join(", ", keys.Take(IncidentNamesMax))}{more}" : "");
    }
}
