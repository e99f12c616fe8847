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

/// <summary>What a site tells an author of the edition that it has begun last.</summary>
internal sealed record Report(string Fleet, Epoch Epoch, long Round, EditionName Edition, FollowState State, string Detail)
{
    public const int DetailLengthMax = 400;

    /// <summary>Grows with each report of a key.</summary>
    public long Number { get; init; }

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
        : string.Concat(detail.AsSpan(0, DetailLengthMax - (char.IsHighSurrogate(detail[DetailLengthMax - 4]) ? 4 : 3)), "...");
}
