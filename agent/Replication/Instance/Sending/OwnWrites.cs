using Cheops.Agent.Applications;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>The versions that the agent's own writes have made, at services that have watches. Their events need no read.</summary>
/// <remarks>A version that is forgotten costs one read.</remarks>
internal sealed class OwnWrites(TimeProvider time)
{
    private const int VersionsMax = 4_096;

    /// <summary>How long an event waits for the response to the write that may have caused it.</summary>
    private const int ResponseWaitMs = 1_000;

    private readonly ExpiringMap<Version, bool> _versions = new(VersionsMax, TimeSpan.FromMinutes(2), time);
    private readonly List<Write> _running = [];

    private sealed record Version(string Service, long Number);

    /// <summary>A write, until it has its response.</summary>
    public sealed class Write(OwnWrites all, string service, string id, IMetadataWatch format)
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Ended => _ended.Task;

        // A create may leave the id to the service.
        public bool MayChange(string ofService, string ofId) => service == ofService && (id == ofId || id.Length == 0);

        public void End(ServiceReply? reply)
        {
            if (reply?.Response is { Status: >= 200 and < 300 } response && format.VersionIn(response.Body.Span) is { } number)
                all._versions.Set(new(service, number), true);
            lock (all._running) all._running.Remove(this);
            _ended.SetResult();
        }
    }

    /// <summary>Notes a request before it is sent; null unless it is a write that a watch may show.</summary>
    public Write? Begin(DecodedOperation operation, InstanceRequest request)
    {
        if (request is { Method: "GET" or "HEAD" } or { IsDryRun: true } || operation.Profile.Lists.Events?.Metadata is not { } format)
            return null;
        var write = new Write(this, request.Service, operation.Replicant.MetaId, format);
        lock (_running) _running.Add(write);
        return write;
    }

    /// <summary>Whether the agent has made a version of a resource. An event often comes before the response that tells so.</summary>
    public async ValueTask<bool> HasMadeAsync(string service, ResourceStamp resource, CancellationToken cancellation)
    {
        Task[] running;
        lock (_running) running = [.. _running.Where(write => write.MayChange(service, resource.Id)).Select(static write => write.Ended)];
        var version = new Version(service, resource.Version);
        if (running.Length > 0 && !_versions.Find(version))
            await Task.WhenAll(running).OrCancelled(TimeSpan.FromMilliseconds(ResponseWaitMs), time, cancellation).IgnoringErrors();
        return _versions.Find(version);
    }
}
