using System.Collections.Concurrent;
using Cheops.Agent.Identity;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>A field in which this site's replica differs from the others. A value is JSON text with meta-ids, or null for none.</summary>
internal sealed class OwnField(string path, string? own, string? common, int position)
{
    public string Path => path;

    public string? Own { get; } = own;

    public string? Common => common;

    /// <summary>For an element of a list: its index where the list has it; else -1.</summary>
    public int Position => position;

    /// <summary>The value that a user has set. It differs from <see cref="Own"/> after a change that has bypassed the agent.</summary>
    public string? Written { get; private init; } = own;

    /// <summary>The field after a user has set its value.</summary>
    public OwnField With(string? newOwn, string? newCommon) => new(path, newOwn, newCommon, position);

    public OwnField WithCommon(string? newCommon) => new(path, Own, newCommon, position) { Written = Written };

    public OwnField WrittenAs(string? written) => new(path, Own, common, position) { Written = written };
}

/// <summary>What this site knows of one replicant's intended differences. A stored entry is never changed.</summary>
internal sealed class DifferenceEntry(ReplicantKey key, OperationId createdBy)
{
    public ReplicantKey Key => key;

    public OperationId CreatedBy => createdBy;

    /// <summary>This site's own fields. Their values never leave the site.</summary>
    public List<OwnField> Fields { get; set; } = [];

    /// <summary>The replica before a change of it alone whose effect is not recorded yet; else empty.</summary>
    public string Before { get; set; } = "";

    /// <summary>Whether a common change may have overwritten own values, so that they have to be written again.</summary>
    public bool IsOverwritten { get; set; }

    /// <summary>Whether some site may still know of differences here that have ended.</summary>
    public bool IsEndUntold { get; set; }

    /// <summary>The names of each site's own fields, for people.</summary>
    public Dictionary<string, string[]> Names { get; set; } = [];

    /// <summary>The name of the key that locks it in the table; 0 for an entry of an earlier release.</summary>
    public UInt128 KeyName { get; set; }

    public bool HasOwn => Fields.Count > 0 || Before.Length > 0;

    public DifferenceEntry Copy() => new(key, createdBy)
    {
        Fields = Fields,
        Before = Before,
        IsOverwritten = IsOverwritten,
        IsEndUntold = IsEndUntold,
        Names = new(Names),
    };
}

/// <summary>The intended differences of replicants. No log has them, so the table stores them, and memory has a copy.</summary>
/// <remarks>
/// Each version of an entry is locked with a key of its own, since the table keeps replaced bytes for long.
/// A site that loses the table without a backup takes its former own values for the common ones, until another site repairs it. The next
/// common change may overwrite them.
/// </remarks>
internal sealed class DifferenceTable
{
    private const byte Format = 1, LockedFormat = 2;

    /// <summary>Replicants that an incident names.</summary>
    private const int LostNamesMax = 10;

    private readonly IReplicantTable _table;
    private readonly ConcurrentDictionary<ReplicantKey, DifferenceEntry> _entries = new();
    private readonly Lock _gate = new();
    private readonly Keyring _keyring;
    private readonly List<ReplicantKey> _lost = [];

    public DifferenceTable(IReplicantTable table, Keyring keyring)
    {
        (_table, _keyring) = (table, keyring);
        if (!table.MayHold(Flag)) return;
        table.Visit(Flag, (_, value) =>
        {
            if (Unlock(value.ToArray()) is { } entry) _entries[entry.Key] = entry;
            return true;
        });
        Count = _entries.Count;
    }

    public int Count { get; private set; }

    /// <summary>Whether the table has own fields that the keyring does not open.</summary>
    public bool HasUnreadable => _lost.Count > 0;

    /// <summary>Counts the changes of the table.</summary>
    public int Changes { get; private set; }

    public ICollection<DifferenceEntry> All => _entries.Values;

    // Without this key, a start need not scan the table.
    private static ReadOnlySpan<byte> Flag => "O"u8;

    public DifferenceEntry? Find(ReplicantRecord? record) =>
        Count > 0 && record is not null && _entries.TryGetValue(record.Key, out var entry) && entry.CreatedBy == record.CreatedBy
            ? entry
            : null;

    /// <summary>The names of the fields that are a site's own, as far as it has told them.</summary>
    public string[] NamesAt(ReplicantRecord record, string site) =>
        record.LocalIds.ContainsKey(site) ? Find(record)?.Names.GetValueOrDefault(site) ?? [] : [];

    /// <summary>Why a replicant cannot get <c>&amp;&amp;</c>; null when none of the sites is known to have own fields.</summary>
    public string? WhyNotOneCopy(ReplicantRecord record, IEnumerable<string> sites) =>
        sites.FirstOrDefault(site => NamesAt(record, site) is not []) is { } own
            ? $"{record.Key} has own fields at {own}, but && is one copy. Run {record.Key.Advice("reset", "--site", own)} first"
            : null;

    /// <exception cref="TableException">The table does not take it.</exception>
    public void Edit(ReplicantRecord record, Action<DifferenceEntry> edit)
    {
        lock (_gate)
        {
            var entry = Find(record)?.Copy() ?? new(record.Key, record.CreatedBy);
            edit(entry);
            if (entry is { HasOwn: false, IsEndUntold: false, Names.Count: 0 })
            {
                if (_entries.TryGetValue(record.Key, out var former)) Remove(former);
                return;
            }

            if (Count == 0) _table.Put(Flag, [0]);
            _table.Put(IndexKeys.Hashed('O', entry.Key), Lock(entry).Span);
            _entries[entry.Key] = entry;
            (Count, Changes) = (_entries.Count, Changes + 1);
        }
    }

