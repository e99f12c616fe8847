using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.State;
using Cheops.Agent.Translation;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication;

/// <summary>
/// The replicants that this site knows: what a path means here, and what becomes of replicants as the entries of their groups are applied. Their
/// records, and what finds them, are kept by <see cref="ReplicantNames"/>. The type is long because each change of a record must be as good as
/// once whatever other changes were applied before it, in any group: they have to be read together.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="profiles">What is known of the services.</param>
/// <param name="table">The table.</param>
/// <param name="sitesOf">The sites of a group.</param>
internal sealed partial class ResourceIndex(string site, ProfileSet profiles, IReplicantTable table, Func<GroupId, ImmutableArray<string>> sitesOf) : IReplicantIndex
{
    private const int KeyOnStackMax = 512;

    private readonly GroupNotes _notes = new(table);

    /// <summary>The records, and by what each is found.</summary>
    public ReplicantNames Names { get; } = new(site, profiles, table);

    /// <summary>Whether there may be any.</summary>
    public bool Any => table.Count > 0;

    /// <summary>What the table may know in a moment, after a start.</summary>
    public ExpectedReplicants Expected { get; } = new(profiles);

    // ---- look-ups ---------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public bool MayName(string service, ReadOnlySpan<byte> path)
    {
        var isRecovered = Expected.IsRecovered;
        if (table.Count == 0 && isRecovered) return false;
        Span<byte> buffer = stackalloc byte[KeyOnStackMax];
        var item = ItemOf(service, Normalized(path, buffer));
        if (item.IsEmpty) return false;
        if (!isRecovered && Expected.MayBeAt(service, item)) return true;
        return Names.MayBeAt(service, item);
    }

    /// <inheritdoc/>
    public Replicant? Find(string service, ReadOnlySpan<byte> path)
    {
        Span<byte> buffer = stackalloc byte[KeyOnStackMax];
        var item = ItemOf(service, Normalized(path, buffer));
        if (item.IsEmpty || Names.AtItem(service, item) is not { } record || !IsNamedHere(ref record)) return null;
        return new Replicant(record.Key.MetaId, (ReplicationOperator)record.Operator, sitesOf(record.Group), record);
    }

    /// <summary>The replicant that a path names by its meta-id; null when there is none: a local id is known at its site alone.</summary>
    public ReplicantRecord? FindByMetaId(string service, ReadOnlySpan<byte> path)
    {
        var item = ItemOf(service, Normalized(path, stackalloc byte[KeyOnStackMax]));
        return !item.IsEmpty && Names.AtItemByMetaId(service, item) is { } record && IsNamedHere(ref record) && item.SequenceEqual(IndexKeys.ItemPath(record.Key, record.Key.MetaId)) ? record : null;
    }

    private static ReadOnlySpan<byte> Normalized(ReadOnlySpan<byte> path, Span<byte> buffer)
    {
        if (PathNormalizer.IsPlain(path)) return path;
        var size = PathNormalizer.SizeMax(path.Length);
        return PathNormalizer.Normalize(path, size <= buffer.Length ? buffer : new byte[size]);
    }

    // The path up to the item's id, without what follows below it.
    private ReadOnlySpan<byte> ItemOf(string service, ReadOnlySpan<byte> path)
    {
        var match = profiles.For(service).Paths.Match(path);
        return match.Kind switch
        {
            PathKind.Item or PathKind.Convention => path.Length > 1 && path[^1] == '/' ? path[..^1] : path,
            PathKind.Action => path[..(path.Length - match.Action.Length - (path[^1] == '/' && match.Action[^1] != '/' ? 1 : 0))],
            _ => default,
        };
    }

    /// <summary>The replicant of that name in a group; null when it is not known.</summary>
    public ReplicantRecord? Find(GroupId group, ReplicantKey key) => Names.Find(group, key);

    /// <summary>Visits all replicants until the visitor says false.</summary>
    public void Visit(Func<ReplicantRecord, bool> visitor) => Names.Visit(visitor);

    /// <summary>The path by which an item or a collection is known whatever its version; its own where it has no other.</summary>
    /// <param name="service">The service.</param>
    /// <param name="path">The path as it came.</param>
    public string AddressOf(string service, ReadOnlySpan<byte> path)
    {
        var normalized = Normalized(path, stackalloc byte[KeyOnStackMax]);
        return Encoding.UTF8.GetString(Names.CommonPathOf(service, normalized) ?? normalized).TrimEnd('/');
    }

