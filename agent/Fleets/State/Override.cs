using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>What a document has for an override, from worst to best. The numbers are stored.</summary>
internal enum TargetState : byte
{
    /// <summary>The edition lacks the resource.</summary>
    NoResource,

    /// <summary>The resource lacks an element on the way to the field, or has another value at its position.</summary>
    Lost,

    /// <summary>The field can be added.</summary>
    Absent,
    Present,
}

/// <summary>What an override sets, and for whom. A fleet has one override for each key.</summary>
/// <param name="Address">The resource. With an asterisk at its end, all runs whose addresses begin so, since their names are
/// generated.</param>
/// <param name="Site">The site; empty for those with the labels.</param>
/// <param name="Labels">The labels that a site must all have. Without a site and labels, it is for all sites.</param>
/// <param name="Field">The text of an <see cref="OverridePath"/>.</param>
internal sealed record OverrideKey(string Address, string Site, Labels Labels, string Field)
{
    /// <summary>Of two overrides of one field, the higher rank counts.</summary>
    public int Rank => Site.Length > 0 ? int.MaxValue : Labels.Pairs.Count;

    /// <summary>Its sites, for people.</summary>
    public string Sites => Site.Length > 0 ? Site : Labels.IsEmpty ? "all sites" : Labels.ToString();

    /// <summary>Whether an override's address names an entry. A container that is only brought along is never changed.</summary>
    public static bool Names(string address, Entry entry) => !entry.Is(EntryMarks.Brought) && (address is [.. var stem, '*']
        ? entry.Is(EntryMarks.Run) && entry.Address.StartsWith(stem, StringComparison.Ordinal)
        : address == entry.Address);

    public bool IsFor(string site, Labels labels) => Site.Length > 0 ? Site == site : labels.Include(Labels);

    public override string ToString() => $"{Field} of {Address} for {Sites}";
}

/// <summary>A value that some sites have in one field of a resource, in place of the edition's.</summary>
/// <param name="Key">The field and the sites.</param>
/// <param name="Value">JSON text, whose strings may have placeholders. In a <see cref="DraftChange"/>, empty removes the override.</param>
internal sealed record Override(OverrideKey Key, string Value)
{
    public const int CountMax = 16_384;
    public const int ValueSizeMax = 256 * 1024;

    /// <summary>Bytes of all overrides of a fleet.</summary>
    public const int TotalSizeMax = 4 * 1024 * 1024;

    /// <summary>For a field with a position: the JSON text that the edition must have there. Else empty.</summary>
    public string Replaces { get; init; } = "";

    /// <summary>Whether the resource has the string in Base64.</summary>
    public bool IsEncoded { get; init; }

    /// <summary>What the draft had for it when it was set.</summary>
    public TargetState Found { get; init; }

    public WritePlace At { get; init; } = new(0, 0);

    public int Size => Write(new()).Written.Length;

    /// <summary>Whether sites make the same of both.</summary>
    public bool Says(Override? other) => (Key, Value, Replaces) == (other?.Key, other?.Value, other?.Replaces);

    public static ImmutableArray<Override> Sorted(IEnumerable<Override> all) =>
        [.. all.OrderBy(static one => one.Key.Address, StringComparer.Ordinal).ThenBy(static one => one.Key.Sites, StringComparer.Ordinal)
            .ThenBy(static one => one.Key.Field, StringComparer.Ordinal)];

    public EntryWriter Write(EntryWriter writer) => writer.Text(Key.Address).Text(Key.Site).Text(Key.Labels.ToString()).Text(Key.Field)
        .Text(Value).Text(Replaces).Byte(IsEncoded ? (byte)1 : (byte)0).Byte((byte)Found).Number(At.Start).Number(At.Place);

    public static Override Read(ref EntryReader reader)
    {
        var (address, site) = (reader.Text(Bounds.TargetSizeMax), reader.Text(Bounds.SiteNameLengthMax));
        var labels = Labels.Parse(reader.Text(Labels.LengthMax));
        reader.Require(labels is not null);
        return new(new(address, site, labels ?? Labels.None, reader.Text(4 * OverridePath.LengthMax)), reader.Text(ValueSizeMax))
        {
            Replaces = reader.Text(ValueSizeMax),
            IsEncoded = reader.Byte() != 0,
            Found = (TargetState)reader.Byte(),
            At = new(reader.Number(), reader.Number()),
        };
    }
}