    /// <summary>Removes an entry, unless another has taken its place.</summary>
    public void Remove(DifferenceEntry entry)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue(entry.Key, out var stored) || stored != entry) return;
            _table.Remove(IndexKeys.Hashed('O', entry.Key));
            _entries.TryRemove(entry.Key, out _);
            (Count, Changes) = (_entries.Count, Changes + 1);
        }
    }

    /// <summary>The names of the keys that the entries need.</summary>
    public List<UInt128> KeyNames()
    {
        lock (_gate) return [.. _entries.Values.Select(static entry => entry.KeyName)];
    }

    /// <summary>The own fields that the keyring did not open at the start, for a person; null for none.</summary>
    /// <remarks>Their entries count as ended, so the other sites are told, and that takes them out of the table.</remarks>
    public string? DescribeLost()
    {
        var names = _lost.Where(key => _entries.GetValueOrDefault(key) is not { HasOwn: true }).ToList();
        var more = names.Count > LostNamesMax ? $" and {names.Count - LostNamesMax} more" : "";
        return names.Count == 0 ? null
            : $"the 'only' values of {string.Join(", ", names.Take(LostNamesMax))}{more} cannot be read: 'keyring' or 'sealing.key' is "
                + "lost, or is from another time than 'table'. Run 'cheops replicants repair PATH' at another site and set the values "
                + "again, or move the data directory aside and run 'cheops restore'";
    }

    private ReadOnlyMemory<byte> Lock(DifferenceEntry entry)
    {
        try
        {
            entry.KeyName = _keyring.NewStoredName();
        }
        catch (IOException e)
        {
            throw new TableException(TableError.Full, e.Message, e);
        }

        return new EntryWriter().Byte(LockedFormat).Id(new(entry.KeyName)).Text(entry.Key.Service).Text(entry.Key.Collection)
            .Text(entry.Key.MetaId).Id(entry.CreatedBy).Byte(entry.HasOwn ? (byte)1 : (byte)0)
            .Append(_keyring.Lock(entry.KeyName, Encode(entry).Span)).Written;
    }

    private DifferenceEntry? Unlock(ReadOnlyMemory<byte> bytes)
    {
        const int Most = Bounds.TableValueSizeMax;
        var reader = new EntryReader(bytes);
        if (reader.Byte() != LockedFormat) return Decode(bytes);
        var name = reader.Id().Value;
        var ended = new DifferenceEntry(new(reader.Text(Most), reader.Text(Most), reader.Text(Most)), reader.Id()) { IsEndUntold = true };
        var hasOwn = reader.Byte() != 0;
        if (reader.Failed) return null;
        if (_keyring.Unlock(name, reader.Rest.Span) is { } clear && Decode(clear) is { } entry)
        {
            entry.KeyName = name;
            return entry;
        }

        if (hasOwn) _lost.Add(ended.Key);
        return ended;
    }

    public static ReadOnlyMemory<byte> Encode(DifferenceEntry entry)
    {
        var writer = new EntryWriter().Byte(Format).Text(entry.Key.Service).Text(entry.Key.Collection).Text(entry.Key.MetaId)
            .Id(entry.CreatedBy).Byte((byte)((entry.IsOverwritten ? 1 : 0) | (entry.IsEndUntold ? 2 : 0))).Text(entry.Before)
            .Small(entry.Fields.Count);
        foreach (var field in entry.Fields) writer.Text(field.Path).Text(field.Own ?? "").Text(field.Common ?? "").Small(field.Position);
        writer.Small(entry.Names.Count);
        foreach (var (site, names) in entry.Names) writer.Text(site).Texts(names);
        if (entry.Fields.Exists(static field => field.Written != field.Own))
            writer.Texts([.. entry.Fields.Select(static field => field.Written ?? "")]);
        return writer.Written;
    }

    private static DifferenceEntry? Decode(ReadOnlyMemory<byte> bytes)
    {
        const int Most = Bounds.TableValueSizeMax;
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Format) return null;
        var entry = new DifferenceEntry(new(reader.Text(Most), reader.Text(Most), reader.Text(Most)), reader.Id());
        var flags = reader.Byte();
        (entry.IsOverwritten, entry.IsEndUntold, entry.Before) = ((flags & 1) != 0, (flags & 2) != 0, reader.Text(Most));
        for (var left = reader.Count(Most); left > 0; left--)
            entry.Fields.Add(new(reader.Text(Most), OrNone(reader.Text(Most)), OrNone(reader.Text(Most)), reader.Small()));
        for (var left = reader.Count(Most); left > 0; left--) entry.Names[reader.Text(Most)] = reader.Texts(Most, Most);
        if (!reader.IsWhole && reader.Texts(entry.Fields.Count, Most) is var written)
        {
            reader.Require(written.Length == entry.Fields.Count);
            entry.Fields = [.. entry.Fields.Zip(written, static (field, value) => field.WrittenAs(OrNone(value)))];
        }

        return reader.IsWhole ? entry : null;

        static string? OrNone(string text) => text.Length > 0 ? text : null;
    }
}
