using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Requests;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reads;

/// <summary>
/// Serves the read with which a client such as <c>kubectl apply</c> finds out what to change. The client patches only what differs from
/// the one site that it reads. Unless all sites are equal, it is therefore shown so little that its patch says everything.
/// </summary>
internal sealed class ApplyReads(
    ReplicationContext context,
    ResourceIndex index,
    LocalInstance instance,
    SealedCredentials credentials,
    ReplicaProbe probe,
    ICollaboration oneSite,
    SiteClient siteClient)
{
    public async Task RespondAsync(PlannedRequest request, ImmutableArray<string> sites)
    {
        var (exchange, self) = (request.Exchange, context.Site);
        await instance.Naming.NameAsync(request, sites);
        if (!sites.Contains(self) || ReaderOf(request, sites) is not { } reader)
        {
            // Lists show the first site's replica, and a client that prunes deletes what it has not seen here.
            var site = sites.Contains(self) ? self : context.Mesh.Sites.FirstThere(sites) ?? sites[0];
            await oneSite.RunAsync(request, new SitePlan(site, site == self));
            return;
        }

        if (index.FindMissingHere(request.Service, exchange.Path, sites) is { } record)
        {
            var holder = context.Mesh.Sites.FirstThere(record.LocalIds.Keys) ?? record.LocalIds.Keys.First();

            // A holder of '&~' compares no sites, so a client that finds no difference there sends nothing.
            if (record.Operator == Operation.Mergeable)
                exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Unattributed(record.Key.StaysMissing(self, holder)));
            await oneSite.RunAsync(request with { Replicate = true }, new SitePlan(holder, IsLocal: false));
            return;
        }

        var finding = instance.EqualReplicas.Begin(reader, sites);
        ServiceReply? read = request.IsStrong
            ? null
            : await instance.Reader.GetAsync(reader, instance.Ids.LocalTarget(reader), ReadOptions.None, context.Closing);
        if (await (read is null ? ReadCurrentAsync(request) : ResponseOfAsync(request, reader, read.Value)) is not { } response) return;

        // The manifest is about the common values.
        if (response.Status == 200 && instance.Contents.OwnFields is { } own)
            response = response with { Body = own.ToCommon(reader.Replicant, response.Body) };
        if (response.Status == 200 && Excerpt.Of(response.Body, request.Profile.Apply!.Keeps) is { } excerpt)
        {
            if (!await AreAllEqualAsync(reader.WithBody(response.Body), sites)) response = response with { Body = excerpt };
            else if (read?.Response is { } equal) finding.NoteEqual(equal);
        }

        await exchange.RespondAsync(response);
    }

    private async Task<bool> AreAllEqualAsync(DecodedOperation described, ImmutableArray<string> sites)
    {
        try
        {
            return await probe.AreAllEqualAsync(described, sites);
        }
        catch (OperationCanceledException) when (context.Closing.IsCancellationRequested)
        {
            return false;
        }
    }

    // Null when the client has its response.
    private async Task<BufferedResponse?> ResponseOfAsync(PlannedRequest request, DecodedOperation reader, ServiceReply reply)
    {
        if (reply.Response is { } response) return instance.Translation.ToMeta(response, reader, request.Profile);
        await request.Exchange.RespondAsync(CallProblems.NotConnected(context.Site, request.Service, new IOException(reply.Detail)));
        return null;
    }

    private async Task<BufferedResponse?> ReadCurrentAsync(PlannedRequest request)
    {
        var call = await siteClient.AskAsync(request, context.Site, new Question(request.Exchange.Target.ToArray()));
        try
        {
            if (call.Outcome.Status == 200)
                return await call.KeepAnswerAsync(new(Bounds.OperationResponseSizeMax, Bounds.OwnCallTimeMaxMs));
        }
        catch (IOException e)
        {
            call = new Call(request.Exchange, CallProblems.NotConnected(context.Site, request.Service, e));
        }

        await call.AnswerClientAsync();
        return null;
    }

    // Null when the path names no single item.
    private DecodedOperation? ReaderOf(PlannedRequest request, ImmutableArray<string> sites)
    {
        var match = request.Match;
        if (match.Kind != PathKind.Item) return null;
        var sentTarget = Encoding.ASCII.GetString(request.Exchange.Target);
        var target = instance.Translation.Translate(sentTarget, request.Profile, request.Service, Direction.ToMeta);
        var item = target.Split('?')[0].TrimEnd('/');
        var slash = item.LastIndexOf('/');
        var key = new ReplicantKey(request.Service, item[..slash], Uri.UnescapeDataString(item[(slash + 1)..]));
        var client = Principal.ClientOf(request, sites, credentials);
        return instance.Operations.Read(client, key, match.Resource!.RecordedName) with { Target = target };
    }
}
