using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Spread.Unscoped;

/// <summary>
/// What is in something that only holds others (<c>spreads: contents</c>), such as a Kubernetes namespace, and that several sites were
/// given as one place (<c>%</c>): people see all of it at each of them.
/// </summary>
/// <param name="replicants">Knows such places.</param>
internal sealed class PlacesShown(string site, SiteClient siteClient, IReplicantIndex replicants) : IShownHere
{
    /// <summary>Lists of which is remembered whether their elements are in a place that several sites have together.</summary>
    private const int KindsToldMax = 4096;

    // Lists of what is in no such place, as far as their elements have told.
    private readonly ConcurrentDictionary<(string Service, string Path), bool> _outside = new();

    /// <inheritdoc/>
    public bool IsAny(string service) => replicants.HasPlaces(service);

    /// <inheritdoc/>
    public async ValueTask<ShownHere?> FindAsync(PlannedRequest request)
    {
        var (service, profile, path) = (request.Service, request.Profile, request.Exchange.Path.ToArray());
        if (PlaceOf(profile, path) is { } place)
        {
            var sites = SitesOf(service, place);
            return sites.IsEmpty ? null : new ShownHere(sites, static (_, _) => new(true)) { IsOnePlace = true };
        }

        if (profile.Paths.Match(path) is not { Kind: PathKind.Collection, Resource.ListsOf: { } listed }) return null;
        if (!await AreInsideAsync(request, path, profile.Resources[listed])) return null;

        // A list of what is in all places there are, of which some are at this site alone.
        var known = replicants.PlacesOf(service).ToDictionary(static one => one, one => SitesOf(service, one), StringComparer.Ordinal);
        return new ShownHere(
            [.. known.Values.SelectMany(static one => one).Distinct()],
            (at, element) => new(PlaceOf(profile, element) is { } of && known.GetValueOrDefault(of, []).Contains(at)));
    }

    // The path of the container of the resource that a path names; null for none.
    private static string? PlaceOf(ServiceProfile profile, byte[] path)
    {
        var match = profile.Paths.Match(path);
        if (match.Template is null) return null;
        foreach (var resource in profile.Resources.Values)
        {
            if (resource is { HoldsOthers: true, Contains.Length: > 0 } && match.Variable(resource.Contains) is { IsEmpty: false } name)
                return $"{Encoding.ASCII.GetString(match.Prefix)}{resource.Collection.Text}/{Encoding.ASCII.GetString(name)}";
        }

        return null;
    }

    // No sites where the path is no place that this site shares with others.
    private ImmutableArray<string> SitesOf(string service, string path)
    {
        var bytes = Encoding.ASCII.GetBytes(path);
        var place = replicants.MayName(service, bytes) ? replicants.Find(service, bytes) : null;
        return place is { Operator: ReplicationOperator.Divided } && place.Sites.Contains(site) ? place.Sites : [];
    }

    // Whether the elements of a list that names no place are in one: the path does not tell, and the first element that this site has does.
    private async Task<bool> AreInsideAsync(PlannedRequest request, byte[] path, ResourceProfile kind)
    {
        var key = (request.Service, Encoding.ASCII.GetString(path));
        if (_outside.TryGetValue(key, out var isOutside)) return !isOutside;
        var question = new Question(Encoding.ASCII.GetBytes(new ListQuery(key.Item2, request.Profile.Lists).TargetFor("", 1)));
        using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question));
        try
        {
            bool? isInside = null;
            if (asked.Has) await OneList.Open(request, await OneList.SurveyAsync(request, asked), SeeAsync).Body.BeginAsync();
            if (isInside is { } told && _outside.Count < KindsToldMax) _outside[key] = !told;
            return isInside != false;

            ValueTask<string?> SeeAsync(IListed first)
            {
                isInside ??= kind.NaturalKey.Any(field => NamesPlace(field) && first.Value(field.Segments, out _) is not null);
                return new(site);
            }
        }
        catch (IOException)
        {
            // The response is no list, which the handler of the request will report.
            return true;
        }

        bool NamesPlace(FieldPath field) =>
            request.Profile.Resources.Values.Any(one => one.HoldsOthers && one.Contains == field.Segments[^1]);
    }
}
