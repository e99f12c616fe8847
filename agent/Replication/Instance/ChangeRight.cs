using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance;

/// <summary>
/// Finds out whether a user may change a resource of this site, before it is tied to other sites. The service judges a dry run of a change
/// that says nothing new.
/// </summary>
/// <remarks>
/// Without dry runs, the user's own request decides if it is a change (<see cref="OperationHeaders.Tying"/>). A POST that creates is none,
/// so the resource is written back, and as a whole: at some services a PATCH resets the fields that it omits.
/// </remarks>
internal sealed class ChangeRight(ReplicationContext context, InstanceClient client, ReplicaReader reader, DryRunCatalog catalog)
{
    private static readonly string[] Methods = ["PATCH", "PUT"];

    private static readonly string[] Masks =
        ["***", "•••", "\\u2022\\u2022", "xxxxx", "redacted", "[filtered]", "$encrypted$", "secret>", "secret\\u003e", "hidden>", "masked"];

    /// <summary>Whether the service has a dry run for a change of an operation's resource.</summary>
    public async Task<bool> CanAskAsync(Operation operation, CancellationToken cancellation)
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
        Operation user, string path, BufferedResponse shown, CancellationToken cancellation)
    {
        if (!await CanAskAsync(user, cancellation)) throw new IOException($"the service at {context.Site} has no dry run for {path}");
        var (support, mark) = (await catalog.SupportOfAsync(user), context.ProfileOf(user.Replicant).Trial!.Mark);
        var target = $"{reader.WithLocalParents(user.Replicant, path)}?{mark.Name}={mark.Value}";
        var methods = Array.FindAll(Methods, method => support.Supports(method, user.Replicant.ItemPath()));
        return await SendAsync(user, target, shown, methods, isDryRun: true, cancellation);
    }

    /// <summary>Whether a read seems to show a mask, which would take the place of its value if it were written back.</summary>
    public static bool IsMasked(BufferedResponse shown)
    {
        var text = Encoding.UTF8.GetString(shown.Body.Span);
        return Array.Exists(Masks, mask => text.Contains(mask, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Writes a resource back as its user has read it. Returns the service's refusal of the user; null for none.</summary>
    /// <exception cref="IOException">The service does not respond now.</exception>
    public Task<BufferedResponse?> WriteBackAsync(Operation user, string path, BufferedResponse shown, CancellationToken cancellation) =>
        SendAsync(user, reader.WithLocalParents(user.Replicant, path), shown, Methods, isDryRun: false, cancellation);

    // A role may allow one of the methods only.
    private async Task<BufferedResponse?> SendAsync(
        Operation user, string target, BufferedResponse shown, string[] methods, bool isDryRun, CancellationToken cancellation)
    {
        BufferedResponse? refusal = null;
        var condition = !isDryRun && shown.Header("ETag") is ['"', ..] tag ? $"If-Match: {tag}\r\n" : "";
        foreach (var method in methods)
        {
            var mediaType = isDryRun && method == "PATCH" ? "merge-patch+json" : "json";
            var added = Encoding.Latin1.GetBytes($"Accept: application/json\r\nContent-Type: application/{mediaType}\r\n{condition}");
            var reply = await client.SendAsync(user, mayFallBack: true, Build, cancellation);

            // A service may fail on a real request that it does not expect, and would do so at each retry.
            if (reply.Response is { Status: 401 or 403 } || (reply.Response is { Status: 500 } && !isDryRun)) refusal ??= reply.Response;
            else if (reply.Response is not { } response || (response.Status != 501 && ServiceStatus.IsBusy(response.Status)))
                throw new IOException($"whether the user may change {target.Split('?')[0]} cannot be told: {reply.Describe()}");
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
