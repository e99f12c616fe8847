using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Records anew those identities of this site's replicas that are in clear, or whose <see cref="IdentityDigests"/> have a lost key.
/// </summary>
/// <remarks>The other sites cannot make the digest, and hear of it as of a person's confirmation.</remarks>
internal sealed class IdentityRenewal
{
    /// <summary>Most replicas that are begun in one heartbeat.</summary>
    private const int TickMax = 64;

    private static readonly Backoff Pauses = new(1_000, 300_000);

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly LocalInstance _instance;
    private readonly ReplicaProbe _probe;
    private readonly WorkQueue<ReplicantKey> _due;
    private bool _isScanned;

    public IdentityRenewal(
        ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance, ReplicaProbe probe)
    {
        (_context, _groups, _index, _instance, _probe) = (context, groups, index, instance, probe);
        _due = context.NewQueue<ReplicantKey>(RenewAsync, Pauses);
        var kinds = context.Profiles.ServiceNames.Add("*").SelectMany(service => context.Profiles.For(service).Resources.Values);
        _isScanned = !kinds.Any(IdentityDigests.MayApply);
        if (!_isScanned) index.Store.Writing += Note;
    }

    private string Site => _context.Site;

    public void Tick()
    {
        if (!_isScanned)
        {
            _isScanned = true;
            _index.Visit(record =>
            {
                Note(record);
                return true;
            });
            _index.Kept.Rewrite(record => ExposedIn(record).Any()
                ? record with { Identities = record.Identities.Clear().Add(Site, Concealed(record)) }
                : null);
        }

        _due.Tick(TickMax);
    }

    private void Note(ReplicantRecord record)
    {
        if (IsLost(record) || ExposedIn(record).Any()) _due.Add(record.Key);
    }

    private async Task<WorkResult> RenewAsync(ReplicantKey key)
    {
        if (_index.Find(key) is not { IsTerminating: false } record) return WorkResult.Done;
        var group = _groups.Find(record.Group);
        if (group is null ? record.Operator != Operation.OfFleet : !group.IsReady) return WorkResult.Retry;
        if (record.IsProvisionalAt(Site) || group?.BacklogOf(key).HasLeft == true) return WorkResult.Retry;
        if (IsLost(record)) return group is null ? WorkResult.Done : await RecoverAsync(group, record);
        return await ConcealAsync(group, record);
    }

    private async Task<WorkResult> ConcealAsync(ISiteGroup? group, ReplicantRecord record)
    {
        // A site without a replica, or outside the group, will not replace its own.
        string[] left = [.. ExposedIn(record).Where(site => !record.LocalIds.ContainsKey(site)
            || (site != Site && group?.RemainingSites.Contains(site) != true))];
        if (left.Length > 0) _index.ForgetIdentities(record, left);
        var exposed = ExposedIn(record).Except(left).ToList();
        if (!exposed.Contains(Site)) return exposed.Count > 0 ? WorkResult.Retry : WorkResult.Done;
        return group is null || (IsHeardByAll(group) && group.BacklogOf(record.Key).IsSettled)
            ? await RecordAsync(group, record, Concealed(record))
            : WorkResult.Retry;
    }

    // A site that passes the entry over would keep the value after its upgrade. A witness has no records, and only has to read the entry.
    private static bool IsHeardByAll(ISiteGroup group) =>
        !group.MembersLacking(PeerFeature.Digests).Any(group.Sites.Contains) && group.MembersLacking(PeerFeature.Waits).Length == 0;

    // What was handed on is equal in all replicas, so another site can vouch for this one. Of any other kind only a person can.
    private async Task<WorkResult> RecoverAsync(ISiteGroup group, ReplicantRecord record)
    {
        if (_context.ResourceOf(record) is not { HandedOn.IsEmpty: false } kind) return WorkResult.Done;
        var reader = _instance.Operations.Read(Principal.OperatorOf(record, _context.ProfileOf(record.Key)), record);
        var query = new ContentQuery(reader, record.LocalIds[Site]) { OfUser = _instance.Contents.UserQuery(kind, record) };
        var own = await _instance.Contents.ReadAsync(query, _context.Closing);
        if (own.IsGone || own.IsOtherThan(record, _context)) return WorkResult.Done;
        if (own.Content is not { } content) return WorkResult.Retry;
        if (!IdentityDigests.AreIn(own.Identity) || JsonTree.Only(content.Item, kind.HandedOn) is not { Count: > 0 } values)
            return WorkResult.Done;

        var described = (reader with { Replicant = own.Key }).WithBody(JsonTree.BytesOf(values));
        var holders = group.RemainingSites.Where(site => site != Site && record.LocalIds.ContainsKey(site));
        var seen = await _probe.ObserveAsync(described, Comparison.GivenFields, [.. holders], isPatient: true);
        return seen.Any(static one => one is { Condition: ReplicaCondition.Same, IsReplica: true })
            ? await RecordAsync(group, record, ResourceIdentity.WithMarkOf(record.Identities[Site], own.Identity))
            : WorkResult.Retry;
    }

    private async Task<WorkResult> RecordAsync(ISiteGroup? group, ReplicantRecord record, string identity)
    {
        if (!IsUnchanged()) return WorkResult.Retry;
        if (group is not null) await group.ConfirmAsync(record.Key, identity, isShared: true, _context.Closing);
        lock (_index.Store.Gate)
        {
            if (IsUnchanged()) _index.RememberIdentity(record.Group, record.Key, record.CreatedBy, identity);
        }

        // Other sites' identities may be left.
        return WorkResult.Retry;

        bool IsUnchanged() => _index.Find(record.Group, record.Key) is { } now && now.CreatedBy == record.CreatedBy
            && now.Identities.GetValueOrDefault(Site) == record.Identities[Site];
    }

    private string Concealed(ReplicantRecord record) =>
        _context.Digests.Conceal(_context.ResourceOf(record), record.Identities.GetValueOrDefault(Site, ""));

    private bool IsLost(ReplicantRecord record) => record.HasLostIdentity(_context);

    private IEnumerable<string> ExposedIn(ReplicantRecord record) =>
        record.Identities.Where(one => IdentityDigests.IsExposed(_context.ResourceOf(record), one.Value)).Select(static one => one.Key);
}