    /// <summary>The replicants in a collection, in the order of their names. Looks at all that there are: for what is rarely asked.</summary>
    /// <param name="service">The service.</param>
    /// <param name="path">The collection's path as it came.</param>
    public ImmutableArray<Replicant> In(string service, ReadOnlySpan<byte> path)
    {
        var collection = AddressOf(service, path);
        var found = new List<ReplicantRecord>();
        Visit(record =>
        {
            if (record.Key.Service == service && AddressOf(service, Encoding.UTF8.GetBytes(record.Key.Collection)) == collection && IsNamedHere(ref record)) found.Add(record);
            return true;
        });
        return [.. found.OrderBy(record => record.Key.MetaId, StringComparer.Ordinal).Select(record => new Replicant(record.Key.MetaId, (ReplicationOperator)record.Operator, sitesOf(record.Group), record))];
    }

    /// <summary>What is expected at a path; null for nothing.</summary>
    public Expectation? ExpectedAt(string service, ReadOnlySpan<byte> path)
    {
        var item = ItemOf(service, Normalized(path, stackalloc byte[KeyOnStackMax]));
        return item.IsEmpty ? null : Expected.At(service, item);
    }

    // ---- changes, each as good as once when repeated -----------------------------------------------------------------

    /// <summary>Takes a new replicant in.</summary>
    public void Made(GroupId group, OperationState create, string atSite, string localId, string sameness = "")
    {
        lock (Names.Gate) Make(group, create, atSite, localId, sameness);
    }

    private void Make(GroupId group, OperationState create, string atSite, string localId, string sameness)
    {
        var key = ReplicantRecord.TableKey(group, create.Key);
        var before = Find(group, create.Key);
        if (Newest(group, create.Key) is { Moves: > 0 } moved && moved.CreatedBy == create.Id) return;

        // A PUT that came in where the replicant was not known yet has made nothing: the replicas keep their ids.
        if (before is not null && create.Method != "POST")
        {
            Names.Write(key, With(before with { Shares = Division.Changed(before.Shares, create.Shares) }, atSite, localId, sameness), namesChange: atSite == site);
            return;
        }

        var isSame = before is not null && before.CreatedBy == create.Id;
        Names.Write(key, With(new ReplicantRecord
        {
            Key = create.Key,
            Resource = create.Resource,
            Group = group,
            Operator = create.Operator,
            Shares = create.Shares,
            CreatedBy = create.Id,
            CreatedUnixMs = create.AtUnixMs,
            Method = create.Method,
            User = create.User,
            UserGroups = create.UserGroups,
            LocalIds = isSame ? before!.LocalIds : ImmutableSortedDictionary<string, string>.Empty.WithComparers(StringComparer.Ordinal),
            Sameness = isSame ? before!.Sameness : ImmutableSortedDictionary<string, string>.Empty.WithComparers(StringComparer.Ordinal),
            Earlier = isSame ? before!.Earlier : EarlierOf(before),
        }, atSite, localId, sameness), namesChange: true);
    }

    /// <summary>Notes the id of a site's replica.</summary>
    /// <remarks>
    /// A site reads the logs of its groups in any order, so a report can be outdated: <paramref name="reportedAt"/> is the index of its entry.
    /// It is null for a replica that this site has just made, whose id the site needs for the operations that follow.
    /// </remarks>
    public void ReplicaMade(GroupId group, OperationState create, string atSite, string localId, string sameness = "", long? reportedAt = null)
    {
        // What a site made late belongs to the group that the replicant has moved to by now, if the site is of it.
        lock (Names.Gate)
        {
            if (Newest(group, create.Key) is not { } record) return;
            var replaces = record.LocalIds.TryGetValue(atSite, out var known) && known != localId;
            if (replaces && reportedAt is { } index && !_notes.CanBeNewer(group, index, atSite, record)) return;
            if ((record.CreatedBy == create.Makes || create.Method != "POST") && (record.Group == group || MayBeOf(record.Group, atSite, group, create.Key)))
                Names.Write(ReplicantRecord.TableKey(record.Group, record.Key), With(record, atSite, localId, sameness), namesChange: atSite == site);
            else if (record.CreatedBy != create.Makes && atSite == site && !record.LocalIds.ContainsKey(site))
                Names.Write(ReplicantRecord.TableKey(record.Group, record.Key), record with { Earlier = new EarlierReplica(create.Makes, localId, sameness) }, namesChange: false);
        }
    }

    /// <summary>Lets go of a replicant.</summary>
    public void Gone(GroupId group, ReplicantKey name)
    {
        lock (Names.Gate) Names.Remove(group, name);
    }

    /// <summary>Takes in a record from a snapshot.</summary>
    public void Import(ReplicantRecord record)
    {
        lock (Names.Gate) Names.Write(ReplicantRecord.TableKey(record.Group, record.Key), WithOwn(record, BeforeMove(Find(record.Group, record.Key), record)), namesChange: true);
    }
}
