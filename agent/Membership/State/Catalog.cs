using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership.State;

/// <summary>A key that was removed: whoever has it is no member, for ever.</summary>
/// <param name="Key">The key (<see cref="SiteEntry.Key"/>).</param>
/// <param name="Site">The name that it had.</param>
/// <param name="By">The site at which it was removed.</param>
/// <param name="At">When, in milliseconds since 1970.</param>
internal sealed record RemovedKey(string Key, string Site, string By, long At)
{
    /// <summary>Tells this removal from others, of the same key among them.</summary>
    public long Digest { get; } = SiteEntry.DigestOf(new EntryWriter().Text(Key).Text(Site).Text(By).Number(At).Written.Span);
}

/// <summary>
/// What a site knows of all sites: the entry with the highest number of each key, and the keys that were removed. Merging two
/// gives the same in any order, however often: sites that have heard of the same know the same.
/// </summary>
/// <remarks>
/// In one that has grown from <see cref="Empty"/>, a removal deletes the key's entry. One that has grown from <see cref="Unjudged"/> keeps
/// it, and has the <see cref="Deeds"/> too: sites pass that on whatever they honour themselves.
/// </remarks>
internal sealed class Catalog
{
    /// <summary>Most entries that a site passes on: those of members, of removed keys, and of sites that it does not honour.</summary>
    private const int SitesHeardMax = 4 * Bounds.MembersMax;

    /// <summary>Bytes of a signed invitation or removal, with its list of the deeds that stay in effect.</summary>
    private const int DeedSizeMax = 160 * 1024;

    private static readonly ImmutableSortedDictionary<string, RemovedKey> NoneRemoved =
        ImmutableSortedDictionary.Create<string, RemovedKey>(StringComparer.Ordinal);
    private static readonly Comparer<Deed> ByDigest = Comparer<Deed>.Create(static (one, other) => one.Digest.CompareTo(other.Digest));

    // By key. An array for thousands costs least, and is copied as a whole when something changes.
    private readonly SiteEntry[] _entries;
    private readonly ImmutableSortedDictionary<string, RemovedKey> _removed;

    // By digest; null where removals delete entries.
    private readonly Deed[]? _deeds;
    private HashSet<string>? _contested;
    private Catalog? _plain;

    private Catalog(SiteEntry[] entries, ImmutableSortedDictionary<string, RemovedKey> removed, Deed[]? deeds, long digest) =>
        (_entries, _removed, _deeds, Digest) = (entries, removed, deeds, digest);

    /// <summary>Nobody.</summary>
    public static Catalog Empty { get; } = new([], NoneRemoved, null, 0);

    /// <summary>Nothing heard yet.</summary>
    public static Catalog Unjudged { get; } = new([], NoneRemoved, [], 0);

    /// <summary>What a released agent knows that has heard the same: no deeds, and no entries of removed keys.</summary>
    public Catalog Plain => _deeds is null ? this : _plain ??= Empty.Merge(this);

    /// <summary>The signed invitations and removals, valid or not.</summary>
    public IReadOnlyList<Deed> Deeds => _deeds ?? [];

    /// <summary>The members, by key.</summary>
    public IReadOnlyList<SiteEntry> Members => _entries;

    /// <summary>The keys that were removed.</summary>
    public IEnumerable<RemovedKey> Removed => _removed.Values;

    /// <summary>The same for all that know the same: the sum of the digests of what is known.</summary>
    public long Digest { get; }

    /// <summary>Whether it tells nothing.</summary>
    public bool IsEmpty => _entries.Length == 0 && _removed.IsEmpty && Deeds.Count == 0;

    /// <summary>The member with a key; null for none.</summary>
    public SiteEntry? Of(string key) => Find(_entries, key) is >= 0 and var at ? _entries[at] : null;

    /// <summary>How a key was removed; null when it was not.</summary>
    public RemovedKey? RemovalOf(string key) => _removed.GetValueOrDefault(key);

    /// <summary>Whether a key has an entry, or was removed.</summary>
    public bool Knows(string key) => Find(_entries, key) >= 0 || _removed.ContainsKey(key);

    /// <summary>Whether a deed is among <see cref="Deeds"/>.</summary>
    public bool Has(Deed deed) => _deeds is not null && Array.BinarySearch(_deeds, deed, ByDigest) >= 0;

    // Where it is, else the complement of where it would be.
    private static int Find(SiteEntry[] entries, string key)
    {
        var (from, to) = (0, entries.Length - 1);
        while (from <= to)
        {
            var middle = (from + to) / 2;
            var order = string.CompareOrdinal(entries[middle].Key, key);
            if (order == 0) return middle;
            if (order < 0) from = middle + 1;
            else to = middle - 1;
        }

        return ~from;
    }

