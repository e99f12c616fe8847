using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>A replicant that a path may name once the index has recovered.</summary>
/// <param name="Group">The group whose log has the replicant.</param>
/// <param name="HasAnotherId">Whether this site's service knows the replica by another id than the path has.</param>
/// <param name="Undecided">The create whose decision tells whether it is a replicant; null when the recovery tells.</param>
internal sealed record Expectation(GroupId Group, bool HasAnotherId, OperationId? Undecided)
{
    /// <summary>Whether that create is decided, and only this site's result is not recorded yet.</summary>
    public bool IsFollowed { get; init; }
}

/// <summary>The paths of replicants that the table may still lack after a start, since it is only as new as its last checkpoint.</summary>
/// <remarks>
/// While committed entries are replayed, every item of a kind that may be shared is expected. After that, only the replicants in the
/// rest of the logs are, until a quorum has said how far those are committed. At any time, what this site has just created is expected
/// until its group has recorded that.
/// </remarks>
internal sealed class ExpectedReplicants(ProfileSet profiles)
{
    private ImmutableDictionary<string, Expectation> _expected = ImmutableDictionary.Create<string, Expectation>(StringComparer.Ordinal);
    private volatile bool _isReplaying;

    /// <summary>Whether entries that were committed before the start are still being applied.</summary>
    public bool IsReplaying
    {
        get => _isReplaying;
        set => _isReplaying = value;
    }

    /// <summary>Whether the table has everything that it had before the start.</summary>
    public bool IsRecovered => !_isReplaying && Volatile.Read(ref _expected).IsEmpty;

    /// <summary>Whether the table may lack replicants from before the start. Undecided creates do not count.</summary>
    public bool IsRecovering => _isReplaying || Volatile.Read(ref _expected).Values.Any(static one => one.Undecided is null);

    /// <summary>Expects a replicant by its meta-id and by its replica's id here, which is empty when it is not known.</summary>
    public void Expect(GroupId group, ReplicantKey key, string localId, OperationId? undecided = null)
    {
        var byMetaId = new Expectation(group, HasAnotherId: localId.Length > 0 && localId != key.MetaId, undecided);
        ImmutableInterlocked.AddOrUpdate(ref _expected, NameOf(key, key.MetaId), byMetaId, (_, known) =>
            localId.Length > 0 ? byMetaId : known with { Group = group, Undecided = undecided ?? known.Undecided });
        if (!byMetaId.HasAnotherId) return;
        var byLocalId = new Expectation(group, HasAnotherId: false, undecided);
        ImmutableInterlocked.Update(ref _expected, expected => expected.SetItem(NameOf(key, localId), byLocalId));
    }

    /// <summary>Expects the replica that this site has made after another site's decision, under an id that is not the meta-id.</summary>
    public void ExpectFollowed(GroupId group, ReplicantKey key, string localId, OperationId create)
    {
        var byLocalId = new Expectation(group, HasAnotherId: false, create) { IsFollowed = true };
        ImmutableInterlocked.Update(ref _expected, expected => expected
            .SetItem(NameOf(key, localId), byLocalId).SetItem(NameOf(key, key.MetaId), byLocalId with { HasAnotherId = true }));
    }

    /// <summary>Ends a group's recovery: its replicants are in the table, or will not come. Undecided creates stay expected.</summary>
    public void Forget(GroupId group) => ImmutableInterlocked.Update(ref _expected, expected => expected.RemoveRange(
        expected.Where(pair => pair.Value.Group == group && pair.Value.Undecided is null).Select(pair => pair.Key)));

    /// <summary>Ends the expectation of one replicant.</summary>
    public void Forget(ReplicantKey key, string localId) =>
        ImmutableInterlocked.Update(ref _expected, expected => expected.Remove(NameOf(key, key.MetaId)).Remove(NameOf(key, localId)));

    /// <summary>The replicant that is expected at an item's path; null for none.</summary>
    public Expectation? At(string service, ReadOnlySpan<byte> item) =>
        Volatile.Read(ref _expected).GetValueOrDefault(NameOf(service, item));

    /// <summary>Whether an item's path may name a replicant that the table still lacks.</summary>
    public bool MayBeAt(string service, ReadOnlySpan<byte> item) =>
        (_isReplaying && profiles.For(service).Paths.Match(item).Resource is { Visibility: Visibility.Global })
        || Volatile.Read(ref _expected).ContainsKey(NameOf(service, item));

    private static string NameOf(ReplicantKey key, string id) => NameOf(key.Service, IndexKeys.ItemPath(key, id));

    private static string NameOf(string service, ReadOnlySpan<byte> item) => $"{service}\0{Encoding.Latin1.GetString(item)}";
}
