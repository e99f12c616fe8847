using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>The latest deletion of a fleet. The heads of a new fleet of that name still have it, for the sites that were down.</summary>
/// <param name="Count">How many fleets of the name were deleted, this one included.</param>
/// <param name="Author">The deleted fleet's author.</param>
/// <param name="Selector">Its sites.</param>
/// <param name="Removes">Whether they delete its resources. Otherwise these become the sites' own.</param>
internal sealed record FleetEnd(long Count, string Author, Selector Selector, bool Removes)
{
    /// <summary>Whether a site deletes what it has. One that has missed two deletions cannot tell what the first one wanted.</summary>
    /// <param name="site">The site.</param>
    /// <param name="labels">Its labels.</param>
    /// <param name="known">The deletions that the site has completed.</param>
    /// <param name="follows">Whether it has followed the fleet until now.</param>
    public bool RemovesAt(string site, Labels labels, long known, bool follows) =>
        Removes && known == Count - 1 && (site == Author || (follows && Selector.Matches(labels)));

    public static EntryWriter Write(EntryWriter writer, FleetEnd? end) => end is null
        ? writer.Number(0)
        : writer.Number(end.Count).Text(end.Author).Text(end.Selector.ToString()).Byte(end.Removes ? (byte)1 : (byte)0);

    public static FleetEnd? Read(ref EntryReader reader)
    {
        if (reader.Number() is not (> 0 and var count)) return null;
        var (author, selector) = (reader.Text(Bounds.SiteNameLengthMax), Selector.Parse(reader.Text(Selector.LengthMax)));
        reader.Require(selector is not null);
        return selector is null ? null : new(count, author, selector, reader.Byte() != 0);
    }
}
