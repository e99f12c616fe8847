using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Sees to what a write's resource needs at its sites. With <c>deep</c> that is brought there first. Otherwise it is looked up beside the
/// other steps, and only what the service would refuse without holds the write up.
/// </summary>
internal sealed class CheckNeeds(
    ReplicationContext context,
    LocalInstance instance,
    SealedCredentials credentials,
    DryRuns dryRuns,
    NeedFinder finder,
    NeedCarrier carrier)
{
    private readonly string _site = context.Site;

    /// <summary>Whether a write can need anything. Most kinds refer to nothing, and are in nothing.</summary>
    public static bool MayApply(WriteContext write) =>
        write is { Operation.Kind: not OperationKind.Delete, Sites.Length: > 1, WasObjected: false }
        && (!write.Shape.Resource.References.IsEmpty || !write.Request.Profile.Containers.IsEmpty)
        && (write.Request.Mode == ScopeMode.Deep || !write.Policy.IsLocalFirst);

    /// <summary>Lets a write's own resource stay at its sites, in case that it was brought there for another request.</summary>
    public void Keep(WriteContext write) => carrier.Keep(write.Operation.Replicant);

    /// <summary>Brings the needs, or begins to look them up.</summary>
    public async ValueTask<WriteOutcome?> BeginAsync(WriteContext write)
    {
        var sites = write.Sites.RemoveAll(site => context.Mesh.Sites.Named(site) is null);
        if (write.Request.Mode == ScopeMode.Deep) return await BringAsync(write, sites);
        var needs = await OfAsync(write, sites, isDeep: false);
        if (needs.Count == 0) return null;

        needs.RemoveAll(need => need.IsOptional || NeedFinder.IsNumbered(need));
        var required = needs.FindAll(static need => need.IsRequired);

        // A dry run at each site shows what the service requires, unless the site does not know the kind at all.
        var isTried = required.Count > 0 && write.Operation.Kind == OperationKind.Create && await dryRuns.IsOfferedAsync(write.Operation);
        var asked = required.FindAll(need => !isTried || need.Kind.Defines.Length > 0);
        var looks = LookAsync(write, asked, sites);
        if (asked.Count > 0) write.Unmet = FindUnmetAsync(write, looks);
        if (required.Count > asked.Count) write.Explain = () => FindUnmetAsync(write, LookAsync(write, required, sites));
        needs.RemoveAll(required.Contains);
        if (needs.Count + asked.Count > 0) write.Lacks = DescribeAsync(write, needs, sites, looks);
        return null;
    }

    // Without 'deep', a replicant's change is asked only for what it adds.
    private async Task<List<Need>> OfAsync(WriteContext write, ImmutableArray<string> sites, bool isDeep)
    {
        var (operation, hasReferences) = (write.Operation, !write.Shape.Resource.References.IsEmpty);
        var isNew = operation is { Kind: OperationKind.Create, Method: "POST" };
        if (!hasReferences && write.Replicant is not null && !isDeep) return [];

        // The service tells in JSON what it would make of another encoding, of a JSON Patch, and of a large body.
        var needs = hasReferences && operation.HasBody && operation.Body.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{', ..]
            ? finder.InShown(operation.Replicant, operation.Resource, await DryRunAsync(operation, isDeep))
            : finder.In(operation.Replicant, operation.Resource, operation.Body);
        if (!isDeep) needs.ForEach(need => carrier.Keep(need.Key));
        if (!isDeep) needs.RemoveAll(need => finder.IsReplicatedAt(need, sites) || (need.Reference is null && write.Replicant is not null));
        if (hasReferences && !isNew && (needs.Count > 0 || isDeep || write.Replicant is null))
        {
            foreach (var present in await PresentAsync())
            {
                var said = needs.FindIndex(need => need.Key == present.Key);
                if (write.Replicant is not null && !isDeep && said >= 0) needs.RemoveAt(said);
                else if ((write.Replicant is null || isDeep) && said < 0) needs.Add(present);
            }
        }

        needs.RemoveAll(need => IsBoundElsewhere(write, need.Key.Service));
        return needs;

        async Task<List<Need>> PresentAsync()
        {
            try
            {
                return await finder.OfAsync(operation.Replicant, operation.Resource, UserOf(write));
            }
            catch (IOException) when (!isDeep)
            {
                return finder.In(operation.Replicant, operation.Resource, default);
            }
        }
    }

    // Empty when the service has no dry run or refuses the request. A failure would make 'deep' copy nothing, so it ends the request.
    private async Task<ReadOnlyMemory<byte>> DryRunAsync(DecodedOperation operation, bool isDeep)
    {
        var response = await dryRuns.RunAsync(operation, asSent: true, isDeep ? Bounds.SlowProbeTimeMaxMs : Timeouts.PreflightMs);
        if (isDeep && (response is null ? await dryRuns.IsOfferedAsync(operation) : ServiceStatus.IsBusy(response.Status)))
        {
            var reason = response is null ? "no complete response" : $"the service answered {response.Status}";
            throw new IOException($"the dry run that shows the request's dependencies failed ({reason}). Repeat the request");
        }

        return response is { Status: < 300 } ? response.Body : default;
    }

    // Each site's service asks where the scope says, and not its own site.
    private static bool IsBoundElsewhere(WriteContext write, string service) => write.Request.Workflow?.Scope is { } scope
        && write.Sites.Any(site => OtherBindings.IsElsewhere(scope, write.Request.Service, write.Shape.Resource, site, service));

    private Principal UserOf(WriteContext write) => Principal.ClientOf(write.Request, write.Sites, credentials);

    private static string SubjectOf(WriteContext write) => write.Operation.Replicant is { MetaId.Length: > 0 } key
        ? $"{key.Collection[(key.Collection.LastIndexOf('/') + 1)..]}/{key.MetaId}"
        : "the new resource";

    private Task<NeedFinding[]> LookAsync(WriteContext write, List<Need> needs, ImmutableArray<string> sites)
    {
        var user = UserOf(write);
        var bounded = needs.GetRange(0, Math.Min(needs.Count, Bounds.NeedsMax));
        return Task.WhenAll(bounded.ConvertAll(TryAsync));

        // A need that cannot be read here is left to each site's service, which reports its own refusal.
        async Task<NeedFinding> TryAsync(Need need)
        {
            try
            {
                return await finder.LookAsync(need, user, sites, isPatient: need.IsRequired);
            }
            catch (IOException)
            {
                return new NeedFinding(need, null);
            }
        }
    }

    // What this site lacks too, its service refuses in its own words.
    private async Task<Problem?> FindUnmetAsync(WriteContext write, Task<NeedFinding[]> looks) =>
        Array.Find(await looks, static found => found is { Shown: not null, Lacking.Count: > 0 }) is { } unmet
            ? NeedProblems.Missing(unmet, unmet.Describe(SubjectOf(write), _site))
            : null;

    private async Task<List<string>> DescribeAsync(
        WriteContext write, List<Need> needs, ImmutableArray<string> sites, Task<NeedFinding[]> required)
    {
        var (subject, lacks) = (SubjectOf(write), new List<string>());
        foreach (var found in await LookAsync(write, needs, sites))
        {
            if (found.Lacking.Count > 0) lacks.Add(found.Describe(subject, _site));
        }

        foreach (var found in await required) lacks.AddRange(found.Differences.ConvertAll(difference => $"{subject} needs {difference}"));
        if (needs.Count > Bounds.NeedsMax)
            lacks.Add($"only {Bounds.NeedsMax} of the {needs.Count} resources that {subject} needs were looked up");
        return lacks;
    }

    private async Task<WriteOutcome?> BringAsync(WriteContext write, ImmutableArray<string> sites)
    {
        var (request, operation) = (write.Request, write.Operation);
        var isDivided = operation.Operator == Operation.Divided;
        var plan = new NeedPlan(UserOf(write), sites)
        {
            Operator = isDivided ? (byte)ReplicationOperator.Eventual : operation.Operator,
            IsPlacing = isDivided || request.IsPlacing,
        };
        write.EndNeeds = isRefused => EndAsync(write, plan, isRefused);
        using var deadline = context.DeadlineIn(Bounds.OperationWaitMaxMs, context.Closing);
        try
        {
            await carrier.PlanAsync(plan, SubjectOf(write), await OfAsync(write, sites, isDeep: true), isDivided);
            var isIdle = plan is { Refusal: null, Queue: [] };
            if (!isIdle && await dryRuns.FindRefusalAsync(operation, asSent: true) is { } refused) return new WriteOutcome.Relay(refused);
            if (plan.Refusal is null) await carrier.CarryAsync(plan, deadline.Token);
        }
        catch (IOException e) when (e is not GroupException)
        {
            return CallProblems.NotConnected(_site, request.Service, e);
        }

        foreach (var failure in plan.Refusal is null ? plan.Failures : []) write.Warn(failure);
        if (plan.Refusal is not null) return plan.Refusal;
        foreach (var note in plan.Notes) write.Warn(note);

        // A resource that has a number at this site has a meta-id now.
        if (plan.Brought.Exists(static found => found.Record is null && NeedFinder.IsNumbered(found.Need)) && !operation.Body.IsEmpty)
        {
            write.Operation = operation.WithBody(
                instance.Translation.Translate(operation.Body, operation.Target, request.Profile, request.Service, Direction.ToMeta));
        }

        return null;
    }

    private async Task EndAsync(WriteContext write, NeedPlan plan, bool isRefused)
    {
        foreach (var warning in await carrier.EndAsync(plan, isRefused)) write.Warn(warning);
        if (plan.Brought.Count > 0 && !isRefused)
            write.Warn($"brought along for {SubjectOf(write)}: {string.Join(", ", plan.Brought.ConvertAll(Arrival))}");

        static string Arrival(NeedFinding found) => found.Lacking.Count > 0
            ? $"{found.Need} to {NeedFinding.Names(found.Lacking)}"
            : $"{found.Need} (not yet at {NeedFinding.Names(found.Away)}, which may still refuse it)";
    }
}
