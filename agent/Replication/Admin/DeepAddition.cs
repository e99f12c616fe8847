using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary>
/// <c>cheops replicants add-site --deep</c>: a resource after what it needs, or a container with the replicants in it and those that
/// belong to it. One request does what fits into its time, and a repeated one goes on from there.
/// </summary>
internal sealed class DeepAddition(
    ReplicationContext context,
    GroupRegistry groups,
    RepairOutcomes outcomes,
    ReplicantFinder finder,
    ResourceIndex index,
    NeedFinder needs,
    NeedCarrier carrier,
    SiteCommands commands,
    Func<string, IEnumerable<string>> ofOneSite)
{
    private readonly string _site = context.Site;

    /// <summary>Takes <c>add=SITE,SITE</c> and <c>taken=replace</c>.</summary>
    public async Task<ApiAnswer> RunAsync(string name, ApiRequest request, CommandProgress progress)
    {
        var run = Prepare(name, request, progress);
        using var deadline = context.DeadlineOf(progress, ReplicantCommands.ServiceWaitMs);
        var wanted = ContainerKindOf(run) is { } container ? await BringContainerAsync(run, container, deadline.Token) : [run.Key];

        run.Plan.Wanted.UnionWith(wanted);
        if (wanted.Count > 1) progress.Expect(wanted.Count);
        var started = 0;
        foreach (var key in wanted)
        {
            if (deadline.Token.IsCancellationRequested || progress.IsAbandoned) break;
            if (started++ > 0) progress.Advance();
            await BringAsync(run, key, deadline.Token);
        }

        if (run.Plan.Failures.Count == 0 && started == wanted.Count) await AwaitEarlierCopiesAsync(run, deadline.Token);
        if (run.IsOfReplicant && run.Done.Count > 0)
            run.Plan.Notes.Add($"from now on, a scope for these resources must include {NeedFinding.Names(run.Added)} too");
        var isLate = deadline.Token.IsCancellationRequested || started < wanted.Count;
        progress.IsUnfinished = isLate || run.HasOnlyTransientFailures;
        var response = run.ResponseOf(isLate);
        return ApiAnswer.OfCommand(response.Moved ? 200 : 202, response);
    }

    private Run Prepare(string name, ApiRequest request, CommandProgress progress)
    {
        var service = request.Parameter("service");
        ImmutableArray<string> added = [.. request.Parameter("add").Split(',', StringSplitOptions.RemoveEmptyEntries).Distinct()];
        if (added.IsEmpty || request.Parameter("remove").Length > 0) throw new CommandException(400, "deep=1 requires add=SITE");
        foreach (var site in added) commands.RequireUp(site);
        var record = name.StartsWith('/') && !finder.IsReplicant(name, service) ? null : finder.Find(name, service);
        var (key, resource) = record is null ? finder.ResourceAt(name, service) ?? throw Unknown(name) : (record.Key, record.Resource);
        return new Run
        {
            Name = name,
            Key = key,
            Resource = resource,
            IsOfReplicant = record is not null,
            Added = added,
            How = SiteCommands.AdditionOf(request, progress),
            Plan = new NeedPlan(Principal.Operator(key.Service, context.ProfileOf(key)), added.Remove(_site).Add(_site))
            {
                IsOfOperator = true,
                Progress = progress,
                Operator = record is { Operator: not Operation.Divided } ? record.Operator : default,
            },
        };
    }

    private CommandException Unknown(string name) => new(404, $"{_site} knows no replicant {name}, and has no such resource of its own");

    // Null when the named resource contains no others.
    private ResourceProfile? ContainerKindOf(Run run) =>
        context.ResourceOf(run.Key, run.Resource) is { Contains.Length: > 0 } kind ? kind : null;

    // Gives the contents, which are to follow. A site that has such a container keeps its own.
    private async Task<List<ReplicantKey>> BringContainerAsync(Run run, ResourceProfile kind, CancellationToken cancellation)
    {
        var (key, plan) = (run.Key, run.Plan);
        if (await needs.ReadAsync(key, run.Resource, plan.User) is { Status: 404 }) throw Unknown(run.Name);
        var contents = await ContentsAsync(key, kind, plan);
        plan.Wanted.Add(key);
        await carrier.PlanAsync(plan, "its contents", [new Need(key, kind, null, isOptional: false), .. KindsIn(key, kind)]);
        await CarryAsync(run, cancellation);
        return contents;
    }

    // Brings one resource, after what it needs.
    private async Task BringAsync(Run run, ReplicantKey key, CancellationToken cancellation)
    {
        var (plan, known, isNamed) = (run.Plan, needs.RecordOf(key), key == run.Key);
        var (resource, lacking) = (known?.Resource ?? run.Resource, run.Added.RemoveAll(site => needs.HasReplica(known, site)));

        // Of a container's contents, what has ended or has arrived is not looked at again.
        if (!isNamed && (known is null || lacking.IsEmpty)) return;
        plan.Seen.Add(key);
        if (known is not null || context.ResourceOf(key, resource) is not { Copy.Refused.Length: > 0 })
            await carrier.PlanAsync(plan, key.DisplayPath(), await needs.OfAsync(key, resource, plan.User), mayRefuse: isNamed);
        await CarryAsync(run, cancellation);
        await AddSitesAsync(run, key, known, isNamed ? run.Added : lacking, cancellation);
    }

    // A failure is the whole command's error only if it is that of the named resource, and nothing has been brought.
    private async Task AddSitesAsync(
        Run run, ReplicantKey key, ReplicantRecord? known, ImmutableArray<string> sites, CancellationToken cancellation)
    {
        try
        {
            var problem = await commands.AddAsync(key, sites, run.How, cancellation);
            if (problem.Length > 0) run.Fail(key, problem, isFinal: false);
            else run.Done.Add(key.DisplayPath());
            if (known is { Operator: not Operation.Divided } && context.ResourceOf(known) is { Runs: true, RunsIf.IsEmpty: true })
                run.Plan.Notes.Add($"{key.DisplayPath()} runs at {NeedFinding.Names(run.Added)} now, even if it has finished here");
        }
        catch (Exception e) when (e is CommandException or OperationCanceledException && (key != run.Key || run.Done.Count > 0))
        {
            run.Fail(key, e is CommandException ? e.Message : "the copy is not finished yet", e is CommandException { IsTransient: false });
        }
    }

    private async Task CarryAsync(Run run, CancellationToken cancellation)
    {
        var plan = run.Plan;
        if (plan.Refusal is null) await carrier.CarryAsync(plan, cancellation);
        if (plan.Refusal is { } refusal) throw new CommandException(409, refusal.Detail);
        run.Done.AddRange(plan.Brought.ConvertAll(static found => found.Key.DisplayPath()));
        plan.Brought.Clear();
    }

    // A site has a replica from its create on, so a copy that an earlier request has left under way was passed over as arrived.
    private async Task AwaitEarlierCopiesAsync(Run run, CancellationToken cancellation)
    {
        foreach (var group in groups.All)
        {
            foreach (var copy in group.Open(open => RepairOutcomes.IsCopy(open) && Covers(run, open.Key)))
            {
                foreach (var site in run.Added.Where(site => copy.IsOpenAt(site) || copy.StepAt(site) == SiteStep.Failed))
                {
                    if (await outcomes.AwaitCopyAsync(group, copy.Key, site, run.Plan.Progress, cancellation) is not { } lacks) continue;
                    var advice = lacks.IsFinal ? $". {RepairOutcomes.AdviseOnCopy(group, copy.Key, site)}" : "";
                    run.Fail(copy.Key, lacks.Reason + advice, lacks.IsFinal);
                }
            }
        }
    }

    // Whether this request has looked at a resource, or its container holds it.
    private bool Covers(Run run, ReplicantKey key) => run.Plan.Seen.Contains(key)
        || (key.Service == run.Key.Service && ContainerKindOf(run) is { } kind
            && context.ProfileOf(run.Key).NameOfContainer(kind, key) == run.Key.MetaId);

    // Clients see only the kinds that all sites of a scope have. So a site needs the kinds of what lives at one site, too.
    private List<Need> KindsIn(ReplicantKey container, ResourceProfile ofContainer)
    {
        var kinds = new List<Need>();
        foreach (var path in ofOneSite(container.Service))
        {
            if (finder.ResourceAt(path, container.Service) is not var (key, resource)) continue;
            if (context.ProfileOf(container).NameOfContainer(ofContainer, key) == container.MetaId)
                kinds.AddRange(needs.In(key, resource, default));
        }

        return kinds;
    }

    // What configures and permits comes before what runs. What works only once that runs, such as a webhook, comes last.
    private async Task<List<ReplicantKey>> ContentsAsync(ReplicantKey container, ResourceProfile ofContainer, NeedPlan plan)
    {
        var (first, then, last) = (new List<ReplicantKey>(), new List<ReplicantKey>(), new List<ReplicantKey>());
        var all = index.Store.FindAll(record => record.Key.Service == container.Service && record.Key != container
            && record.LocalIds.ContainsKey(_site) && !record.IsTerminating && !plan.Sites.All(site => needs.HasReplica(record, site)));
        all.Sort(static (one, other) => one.CreatedUnixMs.CompareTo(other.CreatedUnixMs) is not 0 and var order
            ? order
            : string.CompareOrdinal(one.Key.DisplayPath(), other.Key.DisplayPath()));
        foreach (var record in all)
        {
            var placement = context.ProfileOf(container).Paths.Match(Encoding.ASCII.GetBytes(record.Key.Collection)).Resource?.Placement;
            var within = ContainerOf(record.Key);
            if (within != container.MetaId)
            {
                if (within.Length > 0 && placement != Placement.Each) continue;
                if (await needs.ReadAsync(record.Key, record.Resource, plan.User) is not { Status: 200 } read) continue;
                var isNamed = ofContainer.NamedBy is { } field
                    && ElementFields.Read(read.Body.Span, field.Segments.AsSpan(), out _) == container.MetaId;
                if (!isNamed && !(within.Length == 0 && needs.In(record.Key, record.Resource, read.Body).Exists(IsInside))) continue;
            }

            (placement switch { Placement.Each => first, Placement.Refused => last, _ => then }).Add(record.Key);
        }

        return [.. first, .. then, .. last];

        string ContainerOf(ReplicantKey key) => context.ProfileOf(container).NameOfContainer(ofContainer, key);

        bool IsInside(Need need) => need.Key.Service == container.Service && ContainerOf(need.Key) == container.MetaId;
    }

    /// <summary>One request: the resource that it names, and what has come of it so far.</summary>
    private sealed class Run
    {
        private int _transientFailures;

        /// <summary>The resource's name as the operator gave it.</summary>
        public required string Name { get; init; }

        public required ReplicantKey Key { get; init; }

        public required string Resource { get; init; }

        /// <summary>Whether the resource was a replicant before.</summary>
        public required bool IsOfReplicant { get; init; }

        public required ImmutableArray<string> Added { get; init; }

        public required Addition How { get; init; }

        public required NeedPlan Plan { get; init; }

        /// <summary>The paths of the resources that have arrived.</summary>
        public List<string> Done { get; } = [];

        /// <summary>Whether something has failed, and a repeated request may mend all of it.</summary>
        public bool HasOnlyTransientFailures => _transientFailures > 0 && _transientFailures == Plan.Failures.Count;

        public void Fail(ReplicantKey key, string problem, bool isFinal)
        {
            var line = $"{key.DisplayPath()}: {problem}";
            if (Plan.Failures.Contains(line)) return;
            Plan.Failures.Add(line);
            if (!isFinal) _transientFailures++;
        }

        public SiteChangeResponse ResponseOf(bool isLate) => new()
        {
            Service = Key.Service,
            Path = Key.DisplayPath(),
            Moved = !isLate && Plan.Failures.Count == 0,
            More = isLate && Done.Count > 0,
            Added = [.. Done],
            Notes = [.. Plan.Notes],
            Problems = isLate && Plan.Failures.Count == 0 ? ["the time limit was reached. Run the command again"] : [.. Plan.Failures],
        };
    }
}