    /// <summary>
    /// Whether a member is out because another one has its name: they were admitted at sites that did not hear each other. The first one
    /// keeps the name. Of two that came at once, as far as clocks can tell, neither is linked until a person has removed one: two machines
    /// that count as one site would break what groups agree on.
    /// </summary>
    public bool IsContested(SiteEntry entry) => (_contested ??= Contested()).Contains(entry.Key);

    private HashSet<string> Contested()
    {
        var names = new HashSet<string>(_entries.Length, StringComparer.OrdinalIgnoreCase);
        var (twice, keys) = (_entries.Where(one => !names.Add(one.Site)).ToArray(), new HashSet<string>());
        foreach (var one in twice)
        {
            var same = Called(one.Site).OrderBy(other => other.Facts.Since).ToArray();
            var isFirst = same[1].Facts.Since - same[0].Facts.Since > Bounds.ClockWrongMaxMs;
            keys.UnionWith(same.Skip(isFirst ? 1 : 0).Select(other => other.Key));
        }

        return keys;
    }

    /// <summary>The members with a name; several only when they came at sites that did not hear each other.</summary>
    public IEnumerable<SiteEntry> Called(string name) => _entries.Where(one => SiteNames.AreSame(one.Site, name));

    /// <summary>Which machines have one name, and what to do, for a person; null when only one has it.</summary>
    public string? ContestFor(string name)
    {
        var all = (_contested ??= Contested()).Count == 0 ? [] : Called(name).ToArray();
        if (all.Length < 2) return null;
        var machines = all.Select(one => one.Facts).Select(
            (facts, at) => $"{all[at].Key[..8]} ({string.Join(", ", [.. facts.Addresses.Take(1), $"invited by {facts.AdmittedBy}"])})");
        var first = Array.Find(all, one => !IsContested(one));
        return $"several machines joined as {all[0].Site}, at sites that were not linked then: {string.Join(" and ", machines)}. "
            + (first is null ? "None is linked until only one is left" : $"{first.Key[..8]} was the first, and keeps the name")
            + $". To remove one, run 'cheops sites remove {all[0].Site} --key KEY'";
    }

    /// <summary>
    /// Names of sites that others have removed, and that nobody has now. Who has new keys removes its former ones itself, and is no such
    /// site.
    /// </summary>
    public IEnumerable<string> Gone()
    {
        if (_removed.IsEmpty) return [];
        var names = new HashSet<string>(_entries.Select(one => one.Site), StringComparer.OrdinalIgnoreCase);
        return _removed.Values.Where(one => one.By != one.Site && !names.Contains(one.Site)).Select(one => one.Site).Distinct();
    }

    /// <summary>The member that has signed for an entry to take its place; null for none.</summary>
    public SiteEntry? FormerOf(SiteEntry entry) =>
        entry.IsSuccessor && Succession.FormerKeyOf(entry.Facts) is { } key && key != entry.Key && Of(key) is { } former
            && former.Site == entry.Site
            ? former
            : null;

    /// <summary>With what an entry tells.</summary>
    public Catalog With(SiteEntry entry) => Merge(new Catalog([entry], NoneRemoved, null, entry.Digest));

    /// <summary>With some deeds.</summary>
    public Catalog With(IEnumerable<Deed> deeds)
    {
        var sorted = new List<Deed>(deeds);
        sorted.Sort(ByDigest);
        return Merge(Of([], NoneRemoved, [.. sorted.Where((one, at) => at == 0 || sorted[at - 1].Digest != one.Digest)]));
    }

    /// <summary>Without a key.</summary>
    public Catalog Without(RemovedKey removed) => Merge(new Catalog([], NoneRemoved.Add(removed.Key, removed), null, removed.Digest));

    /// <summary>Some of the entries, and nothing else.</summary>
    public Catalog Only(Func<SiteEntry, bool> isWanted) => Of([.. _entries.Where(isWanted)], NoneRemoved, null);

