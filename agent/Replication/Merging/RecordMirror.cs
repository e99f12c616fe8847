using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Keeps the site's other stores in step with a group's records: the index, the large bodies, and the journal.</summary>
internal sealed class RecordMirror
{
    private readonly ProtocolParts _parts;
    private readonly RecordStore _store;
    private readonly HashSet<ReplicantKey> _stale = [];
    private List<Operation> _released = [];

    // The replicants that the index may lack, with their ids here.
    private readonly Dictionary<ReplicantKey, string> _expected = [];

    public RecordMirror(ProtocolParts parts, RecordStore store)
    {
        (_parts, _store) = (parts, store);
        store.FactChanged += (slot, former, now) =>
        {
            if ((former ?? now) is Replica or Change { Kind: <= ChangeKind.Copy } && (former is null || now is null)) _stale.Add(slot.Key);
            if (now is SiteProgress { Unapplied.IsEmpty: false }) _stale.Add(slot.Key);
            if (ReferenceEquals(former?.Request, now?.Request)) return;

            if (now?.Request is { } added) parts.Blobs.Retain(added.BodyHash);
            if (former?.Request is { } removed) Release(removed);
        };
    }

    /// <summary>Whether the table has refused a replicant.</summary>
    public bool IsBehind => _store.Read(() => _stale.Count > 0);

    /// <summary>Expects what a client's create may make: the service can show it to others long before its response arrives.</summary>
    public void ExpectCreate(Operation create) =>
        _store.Transact(() => _parts.Index.Expected.Expect(_store.Id, create.Replicant, _expected[create.Replicant] = "", create.Id));

    /// <summary>Whether the outcome of an expected create is still unknown.</summary>
    public bool IsCreating(OperationId create) =>
        _store.Read(() => _expected.Keys.Any(key => _store.Find(key)?.Intent?.Request.Id == create));

    /// <summary>Lets go of a request's large body at the next tick. The caller holds the group's lock.</summary>
    public void Release(Operation request)
    {
        if (!request.BodyHash.IsEmpty) _released.Add(request);
    }

    /// <summary>Has every replicant given to the index again. The caller holds the group's lock.</summary>
    public void Invalidate() => _stale.UnionWith(_store.Slots.Select(static slot => slot.Key));

    /// <summary>Gives the index a replicant as it is now. The caller holds the group's lock.</summary>
    public void Update(ReplicantKey key)
    {
        using var loan = _store.Shelf.Borrow(_store.Find(key));
        Write(key);

        // A request for a replicant that the index lacks would change this site's replica alone.
        var (slot, isExpected) = (_store.Find(key), _expected.TryGetValue(key, out var localId));
        var create = slot?.Intent?.Request is { Kind: OperationKind.Create } request ? request : null;
        var isUnsettled = (create is not null && (isExpected || !_store.Turns.IsTaken(key)))
            || (slot?.Begun is { } begun && slot.Record.Find(begun.Dot) is null);
        if (isUnsettled || _stale.Contains(key))
        {
            if (localId is null or "") localId = slot?.Record.ReplicaOf(_store.Site)?.Replicant.LocalIds.GetValueOrDefault(_store.Site);
            _parts.Index.Expected.Expect(_store.Id, key, _expected[key] = localId ?? "", create?.Id);
        }
        else if (_expected.Remove(key))
        {
            _parts.Index.Expected.Forget(key, localId!);
        }
    }

    private void Write(ReplicantKey key)
    {
        if (!_stale.Contains(key)) return;

        try
        {
            _parts.Index.Mirror(_store.Id, key, _store.Find(key) is { } slot ? _store.ReplicantOf(slot) : null);
            _stale.Remove(key);
        }
        catch (TableException)
        {
            // It is tried again at each tick.
        }
    }

    /// <summary>Makes the records durable, and then lets go of what they no longer need.</summary>
    /// <exception cref="IOException">The log cannot be written.</exception>
    public async Task TickAsync(MergeBacklog backlog)
    {
        List<Operation> released;
        List<OperationId> noted;
        lock (_store.Gate)
        {
            if (_store.LongTransaction is not null) return;

            foreach (var key in _stale.ToList()) Update(key);
            (released, _released, noted) = (_released, [], _parts.Journal.NotedOf(_store.Id));
            foreach (var slot in noted.Count > 0 ? _store.Slots : [])
            {
                if (slot.Intent is { } intent) noted.Remove(intent.Request.Id);
                if (slot.Begun is { } begun) noted.Remove(begun.Id);
            }

            noted.RemoveAll(id => (backlog.Locate(id) ?? backlog.Locate(Journal.RefusalIdOf(id))) is var (slot, change)
                && !slot.Record.ProgressOf(_store.Site).IsPast(change));
        }

        await _store.SyncAsync();
        foreach (var request in released) _parts.Blobs.Release(request.BodyHash);
        if (noted.Count > 0) _parts.Journal.Forget(noted);
    }
}
