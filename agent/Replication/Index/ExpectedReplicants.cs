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
    private readonly Dictionary<string, Expectation> _expected = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private volatile bool _isReplaying;
    private volatile bool _hasAny;

    /// <summary>Whether entries that were committed before the start are still being applied.</summary>
    public bool IsReplaying
    {
        get => _isReplaying;
        set => _isReplaying = value;
    }

    /// <summary>Whether the table has everything that it had before the start.</summary>
    public bool IsRecovered => !_isReplaying && !_hasAny;

    /// <summary>Whether the table may lack replicants from before the start. Undecided creates do not count.</summary>
    public bool IsRecovering
    {
        get
        {
            lock (_gate) return _isReplaying || (_hasAny && _expected.Values.Any(static one => one.Undecided is null));
        }
    }

    /// <summary>Expects a replicant by its meta-id and by its replica's id here, which is empty when it is not known.</summary>
    public void Expect(GroupId group, ReplicantKey key, string localId, OperationId? undecided = null)
    {
        var byMetaId = new Expectation(group, HasAnotherId: localId.Length > 0 && localId != key.MetaId, undecided);
        var name = NameOf(key, key.MetaId);
        lock (_gate)
        {
            _expected[name] = localId.Length == 0 && _expected.TryGetValue(name, out var known)
                ? known with { Group = group, Undecided = undecided ?? known.Undecided }
                : byMetaId;
            if (byMetaId.HasAnotherId) _expected[NameOf(key, localId)] = new(group, HasAnotherId: false, undecided);
            _hasAny = true;
        }
    }

    /// <summary>Expects the replica that this site has made after another site's decision, under an id that is not the meta-id.</summary>
    public void ExpectFollowed(GroupId group, ReplicantKey key, string localId, OperationId create)
    {
        var byLocalId = new Expectation(group, HasAnotherId: false, create) { IsFollowed = true };
        lock (_gate)
        {
            _expected[NameOf(key, localId)] = byLocalId;
            (_expected[NameOf(key, key.MetaId)], _hasAny) = (byLocalId with { HasAnotherId = true }, true);
        }
    }

    /// <summary>Ends a group's recovery: its replicants are in the table, or will not come. Undecided creates stay expected.</summary>
    public void Forget(GroupId group)
    {
        lock (_gate)
        {
            foreach (var (name, one) in _expected)
            {
                if (one.Group == group && one.Undecided is null) _expected.Remove(name);
            }

            _hasAny = _expected.Count > 0;
        }
    }

    /// <summary>Ends the expectation of one replicant.</summary>
    public void Forget(ReplicantKey key, string localId)
    {
        lock (_gate)
        {
            if (!_hasAny) return;
            _expected.Remove(NameOf(key, key.MetaId));
            if (localId != key.MetaId) _expected.Remove(NameOf(key, localId));
            _hasAny = _expected.Count > 0;
        }
    }

    /// <summary>The replicant that is expected at an item's path; null for none.</summary>
    public Expectation? At(string service, ReadOnlySpan<byte> item)
    {
        if (!_hasAny) return null;
        var name = NameOf(service, item);
        lock (_gate) return _expected.GetValueOrDefault(name);
    }

    /// <summary>Whether an item's path may name a replicant that the table still lacks.</summary>
    public bool MayBeAt(string service, ReadOnlySpan<byte> item) =>
        (_isReplaying && profiles.For(service).Paths.Match(item).Resource is { Visibility: Visibility.Global })
        || At(service, item) is not null;

    private static string NameOf(ReplicantKey key, string id) => NameOf(key.Service, IndexKeys.ItemPath(key, id));

    private static string NameOf(string service, ReadOnlySpan<byte> item)
    {
        Span<char> path = item.Length <= 256 ? stackalloc char[item.Length] : new char[item.Length];
        Encoding.Latin1.GetChars(item, path);
        return string.Concat(service, "\0", path);
    }
}
