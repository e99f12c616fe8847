using System.Runtime.InteropServices;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership.State;

/// <summary>
/// One message between two members that tell each other what the other lacks. A question has news, and the digest of all that its site
/// knows: where the other's is the same, that is all. Else, if it compares, the answer has digests of parts; the next question has those of
/// all things in the parts that differ; its answer has what was missing, and names what the other lacks, which a last question brings.
/// </summary>
internal sealed record Telling
{
    /// <summary>Digests in one message between members, beyond those of one part of what they compare.</summary>
    internal const int NewsDigestsMax = 8192;

    private const byte Version = 1;
    private const int Parts = 256;

    /// <summary>The digest of all that its site knows (<see cref="Catalog.Digest"/>).</summary>
    public required long Digest { get; init; }

    /// <summary>The digest of <see cref="Catalog.Plain"/>; null in a talk with a released agent, which compares nothing else.</summary>
    public long? PlainDigest { get; init; }

    /// <summary>Whether the other is to tell what differs, and not only to learn.</summary>
    public bool Compares { get; init; }

    /// <summary>The digests of all parts; none where they are not needed. A thing is in the part of its digest's lowest byte.</summary>
    public long[] OfParts { get; init; } = [];

    /// <summary>The parts of which <see cref="Known"/> has all digests.</summary>
    public byte[] Which { get; init; } = [];

    /// <summary>The digests of all things in these parts.</summary>
    public long[] Known { get; init; } = [];

    /// <summary>The digests of what its site lacks.</summary>
    public long[] Lacks { get; init; } = [];

    /// <summary>Whether more is to be told than fitted.</summary>
    public bool IsCut { get; init; }

    /// <summary>The time at its site, in milliseconds since 1970; 0 before sites said so.</summary>
    public long Time { get; init; }

    /// <summary>What the other may not know.</summary>
    public Catalog News { get; init; } = Catalog.Empty;

    /// <summary>A first question, which agents of any version understand.</summary>
    public static Telling Of(Catalog heard, Catalog news, bool compares) =>
        new() { Digest = heard.Digest, PlainDigest = heard.Plain.Digest, News = news, Compares = compares };

    /// <summary>Whether its site knows the same, as far as it can.</summary>
    public bool IsSameAs(Catalog heard) => Digest == Compared(heard).Digest;

    private Catalog Compared(Catalog heard) => PlainDigest is null ? heard.Plain : heard;

    private Telling Reply(Catalog compared) =>
        new() { Digest = compared.Digest, PlainDigest = PlainDigest is null ? null : compared.Plain.Digest };

    /// <summary>The answer to this question.</summary>
    /// <param name="catalog">What is known at the site that answers, <see cref="News"/> included.</param>
    /// <param name="compares">Whether that site compares now.</param>
    public Telling Answer(Catalog catalog, bool compares)
    {
        catalog = Compared(catalog);
        var answer = Reply(catalog);
        if (Digest == catalog.Digest || !Compares || !compares) return answer;
        if (Which.Length == 0) return answer with { OfParts = PartsOf(catalog) };
        var which = new bool[Parts];
        foreach (var part in Which) which[part] = true;
        var (known, own) = (Sorted(Known), Sorted(catalog.Digests.Where(digest => which[(byte)digest])));
        var news = catalog.Part(digest => which[(byte)digest] && !Has(known, digest), Bounds.ToldSizeMax, out var isCut);
        return answer with { News = news, IsCut = isCut, Lacks = Array.FindAll(Known, digest => !Has(own, digest)) };
    }

