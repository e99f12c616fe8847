using System.Buffers;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Instance.Rights;

/// <summary>
/// Knows for which requests this site's services have dry runs, from their OpenAPI documents. A service would execute any other request
/// that is sent as a dry run.
/// </summary>
internal sealed class DryRunCatalog(ReplicationContext context, ReplicaReader reader)
{
    /// <summary>How long it is cached for which requests a service has dry runs.</summary>
    private const int DryRunPathsKeepMs = 60_000;

    /// <summary>Largest OpenAPI document that is read to find the requests that have dry runs.</summary>
    private const int DryRunPathsSizeMax = 64 * 1024 * 1024;

    private readonly Lock _gate = new();

    // One entry for each service. An old entry is served while it is read again, so the entries do not expire.
    private readonly Dictionary<string, (Task<DryRunSupport> Support, long ReadAt)> _support = [];

    /// <summary>The dry runs of an operation's service.</summary>
    /// <param name="operation">Supplies the service and the user.</param>
    /// <param name="isFresh">Whether the document must have been read a moment ago, as for a kind that may be new.</param>
    public Task<DryRunSupport> SupportOfAsync(DecodedOperation operation, bool isFresh = false)
    {
        if (operation.Profile.Trial is not { } profile) return Task.FromResult(DryRunSupport.None);
        var (service, time) = (operation.Replicant.Service, context.Time);
        lock (_gate)
        {
            var ageMs = _support.TryGetValue(service, out var known) ? time.GetElapsedTime(known.ReadAt).TotalMilliseconds : 0;

            // A service that has just started may not have served its document yet.
            var isEmpty = known.Support is { IsCompletedSuccessfully: true } read && read.Result == DryRunSupport.None;
            if (known.Support is null || (isEmpty && ageMs > Bounds.PreflightTimeMaxMs))
            {
                _support[service] = known = (ReadSupportAsync(operation, profile), time.GetTimestamp());
            }
            else if (known.Support.IsCompleted && ageMs > (isFresh ? Bounds.PreflightTimeMaxMs : DryRunPathsKeepMs))
            {
                _support[service] = (known.Support, time.GetTimestamp());
                var refreshed = RefreshAsync(known.Support.Result);
                if (isFresh) return refreshed;
            }

            return known.Support;
        }

        async Task<DryRunSupport> RefreshAsync(DryRunSupport before)
        {
            var support = await ReadSupportAsync(operation, profile);
            if (support == DryRunSupport.None) return before;
            lock (_gate) _support[service] = (Task.FromResult(support), time.GetTimestamp());
            return support;
        }
    }

    private async Task<DryRunSupport> ReadSupportAsync(DecodedOperation onBehalfOf, TrialProfile profile)
    {
        await Scheduling.Yield();
        var document = new ArrayBufferWriter<byte>();
        try
        {
            var reply = await reader.GetAsync(onBehalfOf, profile.OpenApi, ReadOptions.ForAgent, context.Closing, piece =>
            {
                if (document.WrittenCount + piece.Length > DryRunPathsSizeMax)
                    throw new IOException($"{profile.OpenApi} is larger than {DryRunPathsSizeMax} bytes");
                document.Write(piece.Span);
                return default;
            });
            if (reply.Response is not { Status: 200 }) return DryRunSupport.None;
            return DryRunSupport.Parse(document.WrittenMemory, profile.Mark.Name);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return DryRunSupport.None;
        }
    }
}
