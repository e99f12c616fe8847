namespace Cheops.Proto.Scopes;

/// <summary>Writes scopes for agents that do not know <c>fastest</c>, or <c>each</c>, <c>deep</c> and <c>only</c>.</summary>
/// <remarks>
/// No measurement goes into the result: an agent refuses a workflow that it knows with another scope, whichever sites send it, and when.
/// </remarks>
public static class EarlierScopes
{
    private static readonly TimeSpan AnyDistance = TimeSpan.FromMilliseconds(Bounds.ScopeDurationMaxMs);
    private static readonly SiteLocation Everywhere = new(SiteLocation.EverywhereName);

    /// <summary>The scope with the sites of each <c>fastest</c> joined by <c>;</c>, as they are written.</summary>
    /// <param name="scope">The scope.</param>
    /// <param name="center">The site around which <c>everywhere</c> is ordered; null where a site has that name.</param>
    public static Scope WithoutFastest(this Scope scope, string? center) => Map(scope, part =>
    {
        if (part is not FastestLocation fastest) return part;
        Location all = center is null ? Everywhere : new AroundLocation(new SiteLocation(center), AnyDistance);
        Location[] sites = [.. fastest.Sites.Select(site => site == Everywhere ? all : site)];
        return sites is [var only] ? only : new FirstLocation([.. sites]);
    });

    /// <summary>The scope without <c>deep</c>, <c>only</c> and <c>each</c>, whose sites must have been named already.</summary>
    public static Scope WithoutWords(this Scope scope) => !scope.HasEach && !scope.HasMode ? scope : new([
        .. scope.Bindings.Select(static binding => new Binding(binding.Service, WithoutEach(binding.Location))),
    ]);

    /// <summary>The scope with the sites of each <c>sites(…)</c> named. One that comes to none stays, and is refused.</summary>
    public static Scope WithoutLabels(this Scope scope, Func<Labels, IEnumerable<string>> sitesWith)
    {
        return Map(scope, part => part is FastestLocation fastest ? new FastestLocation([.. fastest.Sites.SelectMany(Named)])
            : Named(part) is [_, _, ..] several ? new SpreadLocation([.. several])
            : Named(part)[0]);

        Location[] Named(Location part) =>
            part is SiteLocation { Labels: { IsEmpty: false } labels } && sitesWith(labels).ToList() is [_, ..] names
                ? [.. names.Select(static name => new SiteLocation(name))]
                : [part];
    }

    /// <summary>Whether two scopes are equal, or one is the other after it has passed such an agent.</summary>
    public static bool IsSameAs(this Scope scope, Scope other) =>
        scope.Equals(other)
        || (WordsOf(scope) != WordsOf(other) && Uncentered(scope.WithoutWords()).Equals(Uncentered(other.WithoutWords())));

    private static Location WithoutEach(Location location) =>
        location.Map(static part => part is EachLocation each ? WithoutEach(each.Of) : part);

    private static (bool Fastest, bool Later) WordsOf(Scope scope) => (scope.HasFastest, scope.HasEach || scope.HasMode);

    private static Scope Uncentered(Scope scope) =>
        Map(scope.WithoutFastest(null), static part => part is AroundLocation around && around.Within == AnyDistance ? Everywhere : part);

    private static Scope Map(Scope scope, Func<Location, Location> map) =>
        new([.. scope.Bindings.Select(binding => binding with { Location = Map(binding.Location, map) })]);

    private static Location Map(Location location, Func<Location, Location> map) =>
        location.Map(part => part is EachLocation each ? new EachLocation(Map(each.Of, map)) : map(part));
}
