using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Commit;
using Cheops.Agent.Replication.Writes.Content;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Enter;
using Cheops.Agent.Replication.Writes.Place;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Agent.Replication.Writes.Sites;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Replication.Writes;

/// <summary>
/// The way of every replicated write. The steps run in order, each only where its condition holds, until one gives an outcome.
/// <see cref="WriteResponder"/> then responds.
/// </summary>
internal sealed class WritePipeline
{
    private readonly ReplicationContext _context;
    private readonly WriteResponder _responder;
    private readonly IBodyStore _bodies;
    private readonly SiteClient _siteClient;
    private readonly OperationCapture _operations;

    // Makes one operation of a request, and finds its sites.
    private readonly Step[] _capture;

    // Has one operation decided. The deletion of a collection runs these steps once for each replicant.
    private readonly Step[] _commit;

    // Changes one replica alone, in the place of all other steps.
    private readonly Step[] _only;

    private readonly record struct Step(Func<WriteContext, bool> When, Func<WriteContext, ValueTask<WriteOutcome?>> Run);

    public WritePipeline(WriteParts parts, VerbatimParts verbatim, WriteResponder responder, CheckNeeds needs, IBodyStore bodies)
    {
        var (context, site, instance, deletions) = (parts.Context, parts.Context.Site, parts.Instance, parts.Deletions);
        var capture = _operations = new OperationCapture(context, parts.Credentials, instance);
        var own = new OwnResources(context, instance.Reader, parts.Reconciler);
        var repair = new ScopedRepair(parts.Reconciler, parts.Credentials);
        var moves = new MovesAndLocks(parts.Index);
        var admit = new AdmitSites(context, parts.Groups, parts.Index, parts.Policies);
        var requireOperator = new RequireOperator(context, parts.Versions);
        var awaitReplicas = new AwaitReplicas(context);
        var (openGroup, siteBound) = (new OpenGroup(context, parts.Groups), parts.SiteBound);
        var (runs, containers) = (new RunSteps(parts), new ContainerSteps(context, parts.Index));
        (_context, _responder, _bodies, _siteClient) = (context, responder, bodies, verbatim.SiteClient);

        _capture =
        [
            // Route: another site may have to decide. The body is still unread.
            When(Always, RefuseTooManySites),
            When(w => !w.Sites.Contains(site) && admit.MayApply(w), admit),
            When(RequireOperator.MayApply, requireOperator),
            When(Always, w => w.IsPlanned ? w.Policy.Route(w) : w.Refusal),
            When(w => !w.Sites.Contains(site), w => new WriteOutcome.Forward(MemberFor(w))),
            When(w => w.IsPlanned, new ClassifyRequest(site)),
            When(w => w.IsPlanned && admit.MayApply(w), admit),
            When(w => w.IsPlanned, w => moves.WhyNotReplicated(w.Request, w.Replicant)),
            When(w => w.IsPlanned && w.Shape.Resource.Upload is not null, new Uploads(verbatim, openGroup)),
            When(w => w.IsPlanned && siteBound.MayHaveAny, w => siteBound.WhyNotWithToken(w)),
            When(w => NamesItem(w) && w.Shape.Resource.IsContainer(), containers.Route),
            When(w => NamesItem(w) && !w.Policy.IsLocalFirst, new BlockedSiteRouting(context, parts.Groups, parts.Index)),
            When(NamesItem, new MissingReplicaRouting(context, parts.Index, instance.Operations, parts.Credentials, own)),

            // Capture: the body may show that the write concerns this site alone, or which sites it concerns.
            When(RefuseDeclaredSize.MayApply, RefuseDeclaredSize.Run),
            When(Always, capture),
            new(w => w.IsSiteLocal, w => w.Policy.BeforeLocalAsync(w)),
            When(w => w.IsSiteLocal, new SiteLocalResource(context, instance.Reader)),
            When(w => w.Source != SiteSource.Collection, new ResolveItemPath(context, instance)),
            When(w => NamesItem(w) && w.Shape.Resource.RenamedBy is not null && w.Sites.Length > 1, new RefuseRenaming()),
            When(w => w.Shape.Resource.IsOfUser, new OtherUsersResource(context, parts.Index, instance)),
            When(
                w => w.Source == SiteSource.Unresolved,
                new ResolveSites(site, parts.Index, parts.Groups, deletions, parts.Policies, capture)),
            When(w => !w.IsPlanned, RefuseTooManySites),
            When(w => !w.IsPlanned && admit.MayApply(w), admit),
            When(w => !w.IsPlanned && RequireOperator.MayApply(w), requireOperator),
            When(w => w.Members.Any(member => member.Sites.Length > 1), new RefuseSiteToken()),
            When(
                w => w.Source == SiteSource.Collection,
                new DeleteCollection(
                    context, parts.Groups, instance, parts.Sender, parts.DryRuns, parts.Policies, capture, awaitReplicas, CommitAsync)),

            // What is stored byte for byte is never adopted, filtered or repaired, so it has steps of its own.
            When(w => w.Shape.Resource.IsVerbatim, new VerbatimWrites(verbatim, openGroup, new Submit(capture))),
            new(_ => siteBound.MayHaveAny, async w => await siteBound.WhyNotWithContentAsync(w, verbatim)),
            When(w => !w.Shape.Resource.Places.IsEmpty, new PlacesOfData(context, instance)),
        ];

        _only =
        [
            When(Always, parts.RouteOnly),
            When(RefuseDeclaredSize.MayApply, RefuseDeclaredSize.Run),
            When(Always, capture),
            When(w => w.IsSiteLocal, w => new WriteOutcome.RunLocally(w.Replicant)),
            When(w => w.Shape.Resource.RenamedBy is not null, new RefuseRenaming()),
            Parses(Always, parts.ChangeOnly),
        ];
        _commit =
        [
            // Admit: everything that can refuse the write before anything is changed.
            When(Always, new AwaitHandover(context, parts.Index, parts.Policies, capture)),
            When(w => w.Sites.Length > 1, new RefuseSiteToken()),
            Then(Always, needs.Keep),
            new(CheckNeeds.MayApply, needs.BeginAsync),
            When(Always, openGroup),
            new(Always, w => w.Policy.AdmitAsync(w)),
            Then(WarnOfAmounts.MayApply, WarnOfAmounts.Run),
            Then(WarnOfBindings.MayApply, WarnOfBindings.Run),
            When(w => w.Replicant is not null, RefuseUnfitRevision),
            When(
                w => w.Policy.MayBeOptimistic && !w.WasObjected && !IsDeletion(w) && w.Request.Mode != ScopeMode.Deep,
                new ChooseOptimism(context, parts.Index, instance)),
            new(w => w.Unmet is not null && NamesItem(w), RefuseUnmetAsync),
            When(w => !IsDeletion(w), new CheckReferences(site, parts.Index, parts.Groups, instance.References, parts.Preflight)),
            When(
                w => NamesItem(w) && w.NamesSites && w.MayAdopt && !IsDeletion(w),
                new AdoptExisting(context, repair, instance, parts.DryRuns, parts.Sender)),
            When(w => w.Operation.Replicant.MetaId.Length > 0, new CheckReplica(site, parts.Index, own)),
            Parses(w => w.Replicant is not null && w.Operation.Kind == OperationKind.Update, parts.SpareOwnFields),
            Then(w => parts.Index.Store.MayHaveUnconfirmed && !w.WasObjected && !IsDeletion(w), containers.WarnOfAbove),
            Parses(
                w => w.Replicant is not null && w.Operation.IsDeclarative() && w.Policy.MayFilterNoOp(w),
                new NoOpWriteFilter(context, parts.Changes, instance, parts.Requests, parts.Sender, parts.DryRuns, parts.Probe)),
            new(w => w.IsPlanned && IsDeletion(w), ReadNameAsync),

            // A part goes where its owner is, and a replacement where its predecessor was, whatever a site would say.
            When(
                w => w.Operation.Kind == OperationKind.Create && w.Source is SiteSource.Plan or SiteSource.DefaultScope,
                new PreflightCreate(parts.Preflight, parts.DryRuns, parts.Reconciler)),
            new(w => w.Unmet is not null, RefuseUnmetAsync),

            // Commit.
            new(_ => runs.MayApply, runs.RecordAsync),
            When(Always, new Submit(capture)),

            // After the decision.
            When(IsObjected, w => w.Result),
            Then(w => IsAccepted(w) && IsDeletion(w), RememberDeletion),
            Then(w => IsAccepted(w) && !w.IsPlanned && !IsDeletion(w), w => deletions.Remove(w.Operation.Replicant, w.NameAddress)),
            Then(IsAccepted, siteBound.NoteResponse),
            Then(w => w.RepeatsRevertedChange, WarnOfConflict),
            new(w => w.CatchUp is not null && IsAccepted(w), CatchUpAsync),
            When(w => w.Source != SiteSource.CollectionMember, awaitReplicas),
            When(
                w => IsAccepted(w) && IsDeletion(w) && w.Source != SiteSource.CollectionMember,
                new DeletionWarnings(context, parts.Index, instance.Reader)),
            new(w => IsAccepted(w) && (runs.MayApply || w.Progress.After.Length > 0), runs.TellAsync),
            Then(w => IsAccepted(w) && w.Shape.Resource.IsContainer(), containers.WarnOfItself),
            When(IsAccepted, w => SiteBoundValues.WhyNotEverywhere(w)),
            When(w => IsAccepted(w) && w.Operation.Kind == OperationKind.Update, new RepairMissing(repair, parts.Retrier, awaitReplicas)),
            new(w => w.IsPlanned && w.FoundNoReplicaAt(site), ChangeOwnResourceAsync),
        ];

        // A step that keeps documents while it reads. No share spans the write, which waits for executions that need their own.
        Step Parses(Func<WriteContext, bool> condition, IWriteStep step) => new(condition, async write =>
        {
            using var documents = context.Documents.Open();
            await DocumentShare.CoverAsync(write.Operation.Body);
            return await step.RunAsync(write);
        });

        // A client that prunes deletes what a list shows with another identity than its change did, and lists show the first site's.
        string MemberFor(WriteContext write) =>
            (write.Request.Profile.Apply?.IsBy(write.Request.Exchange.Request) == true ? context.Mesh.Sites.FirstThere(write.Sites) : null)
            ?? context.Mesh.Sites.Nearest(write.Sites);

        WriteOutcome? RefuseUnfitRevision(WriteContext write) =>
            write.Operation.WhyRevisionDoesNotFit() is { } reason ? ReplicationProblems.NotReplicable(reason) : null;

        // The name is read before the deletion, while the resource still exists.
        async ValueTask<WriteOutcome?> ReadNameAsync(WriteContext write)
        {
            write.NameAddress = await deletions.ReadNameAddressAsync(write);
            return null;
        }

        void RememberDeletion(WriteContext write) =>
            deletions.Add(write.Operation.Replicant, write.NameAddress, new(write.Group.Sites, write.Operation.Operator));

        void WarnOfConflict(WriteContext write)
        {
            if (parts.Conflicts.NoteReverted(write.Progress.Key) is { } conflict) write.Warn(conflict.Summary);
        }

        // The path does not name a replica after all. Without a scope the client means whatever this site has under that name.
        async ValueTask<WriteOutcome?> ChangeOwnResourceAsync(WriteContext write) => write.NamesSites
            ? await own.WhyNotDecidedAsync(write.Operation, parts.Index.Find(write.Operation.Replicant))
            : new WriteOutcome.RunLocally(write.Replicant);
    }

