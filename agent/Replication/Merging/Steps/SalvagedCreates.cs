using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>A change of this site that was read behind the damage of the log.</summary>
internal sealed record SalvagedChange(GroupId Group, ReplicantKey Key, Change Change);

/// <summary>Records anew the replicants that this site has created behind the damage of its log, and that no other site has got.</summary>
/// <remarks>
/// Their deltas cannot be replayed: the version vector would then cover the lost ones too, and a site that has those would drop them. Nor
/// can they be recorded anew at once, since they might then be there twice. So they wait in the log until all sites are heard. A replicant
/// that still has a record needs none of this, since its replica is verified.
/// </remarks>
internal sealed class SalvagedCreates(StepParts parts, EffectRecorder recorder)
{
    private readonly RecordStore _store = parts.Store;
    private List<SalvagedChange> _waiting = [];

    /// <summary>Takes the group's salvaged changes, before its start. Those that an intent stands for are settled by a read.</summary>
    public void Keep(IEnumerable<SalvagedChange> salvaged)
    {
        var intents = _store.Slots.Select(static slot => slot.Intent?.Request.Id).ToHashSet();
        _waiting = [.. salvaged.Where(one => !intents.Contains(one.Change.Id)).OrderBy(static one => one.Change.Dot.Number)];
        _store.SaveSalvaged([.. _waiting.Select(static one => new Delta(one.Key, [one.Change], []))]);
        foreach (var one in _waiting) parts.Shared.Blobs.Retain(one.Change.Request?.BodyHash ?? default);
    }

    public void Tick() => _store.Transact(() =>
    {
        if (_waiting.Count == 0 || !_store.HasHeardAll) return;

        (var all, _waiting) = (_waiting, []);
        _store.SaveSalvaged([]);
        var created = new HashSet<ReplicantKey>();
        var ofKey = all.ToLookup(static one => one.Key, static one => one.Change);
        foreach (var (_, key, change) in all)
        {
            var anew = change with { Creates = [] };
            if (change.Kind == ChangeKind.Create && IsNowhere(key, change) && !ofKey[key].Any(later => Ends(later, change)))
            {
                _store.Edit(key, edit => recorder.Create(edit, anew));
                created.Add(key);
            }
            else if (change.Kind is ChangeKind.Values or ChangeKind.Action && created.Contains(key))
            {
                _store.Edit(key, edit => edit.Make(anew));
            }

            parts.Shared.Blobs.Release(change.Request?.BodyHash ?? default);
        }

        // A client may have changed the resource while it was no replicant.
        foreach (var key in created) _store.Edit(key, static edit => edit.Mark(Deviation.Unverified));
    });

    private static bool Ends(Change later, Change create) => later.Kind == ChangeKind.Deletion && create.Dot.IsBefore(later.Dot);

    private bool IsNowhere(ReplicantKey key, Change create) =>
        !_store.Seen.Covers(create.Dot) && (_store.Find(key) is not { } slot || _store.IsUnused(slot))
        && (parts.Shared.Index.Find(key)?.Group ?? _store.Id) == _store.Id;
}