    /// <summary>What is to be asked next; null when all was said.</summary>
    /// <param name="answer">What was answered to this question.</param>
    /// <param name="catalog">What is known at the site that asks, the answer's <see cref="News"/> included.</param>
    public Telling? Next(Telling answer, Catalog catalog)
    {
        catalog = answer.Compared(catalog);
        var next = answer.Reply(catalog) with { Compares = true };
        if (!Compares || answer.Digest == catalog.Digest) return null;
        if (answer.OfParts.Length == Parts)
        {
            var (own, sizes, which, count) = (PartsOf(catalog), SizesOf(catalog), new bool[Parts], 0);
            for (var part = 0; part < Parts && count < NewsDigestsMax; part++)
            {
                which[part] = own[part] != answer.OfParts[part];
                if (which[part]) count += sizes[part];
            }

            return next with
            {
                Which = [.. Enumerable.Range(0, Parts).Where(part => which[part]).Select(part => (byte)part)],
                Known = [.. catalog.Digests.Where(digest => which[(byte)digest])],
                IsCut = count >= NewsDigestsMax,
            };
        }

        var lacks = Sorted(answer.Lacks);
        var news = catalog.Part(digest => Has(lacks, digest), Bounds.ToldSizeMax, out var isCut);

        // What fitted is all: whatever differs still has happened since.
        var goesOn = isCut || IsCut || answer.IsCut;
        return goesOn || !news.IsEmpty ? next with { News = news, Compares = goesOn } : null;
    }

    private static long[] PartsOf(Catalog catalog)
    {
        var parts = new long[Parts];
        foreach (var digest in catalog.Digests) parts[(byte)digest] += digest;
        return parts;
    }

    private static int[] SizesOf(Catalog catalog)
    {
        var sizes = new int[Parts];
        foreach (var digest in catalog.Digests) sizes[(byte)digest]++;
        return sizes;
    }

    private static long[] Sorted(IEnumerable<long> digests)
    {
        var sorted = digests.ToArray();
        Array.Sort(sorted);
        return sorted;
    }

    private static bool Has(long[] sorted, long digest) => Array.BinarySearch(sorted, digest) >= 0;

    /// <summary>Writes it.</summary>
    /// <param name="now">The time, in milliseconds since 1970.</param>
    public ReadOnlyMemory<byte> Write(long now)
    {
        var writer = new EntryWriter().Byte(Version).Number(PlainDigest ?? Digest).Byte((byte)((Compares ? 1 : 0) + (IsCut ? 2 : 0)))
            .Bytes(MemoryMarshal.AsBytes<long>(OfParts)).Bytes(Which).Bytes(MemoryMarshal.AsBytes<long>(Known))
            .Bytes(MemoryMarshal.AsBytes<long>(Lacks));
        News.Write(writer).Number(now);
        return (PlainDigest is null ? writer : News.WriteDeeds(writer.Number(Digest))).Written;
    }

    /// <summary>Reads it; null when it is none.</summary>
    /// <param name="written">What was written.</param>
    /// <param name="known">What is known at the site that reads.</param>
    /// <param name="proof">Who has signed (<see cref="SiteEntry.Read"/>).</param>
    public static Telling? Read(ReadOnlyMemory<byte> written, Catalog known, EntryProof? proof = null)
    {
        var reader = new EntryReader(written);
        var version = reader.Byte();
        var digest = reader.Number();
        var flags = reader.Byte();
        var (parts, which, all, lacks) = (Numbers(reader.Bytes(Bounds.CatalogSizeMax)), reader.Bytes(Parts).ToArray(),
            Numbers(reader.Bytes(Bounds.CatalogSizeMax)), Numbers(reader.Bytes(Bounds.CatalogSizeMax)));
        var news = Catalog.Read(ref reader, known, proof);
        var time = reader.IsWhole ? 0 : reader.Number();
        long? plain = reader.IsWhole ? null : digest;
        if (plain is not null) digest = reader.Number();
        news = news.ReadDeeds(ref reader);
        return reader.Failed || version == 0 ? null : new Telling
        {
            Digest = digest,
            PlainDigest = plain,
            Compares = (flags & 1) != 0,
            IsCut = (flags & 2) != 0,
            OfParts = parts,
            Which = which,
            Known = all,
            Lacks = lacks,
            Time = time,
            News = news,
        };
    }

    private static long[] Numbers(ReadOnlyMemory<byte> bytes) => MemoryMarshal.Cast<byte, long>(bytes.Span).ToArray();
}