    /// <summary>Runs a write and responds to its client.</summary>
    public async Task HandleAsync(WriteContext write)
    {
        write.SiteClient = _siteClient;
        await using var spools = write.Spools = new ResponseSpools(_bodies);
        try
        {
            using (write) await _responder.RespondAsync(write, RunAsync(write));
        }
        catch (Exception e) when (write.LastOperationId != default)
        {
            _context.NoteInterrupted(write.Operation.Replicant, write.LastOperationId, e);
            throw;
        }
    }

    private async Task<WriteOutcome> RunAsync(WriteContext write)
    {
        var isRefused = false;
        try
        {
            var first = write is { IsPlanned: true, Request.Mode: ScopeMode.Only } ? _only : _capture;
            var outcome = await RunAsync(first, write) ?? await CommitAsync(write);
            isRefused = outcome.IsRefusal && write.EarlyResponse is null;
            var isDone = outcome is WriteOutcome.Unchanged || (outcome is WriteOutcome.Decided && IsAccepted(write));
            foreach (var lack in isDone && write.Lacks is not null ? await write.Lacks : []) write.Warn(lack);
            return outcome;
        }
        finally
        {
            // The look-ups act with the request's credentials, which are another request's once the client has its response.
            if (write.Unmet is { } unmet) await unmet.IgnoringErrors();
            if (write.Lacks is { } lacks) await lacks.IgnoringErrors();
            if (write.EndNeeds is { } end) await end(isRefused);
        }
    }

