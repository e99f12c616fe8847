using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Instance.Rights;

/// <summary>
/// Finds out whether a user may change a resource of this site, before it is tied to other sites. The service judges a dry run of a change
/// that says nothing new.
/// </summary>
/// <remarks>
/// Without dry runs no made-up change is harmless: an empty PATCH empties the resource at some services, and a resource that is written
/// back loses what its read has masked. There the user's own request decides (<see cref="OperationHeaders.Tying"/>).
/// An action that only increments a counter then passes for a change. When a create finds an equal resource, a service whose PATCH resets
/// omitted fields may lose write-only ones.
/// </remarks>
internal sealed class ChangeRight(ReplicationContext context, InstanceClient client, ReplicaReader reader, DryRunCatalog catalog)
{
    /// <summary>Whether the service has a dry run for a change of an operation's resource.</summary>
    public async Task<bool> CanAskAsync(DecodedOperation operation, CancellationToken cancellation)
    {
        var path = operation.Replicant.ItemPath();
        foreach (var isFresh in (bool[])[false, true])
        {
            var support = catalog.SupportOfAsync(operation, isFresh);
            await support.OrCancelled(cancellation);
            if ((await support).Supports("PATCH", path) || (await support).Supports("PUT", path)) return true;
        }

        return false;
    }

    /// <summary>The service's refusal of the user; null when it has none.</summary>
    /// <param name="user">Supplies the service and the user.</param>
    /// <param name="path">The resource's path, as for a read.</param>
    /// <param name="shown">The resource as the user has read it.</param>
    /// <param name="cancellation">Aborts the requests.</param>
    /// <exception cref="IOException">The service does not respond now, or has no dry run for the resource.</exception>
    public async Task<BufferedResponse?> FindRefusalAsync(
        DecodedOperation user, string path, BufferedResponse shown, CancellationToken cancellation)
    {
        if (!await CanAskAsync(user, cancellation)) throw new IOException($"the service at {context.Site} has no dry run for {path}");
        var (support, mark) = (await catalog.SupportOfAsync(user), user.Profile.Trial!.Mark);
        var target = $"{reader.WithLocalParents(user.Replicant, path)}?{mark.Name}={mark.Value}";

        // A role may allow one of the two methods only.
        BufferedResponse? refusal = null;
        foreach (var (method, mediaType) in (ValueTuple<string, string>[])[("PATCH", "merge-patch+json"), ("PUT", "json")])
        {
            if (!support.Supports(method, user.Replicant.ItemPath())) continue;
            var added = Encoding.ASCII.GetBytes($"Accept: application/json\r\nContent-Type: application/{mediaType}\r\n");
            var reply = await client.SendAsync(user, mayFallBack: true, Build, cancellation);
            if (reply.Response is not { } response || (response.Status != 501 && ServiceStatus.IsBusy(response.Status)))
                throw new IOException($"the user's right to change {path} cannot be checked: {reply.Describe()}");
            if (response.Status is 401 or 403) refusal ??= response;
            else if (response.Status is not (404 or 405 or 415 or 501)) return null;

            Task<(InstanceRequest, IAsyncDisposable?)> Build(Caller caller) => Task.FromResult((
                InstanceRequest.For(user, caller, method, target, added) with
                {
                    IsDryRun = true,
                    Body = new MemoryBody(shown.Body),
                    BodySize = shown.Body.Length,
                },
                (IAsyncDisposable?)null));
        }

        return refusal;
    }
}
