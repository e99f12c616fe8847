using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance;

/// <summary>
/// Finds out whether a user may change a resource of this site, before it is tied to other sites. The service judges a dry run of a change
/// that says nothing new.
/// </summary>
/// <remarks>
/// Without dry runs no made-up change is harmless: an empty PATCH empties the resource at some services, and a resource that is written
/// back loses what its read has masked. There the user's own request decides (<see cref="OperationHeaders.Tying"/>).
/// </remarks>
internal sealed class ChangeRight(ReplicationContext context, InstanceClient client, ReplicaReader reader)
{
    /// <summary>Whether an operation's service can be asked.</summary>
    public bool CanAsk(Operation operation) => context.ProfileOf(operation.Replicant).Trial is not null;

    /// <summary>The service's refusal of the user; null when it has none, or cannot be asked.</summary>
    /// <param name="user">Supplies the service and the user.</param>
    /// <param name="path">The resource's path, as for a read.</param>
    /// <param name="shown">The resource as the user has read it.</param>
    /// <param name="cancellation">Aborts the requests.</param>
    /// <exception cref="IOException">The service does not respond now.</exception>
    public async Task<BufferedResponse?> FindRefusalAsync(
        Operation user, string path, BufferedResponse shown, CancellationToken cancellation)
    {
        if (context.ProfileOf(user.Replicant).Trial is not { Mark: var mark }) return null;
        var target = $"{reader.WithLocalParents(user.Replicant, path)}?{mark.Name}={mark.Value}";

        // A role may allow one of the two methods only.
        BufferedResponse? refusal = null;
        foreach (var (method, mediaType) in (ValueTuple<string, string>[])[("PATCH", "merge-patch+json"), ("PUT", "json")])
        {
            var added = Encoding.ASCII.GetBytes($"Accept: application/json\r\nContent-Type: application/{mediaType}\r\n");
            var reply = await client.SendAsync(user, mayFallBack: true, Build, cancellation);
            if (reply.Response is not { } response || (response.Status != 501 && ServiceStatus.IsBusy(response.Status)))
                throw new IOException($"whether the user may change {path} cannot be told: {reply.Describe()}");
            if (response.Status is 401 or 403) refusal ??= response;
            else if (response.Status is not (404 or 405 or 415 or 501)) return null;

            Task<(InstanceRequest, IAsyncDisposable?)> Build(Caller caller) => Task.FromResult((
                InstanceRequest.For(user, caller, method, target, added) with
                {
                    Body = new MemoryBody(shown.Body),
                    BodySize = shown.Body.Length,
                },
                (IAsyncDisposable?)null));
        }

        return refusal;
    }
}
