using System.Collections.Immutable;

namespace Cheops.Proto.Scopes;

/// <summary>How the replicas of one resource are kept the same (docs/replication.md).</summary>
public enum ReplicationOperator
{
    /// <summary><c>&amp;</c>: answers when the deciding site has decided; the others follow.</summary>
    Eventual,
    /// <summary><c>&amp;&amp;</c>: answers when a majority of the sites have carried the operation out.</summary>
    Strong,
    /// <summary><c>&amp;~</c>: any site accepts operations even when it is alone; they are merged later.</summary>
    Mergeable,
    /// <summary><c>%</c>, of a resource that was made so: each site has its share. No scope is parsed to it.</summary>
    Divided,

    /// <summary>Of a resource that a fleet keeps at this site. No scope is parsed to it.</summary>
    Fleet,
}

/// <summary>
/// What a scope gives a service: a site, or an expression over sites. Immutable, compared by structure. Trees that
/// <see cref="ScopeParser"/> made are at most a few thousand nodes and a thousand levels (see <c>ScopeParser.ScopeDepthMax</c>).
/// </summary>
public abstract record Location
{
    private protected Location()
    {
    }

    /// <summary>The same location with <c>here</c> replaced by <paramref name="site"/>.</summary>
    public abstract Location WithHere(string site);

    /// <summary>Whether <c>here</c> stands anywhere in it.</summary>
    public abstract bool MentionsHere { get; }

    /// <summary>The locations that its operator joins, or the sites between its word's parentheses.</summary>
    public ImmutableArray<Location> Operands => this switch
    {
        AroundLocation around => [around.Center],
        FastestLocation fastest => fastest.Sites,
        EachLocation each => [each.Of],
        FirstLocation first => first.Alternatives,
        AllLocation all => all.Replicas,
        SpreadLocation spread => spread.Parts,
        _ => [],
    };

    /// <summary>Each <c>fastest</c> in it, left to right.</summary>
    public IEnumerable<FastestLocation> FastestParts() => this switch
    {
        FastestLocation fastest => [fastest],
        SiteLocation => [],
        _ => Operands.SelectMany(static operand => operand.FastestParts()),
    };

    /// <summary>Whether <c>each</c> stands anywhere in it.</summary>
    public bool HasEach => this is EachLocation || Operands.Any(static operand => operand.HasEach);

    /// <summary>Whether <c>sites(…)</c> stands anywhere in it.</summary>
    public bool HasLabels => this is SiteLocation { Labels.IsEmpty: false } || Operands.Any(static operand => operand.HasLabels);

    /// <summary>Whether it takes several sites for one place, by <c>%</c> or by <c>everywhere</c>.</summary>
    public bool Spreads => this is SpreadLocation or SiteLocation { Name: SiteLocation.EverywhereName }
        || (this is FirstLocation or AllLocation && Operands.Any(static operand => operand.Spreads));

    /// <summary>The same operators over what <paramref name="map"/> makes of each site and each word with its parentheses.</summary>
    public Location Map(Func<Location, Location> map) => this switch
    {
        FirstLocation first => new FirstLocation([.. first.Alternatives.Select(part => part.Map(map))]),
        AllLocation all => new AllLocation(all.Operator, [.. all.Replicas.Select(part => part.Map(map))]),
        SpreadLocation spread => new SpreadLocation([.. spread.Parts.Select(part => part.Map(map))]),
        _ => map(this),
    };

    /// <summary>The canonical text; parsing it gives an equal tree.</summary>
    public sealed override string ToString() => ScopePrinter.Print(this);

    private protected static ImmutableArray<Location> Replace(ImmutableArray<Location> locations, string site)
    {
        var replaced = ImmutableArray.CreateBuilder<Location>(locations.Length);
        foreach (var location in locations)
            replaced.Add(location.WithHere(site));
        return replaced.MoveToImmutable();
    }

    private protected static bool AnyMentionsHere(ImmutableArray<Location> locations)
    {
        foreach (var location in locations)
        {
            if (location.MentionsHere)
                return true;
        }

        return false;
    }

    private protected static ImmutableArray<Location> AtLeastTwo(ImmutableArray<Location> locations) =>
        locations.Length >= 2 ? locations : throw new ArgumentException("An operator joins at least two locations.", nameof(locations));

    private protected static int HashOf(int seed, ImmutableArray<Location> locations)
    {
        var hash = new HashCode();
        hash.Add(seed);
        foreach (var location in locations)
            hash.Add(location);
        return hash.ToHashCode();
    }
}

/// <summary>
/// One site by name; <c>here</c> stands for the site where the request came in, <c>everywhere</c> for every site that is known, joined by
/// <c>%</c>, unless a site is called so.
/// </summary>
/// <param name="Name">The site's name, <see cref="HereName"/> or <see cref="EverywhereName"/>.</param>
public sealed record SiteLocation(string Name) : Location
{
    /// <summary>The word that stands for the site where the request came in. No site can have it as its name in a scope.</summary>
    public const string HereName = "here";

    /// <summary>The word that stands for all sites that are known, where none has it as its name.</summary>
    public const string EverywhereName = "everywhere";

    /// <summary>The location <c>here</c>.</summary>
    public static SiteLocation Here { get; } = new(HereName);

    /// <summary>The labels of <c>sites(…)</c>, which is <c>everywhere</c> narrowed to the sites that have them; else none.</summary>
    public Labels Labels { get; init; } = Labels.None;

