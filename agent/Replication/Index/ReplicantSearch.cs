using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>The replicants that a name in a command may mean.</summary>
/// <param name="Found">Each replicant once; at most <see cref="ReplicantSearch.FoundMax"/>.</param>
/// <param name="IsExhaustive">Whether there certainly is no other. It is false when the search took too long.</param>
internal readonly record struct NamedReplicants(IReadOnlyList<ReplicantRecord> Found, bool IsExhaustive);

/// <summary>Finds replicants by the path or the id that a person types.</summary>
internal sealed class ReplicantSearch(string site, ProfileSet profiles, IReplicantTable table, ResourceIndex index)
{
    /// <summary>The most matches that are collected. More are not needed to report that a name is ambiguous.</summary>
    public const int FoundMax = 10;

    private const int RecordsBetweenChecks = 1024;

    /// <summary>Finds replicants by an item's path or by a bare id, each with the meta-id or with this site's local id.</summary>
    /// <remarks>
    /// The index answers for a path, and for a unique id of a kind that a profile describes. A name or a service's own number needs a scan
    /// of the table, unless the index has aliases for all kinds of the service.
    /// </remarks>
    /// <param name="name">A path with its leading slash, or an id. Neither is percent-encoded.</param>
    /// <param name="services">The services to search.</param>
    /// <param name="shouldContinue">Asked from time to time whether the scan is to continue.</param>
    public NamedReplicants Find(string name, IReadOnlyCollection<string> services, Func<bool> shouldContinue)
    {
        var matches = new Matches();
        var isExhaustive = true;
        foreach (var service in services)
        {
            if (name.StartsWith('/')) AddByPath(service, name, matches);
            else isExhaustive &= AddById(service, name, matches);
        }

        var isUnique = matches.Count > 0 && IdShape.IsUnique(name);
        if (!isExhaustive) isExhaustive = isUnique || AddByScan(name, services, shouldContinue, matches);
        return new NamedReplicants(matches.InOrder(), isExhaustive);
    }

    // An id may contain slashes, so each slash may be the end of the collection.
    private void AddByPath(string service, string path, Matches matches)
    {
        for (var slash = path.LastIndexOf('/'); slash > 0; slash = path.LastIndexOf('/', slash - 1))
            AddAtPath(service, path[..slash], path[(slash + 1)..], matches);
    }

    // False when some collection has variables. A replicant in it whose id is the same at all sites is indexed by its path alone.
    private bool AddById(string service, string id, Matches matches)
    {
        var isExhaustive = true;
        var bytes = Encoding.UTF8.GetBytes(id);
        foreach (var (resource, kind) in profiles.For(service).Resources)
        {
            matches.Add(index.Store.ByMetaId(service, resource, bytes));
            matches.Add(index.Store.ByLocalId(service, resource, bytes));
            if (kind.Collection.Variables.IsEmpty) AddAtPath(service, kind.Collection.Text.TrimEnd('/'), id, matches);
            else isExhaustive = false;
        }

        return isExhaustive;
    }

    // The local id of one replicant may be the meta-id of another.
    private void AddAtPath(string service, string collection, string id, Matches matches)
    {
        var item = IndexKeys.ItemPath(new ReplicantKey(service, collection, ""), id);
        matches.Add(index.Store.AtItem(service, item));
        matches.Add(index.Store.AtItemByMetaId(service, item));
    }

    // False when the scan was broken off.
    private bool AddByScan(string id, IReadOnlyCollection<string> services, Func<bool> shouldContinue, Matches matches)
    {
        var bytes = Encoding.UTF8.GetBytes(id);
        var (scanned, isExhaustive) = (0, true);
        table.Visit(IndexKeys.Records, (_, value) =>
        {
            // The search for the bytes spares decoding most records.
            if (value.IndexOf(bytes) >= 0 && ReplicantRecord.Decode(value.ToArray()) is { } record && services.Contains(record.Key.Service)
                && (record.Key.MetaId == id || record.AddressAt(site)?.Id == id))
            {
                matches.Add(record);
            }

            isExhaustive = ++scanned % RecordsBetweenChecks != 0 || shouldContinue();
            return isExhaustive && matches.Count < FoundMax;
        });
        return isExhaustive;
    }

    private sealed class Matches
    {
        private readonly Dictionary<(GroupId, ReplicantKey), ReplicantRecord> _records = [];

        public int Count => _records.Count;

        public void Add(ReplicantRecord? record)
        {
            if (record is not null && Count < FoundMax) _records[(record.Group, record.Key)] = record;
        }

        public ReplicantRecord[] InOrder() => [.. _records.Values.OrderBy(record => record.Key.ToString(), StringComparer.Ordinal)];
    }
}
