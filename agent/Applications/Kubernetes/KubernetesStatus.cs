using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Shows an object of several sites as finished only when each site's share or replica is.</summary>
/// <remarks>
/// Clients judge by different fields. <c>kubectl rollout status</c>, kstatus and Helm 3 compare the requested generation with the observed
/// one, and then count pods. <c>kubectl wait</c> reads conditions, and Helm's hooks read conditions and phases. So each of these fields is
/// set back. Objects are told apart by their fields, because the elements of a list have no kind.
/// </remarks>
internal sealed class KubernetesStatus : IStatusRules
{
    private const string Observed = "observedGeneration";

    private static readonly string[] PodCounts =
        ["updatedReplicas", "readyReplicas", "availableReplicas", "updatedNumberScheduled", "numberReady", "numberAvailable"];

    private static readonly KubernetesStatus OfCustomKinds = new() { IsCustom = true };

    private bool IsCustom { get; init; }

    /// <inheritdoc/>
    public IStatusRules At(ReadOnlySpan<byte> path) => CustomStatus.IsOfCustomKind(path) ? OfCustomKinds : this;

    /// <inheritdoc/>
    public bool HasProgress(JsonNode resource) => resource is JsonArray cells
        ? (IsCustom && CustomStatus.MayShowStatus(cells)) || KubernetesRows.HasProgress(cells)
        : StatusOf(resource) is not null;

    /// <inheritdoc/>
    public string? LeaveOutDisputed(JsonNode whole, IReadOnlyList<StatusAtSite> sites) =>
        IsCustom ? CustomStatus.LeaveOutDisputed(whole, sites) : null;

    /// <inheritdoc/>
    public IEnumerable<(string Site, string Why)> FindHolding(IReadOnlyList<StatusAtSite> sites) => KubernetesRollouts.FindHolding(sites);

    /// <inheritdoc/>
    public bool MayRollOut(JsonObject resource) => resource["spec"] is not null || StatusOf(resource) is not null;

    /// <inheritdoc/>
    public (string Why, bool HasFailed)? LagOf(JsonObject resource) => KubernetesReadiness.LagOf(resource);

    /// <inheritdoc/>
    public (long Instances, string? Shortfall)? AvailabilityOf(JsonObject resource) => KubernetesReadiness.AvailabilityOf(resource);

    /// <inheritdoc/>
    public bool ShowsWarnings(ReadOnlySpan<byte> userAgent) => userAgent.StartsWith("kubectl"u8) || userAgent.StartsWith("Helm/"u8);

    /// <inheritdoc/>
    public bool HasFailed(JsonNode resource) => StatusOf(resource) is { } status
        && (status["phase"]?.ToString() == "Failed"
            || (KubernetesConditions.HasFailure(status) && !(Number(status, Observed) < GenerationOf(resource))));

    /// <inheritdoc/>
    public void AddShare(JsonNode whole, JsonNode? share)
    {
        if (StatusOf(whole) is not { } status || HasNoWork(share)) return;
        if (HasNoWork(whole) && StatusOf(share) is { } theirs)
        {
            foreach (var name in (string[])["conditions", "startTime", "completionTime"]) Set(status, name, theirs[name]?.DeepClone());
        }

        AddProgress(whole, status, share, "another site");
    }

    /// <inheritdoc/>
    public void AddAsDone(JsonNode whole, long share)
    {
        if (share == 0 || StatusOf(whole) is not { } status) return;
        foreach (var count in (string[])["replicas", "updatedReplicas", "readyReplicas", "availableReplicas"])
            status[count] = (Number(status, count) ?? 0) + share;
        if (status["currentRevision"] is not null) status["currentReplicas"] = (Number(status, "currentReplicas") ?? 0) + share;
    }

