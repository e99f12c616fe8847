using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Warns of a list below a replicant that differs between its sites, or lacks one of them. One replica serves what is below an item,
/// since no profile says which elements of such a list are the same.
/// </summary>
internal sealed class ListsBelowReplicants(string site, SiteClient siteClient, IReplicantIndex replicants)
{
    /// <summary>Compares the sites' responses to a read below a replicant. Any other request costs nothing.</summary>
    /// <returns>The refusal, if a site is missing and the client takes no partial list; else null.</returns>
    public async ValueTask<Problem?> WarnAsync(PlannedRequest request, TargetSites sites)
    {
        var exchange = request.Exchange;
        if (!IsUndescribedRead(request)) return null;
        var path = exchange.Path.ToArray();
        if (replicants.Find(request.Service, path) is not { } replicant) return null;
        var holders = sites.Names.RemoveAll(name => !replicant.Sites.Contains(name));
        if (holders.Length < 2) return null;

        var question = new Question(exchange.Target.ToArray()) { Accept = AcceptedTypes.Of(exchange.Request) };
        using var asked = await AskedSites.AskAsync(siteClient, request, holders, sites.Known, _ => question);
        var signs = new ListSigns(request.Profile, path);
        var surveys = await Task.WhenAll(asked.Each.Where(static one => one.Has).Select(SurveyAsync));
        if (Array.Find(surveys, static one => one is { Verdict: ListVerdict.List }) is not { } list) return null;
        if (asked.Missing.Any() && PartialLists.AreRefused(exchange.Request))
            return SpreadProblems.SitesMissing(asked.WhoIsMissing(), string.Join(", ", holders));
        ReadResponder.Warn(exchange, asked.Warnings(site, "list"));
        if (Array.TrueForAll(surveys, other => other is null || other == list || other.IsSameAs(list))) return null;
        ReadResponder.Add(exchange, ResponseNote.Warning(site, "this list is from one site only, and another site's list differs. "
            + $"Name one site in the scope, or add \"collection\": \"{Encoding.ASCII.GetString(path)}\" to the profile's resources"));
        return null;

        async Task<ListSurvey?> SurveyAsync(AskedSite one)
        {
            var body = HeldBody.Of(one.Call);
            if (!HeaderLines.MediaType(body.Header("Content-Type")).EndsWith("json", StringComparison.Ordinal)) return null;
            try
            {
                return await ListSurvey.OfAsync(new(one.Site), body, request.Profile.Lists, null, signs, Bounds.ListFrameSizeMax);
            }
            catch (IOException)
            {
                // The client's own request meets the same failure.
                return null;
            }
        }
    }

    private bool IsUndescribedRead(in PlannedRequest request) =>
        request.Exchange is { Request: { Method: HttpMethod.Get, IsUpgrade: false, Framing: BodyFraming.None }, About: null }
        && request.Match is { Kind: PathKind.Action, Resource: { Traits.EchoesWrites: false } kind } match
        && !kind.Actions.ContainsKey(Encoding.UTF8.GetString(match.Action)) && replicants.MayName(request.Service, request.Exchange.Path);
}
