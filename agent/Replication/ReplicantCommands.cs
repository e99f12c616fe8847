using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Mesh;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>
/// What a person does to replicants over the API: gives them other sites, which also makes a replicant of what was no one before; looks whether
/// the replicas are there and equal; has what is lost made anew; says that something is the replica.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="replication">What it is about.</param>
/// <param name="time">The clock.</param>
internal sealed class ReplicantCommands(string site, SiteReplication replication, TimeProvider time)
{
    // A move and a division go on after this wait. The commands of released versions wait only a little longer for the response.
    private const int MoveWaitMs = Bounds.ApiTimeMaxMs - 1_000;

    // Work that begins by reading from the services is given up at its bound, so it gets the time of a replicated change.
    private CancellationTokenSource BoundWithServices() => new(TimeSpan.FromMilliseconds(Bounds.OperationWaitMaxMs), time);

    // POST …/replicants/{path or meta-id, percent-encoded}/sites?add=Site3[&taken=replace], or ?remove=Site3&replica=keep|delete, &service=…
    public async Task<ApiAnswer> MoveAsync(string name, ApiRequest request)
    {
        var (added, removed) = (request.Query.GetValueOrDefault("add", ""), request.Query.GetValueOrDefault("remove", ""));
        var replica = request.Query.GetValueOrDefault("replica", "keep");
        if ((added.Length == 0) == (removed.Length == 0) || replica is not ("keep" or "delete"))
            throw new MoveException(400, "say either add=SITE or remove=SITE, and with remove replica=keep or replica=delete");
        var (path, service) = (Uri.UnescapeDataString(name), request.Query.GetValueOrDefault("service", ""));
        var taken = request.Query.GetValueOrDefault("taken", "") == "replace" ? WhenTaken.Replace : WhenTaken.TakeEqual;
        if (added.Length > 0)
        {
            if (path.StartsWith('/') && TryFindReplicant(path, service) is not { LocalIds.IsEmpty: false }) return await AdoptAsync(path, service, added.Split(','), taken);
            if (added.Contains(',', StringComparison.Ordinal)) throw new MoveException(422, $"{path} is a replicant already: add one site after the other");
        }

        var record = FindReplicant(path, service);
        var from = replication.Groups.Find(record.Group) ?? throw new MoveException(503, $"the group of {record.Key} is not known here yet; try again");
        var now = from.Founding.Sites;
        var to = added.Length > 0 ? now.Union([added]) : now.Where(one => one != removed);
        ImmutableArray<string> sites = [.. to.Distinct().Order(StringComparer.Ordinal)];
        if (added.Length > 0 && !now.Contains(added)) CheckAdded(added);
        if (removed.Length > 0 && !now.Contains(removed)) CheckKnown(removed);
        if (record.Shares.Length > 0 && added.Length > 0 && replication.Sites.Any(one => one is { IsSelf: false, EntriesRead: < 3 } && one.Name == added)) throw new MoveException(503, $"{added} would not understand that {record.Key} is divided between sites: upgrade it first");
        if (sites.IsEmpty) throw new MoveException(409, $"{removed} has the only replica of {record.Key}: delete the resource itself");
        using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(MoveWaitMs), time);
        if (sites.SequenceEqual(now))
        {
            // That it is so already may be what this site has not heard yet.
            await from.Group!.BarrierAsync(bound.Token);
            if (from.Look(state => state.MoveOf(record.Key) is not null || state.LastMarkOf(record.Key) is { Kind: MoveMarkKind.Closed })) throw new MoveException(503, $"the sites of {record.Key} have just changed; try again");
            var isMissing = added.Length > 0 && !record.LocalIds.ContainsKey(added) && from.Look(state => !state.IsAwaited(record.Key, added));
            return isMissing ? await MakeMissingAsync(from, record, added, taken) : Moved(200, record.Key, now, "");
        }

        try
        {
            await replication.Mover.MoveAsync(record, sites, replica == "delete", bound.Token);
        }
        catch (OperationCanceledException)
        {
            if (from.Look(state => state.MoveOf(record.Key)) is not { } move)
                throw new MoveException(504, "whether the move has begun is not known yet; say it again, which does no harm");
            return Moved(202, record.Key, sites, replication.Mover.ReasonOf(move.Id));
        }

