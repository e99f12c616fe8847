using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>A replicant that a path may name in a moment.</summary>
/// <param name="Group">Its group.</param>
/// <param name="HasAnotherId">Whether the service here knows it by another id than the path has.</param>
internal sealed record Expectation(GroupId Group, bool HasAnotherId);

/// <summary>Paths by which the table may know replicants in a moment, after a start; each with its group.</summary>
/// <param name="profiles">What is known of the services.</param>
internal sealed class ExpectedReplicants(ProfileSet profiles)
{
    private ImmutableDictionary<string, Expectation> _expected = ImmutableDictionary<string, Expectation>.Empty.WithComparers(StringComparer.Ordinal);
    private volatile bool _isReplaying;

    /// <summary>Whether what was committed before the start is still being applied: any path of a kind that may be shared may name a replicant.</summary>
    public bool IsReplaying
    {
        get => _isReplaying;
        set => _isReplaying = value;
    }

    /// <summary>Whether the table knows all that it knew before the start.</summary>
    public bool IsRecovered => !_isReplaying && Volatile.Read(ref _expected).IsEmpty;

    /// <summary>A replicant may be taken in soon.</summary>
    /// <param name="group">Its group.</param>
    /// <param name="key">Its name.</param>
    /// <param name="localId">Its replica's id here; empty when that is not known.</param>
    public void Expect(GroupId group, ReplicantKey key, string localId)
    {
        var byMetaId = new Expectation(group, HasAnotherId: localId.Length > 0 && localId != key.MetaId);
        ImmutableInterlocked.AddOrUpdate(ref _expected, Name(key.Service, IndexKeys.ItemPath(key, key.MetaId)), byMetaId, (_, before) => localId.Length > 0 ? byMetaId : before with { Group = group });
        if (byMetaId.HasAnotherId) ImmutableInterlocked.Update(ref _expected, expected => expected.SetItem(Name(key.Service, IndexKeys.ItemPath(key, localId)), new Expectation(group, HasAnotherId: false)));
    }

    /// <summary>What was expected of a group is in the table, or will not come.</summary>
    public void ExpectNoMore(GroupId group) =>
        ImmutableInterlocked.Update(ref _expected, expected => expected.RemoveRange(expected.Where(one => one.Value.Group == group).Select(one => one.Key)));

    /// <summary>What is expected at an item's path; null for nothing.</summary>
    public Expectation? At(string service, ReadOnlySpan<byte> item) => Volatile.Read(ref _expected).GetValueOrDefault(Name(service, item));

    /// <summary>Whether a replicant may be at an item's path of which the table does not know yet.</summary>
    public bool MayBeAt(string service, ReadOnlySpan<byte> item) =>
        (_isReplaying && profiles.For(service).Paths.Match(item).Resource is { Visibility: Visibility.Global })
        || Volatile.Read(ref _expected).ContainsKey(Name(service, item));

    private static string Name(string service, ReadOnlySpan<byte> item) => $"{service}\0{Encoding.Latin1.GetString(item)}";
}
