using System.Collections.Concurrent;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Watches deleted replicas that still exist, because the service finishes later or waits for finalizers. Until a replica is gone, its
/// name means the replicant. The replicas inside a deleted container, or of a deleted kind, are watched in the same way.
/// </summary>
internal sealed class PendingDeletions
{
    /// <summary>Most replicants of which a site remembers that it has deleted its replica, while others may still have theirs.</summary>
    private const int DeletedKnownMax = 4_096;

    /// <summary>How long it remembers one.</summary>
    private const int DeletedKnownTimeMs = 900_000;

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly LocalInstance _instance;
    private readonly WorkQueue<Watched> _queue;

    // The deletion's request has the credential of a user who may read the replica.
    private readonly ConcurrentDictionary<Watched, Operation> _deletions = new();
    private readonly ExpiringMap<string, ReplicantRecord> _deleted;
    private bool _isRecovered;

    private sealed record Watched(GroupId Group, ReplicantKey Key, OperationId CreatedBy)
    {
        public static Watched Of(ReplicantRecord record) => new(record.Group, record.Key, record.CreatedBy);
    }

    public PendingDeletions(ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance)
    {
        (_context, _groups, _index, _instance) = (context, groups, index, instance);
        _queue = context.NewQueue<Watched>(CheckAsync, new Backoff(Bounds.FollowPauseMinMs, Bounds.FollowPauseMaxMs), isConcurrent: true);
        _deleted = new(DeletedKnownMax, TimeSpan.FromMilliseconds(DeletedKnownTimeMs), context.Time);
        context.Events.Subscribe<ReplicaDeleted>(deleted =>
        {
            NoteDeleted(deleted.Replicant);
            if (deleted.IsTerminating) Watch(deleted.Replicant, deleted.Request);
            _ = WatchContentsAsync(deleted.Replicant, deleted.Request);
        });
    }

    public bool IsEmpty => _queue.IsEmpty;

    public void Tick()
    {
        if (!_isRecovered && _index.MayHaveTerminating)
        {
            _index.Visit(record =>
            {
                if (record.IsTerminating) Watch(record, null);
                return true;
            });
        }

        _isRecovered = true;
        _queue.Tick();
    }

    /// <summary>Checks now whether the replica at a request's path is gone. A request does not wait for a check that is running.</summary>
    public async Task CheckPathAsync(string service, ReadOnlyMemory<byte> path)
    {
        if (_index.Find(service, path.Span)?.Record is { IsTerminating: true } record && !_queue.IsRunning(Watched.Of(record)))
            await _queue.RunNowAsync(Watched.Of(record));
    }

    /// <summary>The record of a replicant whose replica this site has deleted of late. Other sites may still have theirs.</summary>
    public ReplicantRecord? FindDeleted(string service, ReadOnlySpan<byte> path) =>
        _deleted.MayHaveAny ? _deleted.Find($"{service} {Encoding.UTF8.GetString(path)}") : null;

    /// <summary>
    /// Watches what a deleted container holds of other groups, durably. A protocol that does not replay its deletions calls it before it
    /// records one: after a crash, nothing else would say that those replicas have gone.
    /// </summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public async Task WatchOtherGroupsAsync(ReplicantRecord container, Operation deletion)
    {
        if (HoldingKindOf(container) is not { } kind) return;
        var contents = ContentsOf(container, kind).FindAll(record => record.Group != container.Group);
        foreach (var record in contents) WatchContent(record, container, deletion);
        if (contents.Count > 0) await _groups.CheckpointAsync();
    }

    private void NoteDeleted(ReplicantRecord record) => _deleted.Set($"{record.Key.Service} {record.Key.ItemPath()}", record);

    private void Watch(ReplicantRecord record, Operation? deletion)
    {
        if (deletion is not null)
        {
            deletion = _instance.Origins.AdmitFollowed(deletion);
            _deletions.TryAdd(Watched.Of(record), deletion.AsRecorded() with { Replicant = record.Key, Body = default });
        }

        _queue.Add(Watched.Of(record), Bounds.FollowPauseMinMs);
    }

