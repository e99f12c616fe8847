using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Identity;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Settings;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>
/// Finds the scope that an operator has set for creates that come without one. A default scope is for people and their tools. The
/// resources that services, controllers and nodes create for themselves stay at this site.
/// </summary>
/// <remarks>
/// A create's place is the namespace or the project in which it makes its resource.
/// Such a create is replicated as one without a scope, so that it adopts nothing. A part of a replicant, and a resource that was deleted a
/// moment ago, come before the default.
/// </remarks>
internal sealed class DefaultScopes(
    string site,
    Func<string, ImmutableArray<DefaultScope>> scopesOf,
    SiteClient siteClient,
    TokenUsers tokens,
    SocketOwner socketOwner,
    RequestPlanner planner)
{
    /// <summary>Whether a request without a scope may be a create to which a default scope applies.</summary>
    public bool MayApply(in PlannedRequest request)
    {
        if (request.Workflow is not null || scopesOf(request.Service).IsEmpty) return false;
        var head = request.Exchange.Request;
        var match = request.Match;
        return match.Resource is { Visibility: Visibility.Global, IsPart: false, IsOfParent: false, Instead: "", Upload: null }
            && OperationRules.MayCreate(
                match, head.MethodBytes, head.TryGet(KnownField.ContentType, out var type) ? head.Value(type) : default);
    }

    /// <summary>Finds a create's place before its body is read. The request must have its user, where the agent knows one.</summary>
    /// <returns>The place's names, or null when the resource stays at this site; or the error that hides the place.</returns>
    public async Task<(string[]? Place, Problem? Problem)> PlaceOfAsync(PlannedRequest request)
    {
        if (IsFromOwnService(request)) return default;
        var scopes = scopesOf(request.Service);
        var (place, createsPlace) = PlaceIn(request);
        if (place.Length == 0 && request.Profile.Identity == IdentityRule.ServiceCredential && scopes.Any(scope => scope.Place.Length > 0))
        {
            try
            {
                place = await tokens.FindProjectAsync(request.Profile.Rules.Identity, request.Exchange.Request, CancellationToken.None);
            }
            catch (IOException e)
            {
                return (null, CallProblems.NotConnected(site, request.Profile.Rules.Identity!.Service, e));
            }
        }

        var mayReplicate = createsPlace || DefaultScope.For(scopes, place) is { IsHere: false };
        if (mayReplicate && request.Profile.Rules.Signatures?.IsSigned(request.Exchange.Request) == true)
            return (null, RequestProblems.Signed($"the request cannot be replicated as {Variables.DefaultScopes} says", "'here'"));
        return (mayReplicate && !await MayExistAsync(request) ? place : null, null);
    }

    /// <summary>The plan by which a create makes the resource of a name. That resource may be the place itself.</summary>
    /// <returns>No plan for this site alone; or the error that the default scope leads to.</returns>
    public (AllPlan? Plan, Problem? Problem) PlanFor(PlannedRequest request, string[] place, string name)
    {
        var found = DefaultScope.For(scopesOf(request.Service), PlaceIn(request).CreatesPlace ? [name] : place);
        if (found is not { IsHere: false }) return default;
        var scope = found.Scope.Resolve(request.Service, site);
        var (plan, _, problem) = planner.PlanForSite(request.Exchange, request.Service, request.Profile, scope);
        if (problem is null) return (plan as AllPlan, null);

        var origin = $"The request has no scope; '{found.Scope}' is the default that {Variables.DefaultScopes} gives it at this site";
        return (null, problem with { Detail = $"{problem.Detail}. {origin}" });
    }

    // A PUT or PATCH of an existing resource is a change, and a default scope applies to creates only.
    private async Task<bool> MayExistAsync(PlannedRequest request)
    {
        if (request.Exchange.Request.Method == HttpMethod.Post) return false;
        var asClient = request with { User = UserFinder.OfCertificate(request.Exchange, request.Profile) };
        using var read = new OwnedCall(await siteClient.AskAsync(asClient, site, new Question(request.Exchange.Path.ToArray())));
        return read.Status != 404;
    }

    // A variable of the path names the place, unless the request creates the place itself.
    private static (string[] Names, bool CreatesPlace) PlaceIn(in PlannedRequest request)
    {
        var match = request.Match;
        foreach (var resource in request.Profile.Resources.Values)
        {
            if (resource.Contains.Length > 0 && match.Variable(resource.Contains) is { IsEmpty: false } name)
                return ([Uri.UnescapeDataString(Encoding.ASCII.GetString(name))], false);
        }

        return ([], match.Resource!.Contains.Length > 0);
    }

    // A service's request has a correlation header, or a system user's name. Where the profile names neither, the socket's owner shows it.
    private bool IsFromOwnService(in PlannedRequest request)
    {
        var (origin, profile) = (request.Exchange.Origin, request.Profile);
        if (profile is { Correlation.Match.IsEmpty: true, OwnUsers.IsEmpty: true })
            return socketOwner(origin.ClientAddress, origin.ClientPort, origin.Reached) is not null;
        return new HeadFields(request.Exchange.Request).HasAny(profile.Correlation.Match)
            || (request.User is { } user && profile.OwnUsers.Any(prefix => user.Name.StartsWith(prefix, StringComparison.Ordinal)));
    }
}
