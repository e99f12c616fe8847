using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>
/// Keeps an upload (<see cref="UploadProfile"/>) at this site, whose service has issued its location. The request that ends it succeeds
/// only when what it has made is on its way to the other sites.
/// </summary>
internal sealed class Uploads(VerbatimParts parts, IWriteStep openGroup, IWriteStep siteToken) : IWriteStep
{
    private static readonly CallLimits Limits = new(Bounds.VerbatimSizeMax, Bounds.ResponseTimeMaxMs);

    public bool AppliesTo(WriteContext write) => write.Shape.Resource.Upload is not null;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        // The other sites get the content with the client's credential.
        if (await siteToken.RunAsync(write) is { } refusal) return refusal;
        var (request, site, kind) = (write.Request, parts.Context.Site, write.Shape.Resource.Upload!.Of);
        var call = await parts.SiteClient.TryAsync(request, site);
        if (!call.HasAnswer) return call.Problem ?? throw new IOException("the client has disconnected");
        BufferedResponse response;
        try
        {
            response = await call.KeepAnswerAsync(Limits);
        }
        catch (IOException e)
        {
            return CallProblems.Lost() with { Detail = e.Message };
        }

        var upload = new ReplicantKey(request.Service, write.Shape.Collection, write.Shape.MetaId);
        write.Operation = parts.Instance.Operations.Read(Principal.ClientOf(request, [], parts.Credentials), upload, kind);
        if (response.Status != 201) return new WriteOutcome.Relay(response);
        if (VerbatimParts.KeyAt(request, response.Header("Location"), kind) is not { } made)
        {
            return ReplicationProblems.NotReplicable(
                $"the upload has ended at {site}, and its Location names none of the profile's {kind}, so the other sites cannot get it");
        }

        await parts.Context.Mesh.ReachAllAsync(write.Sites);
        await openGroup.RunAsync(write);
        if (VerbatimProblems.UpgradeFirst(write.Group) is { } old) return old;
        if (await parts.Instance.Naming.NameAsync(request, write.Sites) is { } unnamed) return unnamed;
        var delivery = new ContentDelivery(parts, write);
        return await delivery.BringAsync(request.Profile.Resources[kind], made, mustExist: true)
            ?? (WriteOutcome?)await delivery.AwaitAllAsync()
            ?? new WriteOutcome.Relay(response);
    }
}