    /// <inheritdoc/>
    public override bool MentionsHere => Name == HereName;

    /// <inheritdoc/>
    public override SiteLocation WithHere(string site) => MentionsHere ? new SiteLocation(site) : this;
}

/// <summary><c>around(S, d)</c>: S, then every site within a round-trip time of it, nearest first, joined by <c>;</c>.</summary>
/// <param name="Center">The site the distance is measured from.</param>
/// <param name="Within">The longest round-trip time, from zero to <see cref="Bounds.ScopeDurationMaxMs"/>, inclusive.</param>
public sealed record AroundLocation(SiteLocation Center, TimeSpan Within) : Location
{
    /// <inheritdoc/>
    public override bool MentionsHere => Center.MentionsHere;

    /// <inheritdoc/>
    public override Location WithHere(string site) => MentionsHere ? this with { Center = Center.WithHere(site) } : this;
}

/// <summary><c>fastest(a, b)</c>: the sites by how quickly their service has responded of late, joined by <c>;</c>.</summary>
/// <param name="Sites">One or more, each a <see cref="SiteLocation"/>.</param>
public sealed record FastestLocation(ImmutableArray<Location> Sites) : Location
{
    /// <inheritdoc/>
    public override bool MentionsHere => AnyMentionsHere(Sites);

    /// <inheritdoc/>
    public override Location WithHere(string site) => MentionsHere ? new FastestLocation(Replace(Sites, site)) : this;

    /// <inheritdoc/>
    public bool Equals(FastestLocation? other) => other is not null && Sites.AsSpan().SequenceEqual(other.Sites.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => HashOf(10, Sites);
}

/// <summary><c>each(a)</c>: all sites that a location comes to, joined by <c>&amp;</c>, or by <c>&amp;~</c> if it has that.</summary>
/// <param name="Of">Any location. Its other operators do not count.</param>
public sealed record EachLocation(Location Of) : Location
{
    /// <inheritdoc/>
    public override bool MentionsHere => Of.MentionsHere;

    /// <inheritdoc/>
    public override Location WithHere(string site) => MentionsHere ? new EachLocation(Of.WithHere(site)) : this;
}

/// <summary><c>a ; b</c>, otherwise: the first location that works, left to right.</summary>
/// <param name="Alternatives">Two or more.</param>
public sealed record FirstLocation(ImmutableArray<Location> Alternatives) : Location
{
    /// <summary>Two or more locations, tried left to right.</summary>
    public ImmutableArray<Location> Alternatives { get; } = AtLeastTwo(Alternatives);

    /// <inheritdoc/>
    public override bool MentionsHere => AnyMentionsHere(Alternatives);

    /// <inheritdoc/>
    public override Location WithHere(string site) => MentionsHere ? new FirstLocation(Replace(Alternatives, site)) : this;

    /// <inheritdoc/>
    public bool Equals(FirstLocation? other) => other is not null && Alternatives.AsSpan().SequenceEqual(other.Alternatives.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => HashOf(1, Alternatives);
}

/// <summary>
/// <c>a &amp; b</c>, replication by one operator. A chain of different operators groups from the left:
/// <c>a &amp; b &amp;&amp; c</c> is <c>(a &amp; b) &amp;&amp; c</c>.
/// </summary>
/// <param name="Operator">How the replicas are kept the same.</param>
/// <param name="Replicas">Two or more.</param>
public sealed record AllLocation(ReplicationOperator Operator, ImmutableArray<Location> Replicas) : Location
{
    /// <summary>Two or more locations, in the order written.</summary>
    public ImmutableArray<Location> Replicas { get; } = AtLeastTwo(Replicas);

    /// <inheritdoc/>
    public override bool MentionsHere => AnyMentionsHere(Replicas);

    /// <inheritdoc/>
    public override Location WithHere(string site) => MentionsHere ? new AllLocation(Operator, Replace(Replicas, site)) : this;

    /// <inheritdoc/>
    public bool Equals(AllLocation? other) =>
        other is not null && Operator == other.Operator && Replicas.AsSpan().SequenceEqual(other.Replicas.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => HashOf(2 + (int)Operator, Replicas);
}

/// <summary><c>a % b</c>, cross: one resource spread over several locations.</summary>
/// <param name="Parts">Two or more.</param>
public sealed record SpreadLocation(ImmutableArray<Location> Parts) : Location
{
    /// <summary>Two or more locations, in the order written.</summary>
    public ImmutableArray<Location> Parts { get; } = AtLeastTwo(Parts);

    /// <inheritdoc/>
    public override bool MentionsHere => AnyMentionsHere(Parts);

    /// <inheritdoc/>
    public override Location WithHere(string site) => MentionsHere ? new SpreadLocation(Replace(Parts, site)) : this;

    /// <inheritdoc/>
    public bool Equals(SpreadLocation? other) => other is not null && Parts.AsSpan().SequenceEqual(other.Parts.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => HashOf(9, Parts);
}

/// <summary><c>fleet(name, labels)</c>: a set of resources that is kept at all sites with some labels. It is a whole location.</summary>
/// <param name="Name">The fleet's name.</param>
/// <param name="Labels">The labels; none where the fleet exists already.</param>
public sealed record FleetLocation(string Name, Labels Labels) : Location
{
    /// <inheritdoc/>
    public override bool MentionsHere => false;

    /// <inheritdoc/>
    public override Location WithHere(string site) => this;
}
