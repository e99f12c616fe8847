using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread;

/// <summary>
/// Answers another site's agent, which joins lists, with the one of this site: each element tells at which sites it is
/// (<see cref="ReplicaMarks"/>). Only members of a group know that. Agents of earlier releases get it in the profile's <c>siteField</c>.
/// </summary>
internal sealed class SharedLists(string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants)
{
    /// <summary>Answers the request.</summary>
    public async ValueTask RunAsync(PlannedRequest request)
    {
        var exchange = request.Exchange;
        var asked = new AskedSite(site, await siteClient.TryAsync(request, site));
        if (!asked.Has || !replicants.Any || asked.Status != 200)
        {
            await asked.Call.AnswerClientAsync();
            return;
        }

        try
        {
            var survey = await OneList.SurveyAsync(request, site, asked.Call);
            var fields = new FieldLines().AddEncoded(survey.Body.Headers.Span);
            if (survey.Verdict != ListVerdict.List)
            {
                await exchange.RespondAsync(200, fields, survey.Body);
                return;
            }

            var shared = new SharedElements(replicants, request, () => [site]);
            await using var whole = WholeElements.For(siteClient, request, mesh.Sites, replicants, shared);
            var isMarked = ReplicaMarks.AreIn(exchange.Request);
            var list = OneList.Open(request, survey, isMarked ? shared.MarkOfAsync : shared.SitesOfAsync, whole, isMarked);
            await list.Body.BeginAsync();
            await exchange.RespondAsync(200, fields.Add(SiteClient.SharedField, isMarked ? SiteClient.SharedAsMarks : "?1"u8), list.Body);
        }
        catch (IOException) when (!exchange.AnswerStarted)
        {
            // The agent that asks finds the same fault, and says what it is.
            asked.Call.Release();
            var plain = await siteClient.TryAsync(request, site);
            await plain.AnswerClientAsync();
        }
        finally
        {
            asked.Call.Release();
        }
    }
}
