using Cheops.Agent.Applications;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Spread.Watches;
using Cheops.Agent.Support;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>What all watches use.</summary>
internal sealed record WatchParts(
    ReplicationContext Context, ReplicaReader Service, ReplicaCollections Collections, ReplicaCensus Census, CollectionLists Lists,
    MetadataChanges Metadata);

/// <summary>One watch of metadata. It begins with a list, and makes another wherever it may have missed events.</summary>
internal sealed class CollectionWatch(WatchParts parts, CollectionKey key) : IDisposable
{
    /// <summary>After how long the service ends a request. It must come before the agent gives up on a silent response.</summary>
    private const int RequestSeconds = 45;

    private const int RequestTimeMaxMs = (RequestSeconds + 10) * 1_000;

    /// <summary>The least time between two requests, for a service or a gateway that ends each at once.</summary>
    private static readonly TimeSpan Spacing = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(parts.Context.Closing);
    private long? _version;
    private bool _hasFailed;
    private bool _hasBroken;

    /// <summary>The collections with replicas that it shows: one, or those of a kind in several containers.</summary>
    public ReplicaCollection[] Members { get; set; } = [];

    /// <summary>Whether it is believed to get events now.</summary>
    public bool IsLive { get; private set; }

    /// <summary>Makes one request, and a list before it if that is needed.</summary>
    public async Task<WorkResult> RunAsync()
    {
        await Scheduling.Yield();
        if (_stop.IsCancellationRequested) return WorkResult.Done;
        var stopped = _stop.Token;
        var begunAt = parts.Context.Time.GetTimestamp();
        var result = WorkResult.Retry;
        try
        {
            result = await ListAndFollowAsync(stopped);
        }
        finally
        {
            if (result == WorkResult.Retry) NoteFailure();
        }

        if (Spacing - parts.Context.Time.GetElapsedTime(begunAt) is { Ticks: > 0 } left && result == WorkResult.Poll)
            await Task.Delay(left, parts.Context.Time, stopped);
        return result;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task<WorkResult> ListAndFollowAsync(CancellationToken stopped)
    {
        if (_version is null)
        {
            IsLive = false;
            var list = await parts.Lists.CatchUpAsync(key, Members, stopped);
            if (list.IsUnreachable) return Interrupted();
            _version = list.Version;
            _hasFailed = _hasBroken = false;
        }

        if (_version is not { } version || parts.Collections.ReaderOf(Members[0]) is not { } reader) return WorkResult.Retry;
        IsLive = !_hasFailed;
        var format = reader.Profile.Lists.Events!;
        var events = new EventReader();
        var isCut = false;
        using var deadline = parts.Context.DeadlineIn(RequestTimeMaxMs, stopped);
        var target = format.Metadata!.ChangesOf(key.Path, version, RequestSeconds);
        var sentAt = parts.Context.Time.GetTimestamp();
        var reply = await parts.Service.StreamAsync(
            reader, target, format.Metadata.WatchMediaType, isWatch: true, ReceiveAsync, deadline.Token);
        var hasLasted = parts.Context.Time.GetElapsedTime(sentAt) > Spacing;
        return reply.Kind == ReplyKind.Unreachable || (reply.Kind == ReplyKind.Lost && hasLasted) ? Interrupted() : ResultOf(reply);

        async ValueTask ReceiveAsync(ReadOnlyMemory<byte> piece)
        {
            for (var at = 0; !isCut && events.TryNext(piece.Span, ref at);) isCut = !await TakeAsync(format, events.Event, stopped);
            if (!isCut && events.Mistake is null) return;
            _version = null;
            throw new IOException("the watch cannot continue");
        }
    }

    // No pause grows here: a service that is down costs nothing to ask, and a gateway may cut every watch after a while.
    private WorkResult Interrupted()
    {
        NoteFailure();
        _hasBroken = true;
        return WorkResult.Poll;
    }

    // A service that comes back from a backup may not have reached the version yet, and then accepts the watch and stays silent. So a
    // list follows each break, but only once the service responds again: a list that hangs would use up the budget for a long time.
    private WorkResult ResultOf(ServiceReply reply)
    {
        var status = reply.Response?.Status;
        if (status is 410 or 504 || (status == 200 && _hasBroken)) _version = null;
        _hasBroken |= status is null or >= 500;
        if (status != 200) return WorkResult.Retry;
        NoteSuccess();
        return WorkResult.Poll;
    }

    // False when the watch cannot continue after the event.
    private async ValueTask<bool> TakeAsync(IWatchFormat format, ReadOnlyMemory<byte> text, CancellationToken stopped)
    {
        try
        {
            if (format.Read(text) is not { Kind: not (WatchEventKind.Expired or WatchEventKind.Error) } change) return false;
            NoteSuccess();
            if (change.Kind != WatchEventKind.Bookmark && format.Metadata!.StampOf(key.Path, change.Resource) is { } resource
                && parts.Collections.Find(key with { Path = resource.Collection }) is { } collection)
            {
                if (change.Kind == WatchEventKind.Deleted) parts.Metadata.TakeDeletion(collection, resource);
                else await parts.Metadata.TakeAsync(collection, resource, ReadAllowance.Unlimited(), stopped);
            }

            _version = change.Version ?? _version;
            return true;
        }
        catch (Exception e) when (ListPages.EndsStream(e))
        {
            return false;
        }
    }

    private void NoteSuccess()
    {
        _hasFailed = false;
        IsLive = true;
    }

    private void NoteFailure()
    {
        _hasFailed = true;
        IsLive = false;
    }
}
