using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Proto;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Instance;

/// <summary>Gives the <see cref="NamingSites"/> a user's name in the place of the credential, and admits the names that come.</summary>
/// <remarks>
/// A request's user is named once for an exchange, through <c>WhoamiReader</c>, and an operation's at its capture. <c>ClientCredentials</c>
/// and <c>SealedCredentials</c> withhold the credential. <c>HeadPreparation</c> and <c>InstanceClient</c> put the stand-in in its place.
/// </remarks>
internal sealed class UserNaming(
    NamingSites sites, WhoamiReader whoami, SealedCredentials credentials, NameSignatures signatures, StandIns standIns, TimeProvider time)
    : IUserNames
{
    /// <inheritdoc/>
    public ValueTask<NamedCall> PrepareAsync(in PlannedRequest request, string there, SiteStatus? known)
    {
        var (takesNames, received) = (sites.Has(there, known, request.Service), ReceivedWith(request));
        if ((!takesNames && received is null) || request.User is not null || request.Question is { IsAnonymous: true })
            return new(NamedCall.AsItIs);
        if (received is null) return WithholdAsync(request, there);
        return new(takesNames ? Hand(request, received, there) : new NamedCall { Problem = NoSetting(there, received) });
    }

    /// <summary>Names a write's user if one of its sites needs that. <see cref="Principal.NameOf"/> then has the name.</summary>
    /// <returns>Why one of the sites could never act for the user; null where that is for them to say.</returns>
    public async ValueTask<Problem?> NameAsync(PlannedRequest request, IEnumerable<string> all)
    {
        if (request.User is not null) return null;
        if (ReceivedWith(request) is { } received) return WhyNotPassedOn(request, received, all);

        // A site that was never heard may have the setting as others do. The write does not fail for that guess.
        var isNeeded = all.Any(site => sites.Has(site, request.Service));
        if (!isNeeded && !MayBeNeeded(request, all)) return null;
        var own = new ClientCredentials(request.Exchange.Request, request.Exchange.Target, mayPage: false);
        if (!own.AreAny) return null;
        var problem = own.WhyNotWithheld() is { } unclear ? UserProblems.NotTaken(unclear) : (await whoami.AskAsync(request)).Problem;
        return isNeeded ? problem : null;
    }

    /// <summary>Names a write's user for a fleet, whose editions hold no credential.</summary>
    /// <returns>Why the write has a credential and no name; null when it has a name, or needs none.</returns>
    public async ValueTask<Problem?> RequireNameAsync(PlannedRequest request)
    {
        var own = new ClientCredentials(request.Exchange.Request, request.Exchange.Target, mayPage: false);
        if (request.User is not null || ReceivedWith(request) is not null || !own.AreAny) return null;
        var problem = own.WhyNotWithheld() is { } unclear ? UserProblems.NotTaken(unclear) : (await whoami.AskAsync(request)).Problem;
        return problem is { Status: 403 }
            ? problem with { Status = 422, Detail = request.Profile.Whoami is null ? NoWhoami(request.Service) : problem.Detail }
            : problem;
    }

    /// <inheritdoc/>
    public Problem? Admit(Exchange exchange, InboundStream link, ServiceProfile profile)
    {
        (link.StandIn, var reason) = standIns.For(exchange, link, profile);
        if (link.StandIn is not { } standIn) return UserProblems.NotTaken(reason!);

        exchange.ResponseEdits.RemovedNames.AddRange(standIn.Revealing.Select(Encoding.ASCII.GetBytes));
        var isAllowed = link.IsStillAllowed;
        link.IsStillAllowed = () => isAllowed?.Invoke() != false && standIns.StillHas(link);
        return null;
    }

    private bool MayBeNeeded(in PlannedRequest request, IEnumerable<string> all) =>
        request.Profile.Whoami is not null && !all.All(credentials.HasKeyOf) && sites.HasAny(request.Service);

    private async ValueTask<NamedCall> WithholdAsync(PlannedRequest request, string there)
    {
        var (exchange, head) = (request.Exchange, request.Exchange.Request);
        var own = new ClientCredentials(head, request.Question is { } question ? question.Target.Span : exchange.Target, mayPage: true);
        if (!own.AreAny) return NamedCall.AsItIs;
        if (own.WhyNotWithheld() is { } unclear) return new() { Problem = UserProblems.NotTaken(unclear) };
        var (user, problem) = await whoami.AskAsync(request);
        if (user is null) return new() { Problem = problem };

        var isChange = request.Question is null && NeededAccess.WhyNoRead(head) is not null;
        return Hand(request, user with { IsChange = isChange, AtUnixMs = time.GetUtcNow().ToUnixTimeMilliseconds() }, there) with
        {
            Withheld = own.WithheldHeaders.ConvertAll(Encoding.ASCII.GetBytes),
            Rewriting = own.OtherTarget is { } target ? new(target, request.OpenBody, head.ContentLength, static (_, _, _) => null) : null,
        };
    }

    // A signature lets the next site act as the user at third sites, so only a request that may go on from there gets one.
    private NamedCall Hand(in PlannedRequest request, NamedUser user, string there)
    {
        var mayGoOn = request.Replicate || request.IsStrong
            || (request.Exchange.Request.Method == HttpMethod.Delete && request.Match.Kind == PathKind.Collection);
        var named = signatures.HandTo(there, user, request.Service, mayGoOn);
        return named.ToString() is { Length: <= Bounds.NamedUserLengthMax } text
            ? new() { Named = text, Role = named.RoleText }
            : new() { Problem = UserProblems.NotTaken($"the request of {user.Who} has passed too many sites") };
    }

    // The user's own site hands a write on only if it has no replica to change.
    private Problem? WhyNotPassedOn(PlannedRequest request, NamedUser user, IEnumerable<string> all)
    {
        var way = user.Way();
        string[] others = [.. all.Where(site => site != way[0] && site != way[^1])];
        if (others.FirstOrDefault(site => !sites.Has(site, request.Service)) is { } lacking) return NoSetting(lacking, user);
        return others.Length == 0 || (user.IsChange && signatures.AreSigned(user, request.Service, way.Length - 1)) ? null
            : UserProblems.NotTaken(
                $"{user.Site} has named the user to {way[^1]} alone ({StandIn.Variable}), but the request changes {others[0]} too. "
                + "Name all of the replicant's sites in the scope");
    }

    private static NamedUser? ReceivedWith(in PlannedRequest request) =>
        request.Exchange.Origin.Link is { StandIn: not null } link ? NamedUser.In(link.Opening) : null;

    private static string NoWhoami(string service) =>
        $"a fleet passes on its user's name and no credential, and the profile of {service} has no 'whoami' to ask for that name. "
        + $"Add one, and give the fleet's sites a line for the user in {StandIn.Variable}";

    private static Problem NoSetting(string site, NamedUser user) => UserProblems.NotTaken(
        $"{site} has no {StandIn.Variable}, and the credential of {user.Who} was not passed on. Set {StandIn.Variable} at {site} too");
}
