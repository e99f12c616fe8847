using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Guard;

/// <summary>
/// Recognizes a write of a replica by a path that is not the one on record. With a second id of the replica, the write gets the recorded
/// path. It is refused if no path was found when the replica was made, if the profile has changed since, or if the path is elsewhere.
/// </summary>
/// <remarks>
/// A replicant keeps the ids that were found at its create, and a later profile does not correct a wrong one. Without a creation time, a
/// change by that id may reach another resource. A change by another field than the id is not recognized if the item has no read.
/// </remarks>
internal sealed class UnknownPaths(WriteParts parts)
{
    private const string NoPath = "its path at each site is not known";

    private readonly string _site = parts.Context.Site;
    private readonly ReplicantStore _store = parts.Index.Store;
    private readonly SuspectPaths _suspects = new(parts.Index.Store);
    private readonly SecondPaths _paths = new(parts.Context, parts.Index.Store);

    /// <inheritdoc cref="SuspectPaths.MayApply"/>
    public bool MayApply(in PlannedRequest request) => _suspects.MayApply(request);

    /// <summary>Why a write is refused that the profile does not describe; null unless its path is a replica's.</summary>
    public Problem? WhyNotUndescribed(in PlannedRequest request)
    {
        var path = request.Exchange.Path.TrimEnd((byte)'/');
        if (path.IsEmpty || _store.AtItem(request.Service, path) is not { } record || !parts.IsSharedHere(record)) return null;
        return Refusal(record, "the profile does not describe its path", $"Put \"collection\": \"{record.Key.Collection}\" into it");
    }

    /// <summary>Examines a write whose path names no replicant. In doubt, it warns.</summary>
    /// <returns>IsRespelled says that the request has a replicant's own path now.</returns>
    public async Task<(Problem? Refusal, bool IsRespelled)> ResolveAsync(PlannedRequest request, bool namesSeveralSites)
    {
        if (RequestShape.Of(request, known: null).Shape is not { Kind: not null } shape) return default;
        if (WhyNotByUncertainId(request) is { } uncertain) return (uncertain, false);
        if (_suspects.ItemOf(request, shape, namesSeveralSites) is not { } item) return default;

        var (slash, kind) = (item.LastIndexOf('/'), shape.Resource);
        var above = _store.MetaPathOf(request.Service, item[..slash]);
        var key = new ReplicantKey(request.Service, above, Uri.UnescapeDataString(item[(slash + 1)..]));
        if (await ReadAsync(request, key, kind, item) is not { Status: 200 } read) return default;
        var second = await _paths.FindAsync(key, kind, read, path => ReadAsync(request, key, kind, path));
        if (second is not { Record: var record } || !parts.IsShared(record)) return default;
        if (second.Evidence == PathEvidence.Doubtful)
        {
            // Its adoption will refuse such a write.
            if (namesSeveralSites && shape.Kind != OperationKind.Delete && shape.MetaId == key.MetaId) return default;
            var text = $"{item} may be the replicant {record.Key.DisplayPath()}, which this request changes at {_site} alone. "
                + second.AdviceAt(_site);
            request.Exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(_site, text));
            return default;
        }

        if (second.Evidence == PathEvidence.SecondId && TryRespell(request.Exchange, item, record)) return (null, true);
        var reason = record.AddressAt(_site) is { IsUncertain: true } ? NoPath : $"its recorded path is {record.Key.DisplayPath()}";
        return (Refusal(record, reason, second.AdviceAt(_site)), false);
    }

    /// <summary>Examines a write whose path names a replicant.</summary>
    /// <returns>IsOwn says that the path only looks like that of a replica, and has a resource of this site's own.</returns>
    public async Task<(Problem? Problem, bool IsOwn)> CheckAsync(PlannedRequest request, RequestShape shape, ReplicantRecord named)
    {
        if (!parts.IsShared(named)) return default;
        var isLost = named.LocalIds.Keys.Any(site => named.AddressAt(site)?.Kind == AddressKind.Unknown);
        if (named.AddressAt(_site) is not { IsUncertain: true } here) return (isLost ? NotFound(named, null, null) : null, false);

        var item = await ReadAsync(request, named.Key, shape.Resource, named.Key.ItemPath(here.Id));
        var isAnother = item is { Status: 200 } && PathCandidates.GuessedIdIn(shape.Resource, item.Body.Span) is { } id && id != here.Id;
        var namesSites = request.Workflow?.Scope.LocationOf(request.Service, addressed: true) is not null;
        if (isAnother && !namesSites && !SegmentsOf(request).Contains(Uri.EscapeDataString(named.Key.MetaId))) return (null, true);
        return (isLost || isAnother || item is { Status: 404 or 410 } ? NotFound(named, null, null) : null, false);
    }

    // A request about an item has the id in a place of its own, which stays as it is.
    private bool TryRespell(Exchange exchange, string item, ReplicantRecord record)
    {
        var path = Encoding.ASCII.GetString(exchange.Path);
        if (exchange.About is not null || !path.StartsWith(item, StringComparison.Ordinal)) return false;
        var own = record.Key.ItemPath(record.AddressAt(_site)?.Kind == AddressKind.Elsewhere ? record.LocalIds[_site] : record.Key.MetaId);
        var losesSuffix = IdNames.SuffixOf(item).Length > IdNames.SuffixOf(own).Length;
        exchange.ReplacePath(Encoding.ASCII.GetBytes(own + path[item.Length..]), asksForJson: losesSuffix);
        return true;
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

    // The read ends in a slash if the request does, since some services have one at the end of each path.
    private async Task<BufferedResponse?> ReadAsync(PlannedRequest request, ReplicantKey key, ResourceProfile kind, string path) =>
        (await parts.ReadAsClientAsync(request, key, kind.Name, request.Exchange.Path.EndsWith("/"u8) ? path + "/" : path)).Response;

    private Problem NotFound(ReplicantRecord record, string? aboveItem, string? idField) => Refusal(
        record,
        NoPath,
        $"For new resources, put {ProfileAdvice.ItemLine(record.Key.Collection, aboveItem, idField)} into a profile of "
        + record.Key.Service);

    private Problem Refusal(ReplicantRecord record, string reason, string advice) => ReplicationProblems.NotReplicable(
        $"the resource was created at {parts.DescribeSites(record)}, and {reason}. Nothing was changed. "
        + (parts.HasUnlistedSites(record) ? advice : $"{advice}. To change this resource site by site, "
            + $"run {record.Key.Advice("remove-site", "SITE", "--keep-replica")} for all sites but one"));
}
