using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>What a <see cref="DraftChange"/> does. The numbers are stored.</summary>
internal enum DraftChangeKind : byte
{
    /// <summary>The author's service has created the resource.</summary>
    Create = 1,
    Update,
    Delete,

    /// <summary>The author has seen that a run has finished.</summary>
    End,

    /// <summary>A person sets or removes overrides.</summary>
    Overrides,

    /// <summary>A person drops the sync hook with the entry's id.</summary>
    Drop,
}

/// <summary>One step of an author's draft. Of a deletion's or an end's entry only the address counts.</summary>
internal sealed record DraftChange(DraftChangeKind Kind, Entry Entry)
{
    public WritePlace At { get; init; } = new(0, 0);

    /// <summary>What a release's record says of its revision. An end has <see cref="ReleaseState.Deployed"/> for a success.</summary>
    public ReleaseState Release { get; init; }

    /// <summary>Who has made it; empty for nobody known.</summary>
    public string User { get; init; } = "";

    /// <summary>The chart that it comes from, with its version; empty for none.</summary>
    public string Chart { get; init; } = "";

    /// <summary>Whether it takes back what the rolling edition has brought, so that it must not wait for that.</summary>
    public bool IsReturn { get; init; }

    public ImmutableArray<Override> Overrides { get; init; } = [];

    public static DraftChange Of(DraftChangeKind kind, string address) => new(kind, new(address, default, EntryMarks.None));

    public ReadOnlyMemory<byte> Write()
    {
        var writer = Entry.Write(new EntryWriter().Byte((byte)Kind)).Number(At.Start).Number(At.Place).Byte((byte)Release);
        if (User.Length + Chart.Length + Overrides.Length > 0 || IsReturn) writer.Text(User).Text(Chart).Byte(IsReturn ? (byte)1 : (byte)0);
        return Overrides.Aggregate(writer, static (to, one) => one.Write(to)).Written;
    }

    /// <summary>Null when it is malformed.</summary>
    public static DraftChange? Read(ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        var change = new DraftChange((DraftChangeKind)reader.Byte(), Entry.Read(ref reader))
        {
            At = new(reader.Number(), reader.Number()),
            Release = (ReleaseState)reader.Byte(),
        };
        if (reader.IsWhole) return change;
        var (user, chart, isReturn) =
            (reader.Text(4 * EditionNote.TextLengthMax), reader.Text(4 * EditionNote.TextLengthMax), reader.Byte());
        var overrides = ImmutableArray.CreateBuilder<Override>();
        while (!reader.Failed && !reader.IsWhole) overrides.Add(Override.Read(ref reader));
        return reader.Failed
            ? null
            : change with { User = user, Chart = chart, IsReturn = isReturn != 0, Overrides = overrides.ToImmutable() };
    }
}
