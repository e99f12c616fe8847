using System.Collections.Immutable;
using System.Globalization;
using Cheops.Proto.Scopes;

namespace Cheops.Proto.Operations;

/// <summary>A number with a name: a site's weight, or the total of a field.</summary>
public sealed record Named(string Name, long Number);

/// <summary>
/// How numbers of one resource are shared out to sites, such as the replicas of a Deployment. Each site works its own share out, so that
/// all come to the same. Written as <c>Site1=1, Site2=1, Site3=1; spec.replicas=6; Site1=4; Site3; (Site1 &amp; Site2) % Site3</c>, without
/// what is empty at the end.
/// </summary>
/// <remarks>A change of a division is written alike, and leaves out what stays: <see cref="After"/>.</remarks>
/// <param name="Weights">The sites in the order of the scope, each with its weight.</param>
/// <param name="Totals">
/// What is divided: fields, each with its total. The first says how much there is to do, the others how much of it at once.
/// </param>
public sealed record Division(ImmutableArray<Named> Weights, ImmutableArray<Named> Totals)
{
    /// <summary>
    /// Shares of the first total that sites have given themselves, as their autoscalers do: they count instead of what the weights say.
    /// </summary>
    public ImmutableArray<Named> Own { get; init; } = [];

    /// <summary>Sites that have been silent for so long that the others have their shares.</summary>
    public ImmutableArray<string> Away { get; init; } = [];

    /// <summary>Which sites have the same share (<see cref="ShareTree"/>); null where each has its own. No change alters it.</summary>
    public Location? Layout { get; init; }

    /// <summary>The sites, in the order of the scope.</summary>
    public ImmutableArray<string> Sites => [.. Weights.Select(static one => one.Name)];

    // ---- text ---------------------------------------------------------------------------------------------------------------

    // In a change: the site's weight stays what it is by then, or is 1 where it has none.
    private const long Kept = Bounds.ShareWeightMax + 1;

    /// <summary>Reads one; null when the text is none.</summary>
    public static Division? Parse(string text) =>
        ParseChange(text) is { } read && read.Weights.Any(static one => one.Number > 0) && read.Weights.All(static one => one.Number < Kept)
            ? read
            : null;

