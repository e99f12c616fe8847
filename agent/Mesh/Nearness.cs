using System.Collections.Immutable;

namespace Cheops.Agent.Mesh;

/// <summary>In which order sites are asked, where any of them would do.</summary>
internal static class Nearness
{
    /// <summary>Sites that are there first, of these the one with the shortest way first; ties in the order of their names.</summary>
    /// <remarks>Another site with a sick or slow disk comes after the rest that are there: its changes and replicas lag.</remarks>
    public static IEnumerable<SiteStatus> NearestFirst(this IEnumerable<SiteStatus> sites) =>
        sites.OrderBy(site => !IsThere(site)).ThenBy(IsOtherWithSickDisk)
            .ThenByDistance(static site => site.RoundTrip, static site => site.Name);

    /// <summary>This site first, then the others by their distance, whether they are there or not; sick disks last.</summary>
    public static IEnumerable<T> SelfFirst<T>(this ImmutableArray<SiteStatus> known, IEnumerable<T> sites, Func<T, string> nameOf) =>
        sites.OrderBy(site => known.Named(nameOf(site)) is { IsSelf: true } ? 0 : 1)
            .ThenBy(site => IsOtherWithSickDisk(known.Named(nameOf(site))))
            .ThenByDistance(site => known.Named(nameOf(site))?.RoundTrip, nameOf);

    /// <summary>The names of sites by their distance, whether they are there or not.</summary>
    public static IEnumerable<string> ByDistance(this IEnumerable<SiteStatus> sites) => sites
        .OrderBy(static site => site.RoundTrip is null).ThenByDistance(static site => site.RoundTrip, static site => site.Name)
        .Select(static site => site.Name);

    /// <summary>This site first, then the others that are there, then the rest; each part by distance.</summary>
    public static IEnumerable<string> SelfThenNearest(this ImmutableArray<SiteStatus> known, IEnumerable<string> names) =>
        names.OrderBy(name => known.Named(name) switch { { IsSelf: true } => 0, { State: SiteState.Up } => 1, _ => 2 })
            .ThenByDistance(name => known.Named(name)?.RoundTrip, static name => name);

    private static bool IsOtherWithSickDisk(SiteStatus? site) =>
        site is { IsSelf: false } and ({ Disk: not Proto.DiskState.Working } or { HasSlowDisk: true });

    // The shortest round trip first. Sites that were not measured come last, and ties are in the order of names.
    private static IEnumerable<T> ThenByDistance<T>(this IOrderedEnumerable<T> sites, Func<T, TimeSpan?> trip, Func<T, string> name) =>
        sites.ThenBy(site => trip(site) ?? TimeSpan.MaxValue).ThenBy(name, StringComparer.Ordinal);

    /// <summary>Orders names: the sites that are up come first, nearest first. An unknown site comes last.</summary>
    public static IEnumerable<string> NearestFirst(this ImmutableArray<SiteStatus> known, IEnumerable<string> names)
    {
        var sites = known.ToDictionary(site => site.Name, StringComparer.Ordinal);
        return names.Select(name => sites.GetValueOrDefault(name) ?? new SiteStatus { Name = name, State = SiteState.Unknown })
            .NearestFirst().Select(site => site.Name);
    }

    /// <summary>The nearest of some sites whose service is not known to be sick; the nearest if there is none.</summary>
    public static string Nearest(this ImmutableArray<SiteStatus> known, IEnumerable<string> names, string service) =>
        known.WorkingServiceFirst(names, service).First();

    /// <summary>The same among the sites that can record a change, if there are any.</summary>
    public static string NearestWritable(this ImmutableArray<SiteStatus> known, IEnumerable<string> names, string service) =>
        known.WorkingServiceFirst(names, service).OrderBy(name => known.Named(name)?.IsUpAndWritable != true).First();