    private static WriteOutcome? RefuseTooManySites(WriteContext write) =>
        write.Replicant is null && GroupSize.WhyTooLarge(write.Sites.Length) is { } reason
            ? ReplicationProblems.NotReplicable(reason)
            : null;

    private static async ValueTask<WriteOutcome?> RefuseUnmetAsync(WriteContext write) => await write.Unmet!;

    private async Task<WriteOutcome> CommitAsync(WriteContext write)
    {
        try
        {
            var captured = write.Operation;
            var outcome = await RunAsync(_commit, write) ?? write.Result;
            if (!IsObjected(write)) return outcome;

            // No site has executed it. The steps that ask first know what the objection means for the client.
            write.Pass?.Dispose();
            (write.WasObjected, write.Pass, write.Result) = (true, null, null!);
            write.Operation = captured with { Operator = (byte)write.Policy.Operator };
            await _operations.ReissueAsync(write, write.Sites);
            return await RunAsync(_commit, write) ?? write.Result;
        }
        finally
        {
            write.Pass?.Dispose();
        }
    }

    private static async ValueTask<WriteOutcome?> RunAsync(Step[] steps, WriteContext write)
    {
        foreach (var step in steps)
        {
            if (step.When(write) && await step.Run(write) is { } outcome) return outcome;
        }

        return null;
    }

