using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Guard;

/// <summary>
/// Refuses a write of a replica by a path that is not the one on record. No path was found when the replica was made, or the
/// profile has changed since, or the service takes a name in the place of its id.
/// </summary>
/// <remarks>
/// Where a create's response has neither an id nor a name, no path can be read. Later changes of that resource stay at one site.
/// A replicant keeps the ids that were found at its create, and a later profile does not correct a wrong one. Without a creation time, a
/// change by that id may reach another resource. A change by another field than the id is not recognized if the item has no read.
/// </remarks>
internal sealed class UnknownPaths(WriteParts parts)
{
    private readonly string _site = parts.Context.Site;
    private readonly ReplicantStore _store = parts.Index.Store;

    /// <summary>Whether a write may be such a one, apart from those that <see cref="PathHints"/> suggest; false is certain.</summary>
    public bool MayApply(in PlannedRequest request) =>
        _store.HasAny(request.Service) && (_store.MayHaveUncertain(request.Service) || HasNameForId(request));

    /// <summary>Why a write is refused that the profile does not describe; null unless its path is a replica's.</summary>
    public Problem? WhyNotUndescribed(in PlannedRequest request)
    {
        var path = request.Exchange.Path.TrimEnd((byte)'/');
        if (path.IsEmpty || _store.AtItem(request.Service, path) is not { } record || !parts.IsSharedHere(record)) return null;
        return Refusal(record, "the profile does not describe its path", $"Put \"collection\": \"{record.Key.Collection}\" into it");
    }

    /// <returns>IsOwn says that the path only looks like that of a replica, and has a resource of this site's own.</returns>
    public async Task<(Problem? Problem, bool IsOwn)> CheckAsync(PlannedRequest request, RequestShape shape, ReplicantRecord? named)
    {
        if (named is null) return (WhyNotByUncertainId(request) ?? await WhyNotByContentAsync(request, shape), false);
        if (!parts.IsShared(named)) return default;
        var isLost = named.LocalIds.Keys.Any(site => named.AddressAt(site)?.Kind == AddressKind.Unknown);
        if (named.AddressAt(_site) is not { IsUncertain: true } here) return (isLost ? NotFound(named, null, null) : null, false);

        var item = await ReadAsync(request, named.Key, shape.Resource, named.Key.ItemPath(here.Id));
        var isAnother = item is { Status: 200 } && PathCandidates.GuessedIdIn(shape.Resource, item.Body.Span) is { } id && id != here.Id;
        var namesSites = request.Workflow?.Scope.LocationOf(request.Service, addressed: true) is not null;
        if (isAnother && !namesSites && !SegmentsOf(request).Contains(Uri.EscapeDataString(named.Key.MetaId))) return (null, true);
        return (isLost || isAnother || item is { Status: 404 or 410 } ? NotFound(named, null, null) : null, false);
    }

    private static string[] SegmentsOf(in PlannedRequest request) =>
        Encoding.ASCII.GetString(request.Exchange.Path).TrimEnd('/').Split('/');

    // The path has the unique id of a replica whose own path is not known, below another collection than the recorded one.
    private Problem? WhyNotByUncertainId(in PlannedRequest request)
    {
        var (service, segments) = (request.Service, SegmentsOf(request));
        for (var at = segments.Length - 1; at > 0; at--)
        {
            if (IdShape.IsUnique(segments[at]) && _store.UncertainById(service, segments[at]) is { } known && parts.IsShared(known)
                && string.Join('/', segments[..at]) is var above && parts.Instance.Ids.MetaPathOf(known.Key, above) != known.Key.Collection)
            {
                var field = known.AddressAt(_site) is { Kind: AddressKind.Unknown, Detail: not "" and var name } ? name : "id";
                return NotFound(known, above, field);
            }
        }

        return null;
    }

