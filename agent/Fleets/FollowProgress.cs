using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>How far a site is with a fleet.</summary>
/// <param name="Edition">The edition that it has begun last. It never goes back.</param>
/// <param name="State">Its state; <see cref="FollowState.NotHeard"/> while it does not follow.</param>
/// <param name="Detail">What it waits for, or what is wrong.</param>
internal sealed record FollowProgress(EditionName Edition, FollowState State, string Detail)
{
    public static FollowProgress None { get; } = new(default, FollowState.NotHeard, "");

    /// <inheritdoc cref="ReportMarks.Broken"/>
    public bool IsBroken { get; init; }

    /// <inheritdoc cref="Report.OwnFields"/>
    public string OwnFields { get; init; } = "";

    /// <remarks>The holdings have the own fields.</remarks>
    public ReadOnlyMemory<byte> Write() =>
        Edition.Write(new EntryWriter()).Byte((byte)State).Text(Quotes.Vouched(Detail)).Append(IsBroken ? [1] : []).Written;

    public static FollowProgress Read(ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        var progress =
            new FollowProgress(EditionName.Read(ref reader), (FollowState)reader.Byte(), reader.Text(4 * Report.DetailLengthMax));
        return reader.Failed
            ? None
            : progress with { Detail = Report.Marked(progress.Detail), IsBroken = !reader.IsWhole && reader.Byte() != 0 };
    }
}
