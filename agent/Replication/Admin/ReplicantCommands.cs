using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Shares;
using Cheops.Agent.Replication.Status;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary>
/// <c>cheops replicants</c>, and its <c>check</c>, <c>add-site</c>, <c>remove-site</c>, <c>repair</c>, <c>confirm</c> and <c>divide</c>.
/// </summary>
/// <remarks>A command names its replicant by path or meta-id, and takes <c>service=…</c> where the name fits several services.</remarks>
internal sealed class ReplicantCommands(
    ReplicationContext context,
    GroupRegistry groups,
    IReplicationProtocol protocol,
    ReplicantFinder finder,
    ReplicationStatus status,
    ReplicaChecks checks,
    Reconciler reconciler,
    ReplicaConfirmation confirmation,
    ShareDivider divider)
{
    // A move and a division go on after this wait. The commands of released versions wait only a little longer for the response.
    private const int MoveWaitMs = Bounds.ApiTimeMaxMs - 1_000;

    // Work that begins by reading from the services is given up at its deadline, so it gets the time of a replicated write.
    private const int ServiceWaitMs = Bounds.OperationWaitMaxMs;

    private readonly string _site = context.Site;

    /// <summary>Checks the listed replicants first, unless <c>look=0</c> asks for what is known already.</summary>
    public async Task<ApiAnswer> ListAsync(ApiRequest request)
    {
        var records = status.Records(request.Parameter("service"), request.Limit());
        if (request.Parameter("look") != "0") await checks.RefreshAsync(records.Items);
        var views = records.Items.OrderBy(record => record.Key.ToString(), StringComparer.Ordinal).Select(status.Describe);
        return List(records.HasMore, views, StatusJson.Replicant);
    }

    public async Task<ApiAnswer> CheckAsync(ApiRequest request)
    {
        var records = request.Parameter("name") is { Length: > 0 } name
            ? new Listing<ReplicantRecord>([Find(name, request)], HasMore: false)
            : status.Records(request.Parameter("service"), request.Limit());
        using var deadline = context.DeadlineIn(Bounds.CheckTimeMaxMs);
        var (results, isComplete) = await checks.CheckAsync(records.Items, deadline.Token);
        var sorted = results.OrderBy(result => $"{result.Record.Key} {result.Record.Group}", StringComparer.Ordinal);
        return List(records.HasMore || !isComplete, sorted, StatusJson.Checks);
    }

    /// <summary>Takes <c>add=SITE</c> with <c>taken=replace</c>, or <c>remove=SITE</c> with <c>replica=keep|delete</c>.</summary>
    public async Task<ApiAnswer> ChangeSitesAsync(string name, ApiRequest request)
    {
        var (added, removed) = (request.Parameter("add"), request.Parameter("remove"));
        var replica = request.Query.GetValueOrDefault("replica", "keep");
        if ((added.Length == 0) == (removed.Length == 0) || replica is not ("keep" or "delete"))
            throw new CommandException(400, "say either add=SITE or remove=SITE, and with remove replica=keep or replica=delete");
        return added.Length > 0
            ? await AddSiteAsync(name, added, request)
            : await RemoveSiteAsync(Find(name, request), removed, deletesReplica: replica == "delete");
    }

    public async Task<ApiAnswer> RepairAsync(string name, ApiRequest request)
    {
        var record = Find(name, request);
        var result = await RepairAsync(record, replacesOthers: false);
        if (result.Record is null) throw new CommandException(404, $"{_site} has no {record.Key} any more");
        if (result.Observations.IsDefault)
        {
            throw new CommandException(
                409, $"{record.Key} is still being changed or moved: repair it when 'cheops operations' shows that no more");
        }

        return ApiAnswer.Json(200, json => StatusJson.Repair(json, record.Key, result.Observations));
    }

    public async Task<ApiAnswer> ConfirmAsync(string name, ApiRequest request)
    {
        var record = Find(name, request);
        using var deadline = context.DeadlineIn(ServiceWaitMs);
        if (await confirmation.ConfirmAsync(record, deadline.Token) is { } problem)
            return ApiAnswer.Failure(_site, 409, "not-confirmed", "It is not taken for the replica", problem);

        // No log has the identity, so the table must be made durable.
        await protocol.CheckpointAsync();
        return ApiAnswer.Json(200, json =>
        {
            json.WriteKey(record.Key);
            json.WriteString("confirmedAt", _site);
        });
    }

    /// <summary>Takes <c>weights=Site1=4,Site2=2</c>.</summary>
    public async Task<ApiAnswer> DivideAsync(string name, ApiRequest request)
    {
        var text = request.Parameter("weights");
        if (Division.Read(text, Bounds.ShareWeightMax) is not { } weights || weights.All(static weight => weight.Number == 0))
        {
            throw new CommandException(
                400, $"'{text}' gives no weights: say them as Site1=4,Site2=2, whole numbers up to {Bounds.ShareWeightMax}, not all 0");
        }

        var record = Find(name, request);
        using var deadline = context.DeadlineIn(MoveWaitMs);
        var division = await divider.SetWeightsAsync(record, weights, deadline.Token);
        return ApiAnswer.Json(200, json =>
        {
            json.WriteKey(record.Key);
            StatusJson.Shares(json, division);
        });
    }

    private async Task<ApiAnswer> AddSiteAsync(string name, string added, ApiRequest request)
    {
        var (service, replacesOthers) = (request.Parameter("service"), request.Parameter("taken") == "replace");
        if (name.StartsWith('/') && !finder.IsReplicant(name, service))
            return await AdoptAsync(name, service, added.Split(','), replacesOthers);
        if (added.Contains(',', StringComparison.Ordinal))
            throw new CommandException(422, $"{name} is a replicant already: add one site after the other");

        var record = finder.Find(name, service);
        var group = groups.Require(record);
        var site = group.Sites.Contains(added) ? context.Mesh.Sites.FirstOrDefault(known => known.Name == added) : RequireUp(added);
        if (record.Shares.Length > 0 && site is { IsSelf: false } && !site.Has(PeerFeature.Shares))
            throw new CommandException(503, $"{added} would not understand that {record.Key} is divided between sites: upgrade it first");
        if (!group.Sites.Contains(added))
            return await MoveAsync(record, group, [.. group.Sites.Add(added).Order(StringComparer.Ordinal)], deletesReplica: false);

        await RequireSettledSitesAsync(group, record.Key);
        if (record.LocalIds.ContainsKey(added) || group.BacklogOf(record.Key).IsAwaitedAt(added))
            return Sites(200, record.Key, group.Sites, "");
        await RepairAsync(record, replacesOthers);
        return Sites(202, record.Key, group.Sites, $"{added} gets a copy of what {_site} has");
    }

    private async Task<ApiAnswer> RemoveSiteAsync(ReplicantRecord record, string removed, bool deletesReplica)
    {
        var group = groups.Require(record);
        if (group.Sites.Contains(removed))
        {
            return group.Sites.Length > 1
                ? await MoveAsync(record, group, group.Sites.Remove(removed), deletesReplica)
                : throw new CommandException(409, $"{removed} has the only replica of {record.Key}: delete the resource itself");
        }

        RequireKnown(removed);
        await RequireSettledSitesAsync(group, record.Key);
        return Sites(200, record.Key, group.Sites, "");
    }

    private async Task<ApiAnswer> MoveAsync(ReplicantRecord record, ISiteGroup from, ImmutableArray<string> to, bool deletesReplica)
    {
        using var deadline = context.DeadlineIn(MoveWaitMs);
        try
        {
            await protocol.Administration.MoveAsync(record, to, deletesReplica, deadline.Token);
            return Sites(200, record.Key, to, "");
        }
        catch (OperationCanceledException)
        {
            return protocol.Administration.DescribeMoves(from.Id).FirstOrDefault(move => move.Key == record.Key) is { } begun
                ? Sites(202, record.Key, to, begun.Problem)
                : throw new CommandException(504, "whether the move has begun is not known yet; say it again, which does no harm");
        }
    }

    // The sites are as the command wants them, unless this site has not heard of a move yet.
    private async Task RequireSettledSitesAsync(ISiteGroup group, ReplicantKey key)
    {
        using var deadline = context.DeadlineIn(MoveWaitMs);
        await group.BarrierAsync(deadline.Token);
        if (protocol.Administration.IsLeaving(group.Id, key))
            throw new CommandException(503, $"the sites of {key} have just changed; try again");
    }

    private async Task<ApiAnswer> AdoptAsync(string path, string service, string[] added, bool replacesOthers)
    {
        foreach (var site in added) RequireUp(site);
        if (added.All(site => site == _site)) throw new CommandException(422, $"name another site than {_site}, which has it");
        var unknown = new CommandException(404, $"{_site} knows no replicant {path}, and has no such resource of its own");
        var (key, resource) = finder.ResourceAt(path, service) ?? throw unknown;

        using var deadline = context.DeadlineIn(ServiceWaitMs);
        var group = await protocol.OpenAsync([.. added.Append(_site).Distinct().Order(StringComparer.Ordinal)], deadline.Token);
        var adoption = new RepairRequest(RepairTrigger.AdoptCommand, group, key, resource) { ReplacesOthers = replacesOthers };
        var result = await ReconcileAsync(adoption, deadline.Token);
        return Sites(200, (result.Record ?? throw unknown).Key, group.Sites, result.Warning);
    }

    private async Task<RepairResult> RepairAsync(ReplicantRecord record, bool replacesOthers)
    {
        var (group, holders) = (groups.Require(record), string.Join(" or ", record.LocalIds.Keys));
        if (record.LocalIds.IsEmpty)
        {
            throw new CommandException(
                409,
                $"no site has a replica of {record.Key} any more: "
                + "make it anew, or say 'cheops replicants add-site' where it is to be taken from");
        }

        if (!record.LocalIds.ContainsKey(_site))
        {
            throw new CommandException(
                409, $"{_site} has no replica of {record.Key}: run it at {holders}, whose state the others are to get");
        }

        using var deadline = context.DeadlineIn(ServiceWaitMs);
        return await ReconcileAsync(new(RepairTrigger.RepairCommand, group, record) { ReplacesOthers = replacesOthers }, deadline.Token);
    }

    private async Task<RepairResult> ReconcileAsync(RepairRequest request, CancellationToken cancellation)
    {
        var result = await reconciler.ReconcileAsync(request, cancellation);
        return result.Problem is { } problem ? throw new CommandException(problem.Status, problem.Detail) : result;
    }

    private ReplicantRecord Find(string name, ApiRequest request) => finder.Find(name, request.Parameter("service"));

    private SiteStatus RequireUp(string name) => RequireKnown(name) is var site && (site.IsSelf || site.State == SiteState.Up)
        ? site
        : throw new CommandException(503, $"{name} is not reached now; a replica cannot be made there before it is");

    private SiteStatus RequireKnown(string name)
    {
        string[] known = [.. context.Mesh.Sites.Select(site => site.Name)];
        return context.Mesh.Sites.FirstOrDefault(site => site.Name == name) ?? throw new CommandException(
            422, $"{name} is no site of this mesh; the sites are {string.Join(", ", known)}{NearestName.Hint(name, known)}");
    }

    private ApiAnswer List<T>(bool hasMore, IEnumerable<T> replicants, Action<Utf8JsonWriter, T> writeMembers) =>
        ApiAnswer.Json(200, json =>
        {
            json.WriteString("site", _site);
            json.WriteBoolean("more", hasMore);
            json.WriteArray("replicants", replicants, writeMembers);
        });

    private static ApiAnswer Sites(int statusCode, ReplicantKey key, ImmutableArray<string> sites, string problem) =>
        ApiAnswer.Json(statusCode, json =>
        {
            json.WriteKey(key);
            json.WriteNames("sites", sites);
            json.WriteBoolean("moved", statusCode == 200);
            json.WriteUnlessEmpty("problem", problem);
        });
}
