using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread;

/// <summary>
/// Answers another site's agent, which joins lists, with the one of this site: each element tells, where else a joined list does, at which sites it
/// is. Only members of a group know that.
/// </summary>
internal sealed class SharedLists(string site, Places places, IMesh mesh, IReplicantIndex replicants)
{
    /// <summary>The field of the answer that says so: what stands in the elements else is anybody's.</summary>
    public const string FieldName = "Cheops-Shared";

    /// <summary>Answers the request.</summary>
    public async ValueTask RunAsync(PlannedRequest request)
    {
        var exchange = request.Exchange;
        var asked = new AskedSite(site, await places.TryAsync(request, site));
        if (!asked.Has || replicants is EmptyReplicantIndex)
        {
            await asked.Call.AnswerClientAsync();
            return;
        }

        try
        {
            var shared = new SharedElements(replicants, request, () => [site]);
            await using var whole = WholeElements.For(places, request, mesh.Sites, replicants, shared);
            var list = OneList.Open(request, site, asked.Call, shared.SitesOfAsync, whole);
            await list.Body.BeginAsync();
            var fields = new FieldLines().AddEncoded(BufferedResponse.HeadersOf(asked.Call.Answer).Span).Add(Encoding.ASCII.GetBytes(FieldName), "?1");
            await exchange.RespondAsync(200, fields, list.Body);
        }
        catch (IOException) when (!exchange.AnswerStarted)
        {
            // No list: then as it is.
            asked.Call.Release();
            var plain = await places.TryAsync(request, site);
            await plain.AnswerClientAsync();
        }
        finally
        {
            asked.Call.Release();
        }
    }
}