        return Moved(200, record.Key, sites, "");
    }

    // POST …/replicants/{path or meta-id, percent-encoded}/divide?weights=Site1=4,Site2=2&service=…
    public async Task<ApiAnswer> DivideAsync(string name, ApiRequest request)
    {
        var text = request.Query.GetValueOrDefault("weights", "");
        if (Division.Read(text, Bounds.ShareWeightMax) is not { } weights || weights.All(static one => one.Number == 0))
            throw new MoveException(400, $"'{text}' gives no weights: say them as Site1=4,Site2=2, whole numbers up to {Bounds.ShareWeightMax}, not all 0");
        var record = FindReplicant(Uri.UnescapeDataString(name), request.Query.GetValueOrDefault("service", ""));
        using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(MoveWaitMs), time);
        var division = await replication.DivideAsync(record, weights, bound.Token);
        return ApiAnswer.Json(200, json =>
        {
            json.WriteString("service", record.Key.Service);
            json.WriteString("path", $"{record.Key.Collection}/{record.Key.MetaId}");
            ReplicationStatus.WriteShares(json, division);
        });
    }

    private void CheckAdded(string added)
    {
        var found = CheckKnown(added);
        if (!found.IsSelf && found.State != SiteState.Up) throw new MoveException(503, $"{added} is not reached now; a replica cannot be made there before it is");
    }

    private SiteStatus CheckKnown(string name)
    {
        string[] known = [.. replication.Sites.Select(one => one.Name)];
        return replication.Sites.FirstOrDefault(one => one.Name == name)
            ?? throw new MoveException(422, $"{name} is no site of this mesh; the sites are {string.Join(", ", known)}{NearestName.Hint(name, known)}");
    }

    // A site of the group that has no replica gets a copy of what this site has; what it has refused before is over then.
    private async Task<ApiAnswer> MakeMissingAsync(GroupRunner runner, ReplicantRecord record, string at, WhenTaken taken)
    {
        using var bound = BoundWithServices();
        var result = await replication.RepairAsync(record, taken, bound.Token);
        if (result.Problem is { } problem) throw new MoveException(problem.Status, problem.Detail);
        return Moved(202, record.Key, runner.Founding.Sites, $"{at} gets a copy of what {site} has");
    }

    // POST …/replicants/{path}/sites?add=Site2,Site3[&taken=replace], of a resource of this site that is no replicant yet.
    private async Task<ApiAnswer> AdoptAsync(string path, string service, string[] added, WhenTaken taken)
    {
        foreach (var one in added) CheckAdded(one);
        if (added.All(one => one == site)) throw new MoveException(422, $"name another site than {site}, which has it");
        using var bound = BoundWithServices();
        var result = await replication.AdoptAsync(path, service, added, taken, bound.Token)
            ?? throw new MoveException(404, $"{site} knows no replicant {path}, and has no such resource of its own");
        if (result.Problem is { } problem) throw new MoveException(problem.Status, problem.Detail);
        return Moved(200, result.Record!.Key, [.. added.Append(site).Distinct().Order(StringComparer.Ordinal)], result.Behind);
    }

    // POST …/replicants/{path}/repair
    public async Task<ApiAnswer> RepairAsync(string name, ApiRequest request)
    {
        var record = FindReplicant(Uri.UnescapeDataString(name), request.Query.GetValueOrDefault("service", ""));
        using var bound = BoundWithServices();
        var result = await replication.RepairAsync(record, WhenTaken.TakeEqual, bound.Token);
        if (result.Problem is { } problem) throw new MoveException(problem.Status, problem.Detail);
        if (result.Record is null) throw new MoveException(404, $"{site} has no {record.Key} any more");
        if (result.Sites.IsDefault) throw new MoveException(409, $"{record.Key} is still being changed or moved: repair it when 'cheops operations' shows that no more");
        return ApiAnswer.Json(200, json =>
        {
            json.WriteString("service", record.Key.Service);
            json.WriteString("path", $"{record.Key.Collection}/{record.Key.MetaId}");
            json.WriteStartObject("sites");
            foreach (var seen in result.Sites)
            {
                json.WriteStartObject(seen.Site);
                json.WriteString("was", seen.Kind switch { LookKind.Same => "same", LookKind.Missing => "missing", LookKind.Differs => "different", _ => "unknown" });
                if (seen.Detail.Length > 0) json.WriteString("detail", seen.Detail);
                json.WriteEndObject();
            }

            json.WriteEndObject();
        });
    }

    // POST …/replicants/{path}/confirm
    public async Task<ApiAnswer> ConfirmAsync(string name, ApiRequest request)
    {
        var record = FindReplicant(Uri.UnescapeDataString(name), request.Query.GetValueOrDefault("service", ""));
        using var bound = BoundWithServices();
        if (await replication.ConfirmAsync(record, bound.Token) is { Length: > 0 } problem)
            return ApiAnswer.Failure(site, 409, "not-confirmed", "It is not taken for the replica", problem);
        return ApiAnswer.Json(200, json =>
        {
            json.WriteString("service", record.Key.Service);
            json.WriteString("path", $"{record.Key.Collection}/{record.Key.MetaId}");
            json.WriteString("confirmedAt", site);
        });
    }

    // POST …/replicants/check
    public Task<ApiAnswer> CheckAsync(string name, string service, int limit) => replication.Checks.AnswerAsync(name.Length > 0 ? FindReplicant(name, service) : null, service, limit);

    private ReplicantRecord? TryFindReplicant(string path, string service) => SearchFor(path, service) is { Found: [var first, ..] } ? first : null;

    private ReplicantRecord FindReplicant(string name, string service) =>
        SearchFor(name, service) switch
        {
            { IsWhole: false } => throw new MoveException(422, $"there are too many replicants to find {name} among them in time; give its whole path, such as /v1/orders/{name}, which 'cheops replicants' lists"),
            { Found: [var one] } => one,
            { Found: [] } => throw new MoveException(404, $"{site} knows no replicant {name}; 'cheops replicants' lists them"),
            { Found: var several } => throw new MoveException(409, $"{name} names several: {string.Join(", ", several.Select(one => one.Key))}; give the whole path, or the service"),
        };

    private NamedReplicants SearchFor(string name, string service)
    {
        string[] services = service.Length > 0 ? [service] : [.. replication.Sites.SelectMany(one => one.Services.Keys).Concat(replication.Services).Distinct()];
        var started = time.GetTimestamp();
        return replication.Search.Find(name, services, () => time.GetElapsedTime(started) < TimeSpan.FromMilliseconds(Bounds.NameSearchTimeMaxMs));
    }

    private static ApiAnswer Moved(int status, ReplicantKey key, ImmutableArray<string> sites, string reason) => ApiAnswer.Json(status, json =>
    {
        json.WriteString("service", key.Service);
        json.WriteString("path", $"{key.Collection}/{key.MetaId}");
        ReplicationStatus.WriteSites(json, "sites", sites);
        json.WriteBoolean("moved", status == 200);
        if (reason.Length > 0) json.WriteString("problem", reason);
    });
}
