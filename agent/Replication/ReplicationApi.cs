using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication;

/// <summary>
/// What the API tells of replication, and lets a person change: <c>groups</c>, <c>replicants</c> and their sites, <c>operations</c> (one
/// of them also waited for), <c>retry</c> and <c>skip</c> of what failed or is in doubt, <c>lead</c>, and the removal of a site that
/// will not come back.
/// </summary>
internal sealed class ReplicationApi(string site, SiteReplication replication, TimeProvider time) : IApiSection
{
    private readonly ReplicationStatus _status = new(site, replication, time);
    private readonly ReplicantCommands _replicants = new(site, replication, time);

    /// <inheritdoc/>
    public ImmutableArray<string> Paths => ReplicationPaths.All;

    /// <summary>
    /// Removes an invited site from the mesh for good, or the one machine of those with its name whose key begins so. All sites hear of it, and take
    /// it out of their groups. False when there is none.
    /// </summary>
    public Func<string, string, Task<bool>> Removed { get; init; } = static (_, _) => Task.FromResult(false);

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        var parts = request.Path.Split('/', StringSplitOptions.RemoveEmptyEntries)[2..];
        var reads = request.Method is HttpMethod.Get or HttpMethod.Head;
        try
        {
            return (parts, reads) switch
            {
                (["groups"], true) => _status.Groups(),
                (["replicants"], true) => await _status.ReplicantsAsync(request),
                (["operations"], true) => _status.Operations(request),
                (["operations", var id], true) => await _status.OperationAsync(id, request),
                _ when request.Method != HttpMethod.Post => NotAllowed(request.Path),
                _ when !request.MayChange => ApiAnswer.Failure(
                    site, 403, "not-from-elsewhere", "Changes are made on the machine itself", $"run the command at {site}, against the API's own address"),
                (["operations", var id, "retry"], _) => await ResolveAsync(id, Resolve.Retry, request),
                (["operations", var id, "skip"], _) => await ResolveAsync(id, Resolve.Skip, request),
                (["operations", var id, "done"], _) => await ResolveAsync(id, Resolve.Done, request),
                (["replicants", "check"], _) => await _replicants.CheckAsync(request.Query.GetValueOrDefault("name", ""), request.Query.GetValueOrDefault("service", ""), ReplicationStatus.Limit(request)),
                (["replicants", var name, "sites"], _) => await _replicants.MoveAsync(name, request),
                (["replicants", var name, "repair"], _) => await _replicants.RepairAsync(name, request),
                (["replicants", var name, "divide"], _) => await _replicants.DivideAsync(name, request),
                (["replicants", var name, "confirm"], _) => await _replicants.ConfirmAsync(name, request),
                (["groups", var id, "lead", var to], _) => await LeadAsync(id, to),
                (["removed-sites", var gone], _) => await RemoveAsync(gone, request),
                _ => NotAllowed(request.Path),
            };
        }
        catch (GroupException e)
        {
            return e.Error == GroupError.Full
                ? ApiAnswer.Failure(site, 507, "disk-full", "There is no room to record it", e.Message)
                : ApiAnswer.Failure(site, 503, "group-unavailable", "The replicas' sites cannot agree now", e.Message);
        }
        catch (OperationCanceledException)
        {
            return ApiAnswer.Failure(
                site, 504, "not-recorded", "It is not recorded yet", "the replicas' sites or their services have not responded in time; it may be recorded still: look again");
        }
        catch (MoveException e)
        {
            return ApiAnswer.Failure(site, e.Status, "not-moved", "The replicant is not moved", e.Message);
        }
    }

    private ApiAnswer NotAllowed(string path) =>
        ApiAnswer.Failure(site, 404, "not-found", "There is nothing here", $"{path}: see 'cheops --help' for what replication can be asked and told");

    private Task<ApiAnswer> ResolveAsync(string operation, Resolve how, ApiRequest request) => new ResolvedOperations(site, replication, _status, time).ResolveAsync(operation, how, request);

    // ---- groups -----------------------------------------------------------------------------------------------------

    private async Task<ApiAnswer> LeadAsync(string group, string to)
    {
        if (replication.Groups.FirstOrDefault(one => one.Founding.Id.ToString() == group) is not { } runner)
            return ApiAnswer.Failure(site, 404, "no-group", "There is no such group here", $"no group {group}; 'cheops groups' lists them");
        to = Uri.UnescapeDataString(to);
        if (!runner.Founding.Sites.Contains(to)) return NoMember(site, to, runner.Founding.Sites);
        using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.ApiTimeMaxMs), time);
        try
        {
            await runner.Group!.LeadAsync(to, bound.Token);
        }
        catch (OperationCanceledException)
        {
            return ApiAnswer.Failure(site, 504, "not-led", "The site does not lead yet", $"{to} does not lead within {Bounds.ApiTimeMaxMs / 1000} s");
        }

        return ApiAnswer.Json(200, json => json.WriteString("leader", to));
    }

    /// <summary>Says that a site is none of a group or an operation.</summary>
    internal static ApiAnswer NoMember(string site, string name, ImmutableArray<string> members) => ApiAnswer.Failure(
        site, 422, "no-member", "The site has no part in it", $"{name} is none of its sites, which are {string.Join(", ", members)}{NearestName.Hint(name, members)}");

    // ---- sites ------------------------------------------------------------------------------------------------------

    // POST …/removed-sites/Site3, ?force=1 when it is up, ?key=… for one of the machines that joined as it.
    private async Task<ApiAnswer> RemoveAsync(string name, ApiRequest request)
    {
        var (gone, force) = (Uri.UnescapeDataString(name), request.Query.GetValueOrDefault("force", "") is "1" or "true");
        if (request.Query.GetValueOrDefault("key", "") is { Length: > 0 } key)
        {
            return await Removed(gone, key)
                ? Told(gone, new SiteRemovalReport([], []), isForGood: true)
                : NotRemovable(422, $"not exactly one other machine joined as {gone} with a key that begins with '{Shown.Of(key)}'; 'cheops sites' tells the keys where several have one name");
        }

        var known = replication.Remover.Removable;
        if (gone == site) return NotRemovable(422, $"{site} is this site: the others decide it, run it at one of them");
        if (!known.Contains(gone)) return NotRemovable(422, $"{gone} is no site of this mesh; the others are {string.Join(", ", known)}{NearestName.Hint(gone, known)}");
        var isUp = await replication.Remover.IsUpAsync(gone);
        if (isUp && !force)
            return NotRemovable(409, $"{gone} is up, and would have no part in its groups any more; stop it first, or say --force (force=1) if that is meant");

        // At once, whoever else is away: a lost machine that is switched on again stays out. One that is there first gives its groups what only it has.
        var isForGood = !isUp && await Removed(gone, "");
        var report = await replication.Remover.RemoveAsync(gone, force);
        return Told(gone, report, isForGood || await Removed(gone, ""));
    }

    private static ApiAnswer Told(string gone, SiteRemovalReport report, bool isForGood) =>
        ApiAnswer.Json(200, json =>
        {
            json.WriteString("site", gone);
            json.WriteBoolean("done", report.IsDone);
            json.WriteBoolean("forGood", isForGood);
            json.WriteStartArray("groups");
            foreach (var one in report.Groups)
            {
                json.WriteStartObject();
                ReplicationStatus.WriteSites(json, "sites", one.Sites);
                json.WriteBoolean("removed", one.IsDone);
                if (!one.IsDone) json.WriteString("reason", one.Reason);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteStartArray("withoutAnswer");
            foreach (var (one, reason) in report.WithoutAnswer)
            {
                json.WriteStartObject();
                json.WriteString("site", one);
                json.WriteString("reason", reason);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });

    private ApiAnswer NotRemovable(int status, string detail) => ApiAnswer.Failure(site, status, "not-removed", "The site is not removed", detail);
}