    /// <summary>With all that another site knows.</summary>
    public Catalog Merge(Catalog other)
    {
        var news = other.Since(this);
        if (news.IsEmpty) return this;
        var (entries, removed, deeds, digest, newer) = (_entries, _removed, _deeds, Digest, news._entries);
        foreach (var one in news._removed.Values)
        {
            if (deeds is not null && removed.Count >= Bounds.SitesRemovedMax) break;
            digest += one.Digest - (removed.GetValueOrDefault(one.Key)?.Digest ?? 0) - (deeds is null ? Of(one.Key)?.Digest ?? 0 : 0);
            removed = removed.SetItem(one.Key, one);
        }

        if (deeds is null && !news._removed.IsEmpty)
        {
            entries = Array.FindAll(entries, one => !news._removed.ContainsKey(one.Key));
            newer = Array.FindAll(newer, one => !news._removed.ContainsKey(one.Key));
        }
        else if (deeds is not null && news.Deeds.Count > 0)
        {
            deeds = [.. deeds.Concat(news.Deeds).Take(Bounds.DeedsMax)];
            for (var at = Deeds.Count; at < deeds.Length; at++) digest += deeds[at].Digest;
            Array.Sort(deeds, ByDigest);
        }

        var room = (deeds is null ? Bounds.MembersMax : SitesHeardMax) - entries.Length;
        var added = Math.Min(newer.Count(one => Of(one.Key) is null), Math.Max(0, room));
        var merged = new SiteEntry[entries.Length + added];
        var (from, to) = (0, 0);
        foreach (var one in newer)
        {
            var at = Find(entries, one.Key);
            if (at < 0 && added-- <= 0) continue;
            var until = at < 0 ? ~at : at;
            Array.Copy(entries, from, merged, to, until - from);
            to += until - from;
            merged[to++] = one;
            digest += one.Digest - (at < 0 ? 0 : entries[at].Digest);
            from = at < 0 ? until : until + 1;
        }

        Array.Copy(entries, from, merged, to, entries.Length - from);
        return new Catalog(merged, removed, deeds, digest);
    }

    /// <summary>What is known here, and not to somebody who knows another catalog.</summary>
    public Catalog Since(Catalog other)
    {
        if (ReferenceEquals(this, other) || IsEmpty) return Empty;
        var removed = ReferenceEquals(_removed, other._removed) || _removed.IsEmpty
            ? NoneRemoved
            : NoneRemoved.AddRange(
                _removed.Where(one => !other._removed.TryGetValue(one.Key, out var known) || IsEarlier(one.Value, known)));
        var (entries, at) = (new List<SiteEntry>(), 0);
        foreach (var one in _entries)
        {
            // Mostly both have the same, one after the other.
            if (at < other._entries.Length && ReferenceEquals(other._entries[at], one))
            {
                at++;
                continue;
            }

            var found = Find(other._entries, one.Key);
            at = found < 0 ? ~found : found + 1;
            var isNews = found < 0
                ? other._deeds is not null || !other._removed.ContainsKey(one.Key)
                : !ReferenceEquals(one, other._entries[found]) && IsNewer(one, other._entries[found]);
            if (isNews) entries.Add(one);
        }

        var skipsDeeds = _deeds is null || other._deeds is null || other._deeds == _deeds;
        return Of(entries, removed, skipsDeeds ? null : [.. Deeds.Where(one => !other.Has(one))]);
    }

    /// <summary>A part of it: what has certain digests, as much as fits.</summary>
    /// <param name="isWanted">Whether what has a digest is.</param>
    /// <param name="sizeMax">Most bytes, beyond one thing.</param>
    /// <param name="isCut">Whether more was wanted.</param>
    public Catalog Part(Func<long, bool> isWanted, int sizeMax, out bool isCut)
    {
        var (entries, removed, size) = (new List<SiteEntry>(), NoneRemoved, 0);
        foreach (var one in _removed.Values.Where(one => isWanted(one.Digest)).TakeWhile(_ => size < sizeMax))
        {
            removed = removed.Add(one.Key, one);
            size += one.Key.Length + one.Site.Length + one.By.Length + 20;
        }

        var deeds = new List<Deed>();
        foreach (var one in Deeds.Where(one => isWanted(one.Digest)).TakeWhile(_ => size < sizeMax))
        {
            deeds.Add(one);
            size += one.Written.Length + 4;
        }

        foreach (var one in _entries.Where(one => isWanted(one.Digest)).TakeWhile(_ => size < sizeMax))
        {
            entries.Add(one);
            size += one.Written.Length + 4;
        }

        isCut = size >= sizeMax;
        return Of(entries, removed, _deeds is null ? null : [.. deeds]);
    }

    /// <summary>The digests of all that is known, in no order that means anything.</summary>
    public IEnumerable<long> Digests =>
        _entries.Select(one => one.Digest).Concat(_removed.Values.Select(one => one.Digest)).Concat(Deeds.Select(one => one.Digest));

