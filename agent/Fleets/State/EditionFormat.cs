using System.Collections.Immutable;
using System.Numerics;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>Cuts an edition into parts below a root, so that most parts of the next edition are the same objects.</summary>
internal static class EditionFormat
{
    private const byte Version = 1;
    private const byte OfEntries = 1, OfDeletions = 2, OfAncestry = 3, OfOverrides = 4, OfGate = 5;
    private const int PartsMax = 16_384;

    /// <summary>The parts of an edition, and its root as the last.</summary>
    public static List<byte[]> Write(Edition edition)
    {
        var buckets = BucketsFor(edition.Entries.Length);
        List<byte[]> parts =
        [
            .. edition.Entries.GroupBy(entry => (int)((ulong)Entry.NameOf(entry.Address) % buckets)).OrderBy(static bucket => bucket.Key)
                .Select(static bucket => Part(OfEntries, [.. bucket.OrderBy(static one => one.Id)], static (to, one) => one.Write(to))),
            .. edition.Deletions.GroupBy(static one => (int)(one.At.Place >> 8))
                .Select(static run => Part(OfDeletions, [.. run], static (to, one) => Write(to.Number(one.Id), one.At))),
            .. edition.Ancestry.GroupBy(static one => (int)(one.Place >> 10)).Select(static run => Part(OfAncestry, [.. run], Write)),
            .. edition.Overrides.GroupBy(one => (int)((ulong)Entry.NameOf(one.Key.ToString()) % BucketsFor(edition.Overrides.Length)))
                .OrderBy(static bucket => bucket.Key)
                .Select(static bucket => Part(OfOverrides, [.. bucket], static (to, one) => one.Write(to))),
            .. edition.IsGated ? [Part<WritePlace>(OfGate, [], Write)] : (byte[][])[],
        ];
        var root = new EntryWriter().Byte(Version).Small(parts.Count);
        foreach (var part in parts) ObjectHash.Of(part).Write(root);
        parts.Add(root.Written.ToArray());
        return parts;
    }

    /// <summary>The hashes of the parts below a root; null when it is malformed, or of a later version.</summary>
    public static ObjectHash[]? PartsOf(ReadOnlyMemory<byte> root)
    {
        var reader = new EntryReader(root);
        reader.Require(reader.Byte() == Version);
        var parts = new ObjectHash[reader.Count(PartsMax)];
        for (var at = 0; at < parts.Length; at++) parts[at] = ObjectHash.Read(ref reader);
        return reader.IsWhole ? parts : null;
    }

    /// <summary>The edition of some parts; null when one is malformed, or the whole exceeds a bound.</summary>
    public static Edition? Read(IEnumerable<byte[]> parts)
    {
        var (entries, deletions, ancestry) = (new List<Entry>(), new List<Deletion>(), new List<WritePlace>());
        var (overrides, isGated) = (new List<Override>(), false);
        foreach (var part in parts)
        {
            var reader = new EntryReader(part);
            var kind = reader.Byte();
            reader.Require(kind is >= OfEntries and <= OfGate);
            isGated |= kind == OfGate;
            for (var left = reader.Count(Override.CountMax); left > 0 && !reader.Failed; left--)
            {
                if (kind == OfEntries) entries.Add(Entry.Read(ref reader));
                else if (kind == OfDeletions) deletions.Add(new(reader.Number(), new(reader.Number(), reader.Number())));
                else if (kind == OfOverrides) overrides.Add(Override.Read(ref reader));
                else ancestry.Add(new(reader.Number(), reader.Number()));
            }

            var fits = entries.Count <= Edition.EntriesMax && deletions.Count <= Edition.DeletionsMax;
            if (!reader.IsWhole || !fits || ancestry.Count > Edition.AncestryMax || overrides.Count > Override.CountMax) return null;
        }

        return !AreDistinct(entries, ancestry, overrides) ? null
            : new([.. entries.OrderBy(static one => one.Created)], [.. deletions], [.. ancestry])
            {
                Overrides = Override.Sorted(overrides),
                IsGated = isGated,
            };
    }

    private static uint BucketsFor(int count) => BitOperations.RoundUpToPowerOf2((uint)Math.Sqrt(count) + 1);

    private static bool AreDistinct(List<Entry> entries, List<WritePlace> ancestry, List<Override> overrides) =>
        entries.DistinctBy(static one => one.Id).Count() == entries.Count
        && overrides.DistinctBy(static one => one.Key).Count() == overrides.Count
        && ancestry.DistinctBy(static one => one.Start).Count() == ancestry.Count;

    private static EntryWriter Write(EntryWriter writer, WritePlace place) => writer.Number(place.Start).Number(place.Place);

    private static byte[] Part<T>(byte kind, ImmutableArray<T> items, Func<EntryWriter, T, EntryWriter> write)
        where T : class =>
        items.Aggregate(new EntryWriter().Byte(kind).Small(items.Length), write).Written.ToArray();
}
