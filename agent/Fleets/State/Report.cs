using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>How far a site is with an edition. Agents send each other the numbers.</summary>
internal enum FollowState : byte
{
    /// <summary>It has not begun, or has not said so.</summary>
    NotHeard,
    Working,
    Ready,

    /// <summary>It has applied the edition, and has drifted from it or has resources beyond it.</summary>
    Differs,
    Failed,
}

/// <summary>What a report says beside its state. Agents send each other the numbers.</summary>
[Flags]
internal enum ReportMarks : byte
{
    None = 0,

    /// <summary>Its failure counts whichever edition is the newest, as that of a workload which was available and is not now.</summary>
    Broken = 1,

    /// <summary>The site lacks the newest edition, and its window is closed.</summary>
    OutsideWindow = 2,
}

/// <summary>What a site tells an author of the edition that it has begun last.</summary>
/// <remarks>Neighbours pass it on, and can read it. So its detail has no text of a service.</remarks>
internal sealed record Report(string Fleet, Epoch Epoch, long Round, EditionName Edition, FollowState State, string Detail)
{
    public const int DetailLengthMax = 400;

    /// <summary>Grows with each report of a key.</summary>
    public long Number { get; init; }

    public ReportMarks Marks { get; init; }

    /// <summary>The fields that are the site's own, for people; empty for none. They are lost with its box.</summary>
    public string OwnFields { get; init; } = "";

    /// <summary>Writes it as the body of a statement.</summary>
    public EntryWriter WriteWhole(EntryWriter writer) =>
        Marks == ReportMarks.None && OwnFields.Length == 0 ? Write(writer) : Write(writer).Byte((byte)Marks).Text(OwnFields);

    /// <summary>Reads the body of a statement; null when it is malformed.</summary>
    public static Report? ReadWhole(EntryReader reader)
    {
        var report = Read(ref reader);
        if (!reader.IsWhole) report = report with { Marks = (ReportMarks)reader.Byte(), OwnFields = reader.Text(4 * DetailLengthMax) };
        return reader.Failed ? null : report;
    }

    /// <summary>Writes the members that every release has.</summary>
    public EntryWriter Write(EntryWriter writer) =>
        Edition.Write(Epoch.Write(writer.Text(Fleet)).Number(Round)).Byte((byte)State).Text(Detail).Number(Number);

    /// <summary>A state of a later version counts as a failure.</summary>
    public static Report Read(ref EntryReader reader) => new(
        reader.Text(Bounds.SiteNameLengthMax), Epoch.Read(ref reader), reader.Number(), EditionName.Read(ref reader),
        (FollowState)Math.Min(reader.Byte(), (byte)FollowState.Failed), reader.Text(4 * DetailLengthMax))
    {
        Number = reader.Number(),
    };

    /// <summary>A text as a report carries it.</summary>
    public static string Shorten(string detail) => detail.Length <= DetailLengthMax ? detail
        : $"{Quotes.Cut(detail, DetailLengthMax - 3)}...";

    /// <summary>
    /// A detail that was stored or sent, with its <see cref="Quotes"/> marked. Agents of version 11 mark none. In theirs, any text of a
    /// service comes after the first colon or bracket that follows the resource's address.
    /// </summary>
    public static string Marked(string detail, bool hasAddress = true)
    {
        if (Quotes.ReadVouched(detail) is { } marked) return marked;
        var from = hasAddress ? detail.IndexOf(": ", StringComparison.Ordinal) + 1 : 0;
        var at = ((string[])[": ", " ("]).Select(sign => detail.IndexOf(sign, from, StringComparison.Ordinal))
            .Where(static at => at >= 0).DefaultIfEmpty(-1).Min();
        return at < 0 || (hasAddress && from == 0) ? detail : $"{detail[..at]}: {Quotes.Of(detail[(at + 2)..])}";
    }

    /// <summary>This report of any agent, as an author keeps it.</summary>
    public Report WithoutQuotes() => this with { Detail = Quotes.Vouched(Quotes.Withheld(Marked(Detail))) };
}