    private static Catalog Of(List<SiteEntry> entries, ImmutableSortedDictionary<string, RemovedKey> removed, Deed[]? deeds)
    {
        if (entries.Count == 0 && removed.IsEmpty && deeds is null or []) return Empty;
        var digest = 0L;
        foreach (var one in entries) digest += one.Digest;
        foreach (var one in removed.Values) digest += one.Digest;
        foreach (var one in deeds ?? []) digest += one.Digest;
        return new Catalog([.. entries], removed, deeds, digest);
    }

    // Equal numbers with unequal content come from one key at two machines; which of them is known must not depend on the way.
    private static bool IsNewer(SiteEntry entry, SiteEntry known) =>
        entry.Number != known.Number ? entry.Number > known.Number : entry.Written.Span.SequenceCompareTo(known.Written.Span) > 0;

    private static bool IsEarlier(RemovedKey removed, RemovedKey known) =>
        (removed.At, removed.By, removed.Site).CompareTo((known.At, known.By, known.Site)) < 0;

    /// <summary>Whether both know the same.</summary>
    public bool IsSameAs(Catalog other) =>
        Digest == other.Digest && _entries.Length == other._entries.Length && _removed.Count == other._removed.Count;

    /// <summary>Writes it without its deeds, as released agents read it.</summary>
    /// <param name="writer">Writes it.</param>
    /// <param name="more">Further bytes, which are written in pieces that a released agent passes over as unknown entries.</param>
    public EntryWriter Write(EntryWriter writer, ReadOnlySpan<byte> more = default)
    {
        const int PieceSize = (2 * Bounds.SiteEntrySizeMax) - 4;
        writer.Small(_removed.Count);
        foreach (var one in _removed.Values) writer.Text(one.Key).Text(one.Site).Text(one.By).Number(one.At);
        writer.Small(_entries.Length + ((more.Length + PieceSize - 1) / PieceSize));
        foreach (var one in _entries) writer.Bytes(one.Written.Span);
        for (var at = 0; at < more.Length; at += PieceSize)
        {
            var piece = more.Slice(at, Math.Min(PieceSize, more.Length - at));
            writer.Small(piece.Length + 4).Small(-1).Append(piece);
        }

        return writer;
    }

    /// <summary>Writes its deeds. They stand at the end of a message, where released agents do not read.</summary>
    public EntryWriter WriteDeeds(EntryWriter writer)
    {
        writer.Small(Deeds.Count);
        foreach (var one in Deeds) writer.Bytes(one.Written);
        return writer;
    }

    /// <summary>
    /// Reads it, <see cref="Unjudged"/>. An entry that is none is passed over: it may be of a version that is not known here.
    /// </summary>
    /// <param name="reader">Reads it.</param>
    /// <param name="known">What is known already: of this no signature is checked again, and nothing is held twice.</param>
    /// <param name="proof">Who has signed (<see cref="SiteEntry.Read"/>).</param>
    /// <param name="more">Receives the further bytes of <see cref="Write"/>.</param>
    public static Catalog Read(ref EntryReader reader, Catalog? known = null, EntryProof? proof = null, EntryWriter? more = null)
    {
        var catalog = Unjudged;
        for (var left = reader.Count(Bounds.SitesRemovedMax); left > 0; left--)
            catalog = catalog.Without(new RemovedKey(
                reader.Text(64), reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.SiteNameLengthMax), reader.Number()));
        for (var left = reader.Count(SitesHeardMax); left > 0; left--)
        {
            var written = reader.Bytes(2 * Bounds.SiteEntrySizeMax);
            if (new EntryReader(written).Small() == -1) more?.Append(written.Span[4..]);
            else if ((known?.WithDigest(SiteEntry.DigestOf(written.Span)) ?? SiteEntry.Read(written.ToArray(), proof)) is { } entry)
                catalog = catalog.With(entry);
        }

        return catalog;
    }

    /// <summary>With the deeds that <see cref="WriteDeeds"/> wrote; with none at the end of what a released agent wrote.</summary>
    public Catalog ReadDeeds(ref EntryReader reader)
    {
        var deeds = new List<Deed>();
        for (var left = reader.IsWhole ? 0 : reader.Count(Bounds.DeedsMax); left > 0; left--)
        {
            if (Deed.Read(reader.Bytes(DeedSizeMax)) is { } deed) deeds.Add(deed);
        }

        return With(deeds);
    }

    private SiteEntry? WithDigest(long digest) => Array.Find(_entries, one => one.Digest == digest);
}
