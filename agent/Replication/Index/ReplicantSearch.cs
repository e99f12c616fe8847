using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>The replicants that a name in a command may mean.</summary>
/// <param name="Found">Each replicant once, up to a limit.</param>
/// <param name="IsExhaustive">False when the search took too long, so that it may have missed some.</param>
internal readonly record struct NamedReplicants(IReadOnlyList<ReplicantRecord> Found, bool IsExhaustive);

/// <summary>Finds replicants by the path or the id that a person types.</summary>
/// <remarks>A scan that runs out of time says so, and resolves no abbreviation.</remarks>
internal sealed class ReplicantSearch(string site, ProfileSet profiles, ResourceIndex index, TimeProvider time)
{
    /// <summary>How long a replicant is looked for among all of them by a name alone; less than a command waits.</summary>
    internal const int NameSearchTimeMaxMs = 2_000;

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
    public NamedReplicants Find(string name, IReadOnlyCollection<string> services)
    {
        var matches = new Matches();
        var isExhaustive = true;
        foreach (var service in services) isExhaustive &= AddFromIndex(service, name, matches);
        if (isExhaustive || (matches.Count > 0 && IdShape.IsUnique(name))) return new(matches.InOrder(), IsExhaustive: true);

        var scanned = Scan(
            name,
            record => services.Contains(record.Key.Service) && (record.Key.MetaId == name || record.AddressAt(site)?.Id == name),
            FoundMax);
        foreach (var record in scanned.Found) matches.Add(record);
        return new(matches.InOrder(), scanned.IsExhaustive);
    }

    /// <summary>Like <see cref="Find"/>, without a scan.</summary>
    public ReplicantRecord[] FindInIndex(string name, string service)
    {
        var matches = new Matches();
        AddFromIndex(service, name, matches);
        return matches.InOrder();
    }

    /// <summary>Finds replicants by an abbreviated meta-id, which stands alone or ends a path.</summary>
    public NamedReplicants FindAbbreviated(string name, IReadOnlyCollection<string> services)
    {
        var id = name.StartsWith('/') ? name[(name.LastIndexOf('/') + 1)..] : name;
        var above = name[..^id.Length];
        return !IdAbbreviation.IsOne(id, IdAbbreviation.MetaIdLengthMin) ? new([], IsExhaustive: true) : Scan(
            IdAbbreviation.PrefixOf(id),
            record => services.Contains(record.Key.Service) && (above.Length == 0 || above == record.Key.Collection + "/")
                && IdAbbreviation.IsLong(record.Key.MetaId) && IdAbbreviation.Matches(id, record.Key.MetaId),
            FoundMax);
    }

    /// <summary>Finds the replicants whose service, path or local id at some site contains a text, ignoring case.</summary>
    /// <param name="text">The text.</param>
    /// <param name="service">Their service; empty for any.</param>
    /// <param name="countMax">The most that are collected.</param>
    public NamedReplicants Containing(string text, string service, int countMax)
    {
        // A record has the collection and the id apart, so only a piece without a slash is certain to be in its bytes.
        var longest = "";
        foreach (var piece in text.Split('/')) longest = piece.Length > longest.Length ? piece : longest;
        return Scan(longest, IsMatch, countMax);

        bool IsMatch(ReplicantRecord record) => (service.Length == 0 || record.Key.Service == service)
            && (Has(record.Key.Service) || Has(record.Key.DisplayPath())
                || record.LocalIds.Keys.Any(at => Has(record.AddressAt(at)!.Value.Id)));

        bool Has(string value) => value.Contains(text, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Scans the table for at most <see cref="NameSearchTimeMaxMs"/>.</summary>
    /// <param name="hint">A text that each wanted record contains, in any case. It spares decoding the others.</param>
    /// <param name="isWanted">The filter.</param>
    /// <param name="countMax">The scan ends when it has found so many.</param>
    public NamedReplicants Scan(string hint, Func<ReplicantRecord, bool> isWanted, int countMax)
    {
        var (found, started, text) = (new List<ReplicantRecord>(), time.GetTimestamp(), Array.Empty<char>());
        var (scanned, isInTime) = (0, true);
        index.Store.VisitValues((_, value) =>
        {
            if (text.Length < value.Length) text = new char[2 * value.Length];
            if (text.AsSpan(0, Encoding.UTF8.GetChars(value, text)).Contains(hint, StringComparison.OrdinalIgnoreCase)
                && StoredRecords.RecordIn(value.ToArray()) is { } record && isWanted(record))
            {
                found.Add(record);
            }

            isInTime = ++scanned % RecordsBetweenChecks != 0 || time.GetElapsedTime(started).TotalMilliseconds < NameSearchTimeMaxMs;
            return isInTime && found.Count < countMax;
        });
        return new([.. found.OrderBy(static record => record.Key.ToString(), StringComparer.Ordinal)], isInTime);
    }

    // False when only a scan finds all.
    private bool AddFromIndex(string service, string name, Matches matches)
    {
        if (!name.StartsWith('/')) return AddById(service, name, matches);
        AddByPath(service, name, matches);
        return true;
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
