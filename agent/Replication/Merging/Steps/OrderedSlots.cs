using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>Slots in the order of one change of each, so that a change finds the earlier ones without looking at the later ones.</summary>
/// <param name="lineOf">Names the slots that are ordered among each other, such as those of a service.</param>
internal sealed class OrderedSlots(Func<RecordSlot, string> lineOf)
{
    private static readonly Comparer<Entry> ByDot =
        Comparer<Entry>.Create(static (one, other) => one.Dot.IsBefore(other.Dot) ? -1 : other.Dot.IsBefore(one.Dot) ? 1 : 0);

    private static readonly Entry Lowest = new(new(long.MinValue, 0), null!);

    private readonly Dictionary<string, SortedSet<Entry>> _lines = new(StringComparer.Ordinal);
    private readonly Dictionary<RecordSlot, Entry> _entries = [];

    private sealed record Entry(Dot Dot, RecordSlot Slot);

    /// <summary>A slot's change; null when the slot is not among these.</summary>
    public Dot? DotOf(RecordSlot slot) => _entries.GetValueOrDefault(slot)?.Dot;

    /// <summary>Puts a slot at the place of a change; with null, takes it out.</summary>
    public void Set(RecordSlot slot, Dot? dot)
    {
        if (DotOf(slot) == dot) return;

        var name = lineOf(slot);
        if (!_lines.TryGetValue(name, out var line)) _lines[name] = line = new(ByDot);
        if (_entries.Remove(slot, out var former)) line.Remove(former);
        if (dot is not null) line.Add(_entries[slot] = new(dot, slot));
        if (line.Count == 0) _lines.Remove(name);
    }

    /// <summary>The slots of a line, earliest first.</summary>
    public IEnumerable<RecordSlot> In(string line) => _lines.GetValueOrDefault(line)?.Select(static entry => entry.Slot) ?? [];

    /// <summary>The slots of a line whose changes precede one, latest first.</summary>
    public IEnumerable<RecordSlot> Before(string line, Dot dot) =>
        _lines.GetValueOrDefault(line)?.GetViewBetween(Lowest, new(dot, null!)).Reverse()
            .Where(entry => entry.Dot != dot).Select(static entry => entry.Slot) ?? [];
}