    private static async ValueTask<WriteOutcome?> CatchUpAsync(WriteContext write)
    {
        if (await write.CatchUp!() is { Length: > 0 } warning) write.Warn(warning);
        return null;
    }

    private static Step When(Func<WriteContext, bool> condition, IWriteStep step) => new(condition, step.RunAsync);

    private static Step When(Func<WriteContext, bool> condition, Func<WriteContext, WriteOutcome?> step) =>
        new(condition, write => new(step(write)));

    private static Step Then(Func<WriteContext, bool> condition, Action<WriteContext> action) => When(condition, write =>
    {
        action(write);
        return null;
    });

    private static bool Always(WriteContext write) => true;

    private static bool NamesItem(WriteContext write) =>
        write is { IsPlanned: true, Shape: { MetaId.Length: > 0, Resource: { IsVerbatim: false, HasNoItems: false } } };

    private static bool IsDeletion(WriteContext write) => write.Operation.Kind == OperationKind.Delete;

    private static bool IsAccepted(WriteContext write) => write.Progress.Decision == Decision.Accepted;

    private static bool IsObjected(WriteContext write) =>
        write.Result?.Submission.Operation is { Decision: Decision.NotExecuted, IsFinished: true } operation
        && operation.ResultAt(operation.Decider)?.Status == OperationHeaders.Objected;
}
