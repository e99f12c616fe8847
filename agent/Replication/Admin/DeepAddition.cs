using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Status;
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
        var service = request.Parameter("service");
        ImmutableArray<string> added = [.. request.Parameter("add").Split(',', StringSplitOptions.RemoveEmptyEntries).Distinct()];
        if (added.IsEmpty || request.Parameter("remove").Length > 0) throw new CommandException(400, "deep=1 goes with add=SITE");
        foreach (var site in added) commands.RequireUp(site);
        var record = name.StartsWith('/') && !finder.IsReplicant(name, service) ? null : finder.Find(name, service);
        var unknown = new CommandException(404, $"{_site} knows no replicant {name}, and has no such resource of its own");
        var (key, resource) = record is null ? finder.ResourceAt(name, service) ?? throw unknown : (record.Key, record.Resource);
        var plan = new NeedPlan(Principal.Operator(key.Service, context.ProfileOf(key)), added.Remove(_site).Add(_site))
        {
            IsOfOperator = true,
            Progress = progress,
            Operator = record is { Operator: not Operation.Divided } ? record.Operator : default,
        };

        using var deadline = context.DeadlineOf(progress, ReplicantCommands.ServiceWaitMs);
        var (done, wanted) = (new List<string>(), new List<ReplicantKey> { key });
        if (context.ResourceOf(key, resource) is { Contains.Length: > 0 } container)
        {
            // A site that has such a container keeps its own.
            if (await needs.ReadAsync(key, resource, plan.User) is { Status: 404 }) throw unknown;
            wanted = await ContentsAsync(key, container, plan);
            plan.Wanted.Add(key);
            await carrier.PlanAsync(plan, "its contents", [new Need(key, container, null, isOptional: false), .. KindsIn(key, container)]);
            await CarryAsync();
        }

        plan.Wanted.UnionWith(wanted);
        if (wanted.Count > 1) progress.Expect(wanted.Count);
        var (started, unfinished) = (0, 0);
        foreach (var one in wanted)
        {
            if (deadline.Token.IsCancellationRequested || progress.IsAbandoned) break;
            if (started++ > 0) progress.Advance();
            var known = needs.RecordOf(one);
            var (kind, lacking) = (known?.Resource ?? resource, added.RemoveAll(site => needs.HasReplica(known, site)));
            if (known is null && one != key) continue;

            // Of a container's contents, what has arrived is not looked at again.
            if (lacking.IsEmpty && one != key) continue;
            plan.Seen.Add(one);
            if (known is not null || context.ResourceOf(one, kind) is not { Copy.Refused.Length: > 0 })
                await carrier.PlanAsync(plan, one.DisplayPath(), await needs.OfAsync(one, kind, plan.User), mayRefuse: one == key);
            await CarryAsync();
            try
            {
                var how = SiteCommands.AdditionOf(request, progress);
                var problem = await commands.AddAsync(one, one == key ? added : lacking, how, deadline.Token);
                if (problem.Length > 0) Fail(one, problem, isFinal: false);
                else done.Add(one.DisplayPath());
                if (known is { Operator: not Operation.Divided } && context.ResourceOf(known) is { Runs: true, RunsIf.IsEmpty: true })
                    plan.Notes.Add($"{one.DisplayPath()} runs at {NeedFinding.Names(added)} now, even if it has finished here");
            }
            catch (Exception e) when (e is CommandException or OperationCanceledException && (one != key || done.Count > 0))
            {
                Fail(one, e is CommandException ? e.Message : "it is not finished yet", e is CommandException { IsTransient: false });
            }
        }

        // A site has a replica from its create on, so what an earlier request has left under way was passed over above.
        foreach (var group in plan.Failures.Count == 0 && started == wanted.Count ? groups.All : [])
        {
            foreach (var copy in group.Open(open => RepairOutcomes.IsCopy(open) && (plan.Seen.Contains(open.Key) || IsInside(open.Key))))
            {
                foreach (var site in added.Where(site => copy.IsOpenAt(site) || copy.StepAt(site) == SiteStep.Failed))
                {
                    if (await outcomes.AwaitCopyAsync(group, copy.Key, site, progress, deadline.Token) is not { } lacks) continue;
                    var advice = lacks.IsFinal ? $". {RepairOutcomes.AdviseOnCopy(group, copy.Key, site)}" : "";
                    Fail(copy.Key, lacks.Reason + advice, lacks.IsFinal);
                }
            }
        }

        if (record is not null && done.Count > 0)
            plan.Notes.Add($"from now on, a scope for these must have {NeedFinding.Names(added)} too");
        var isLate = deadline.Token.IsCancellationRequested || started < wanted.Count;
        progress.IsUnfinished = isLate || (unfinished > 0 && unfinished == plan.Failures.Count);
        return ApiAnswer.Json(isLate || plan.Failures.Count > 0 ? 202 : 200, json =>
        {
            json.WriteKey(key);
            json.WriteBoolean("moved", !isLate && plan.Failures.Count == 0);
            json.WriteBoolean("more", isLate && done.Count > 0);
            json.WriteNames("added", [.. done]);
            json.WriteNames("notes", [.. plan.Notes]);
            json.WriteNames("problems", [.. isLate && plan.Failures.Count == 0 ? ["the time is over; repeat this"] : plan.Failures]);
        });

        void Fail(ReplicantKey one, string problem, bool isFinal)
        {
            var line = $"{one.DisplayPath()}: {problem}";
            if (plan.Failures.Contains(line)) return;
            plan.Failures.Add(line);
            if (!isFinal) unfinished++;
        }

        bool IsInside(ReplicantKey other) => other.Service == key.Service
            && context.ResourceOf(key, resource) is { Contains.Length: > 0 } kind
            && context.ProfileOf(key).NameOfContainer(kind, other) == key.MetaId;

        async Task CarryAsync()
        {
            if (plan.Refusal is null) await carrier.CarryAsync(plan, deadline.Token);
            if (plan.Refusal is { } refusal) throw new CommandException(409, refusal.Detail);
            done.AddRange(plan.Brought.ConvertAll(static found => found.Key.DisplayPath()));
            plan.Brought.Clear();
        }
    }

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
}