    private static IEnumerable<string> WorkingServiceFirst(
        this ImmutableArray<SiteStatus> known, IEnumerable<string> names, string service) =>
        known.NearestFirst(names).OrderBy(name => known.Named(name) is not { } site || !IsThere(site) || site.IsSick(service));

    /// <summary>The sites whose disks are not known to be sick.</summary>
    public static IEnumerable<SiteStatus> WithWorkingDisk(this ImmutableArray<SiteStatus> known) =>
        known.Where(static site => site.Disk == Proto.DiskState.Working);

    /// <summary>What is known of one site; null for nothing.</summary>
    public static SiteStatus? Named(this ImmutableArray<SiteStatus> known, string name)
    {
        foreach (var site in known)
        {
            if (site.Name == name) return site;
        }

        return null;
    }

    /// <summary>Whether this site has listeners for a service, and no instance of it.</summary>
    public static bool LacksInstance(this ImmutableArray<SiteStatus> known, string service) =>
        known.Any(site => site.IsSelf && site.WithoutInstance.Contains(service));

    /// <summary>
    /// Has links made to those of some sites that have none until they are needed, and finds out whether the others are there still.
    /// Whoever is away stays away.
    /// </summary>
    public static ValueTask ReachAllAsync(this IMesh mesh, IEnumerable<string> names) => ReachAllAsync(mesh, names, waitsForRest: true);

    /// <summary>The same before a group's messages, which need not wait for a metered link (<see cref="IMesh.WakeAsync"/>).</summary>
    public static ValueTask WakeAllAsync(this IMesh mesh, IEnumerable<string> names) => ReachAllAsync(mesh, names, waitsForRest: false);

    private static async ValueTask ReachAllAsync(IMesh mesh, IEnumerable<string> names, bool waitsForRest)
    {
        string[] idle = [.. mesh.Sites.Where(site => site.IsIdle || site.Rest > TimeSpan.Zero).Select(site => site.Name).Intersect(names)];
        if (idle.Length == 0) return;
        await Task.WhenAll(idle.Select(async name =>
        {
            try
            {
                await (waitsForRest ? mesh.ReachAsync(name) : mesh.WakeAsync(name));
            }
            catch (LinkException)
            {
                // What is known of it says so now.
            }
        }));
    }

    /// <summary>
    /// Which of some sites does what any of them could, and one has to: the first by name that is there; null when none is.
    /// </summary>
    public static string? FirstThere(this IEnumerable<SiteStatus> known, IEnumerable<string> names) =>
        known.Where(IsThere).Select(site => site.Name).Intersect(names).Order(StringComparer.Ordinal).FirstOrDefault();

    /// <summary>
    /// Who may vote for two sites, of which this is one: the nearest that are there first. The one through which the two are linked comes
    /// after them, since without it neither would reach anybody else that votes; so do those to which links are made when they are needed.
    /// </summary>
    public static IEnumerable<SiteStatus> WitnessesFor(this ImmutableArray<SiteStatus> known, ImmutableArray<string> pair)
    {
        var between = known.FirstOrDefault(site => pair.Contains(site.Name) && site.Through.Length > 0)?.Through;
        return known.Where(site => !site.IsSelf && !pair.Contains(site.Name)).NearestFirst()
            .OrderBy(site => !site.IsUpAndWritable ? 2 : site.Name == between || site.IsOccasional ? 1 : 0);
    }

    /// <summary>
    /// Whether this site and another one are linked through a site for which there is no other now, or would be as soon as they need a
    /// link.
    /// </summary>
    public static bool IsOnlyBetween(this ImmutableArray<SiteStatus> known, string site, string other) =>
        known.FirstOrDefault(one => one.Name == other) is { } there && (there.Through == site || there.IsIdle)
        && RelayChoice.Next(other, known, 0).DefaultIfEmpty(there.Through).All(one => one == site);

    /// <summary>Whether a site takes requests now, as far as is known.</summary>
    public static bool IsThere(SiteStatus site) => site.IsSelf || site.State == SiteState.Up;
}