    /// <inheritdoc/>
    public void AddReplica(JsonNode whole, JsonNode replica, string site)
    {
        if (whole is JsonArray cells && replica is JsonArray others) KubernetesRows.AddReplica(cells, others);
        if (HasNoWork(replica) || (StatusOf(whole) ?? (HasFailed(replica) ? AddStatus(whole) : null)) is not { } status) return;
        AddProgress(whole, status, replica, site);
        var theirs = StatusOf(replica) ?? [];
        if (KubernetesRows.RankOf(theirs["phase"]?.ToString()) < KubernetesRows.RankOf(status["phase"]?.ToString()))
            Set(status, "phase", theirs["phase"]?.DeepClone());
        if (SpecOf(whole)?["type"]?.ToString() == "LoadBalancer" && (theirs["loadBalancer"] as JsonObject)?["ingress"] is null)
            (status["loadBalancer"] as JsonObject)?.Remove("ingress");
        if (Number(theirs, "failed") is { } failed && failed > (Number(status, "failed") ?? 0)) status["failed"] = failed;
        SetBack(status, theirs, "succeeded", Number(SpecOf(whole), "completions") ?? 0, Number(SpecOf(replica), "completions") ?? 0);

        // Sites may want different numbers of pods, so what counts is how many each lacks, or has still to end.
        if (WantedOf(whole) is not { } wanted || WantedOf(replica) is not { } wantedThere) return;
        var why = "";
        foreach (var count in PodCountsOf(whole, replica))
        {
            if (SetBack(status, theirs, count, wanted, wantedThere))
                why = $"{site} has {count} {Number(theirs, count) ?? 0} of {wantedThere}";
        }

        if (Number(theirs, "replicas") - wantedThere is > 0 and var surplus && wanted + surplus > (Number(status, "replicas") ?? 0))
        {
            status["replicas"] = wanted + surplus;
            why = $"{site} has yet to stop {surplus} {(surplus == 1 ? "replica" : "replicas")}";
        }

        if (why.Length > 0) HoldUnfinished(whole, why);
    }

    /// <summary>Helm 3 waits until the new ReplicaSet has as many ready pods as its Deployment wants.</summary>
    public bool JudgesByOwned(ReadOnlySpan<byte> userAgent) => userAgent.StartsWith("Helm/"u8);

    /// <inheritdoc/>
    public string? OwnerJudgedBy(ReadOnlySpan<byte> element) =>
        ElementFields.Read(element, ["metadata", "ownerReferences", FieldPath.Each, "kind"], out _) == "Deployment"
        && ElementFields.Read(element, ["metadata", "ownerReferences", FieldPath.Each, "name"], out _) is { } name
        && name.All(static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '.')
            ? $"/apis/apps/v1/namespaces/{ElementFields.Read(element, ["metadata", "namespace"], out _)}/deployments/{name}"
            : null;

    /// <summary>
    /// Helm lets a part of the total be unavailable, which may be all pods of one site. So no pod counts until each share is ready.
    /// </summary>
    public void AddOwnersShares(JsonNode owned, long own, long absent, List<JsonNode> shares)
    {
        if (StatusOf(owned) is not { } status) return;
        var ready = Number(status, "readyReplicas") ?? 0;
        var isDone = ready >= own;
        foreach (var share in shares)
        {
            // Ready pods count only beyond the number of old ones.
            var theirs = StatusOf(share);
            var old = (Number(theirs, "replicas") ?? 0) - (Number(theirs, "updatedReplicas") ?? 0);
            var readyThere = Math.Max(0, (Number(theirs, "readyReplicas") ?? 0) - old);
            isDone &= readyThere >= (WantedOf(share) ?? 0) && !(Number(theirs, Observed) < GenerationOf(share));
            ready += readyThere;
        }

        status["readyReplicas"] = isDone ? ready + absent : 0;
    }

    /// <inheritdoc/>
    public bool Expires(JsonNode resource) => SpecOf(resource)?["ttlSecondsAfterFinished"] is not null;

    /// <summary>Combines the words for a Job's status.</summary>
    public string? CombineCells(JsonNode? own, JsonNode? other) => (own?.ToString(), other?.ToString()) switch
    {
        (not "Failed", ("Failed" or "FailureTarget") and var failed) => failed,
        ("Complete" or "SuccessCriteriaMet", not "Complete" and var word) => word ?? "Running",
        _ => null,
    };

    /// <inheritdoc/>
    public void HoldUnfinished(JsonNode whole, string why = "", bool evenIfFailed = false)
    {
        var hasFailed = HasFailed(whole);
        if ((hasFailed && !evenIfFailed) || (StatusOf(whole) ?? AddStatus(whole)) is not { } status) return;
        var asked = GenerationOf(whole);
        if (Number(status, Observed) >= asked) status[Observed] = asked - 1;
        if (hasFailed) return;

        // Clients take conditions, phases and a Job's numbers at their word where they do not compare generations.
        KubernetesConditions.Hold(status, asked, keepsGood: status[Observed] is not null && status["phase"] is null);
        if (status["phase"]?.ToString() is "Succeeded" or "Bound") status["phase"] = "Pending";
        if (Number(SpecOf(whole), "completions") is > 0 and var completions && Number(status, "succeeded") >= completions)
            status["succeeded"] = completions - 1;
        if (!KubernetesConditions.Holds(status, "Stalled")) KubernetesConditions.Set(status, "Reconciling", "True", "OtherSites", why);
    }

