using System.Collections.Immutable;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Settings;

/// <summary>The scope of creates that come without one, as an administrator sets it.</summary>
/// <param name="Place">
/// The namespaces or projects for which it holds: a name, or what names begin with and <c>*</c>; empty for everything.
/// </param>
/// <param name="Scope">This site alone, or this site and others joined by one operator that replicates.</param>
public sealed record DefaultScope(string Place, Scope Scope)
{
    /// <summary>Whether what is created stays here.</summary>
    public bool IsHere => Scope.Bindings[0].Location is SiteLocation;

    /// <summary>The sites that it names; none for here.</summary>
    public IEnumerable<string> Sites => Scope.Bindings[0].Location is AllLocation all
        ? all.Replicas.OfType<SiteLocation>().Where(static part => !part.MentionsHere).Select(static part => part.Name)
        : [];

    /// <summary>As it is told to people.</summary>
    public override string ToString() => Place.Length == 0 ? $"{Scope}" : $"{Scope} in {Place}";

    /// <summary>
    /// The one that holds in a place: a name comes before a pattern, a longer pattern before a shorter one. Null for none.
    /// </summary>
    /// <param name="all">Those of a service.</param>
    /// <param name="names">The names of the place, such as a project's id and name; none for what is in no place.</param>
    public static DefaultScope? For(ImmutableArray<DefaultScope> all, string[] names) => all
        .Where(one => one.Place.Length == 0
            || names.Any(name => one.Place[^1] == '*' ? name.StartsWith(one.Place[..^1], StringComparison.Ordinal) : name == one.Place))
        .MaxBy(one => one.Place.Length == 0 ? -1 : one.Place[^1] == '*' ? one.Place.Length : int.MaxValue);

    /// <summary>Reads <c>PLACE=SCOPE</c> or <c>SCOPE</c>, by commas.</summary>
    /// <param name="text">The text.</param>
    /// <param name="site">This site.</param>
    /// <param name="mistake">Told each mistake.</param>
    public static ImmutableArray<DefaultScope> Read(string text, string site, Action<string> mistake)
    {
        var read = new List<DefaultScope>();
        foreach (var entry in ScopeEntries.Split(text))
        {
            var equals = entry.IndexOf('=', StringComparison.Ordinal);
            var place = equals < 0 ? "" : entry[..equals].Trim();
            if (equals >= 0 && (place.Length == 0 || place.AsSpan()[..^1].Contains('*')))
                mistake($"'{Shown.Of(entry)}': expected a namespace or project before =, or a pattern that ends in *, such as shop-*");
            else if (!ScopeParser.TryParse(entry[(equals + 1)..].Trim(), out var scope, out var error))
                mistake($"'{Shown.Of(entry)}': {error.Message}");
            else if (!IsFoundAgain(scope, site))
                mistake($"'{scope}' cannot be a default: requests without a scope must find the new resource. "
                    + $"Join this site and others by &, such as '{site} & Site2', or write 'here'");
            else if (read.Exists(one => one.Place == place))
                mistake($"there are two scopes for {(place.Length == 0 ? "everything" : $"'{Shown.Of(place)}'")}");
            else
                read.Add(new DefaultScope(place, scope));
        }

        return [.. read];
    }

    private static bool IsFoundAgain(Scope scope, string site)
    {
        if (!scope.IsBare || scope.HasMode) return false;
        var location = scope.Bindings[0].Location;
        return location is AllLocation all
            ? all.Replicas.Any(IsHere) && all.Replicas.All(static part => part is SiteLocation { Name: not SiteLocation.EverywhereName })
            : IsHere(location);

        bool IsHere(Location part) => part is SiteLocation one && (one.MentionsHere || one.Name == site);
    }
}