    // The path may have any of a replica's fields in place of its id, so only the resource itself shows whether it is one.
    private async Task<Problem?> WhyNotByContentAsync(PlannedRequest request, RequestShape shape)
    {
        var kind = shape.Resource;
        if (shape.MetaId.Length == 0 || kind.HasNoItems) return null;
        var key = new ReplicantKey(request.Service, shape.Collection, shape.MetaId);
        var aboveItem = parts.Instance.Ids.MetaPathOf(key, key.Collection);
        var collection = IsSuspect(request, aboveItem) ? aboveItem : ResourcePaths.CollectionOf(request.Profile.Paths, aboveItem);
        if (collection is null || !IsSuspect(request, collection)) return null;
        if (await ReadAsync(request, key, kind, key.ItemPath()) is not { Status: 200 } read) return null;

        foreach (var id in PathCandidates.PossibleIdsIn(kind, read.Body.Span))
        {
            if (ReplicaWith(key with { Collection = collection, MetaId = id }) is not { } record) continue;
            if (record.AddressAt(_site) is { IsUncertain: true })
            {
                if (id == PathCandidates.GuessedIdIn(kind, read.Body.Span))
                    return NotFound(record, aboveItem, PathCandidates.MemberWith(read.Body, shape.MetaId));
            }
            else if (HasOtherPaths(request, collection)
                && IsReplica(kind, record, read, await ReadAsync(request, key, kind, record.Key.ItemPath(record.LocalIds[_site]))))
            {
                const string Advice = "Use that path, with a profile that names the same 'id' as when the resource was created";
                return Refusal(record, $"its recorded path is {record.Key.DisplayPath()}", Advice);
            }
        }

        return null;
    }

    // The read ends in a slash if the request does, since some services have one at the end of each path.
    private async Task<BufferedResponse?> ReadAsync(PlannedRequest request, ReplicantKey key, ResourceProfile kind, string path) =>
        (await parts.ReadAsClientAsync(request, key, kind.Name, request.Exchange.Path.EndsWith("/"u8) ? path + "/" : path)).Response;

    private bool IsSuspect(in PlannedRequest request, string collection) =>
        _store.MayHaveUncertain(request.Service, collection) || HasOtherPaths(request, collection);

    private bool HasOtherPaths(in PlannedRequest request, string collection) => _store.Hints.HasEarlier(request.Service, collection)
        || (HasNameForId(request)
            && (request.Match.Resource!.HasLooseIds || _store.IsCollection(request.Service, Encoding.UTF8.GetBytes(collection))));

    private static bool HasNameForId(in PlannedRequest request) =>
        request.Match is { Kind: PathKind.Item or PathKind.Action } match
        && match.Resource is { IdChosenBy: IdChooser.Service, IsVerbatim: false, Upload: null }
        && IdShape.Of(Encoding.ASCII.GetString(match.Id)) == IdKind.Name;

    // The shared replicant whose replica here has the key's id.
    private ReplicantRecord? ReplicaWith(ReplicantKey local) =>
        (_store.ByLocalId(local.Service, local.Collection, Encoding.UTF8.GetBytes(local.MetaId)) ?? _store.Find(local)) is { } record
        && record.AddressAt(_site)?.Id == local.MetaId && parts.IsShared(record)
            ? record
            : null;

    // A field may equal a replica's id by chance. While the path on record shows the replica, the two reads must be equal.
    private bool IsReplica(ResourceProfile kind, ReplicantRecord record, BufferedResponse read, BufferedResponse? onRecord)
    {
        var identity = record.Identities.GetValueOrDefault(_site, "");
        if (onRecord is { Status: 200 } && MayBeIt(onRecord)) return onRecord.Body.Span.SequenceEqual(read.Body.Span);
        return onRecord is { Status: 200 or 404 } && MayBeIt(read);

        bool MayBeIt(BufferedResponse item) =>
            parts.Context.Digests.AreSame(identity, ResourceIdentity.Of(kind, item.Body.Span)) != false;
    }

    private Problem NotFound(ReplicantRecord record, string? aboveItem, string? idField) => Refusal(
        record,
        "its path at each site is not known",
        $"For new resources, put {ProfileAdvice.ItemLine(record.Key.Collection, aboveItem, idField)} into a profile of "
        + record.Key.Service);

    private Problem Refusal(ReplicantRecord record, string reason, string advice) => ReplicationProblems.NotReplicable(
        $"the resource was created at {parts.DescribeSites(record)}, and {reason}. Nothing was changed. "
        + (parts.HasUnlistedSites(record) ? advice : $"{advice}. To change this resource site by site, "
            + $"run {record.Key.Advice("remove-site", "SITE", "--keep-replica")} for all sites but one"));
}
