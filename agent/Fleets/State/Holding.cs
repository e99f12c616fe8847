using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>How far a site is with one resource. The numbers are stored.</summary>
internal enum HoldingState : byte
{
    /// <summary>Its create may have been sent.</summary>
    Begun,
    Written,

    /// <summary>It is rolled out, or its run has succeeded.</summary>
    Settled,

    /// <summary>Its run has failed.</summary>
    Failed,

    /// <summary>The site does not have it from the fleet, and needs nothing more: a container of its own, or a removed hook.</summary>
    Passed,
}

/// <summary>A field of a replica that is its site's own.</summary>
/// <param name="Name">Its path, for people.</param>
/// <param name="HidesChange">Whether an edition has changed the field since a person last wrote the replica alone.</param>
internal sealed record OwnPlace(string Name, bool HidesChange);

/// <summary>What a site has of one entry.</summary>
/// <param name="Entry">The entry that it was last brought to.</param>
/// <param name="State">How far that is.</param>
internal sealed record Holding(Entry Entry, HoldingState State)
{
    /// <summary>Most own fields that it names, and most characters of each.</summary>
    public const int OwnMax = 32, OwnNameLengthMax = 200;

    private const byte Format = 1;

    /// <summary>What the service's port needs to find the resource. It has no credential.</summary>
    public ReadOnlyMemory<byte> Local { get; init; }

    /// <summary>Whether the resource may differ from the entry's content, since a change was begun or a finding is to be mended.</summary>
    public bool IsStale { get; init; }

    /// <summary>How the resource has drifted, or why its run has failed; else empty.</summary>
    public string Finding { get; init; } = "";

    public ImmutableArray<OwnPlace> Own { get; init; } = [];

    public long Id => Entry.Id;

    /// <summary>Whether the resource has been made or adopted for the fleet.</summary>
    public bool Exists => State is HoldingState.Written or HoldingState.Settled or HoldingState.Failed;

    /// <summary>Whether it was brought to an edition's entry, with or without overrides.</summary>
    public bool IsAt(Entry common) => Entry.Is(EntryMarks.Overridden) ? Entry.Changed == common.Changed : Entry.Content == common.Content;

    /// <summary>
    /// The same with the own fields that a step has seen, if it has looked. A change stays hidden while its field is one.
    /// </summary>
    public Holding Seeing(ImmutableArray<OwnPlace>? seen)
    {
        ImmutableArray<OwnPlace> own =
        [
            .. (seen ?? Own).Select(one => one with { HidesChange = one.HidesChange || Own.Contains(new(one.Name, true)) })
                .OrderBy(static one => !one.HidesChange).Take(OwnMax),
        ];
        return own.SequenceEqual(Own) ? this : this with { Own = own };
    }

    public ReadOnlyMemory<byte> Write() => Own.Aggregate(
        Entry.Write(new EntryWriter().Byte(Format)).Byte((byte)State).Bytes(Local.Span).Byte(IsStale ? (byte)1 : (byte)0)
            .Text(Marked().Finding == Finding ? Finding : Quotes.Vouched(Finding)),
        static (writer, own) => writer.Text(own.Name).Byte(own.HidesChange ? (byte)1 : (byte)0)).Written;

    /// <summary>Null when it is malformed.</summary>
    public static Holding? Read(ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        reader.Require(reader.Byte() == Format);
        var holding = new Holding(Entry.Read(ref reader), (HoldingState)reader.Byte())
        {
            Local = reader.Bytes(Bounds.GroupEntrySizeMax),
            IsStale = reader.Byte() != 0,
            Finding = reader.Text(4 * Report.DetailLengthMax),
        };
        while (!reader.Failed && !reader.IsWhole)
            holding = holding with { Own = holding.Own.Add(new(reader.Text(4 * OwnNameLengthMax), reader.Byte() != 0)) };
        return reader.IsWhole ? holding.Marked() : null;
    }

    // Only the finding of a failed run has a service's text.
    private Holding Marked() => State == HoldingState.Failed ? this with { Finding = Report.Marked(Finding, hasAddress: false) } : this;
}
