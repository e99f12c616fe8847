using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Gives this site's list to another site's agent, which joins lists. Each element says at which sites it is (<see cref="ReplicaMarks"/>),
/// since only members of a group know that. Agents of earlier releases get it in the profile's <c>siteField</c>.
/// </summary>
internal sealed class SharedLists(string site, SiteClient siteClient, IMesh mesh, IReplicants replicants)
{
    /// <summary>Responds to the request.</summary>
    public async ValueTask RunAsync(PlannedRequest request)
    {
        // A replica without its mark would stand in the joined list beside the other sites' replicas.
        await replicants.RecoveredAsync();
        try
        {
            using var asked = new AskedSite(site, await siteClient.TryAsync(request, site));
            if (asked.Status == 200 && replicants.Index.Any) await MarkAsync(request, await OneList.SurveyAsync(request, asked));
            else await ReadResponder.RelayAsync(asked);
        }
        catch (IOException) when (!request.Exchange.AnswerStarted)
        {
            // The agent that asks finds the same fault, and says what it is.
            await ReadResponder.ForwardAsync(siteClient, request, site);
        }
    }

    private async ValueTask MarkAsync(PlannedRequest request, ListSurvey survey)
    {
        var (exchange, headers) = (request.Exchange, survey.Body.HeadersToPass());
        if (survey.Verdict != ListVerdict.List)
        {
            await ReadResponder.StreamAsync(exchange, headers, survey.Body);
            return;
        }

        var shared = new SharedElements(replicants.Index, request, () => [site]) { IsQuiet = replicants.IsQuiet };
        await using var aggregates = AggregateElements.For(siteClient, request, mesh.Sites, replicants.Index, shared);
        var isMarked = ReplicaMarks.AreIn(exchange.Request);
        var list = OneList.Open(request, survey, isMarked ? shared.MarkOfAsync : shared.SitesOfAsync, aggregates, isMarked);
        await list.Body.BeginAsync();
        headers.Add(SiteClient.SharedField, isMarked ? SiteClient.SharedAsMarks : "?1"u8);
        await ReadResponder.StreamAsync(exchange, headers, list.Body);
    }
}