    /// <inheritdoc/>
    public void Fail(JsonNode whole, string why)
    {
        if (HasFailed(whole) || (StatusOf(whole) ?? AddStatus(whole)) is not { } status) return;
        var spec = SpecOf(whole);
        if (spec?["progressDeadlineSeconds"] is not null)
        {
            KubernetesConditions.Set(status, "Progressing", "False", KubernetesConditions.DeadlineExceeded, why);
        }
        else
        {
            // Of other kinds kubectl knows no failure, and would report success.
            HoldUnfinished(whole, why);
            if (spec?["backoffLimit"] is not null) KubernetesConditions.Set(status, "Failed", "True", "OtherSites", why);
            if (spec?["containers"] is not null) status["phase"] = "Failed";
        }

        KubernetesConditions.Remove(status, "Reconciling");
        KubernetesConditions.Set(status, "Stalled", "True", "OtherSites", why);
    }

    /// <summary>The name column gets the id, and every other the word that kubectl users know for an unknown value.</summary>
    public string? PlaceholderCell(JsonElement column, string? id) =>
        column.TryGetProperty("format", out var format) && format.ValueEquals("name"u8) ? id : "<unknown>";

    /// <summary>The numbers of pods that a workload's status has, or another replica's. A status omits those that are 0.</summary>
    public static IEnumerable<string> PodCountsOf(JsonNode resource, JsonNode? other) => PodCounts.Where(count =>
        StatusOf(resource)?[count] is not null || StatusOf(other)?[count] is not null
        || (count == "readyReplicas" && SpecOf(resource) is { } spec && spec["replicas"] is not null && spec["template"] is not null));

    private void AddProgress(JsonNode whole, JsonObject status, JsonNode? part, string site)
    {
        var theirs = StatusOf(part) ?? [];

        // A controller that has written conditions or a phase, and no observed generation, never writes one.
        var isUnobserved = Number(theirs, Observed) is { } observed
            ? GenerationOf(part) > observed
            : GenerationOf(part) > 0 && status[Observed] is not null && theirs["conditions"] is null && theirs["phase"] is null;
        if (isUnobserved)
        {
            HoldUnfinished(whole, $"{site} has yet to observe the latest change");
            return;
        }

        KubernetesConditions.Add(status, GenerationOf(whole), theirs, GenerationOf(part), site);
        if (theirs["completionTime"] is null) status.Remove("completionTime");
        if (theirs["startTime"] is null && part is not null) status.Remove("startTime");
    }

    // True when the other site lacks more than the whole did.
    private static bool SetBack(JsonObject status, JsonObject theirs, string count, long wanted, long wantedThere)
    {
        var lacking = wantedThere - (Number(theirs, count) ?? 0);
        if (lacking <= 0 || lacking <= wanted - (Number(status, count) ?? 0)) return false;
        Set(status, count, wanted > lacking ? wanted - lacking : status[count] is null ? null : 0L);
        return true;
    }

    /// <summary>Whether a controller says that its status is of an earlier change.</summary>
    public static bool IsOutdated(JsonNode? resource) => Number(StatusOf(resource), Observed) < GenerationOf(resource);

    // The share of a Job may be nothing. Without a number of completions such a share never ends.
    public static bool HasNoWork(JsonNode? job) => (Number(SpecOf(job), "completions") ?? Number(SpecOf(job), "parallelism")) == 0;

    public static long? WantedOf(JsonNode resource) =>
        Number(StatusOf(resource), "desiredNumberScheduled") ?? Number(SpecOf(resource), "replicas");

    private static JsonObject? AddStatus(JsonNode resource) => resource is JsonObject holder && holder["metadata"] is JsonObject
        ? (holder["status"] ??= new JsonObject()) as JsonObject
        : null;

    private static void Set(JsonObject holder, string name, JsonNode? value)
    {
        if (value is null) holder.Remove(name);
        else holder[name] = value;
    }

    public static JsonObject? StatusOf(JsonNode? resource) => (resource as JsonObject)?["status"] as JsonObject;

    public static JsonObject? SpecOf(JsonNode? resource) => (resource as JsonObject)?["spec"] as JsonObject;

    public static long? GenerationOf(JsonNode? resource) => Number((resource as JsonObject)?["metadata"] as JsonObject, "generation");

    public static long? Number(JsonObject? holder, string name) => JsonTree.NumberIn(holder?[name]);
}
