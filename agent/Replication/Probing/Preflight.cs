using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Probing;

/// <summary>
/// Asks the other sites, before a create is executed, whether they would accept it. Each has its service dry-run the request as the same
/// user, or checks that the name is free where the service has no dry runs. Before any change with
/// <see cref="NumberedReferences"/>, each compares what those name.
/// </summary>
/// <remarks>
/// A preflight reserves nothing, and does not wait for a site that is slow. A site that refuses the create after all has failed it.
/// A 403 is ignored while a change of a collection in the profile's <c>governs</c> is pending at that site.
/// </remarks>
internal sealed class Preflight(
    ReplicationContext context,
    GroupRegistry groups,
    DryRuns dryRuns,
    NameConflictCheck names,
    NumberedReferences references,
    LookedUpVariables variables,
    StandIns standIns,
    IReplicaVariant variants) : AgentServer(PreflightCalls.Endpoint, context.Mesh)
{
    /// <summary>
    /// Most open operations of a group whose sites still get a preflight. With more, the sites are too far behind to judge.
    /// </summary>
    private const int PreflightOpenMax = 1_000;

    /// <summary>Asks those of the sites that are up; null when none refuses.</summary>
    /// <param name="create">The create.</param>
    /// <param name="sites">Its sites.</param>
    /// <param name="responded">Told each site that responds.</param>
    public async Task<PreflightRefusal?> AskAsync(DecodedOperation create, ImmutableArray<string> sites, Action<string>? responded = null)
    {
        if (!HasQuestion(create)) return null;
        var asked = WithoutPrerequisiteLeft([.. Askable(create, sites).Select(static site => site.Name)], create);

        // A look at the name needs no body, which would cross the line twice. An objection is asked again, with all of the request.
        var isByName = create.IsOptimistic() && context.ProfileOf(create.Replicant).Trial is null && !names.HasUniqueKey(create)
            && TenantMarks.Of(create) is not { AreGuessed: true };
        var call = PreflightCalls.Create.With(isByName ? create.WithBody(default) : create);
        var refusals = await ThatCountAsync(create, await Task.WhenAll(asked.Select(site => AskAsync(site, call, responded))));

        // A 403 does not count from a site that has yet to execute what may grant the permission.
        var profile = context.ProfileOf(create.Replicant);
        return refusals.FirstOrDefault(refusal => refusal is not null && (refusal is { Status: not 403, MayBeDenial: false }
            || groups.All.All(group => group.Open(open => IsLeftBeside(create, open, refusal.Site) && MayGrant(open.Key)).IsEmpty)));

        bool MayGrant(ReplicantKey key) => key.Service == create.Replicant.Service && (profile.Governs.IsEmpty || profile.IsGoverning(key));
    }

    // A site that gets a name can always tell whether it has a line for it.
    private bool HasQuestion(DecodedOperation create) =>
        create.BodyHash.IsEmpty && (create.Profile.Trial is not null || names.MayConflict(create) || create.IsNamed());

    // A 401 says nothing of another site if the read fails here too: the credential is wrong, or holds for the client's request alone.
    private async Task<PreflightRefusal?[]> ThatCountAsync(DecodedOperation create, PreflightRefusal?[] refusals)
    {
        if (!Array.Exists(refusals, static refusal => refusal is { Status: 401 }) || create.IsNamed()) return refusals;
        using var deadline = context.DeadlineIn(Timeouts.PreflightMs, context.Closing);
        return await names.MayReadAsync(create, deadline.Token)
            ? refusals
            : Array.FindAll(refusals, static refusal => refusal is not { Status: 401 });
    }

    /// <summary>Asks those of the sites that are up whether a change's numbers name the same there; null when none denies it.</summary>
    /// <param name="change">The change.</param>
    /// <param name="sites">Its sites.</param>
    /// <param name="compared">Told each site that has compared the numbers.</param>
    public async Task<PreflightRefusal?> AskOfReferencesAsync(
        DecodedOperation change, ImmutableArray<string> sites, Action<string>? compared = null)
    {
        if (!NumberedReferences.AreRecorded(change)) return null;

        // Agents of the earlier releases ignore the path, and would take a create for the usual question.
        var call = PreflightCalls.References.With(change.WithBody(default) with { Kind = OperationKind.Update });
        var refusals = await Task.WhenAll(Askable(change, sites).Select(site => AskAsync(site.Name, call, compared)));
        return refusals.FirstOrDefault(refusal => refusal is not null);
    }

    /// <summary>Has those of the sites that are up dry-run a change, and returns their refusals.</summary>
    /// <param name="change">The change.</param>
    /// <param name="sites">Its sites.</param>
    /// <param name="responded">Told each site that responds.</param>
    public async Task<IEnumerable<PreflightRefusal>> TryAsync(
        DecodedOperation change, ImmutableArray<string> sites, Action<string> responded)
    {
        if (!change.BodyHash.IsEmpty) return [];
        var call = PreflightCalls.DryRun.With(change with { Kind = OperationKind.Update });
        var refusals = await Task.WhenAll(Askable(change, sites).Select(site => AskAsync(site.Name, call, responded)));
        return refusals.OfType<PreflightRefusal>();
    }

    /// <summary>Asks both questions of an optimistic operation at once; null when no site objects.</summary>
    public async Task<string?> FindObjectionAsync(DecodedOperation operation, ImmutableArray<string> sites)
    {
        var (isCreate, isOrigin) = (operation.Kind == OperationKind.Create, operation.Origin == context.Site);
        var ofReferences = AskOfReferencesAsync(operation, sites);
        var refusal = (isCreate ? await AskAsync(operation, sites) : null) ?? await ofReferences;

        // A site judges a question by the rights of the site that sends it.
        return refusal is null || (!isOrigin && refusal.Status is 401 or 403) ? null : $"{refusal.Site} would refuse it ({refusal.Status})";
    }

    private IEnumerable<SiteStatus> Askable(Operation operation, ImmutableArray<string> sites) => context.Mesh.Sites.Where(site =>
        site is { IsSelf: false, IsUpAndWritable: true } && sites.Contains(site.Name)
        && !site.Troubles.ContainsKey(operation.Replicant.Service)
        && context.Mesh.WhyNotAmong(operation.Replicant.Service, site.Name, [context.Site]) is null);

    // An agent of the first release responds with an error, or not at all.
    private async Task<PreflightRefusal?> AskAsync(string site, OutgoingCall<PreflightResponse> call, Action<string>? responded)
    {
        if ((await context.Agents.SendAsync(site, call, context.Closing)).Value is not { } response) return null;
        responded?.Invoke(site);
        return response.Refusal is { } refusal ? refusal with { Site = site } : null;
    }

    // A site that has yet to create the namespace, for example, would refuse a create that it accepts a moment later.
    // This looks at every open operation for every create, so it must do little for each.
    private List<string> WithoutPrerequisiteLeft(List<string> sites, DecodedOperation create)
    {
        var (inRequest, hasUniqueKey) = (RequestReferences.Of(context.ProfileOf(create.Replicant), create), names.HasUniqueKey(create));
        foreach (var group in groups.All)
        {
            if (!sites.Exists(group.Sites.Contains)) continue;
            if (group.OpenCount > PreflightOpenMax)
            {
                sites.RemoveAll(group.Sites.Contains);
                continue;
            }

            if (!group.OpenKeys().Exists(key => MayNeed(create, inRequest, key) || (hasUniqueKey && IsBeside(create, key)))) continue;
            foreach (var earlier in group.Open(open => !IsAttempt(create, open)))
            {
                if (MayNeed(create, inRequest, earlier.Key) || (hasUniqueKey && MayFreeName(earlier, create)))
                    sites.RemoveAll(earlier.IsLeftAt);
            }
        }

        return sites;
    }

    private bool HasPrerequisiteLeft(DecodedOperation create) => WithoutPrerequisiteLeft([context.Site], create).Count == 0;

    private static bool IsLeftBeside(Operation asked, OperationView open, string site) => !IsAttempt(asked, open) && open.IsLeftAt(site);

    // An optimistic operation is in the log while it is asked about. So may be an earlier attempt, to which this site has objected.
    private static bool IsAttempt(Operation asked, OperationView open) => open.Decision is null && open.Key == asked.Replicant
        && open.Kind != OperationKind.Delete && open.Operator == (byte)ReplicationOperator.Eventual;

    private static bool MayFreeName(OperationView earlier, Operation create) =>
        earlier.Kind != OperationKind.Create && IsBeside(create, earlier.Key);

    private static bool IsBeside(Operation create, ReplicantKey other) =>
        other.Service == create.Replicant.Service && other.Collection == create.Replicant.Collection;

    /// <summary>Whether an operation may need a replicant, or be about it: its path or its body has the name.</summary>
    public static bool MayNeed(Operation operation, RequestReferences references, ReplicantKey other) =>
        other.MetaId.Length > 0 && (operation.Replicant.MetaId == other.MetaId || references.Mentions(other.MetaId));

    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
    [
        PreflightCalls.Create.HandledBy((site, sent) => HandleCreateAsync(context.Decode(sent.SentBy(site)))),
        PreflightCalls.References.HandledBy((site, sent) => CompareReferencesAsync(context.Decode(sent.SentBy(site)))),
        PreflightCalls.DryRun.HandledBy((site, sent) => HandleDryRunAsync(context.Decode(sent.SentBy(site)))),
    ];

    // No service has accepted the request yet, so a stand-in that only repeats asks nothing.
    private bool IsWithheld(DecodedOperation operation) => standIns.For(operation) is { Withheld: not null };

    private async Task<CallReply<PreflightResponse>> HandleCreateAsync(DecodedOperation create)
    {
        // A create that the stand-in would not repeat either is refused.
        if (IsWithheld(create))
        {
            return standIns.For(create with { IsAcceptedAtOrigin = true })?.Withheld is { } reason
                ? new PreflightResponse(new PreflightRefusal(context.Site, 401, reason, AlreadyExists: false))
                : AgentResponse.Forbidden;
        }

        var refusal = HasPrerequisiteLeft(create) || IsForTheLog(create)
            ? null
            : await CheckAsync(variants.ForThisSite(create, null, isDecided: false));
        return new PreflightResponse(refusal is { AlreadyExists: true } && IsForTheLog(create) ? null : refusal);
    }

    private async Task<CallReply<PreflightResponse>> HandleDryRunAsync(DecodedOperation change) =>
        IsWithheld(change) ? AgentResponse.Forbidden : new PreflightResponse(await TryHereAsync(change));

    // Under '&&' this site's replica may be deleted already, or its create undecided. Only the group's order says whether a name is free.
    private bool IsForTheLog(DecodedOperation create) => create.Operator == Operation.Strong
        && (HasPrerequisiteLeft(create)
            || (names.ReplicantOf(create) is { } record && groups.SitesOf(record.Group).Contains(create.Origin)));

    private async Task<CallReply<PreflightResponse>> CompareReferencesAsync(DecodedOperation change)
    {
        if (IsWithheld(change)) return AgentResponse.Forbidden;
        using var deadline = context.DeadlineIn(Timeouts.PreflightMs, context.Closing);
        var isQuiet = groups.All.All(group => group.OpenCount <= PreflightOpenMax && group.Open(IsUnderWay).IsEmpty);
        try
        {
            return new PreflightResponse(await references.CompareAsync(change, isQuiet, ReadOptions.None, deadline.Token) is { } mismatch
                ? new PreflightRefusal(context.Site, mismatch.Status, mismatch.Reason, AlreadyExists: false)
                : null);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return AgentResponse.Unavailable;
        }

        bool IsUnderWay(OperationView open) =>
            !IsAttempt(change, open) && open.Key.Service == change.Replicant.Service
            && open.AsReported().Steps.Contains(SiteStep.Pending);
    }

    // A conflict only says that the request names a version of the client's site, which a following site is not sent.
    private async Task<PreflightRefusal?> TryHereAsync(DecodedOperation change) =>
        await dryRuns.FindRefusalAsync(change, asSent: false) is { Status: not (409 or 412) } response
            ? new(context.Site, response.Status, ResponseText.MessageIn(Encoding.UTF8.GetString(response.Body.Span)), AlreadyExists: false)
            : null;

    // Other services respond with 201 to an overwrite too.
    private bool ShowsNameFree(DecodedOperation create, BufferedResponse? tried) =>
        tried is { Status: 201 } && create.ResourceProfile is { Traits.EchoesWrites: true } && !names.HasUniqueKey(create);

    private async Task<PreflightRefusal?> CheckAsync(DecodedOperation create)
    {
        using var deadline = context.DeadlineIn(Timeouts.PreflightMs, context.Closing);
        try
        {
            if (await variables.CompareAsync(create, ReadOptions.None, deadline.Token) is { } elsewhere)
                return new PreflightRefusal(context.Site, elsewhere.Status, elsewhere.Reason, AlreadyExists: false);
            if (await dryRuns.IsSupportedAsync(create, deadline.Token))
            {
                var tried = await dryRuns.RunAsync(create, asSent: false);
                if (names.RefusalOfUser(create, new(ReplyKind.Responded, tried, "")) is { } stranger) return stranger;
                if (dryRuns.RefusalIn(create, tried) is { } response)
                {
                    var body = Encoding.UTF8.GetString(response.Body.Span);
                    var exists = context.RulesOf(create).Writes.IsAlreadyExists(body);
                    return new PreflightRefusal(context.Site, response.Status, ResponseText.MessageIn(body), exists);
                }

                // Only a POST fails when the name is in use. A PUT or a server-side apply would overwrite the other resource.
                if (create.Method == "POST" || ShowsNameFree(create, tried)) return null;
            }

            return await names.FindConflictAsync(create, deadline.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }
}
