using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>The conflicts of a group. A record's are found anew when they are asked for after a change, and each is logged once.</summary>
internal sealed class ConflictBook
{
    private readonly ReplicationContext _context;
    private readonly RecordStore _store;
    private readonly Dictionary<ReplicantKey, List<Conflict>> _known = [];
    private readonly HashSet<ReplicantKey> _changed = [];

    public ConflictBook(ReplicationContext context, RecordStore store)
    {
        (_context, _store) = (context, store);
        store.FactChanged += (slot, former, now) =>
        {
            if ((former ?? now) is not (SiteProgress or Change { Kind: ChangeKind.Action }) || slot.Record.Base is null)
                _changed.Add(slot.Key);
        };
    }

    public List<Conflict> All => _store.Read(() =>
    {
        Refresh();
        return _known.Values.SelectMany(static conflicts => conflicts).ToList();
    });

    /// <param name="isLogged">Whether those that are found are news. After a start they are not.</param>
    public void Refresh(bool isLogged = true)
    {
        lock (_store.Gate)
        {
            foreach (var key in _changed.ToList()) Of(key, isLogged);
        }
    }

    public List<Conflict> Of(ReplicantKey key, bool isLogged = true)
    {
        lock (_store.Gate)
        {
            var former = _known.GetValueOrDefault(key) ?? [];
            if (!_changed.Remove(key)) return former;

            using var loan = _store.Shelf.Borrow(_store.Find(key));
            var found = _store.Find(key) is { } slot ? Conflict.In(slot.Record) : [];
            if (found.Count > 0 && _context.ProfileOf(key).Rules.Resources.AdviseOnConflict(key.ItemPath()) is { } advice)
                found = found.ConvertAll(conflict => conflict with { Advice = advice });
            if (found.Count == 0) _known.Remove(key);
            else _known[key] = found;

            foreach (var conflict in isLogged ? found.ExceptBy(former.Select(static one => one.Id), static one => one.Id) : [])
                _context.Events.Publish(new ConflictFound(key, conflict.Id, conflict.Summary));
            return found;
        }
    }

    /// <summary>Ends a conflict at all sites.</summary>
    public void Dismiss(Conflict conflict) => _store.Edit(conflict.Key, edit => conflict.Sources.ForEach(edit.Remove));
}