    private async Task WatchContentsAsync(ReplicantRecord container, Operation? deletion)
    {
        if (HoldingKindOf(container) is not { } kind) return;

        // The event comes under a group's lock, and the index may read the disk.
        await Scheduling.Yield();
        foreach (var record in ContentsOf(container, kind)) WatchContent(record, container, deletion);
    }

    private void WatchContent(ReplicantRecord content, ReplicantRecord container, Operation? deletion)
    {
        if (!content.IsTerminating) _context.Events.Publish(new ReplicaTakenAlong(content, container.Key, deletion));
        _index.MarkTakenAlong(content);
        Watch(content, deletion);
    }

    // Null for a kind whose deletion takes nothing along.
    private ResourceProfile? HoldingKindOf(ReplicantRecord record) => _context.ResourceOf(record) is { } kind
        && (kind.IsContainer() || _context.ProfileOf(record.Key).Resources.Values.Any(other => other.IsPartOf(kind))) ? kind : null;

    private List<ReplicantRecord> ContentsOf(ReplicantRecord container, ResourceProfile kind)
    {
        var profile = _context.ProfileOf(container.Key);
        var (name, contents) = (container.LocalIds.GetValueOrDefault(_context.Site, container.Key.MetaId), new List<ReplicantRecord>());
        _index.Visit(record =>
        {
            var isCandidate = record.Key.Service == container.Key.Service && record.LocalIds.ContainsKey(_context.Site);
            if (isCandidate && (kind.IsContainer() ? profile.NameOfContainer(kind, record.Key) == name : IsPart(record)))
                contents.Add(record);
            return true;
        });
        return contents;

        bool IsPart(ReplicantRecord record) =>
            _context.ResourceOf(record)?.IsPartOf(kind) == true
            && record.Key.Collection.StartsWith($"{container.Key.ItemPath()}/", StringComparison.Ordinal);
    }

    private async Task<WorkResult> CheckAsync(Watched watched)
    {
        if (_index.Find(watched.Group, watched.Key) is { IsTerminating: true } record && record.CreatedBy == watched.CreatedBy
            && !await IsGoneAsync(record, _deletions.TryGetValue(watched, out var deletion) ? _context.Decode(deletion) : null))
        {
            return WorkResult.Retry;
        }

        _context.Closing.ThrowIfCancellationRequested();
        if (_index.Find(watched.Group, watched.Key) is { IsTerminating: true } gone && gone.CreatedBy == watched.CreatedBy)
        {
            NoteDeleted(gone);
            _context.Events.Publish(new ReplicaGone(gone));
        }

        _index.RemoveTerminated(watched.Group, watched.Key, watched.CreatedBy);
        _deletions.TryRemove(watched, out _);
        return WorkResult.Done;
    }

    private async Task<bool> IsGoneAsync(ReplicantRecord record, DecodedOperation? deletion)
    {
        var path = record.Key.ItemPath(record.LocalIds.GetValueOrDefault(_context.Site, record.Key.MetaId));

        // An asserted user from a log is not proven here, and the site can assert itself.
        if (deletion is { User.Length: > 0 } && Principal.HasOperators(_context.ProfileOf(record.Key))) deletion = null;
        var reply = deletion is null ? default : await ReadAsync(deletion);

        // The deleting user's token may expire before the replica is gone, and a role may lack the read. The site then reads itself.
        if (deletion is null || (reply.Response is { Status: 401 or 403 } && !deletion.IsSiteOperation))
            reply = await ReadAsync(_instance.Operations.Read(Principal.OperatorOf(record, _context.ProfileOf(record.Key)), record));
        if (reply.Response is not { Status: 200 } item) return reply.Response?.Status is 404 or 410;

        var identity = ResourceIdentity.Of(_context.ResourceOf(record), item.Body.Span);
        return _context.Digests.AreSame(record.Identities.GetValueOrDefault(_context.Site, ""), identity) == false;

        Task<ServiceReply> ReadAsync(DecodedOperation onBehalfOf) =>
            _instance.Reader.GetAsync(onBehalfOf, path, ReadOptions.WithFallback | ReadOptions.Outline, _context.Closing);
    }
}