    /// <summary>Reads one, or a change of one; null when the text is neither.</summary>
    public static Division? ParseChange(string text)
    {
        var parts = text.Split(';');
        if (parts.Length is < 2 or > 5 || Read(parts[0], Kept) is not { } weights
            || Read(parts[1], Bounds.DividedTotalMax) is not { } totals
            || Read(parts.ElementAtOrDefault(2) ?? "", Bounds.DividedTotalMax) is not { } own) return null;
        string[] away =
            (parts.ElementAtOrDefault(3) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var layout =
            parts.Length == 5 && ScopeParser.TryParse(parts[4], out var scope, out _) && scope.IsBare ? scope.Bindings[0].Location : null;
        return away.Length > Bounds.GroupSitesMax || (parts.Length == 5 && layout is null)
            ? null
            : new Division(weights, totals) { Own = own, Away = [.. away], Layout = layout };
    }

    /// <summary>Reads weights, such as <c>Site1=4,Site2=2</c>; null when the text is none, or names a site twice.</summary>
    public static ImmutableArray<Named>? Read(string text, long max)
    {
        var read = ImmutableArray.CreateBuilder<Named>();
        foreach (var one in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var equals = one.LastIndexOf('=');
            if (equals < 1 || read.Count == Bounds.GroupSitesMax
                || !long.TryParse(one.AsSpan(equals + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number > max)
                return null;
            if (read.Any(other => other.Name == one[..equals])) return null;
            read.Add(new Named(one[..equals], number));
        }

        return read.ToImmutable();
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Write(Weights)}; {Write(Totals)}; {Write(Own)}; {string.Join(", ", Away)}; {Layout}".TrimEnd(' ', ';') is var text
            && text.Contains(';', StringComparison.Ordinal)
            ? text
            : text + "; ";

    private static string Write(ImmutableArray<Named> all) =>
        string.Join(", ", all.Select(static one => string.Create(CultureInfo.InvariantCulture, $"{one.Name}={one.Number}")));

    // ---- shares -------------------------------------------------------------------------------------------------------------

    /// <summary>A site's share of a field's total; 0 for a site that has none.</summary>
    /// <param name="site">The site.</param>
    /// <param name="field">The field.</param>
    public long ShareOf(string site, string field)
    {
        if (Totals.FirstOrDefault(one => one.Name == field) is not { Number: var total }) return 0;
        var isFirst = Totals[0].Name == field;
        if (isFirst && !Away.Contains(site) && Own.FirstOrDefault(one => one.Name == site) is { } own) return own.Number;
        var share = ShareOf(site, total);

        // Where there is something to do, some of it is done at a time.
        return share > 0 || total == 0 || isFirst ? share : Math.Min(1, ShareOf(site, Totals[0].Number));
    }

    /// <summary>What all sites are to have of a field: its total, but for what sites have given themselves.</summary>
    public long TotalOf(string field) => !Own.IsEmpty && Totals is [{ Name: var first }, ..] && first == field
        ? Whole("", static _ => true).Sum(site => ShareOf(site, field))
        : Totals.FirstOrDefault(one => one.Name == field)?.Number ?? 0;

    /// <summary>How a site itself carries it out: one that was away, and hears of it, is not.</summary>
    public Division At(string site) => Away.Contains(site) ? this with { Away = Away.Remove(site) } : this;

    /// <summary>The sites whose shares add up to the whole. Of those that have the same share one counts.</summary>
    /// <param name="site">A site that is to be among them.</param>
    /// <param name="answers">Which of the others are preferred.</param>
    public IEnumerable<string> Whole(string site, Func<string, bool> answers) =>
        Layout is null ? Sites : At(site).Tree.Whole(site, answers);

    private ShareTree Tree => ShareTree.Of(Layout, Weights.Where(one => !Away.Contains(one.Name)));

    private long ShareOf(string site, long total) => Tree.ShareOf(site, total);

    // ---- changes ------------------------------------------------------------------------------------------------------------

    /// <summary>
    /// The same sites with totals that a person says: another one than there is divides anew what sites have given themselves.
    /// </summary>
    public Division With(ImmutableArray<Named> totals)
    {
        if (totals.All(one => one.Number == TotalOf(one.Name) && Totals.Any(known => known.Name == one.Name))) return this;
        var even = ByWeights();
        return even with { Totals = Merge(even.Totals, totals) };
    }

    /// <summary>
    /// The same for the sites that are there now: who has left takes no part any more, and who has come has the weight 1.
    /// </summary>
    public Division For(ImmutableArray<string> sites)
    {
        ImmutableArray<Named> weights =
            [.. Weights.Where(one => sites.Contains(one.Name)),
                .. sites.Where(site => Weights.All(one => one.Name != site)).Select(static site => new Named(site, 1))];
        if (weights.SequenceEqual(Weights)) return this;
        return ByWeights() with { Weights = SomeOf(weights), Away = Away.RemoveAll(one => !sites.Contains(one)) };
    }

    /// <summary>
    /// The same when a site is added that was left out so shortly before that it still has a weight: it comes with 1, as every new one
    /// does. It counts as away until that is divided anew, which tells that the sites do not have these shares yet. Work that is done once
    /// is never divided anew.
    /// </summary>
    public Division AddedAgain(string site) => Totals.Length > 1 || Weights.All(one => one.Name != site || one.Number == 1) ? this
        : ByWeights() with
        {
            Weights = [.. Weights.Select(one => one.Name == site ? one with { Number = 1 } : one)],
            Away = Away.Remove(site).Add(site),
        };

    /// <summary>The same totals, divided as the weights say.</summary>
    public Division ByWeights() => Own.IsEmpty || Totals.IsEmpty
        ? this with { Own = [] }
        : this with { Totals = Totals.SetItem(0, Totals[0] with { Number = TotalOf(Totals[0].Name) }), Own = [] };

    /// <summary>
    /// What makes this division of another one: what is the same in both is left out, so that it stays what it is by then.
    /// </summary>
    public Division Since(Division before) => this with
    {
        Weights = Own.IsEmpty && Weights.SequenceEqual(before.Weights) ? [] : Weights,
        Totals = Totals.SequenceEqual(before.Totals) ? [] : Totals,
    };

    /// <summary>The same change for other sites, which leaves them the weights that somebody may set meanwhile.</summary>
    public Division KeepingWeights() => this with { Weights = [.. Weights.Select(static one => one with { Number = Kept })] };

    /// <summary>
    /// What this makes of the division that there is. Of a change counts what it says: totals stay that it leaves out, and without
    /// weights it says either what sites have given themselves, or who is away.
    /// </summary>
    /// <remarks>Applying the last changes again, in their order, comes to the same.</remarks>
    public Division After(Division? known) => known is null ? this
        : Weights.IsEmpty && !Own.IsEmpty ? known with { Own = Merge(known.Own, Own) }
        : this with
        {
            Weights = Weights.IsEmpty
                ? known.Weights
                : SomeOf([.. Weights.Select(one =>
                    one.Number < Kept ? one : known.Weights.FirstOrDefault(other => other.Name == one.Name) ?? one with { Number = 1 })]),
            Totals = Merge(known.Totals, Totals),
            Layout = known.Layout,
        };

    /// <summary>The text of a division after a change.</summary>
    public static string Changed(string known, string change) =>
        ParseChange(change) is { } said ? said.After(Parse(known)).ToString() : known;

    // Somebody has to do it.
    private static ImmutableArray<Named> SomeOf(ImmutableArray<Named> weights) =>
        weights.Any(static one => one.Number > 0) ? weights : [.. weights.Select(static one => one with { Number = 1 })];

    private static ImmutableArray<Named> Merge(ImmutableArray<Named> all, ImmutableArray<Named> newer) =>
        [.. all.Select(one => newer.FirstOrDefault(other => other.Name == one.Name) ?? one),
            .. newer.Where(other => all.All(one => one.Name != other.Name))];
}
