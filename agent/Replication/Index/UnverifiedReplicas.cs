using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>Why a replica here may not be what the group takes it for. The table stores the numbers.</summary>
[Flags]
internal enum Suspicion : byte
{
    /// <summary>Nothing is known to be lost, but this site cannot show that it has executed everything.</summary>
    None = 0,

    /// <summary>The replica may lack a change: the site's data are older than it, or the site was removed when it came.</summary>
    Changed = 1,

    /// <summary>The change was below the item, or was an action, so the representation need not show it.</summary>
    Unseen = 2,

    /// <summary>The replica was created after the state that the site's data have, or the service has given its id again.</summary>
    Created = 4,

    /// <summary>The replica was deleted after the state that the site's data have.</summary>
    Deleted = 8,

    /// <summary>The replica was made with other data of this site, which are lost.</summary>
    Inherited = 16,

    /// <summary>The replica was changed here alone, while this site allowed none of the others. They may lack that.</summary>
    ChangedAlone = 32,

    /// <summary>The operator has made the replica this site's own, while the group could not be told.</summary>
    Released = 64,

    /// <summary>The replica is missing, and this site has dropped it from its index while the group could not be told.</summary>
    Untold = 128,
}

/// <summary>A replica of this site that has to be verified.</summary>
/// <param name="Key">The replicant.</param>
/// <param name="Group">The group whose log has raised the suspicion.</param>
/// <param name="Resource">The replicant's kind.</param>
/// <param name="LocalId">The id of a replica that was deleted, whose record is gone; else empty.</param>
/// <param name="Suspicion">What may be wrong.</param>
internal sealed record UnverifiedReplica(ReplicantKey Key, GroupId Group, string Resource, string LocalId, Suspicion Suspicion)
{
    /// <summary>Whether a particular operation is known that the replica may lack.</summary>
    public bool HasLapsed => (Suspicion & ~(Suspicion.Inherited | Suspicion.ChangedAlone | Suspicion.Untold)) != Suspicion.None;
}

/// <summary>The replicas here that the log takes for complete, while this site's data do not show that.</summary>
/// <remarks>
/// The table stores them, since the log raises a suspicion only once. Operations wait for a replica that has lapsed until it was looked
/// at: a service that was put back to a backup may have given its id to another resource.
/// </remarks>
internal sealed class UnverifiedReplicas
{
    private const byte Version = 1;

    private readonly IReplicantTable _table;
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicantKey, (UnverifiedReplica Replica, TaskCompletionSource Looked)> _all = [];
    private volatile int _count;
    private int _added;
    private int _removed;

    public UnverifiedReplicas(IReplicantTable table)
    {
        _table = table;
        if (!table.MayHold(Prefix)) return;
        table.Visit(Prefix, (_, value) =>
        {
            if (Decode(value.ToArray()) is { } replica) _all[replica.Key] = (replica, NewSignal());
            return true;
        });
        _count = _added = _all.Count;
    }

    /// <summary>Grows with each suspicion that is raised or ends.</summary>
    public int Changes => Volatile.Read(ref _added) + Volatile.Read(ref _removed);

    // As a key of its own, it says that there may be others. That spares a start the scan.
    private static ReadOnlySpan<byte> Prefix => "Q"u8;

    public UnverifiedReplica[] All()
    {
        if (_count == 0) return [];
        lock (_gate) return [.. _all.Values.Select(static one => one.Replica)];
    }

    public UnverifiedReplica? Find(ReplicantKey key)
    {
        if (_count == 0) return null;
        lock (_gate) return _all.GetValueOrDefault(key).Replica;
    }

    /// <summary>Adds a suspicion to those that there are of a replica.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Add(UnverifiedReplica replica)
    {
        lock (_gate)
        {
            var (known, looked) = _all.GetValueOrDefault(replica.Key);
            if (known is not null)
            {
                var localId = known.LocalId.Length > 0 ? known.LocalId : replica.LocalId;
                replica = replica with { LocalId = localId, Suspicion = known.Suspicion | replica.Suspicion };
            }

            if (_all.Count == 0) _table.Put(Prefix, [0]);
            _table.Put(KeyOf(replica.Key), Encode(replica).Span);
            _all[replica.Key] = (replica, looked is { Task.IsCompleted: false } ? looked : NewSignal());
            (_count, _added) = (_all.Count, _added + 1);
        }
    }

    /// <summary>Completes when operations on a replicant may be executed here.</summary>
    public Task ObservedAsync(ReplicantKey key)
    {
        if (_count == 0) return Task.CompletedTask;
        lock (_gate) return _all.TryGetValue(key, out var one) && one.Replica.HasLapsed ? one.Looked.Task : Task.CompletedTask;
    }

    /// <summary>Lets operations go on, although the replica stays unverified.</summary>
    public void NoteObserved(UnverifiedReplica replica)
    {
        lock (_gate)
        {
            if (_all.TryGetValue(replica.Key, out var one) && ReferenceEquals(one.Replica, replica)) one.Looked.TrySetResult();
        }
    }

    /// <summary>Ends a suspicion, unless another one has come since.</summary>
    /// <returns>Whether the replica is verified now.</returns>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public bool Remove(UnverifiedReplica replica)
    {
        lock (_gate)
        {
            if (!_all.TryGetValue(replica.Key, out var one) || !ReferenceEquals(one.Replica, replica)) return one.Replica is null;
            _table.Remove(KeyOf(replica.Key));
            _all.Remove(replica.Key);
            (_count, _removed) = (_all.Count, _removed + 1);
            one.Looked.TrySetResult();
            if (_all.Count == 0) _table.Remove(Prefix);
            return true;
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static byte[] KeyOf(ReplicantKey key) => IndexKeys.Hashed('Q', key);

    private static ReadOnlyMemory<byte> Encode(UnverifiedReplica replica) => new EntryWriter()
        .Byte(Version).Text(replica.Key.Service).Text(replica.Key.Collection).Text(replica.Key.MetaId)
        .Id(new OperationId(replica.Group.Value)).Text(replica.Resource).Text(replica.LocalId).Byte((byte)replica.Suspicion).Written;

    private static UnverifiedReplica? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Version) return null;
        var key = new ReplicantKey(
            reader.Text(Bounds.ServiceNameLengthMax), reader.Text(Bounds.TargetSizeMax), reader.Text(Bounds.LocalIdSizeMax));
        var (group, resource) = (new GroupId(reader.Id().Value), reader.Text(Bounds.TargetSizeMax));
        var replica = new UnverifiedReplica(key, group, resource, reader.Text(Bounds.LocalIdSizeMax), (Suspicion)reader.Byte());
        return reader.IsWhole ? replica : null;
    }
}
