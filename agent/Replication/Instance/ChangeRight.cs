using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance;

/// <summary>
/// Finds out whether a user may change a resource of this site, before it is tied to other sites. The service judges a change that says
/// nothing new: an empty PATCH, or, where it knows no PATCH, a PUT of what it has just shown. Both are dry runs where it has those.
/// </summary>
internal sealed class ChangeRight(ReplicationContext context, InstanceClient client, ReplicaReader reader)
{
    private static readonly byte[] NoFields = "{}"u8.ToArray();

    /// <summary>The service's refusal of the user; null when it has none. A kind that takes neither method gives none.</summary>
    /// <param name="user">Supplies the service and the user.</param>
    /// <param name="path">The resource's path, as for a read.</param>
    /// <param name="shown">The resource as the user has read it.</param>
    /// <param name="cancellation">Aborts the requests.</param>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<BufferedResponse?> FindRefusalAsync(
        Operation user, string path, BufferedResponse shown, CancellationToken cancellation)
    {
        // An operator whom the agent does not assert acts with this site's own credential.
        if (InstanceClient.IsSiteOperation(user)) return null;
        var trial = context.ProfileOf(user.Replicant).Trial;
        var target = reader.WithLocalParents(user.Replicant, path) + (trial is null ? "" : $"?{trial.Mark.Name}={trial.Mark.Value}");
        var patched = await SendAsync("PATCH", trial is null ? "application/json" : "application/merge-patch+json", NoFields);

        // A role may allow one of the two methods only. A PUT that is no dry run may drop what no read shows, so it is the last resort.
        var lacksMethod = patched.Status is 404 or 405 or 501;
        if (!lacksMethod && (trial is null || !IsRefusal(patched))) return IsRefusal(patched) ? patched : null;
        var put = await SendAsync("PUT", "application/json", shown.Body);
        return IsRefusal(put) ? put : put.Status >= 300 && IsRefusal(patched) && put.Status != 409 ? patched : null;

        async Task<BufferedResponse> SendAsync(string method, string mediaType, ReadOnlyMemory<byte> body)
        {
            var condition = shown.Header("ETag") is ['"', ..] tag ? $"If-Match: {tag}\r\n" : "";
            var added = Encoding.Latin1.GetBytes($"Accept: application/json\r\nContent-Type: {mediaType}\r\n{condition}");
            var reply = await client.SendAsync(user, mayFallBack: true, Build, cancellation);
            return reply.Response is { } response && (response.Status == 501 || !ServiceStatus.IsBusy(response.Status))
                ? response
                : throw new IOException($"whether the user may change {path} cannot be told: {reply.Describe()}");

            Task<(InstanceRequest, IAsyncDisposable?)> Build(Caller caller) => Task.FromResult((
                InstanceRequest.For(user, caller, method, target, added) with { Body = new MemoryBody(body), BodySize = body.Length },
                (IAsyncDisposable?)null));
        }
    }

    private static bool IsRefusal(BufferedResponse response) => response.Status is 401 or 403;
}
