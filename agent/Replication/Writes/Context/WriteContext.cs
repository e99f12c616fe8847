using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>Where a write's sites come from.</summary>
internal enum SiteSource
{
    /// <summary>The plan: the scope names them, or the path names a replicant.</summary>
    Plan,

    /// <summary>The scope names one site with <c>only</c>, whose replica alone is changed.</summary>
    Only,

    /// <summary>Not known before the body is read: a create without a scope.</summary>
    Unresolved,

    /// <summary>The replicant that has the name in the create's body.</summary>
    Replaced,

    /// <summary>The replicant of which the new resource is a part.</summary>
    Owner,

    /// <summary>A replicant of the same name that was deleted a moment ago.</summary>
    RecentDeletion,

    /// <summary>The operator's default scope.</summary>
    DefaultScope,

    /// <summary>The write deletes a collection, whose replicants each have their own sites.</summary>
    Collection,

    /// <summary>The write deletes one replicant of such a collection.</summary>
    CollectionMember,
}

/// <summary>One write on its way through the pipeline. Each step finds here what the steps before it have found out.</summary>
internal sealed class WriteContext(
    PlannedRequest request, AllPlan plan, ImmutableArray<string> sites, SiteSource source, OperatorPolicy policy, BlobLease lease)
    : IDisposable
{
    private readonly List<byte[]> _warnings = [];
    private WriteContext? _parent;
    private DecodedOperation? _operation;
    private WriteOutcome.Decided? _result;
    private (OperationView Progress, BufferedResponse Response)? _ungrouped;
    private DeadlineScope? _deadline;
    private IDisposable? _pass;
    private ReplicaHold? _hold;

    // ---- the request ----

    public PlannedRequest Request => request;

    /// <summary>Holds a large body until the group does.</summary>
    public BlobLease Lease => lease;

    /// <summary>Holds a large response until the client has it; null for a write whose response no client gets.</summary>
    public ResponseSpools? Spools { get; init; }

    /// <summary>Asks sites on the client's behalf; null for a write that is only a part of the client's request.</summary>
    public SiteClient? SiteClient { get; init; }

    /// <summary>What a write without a plan has in place of one; null for any other.</summary>
    public UnplannedWrite? Unplanned { get; init; }

    /// <summary>Whether the scope itself names sites for the service. Only then may an existing resource become a replicant.</summary>
    public bool NamesSites => request.NamesSites;

    /// <summary>The site that has forwarded the write, if that is one of the write's own sites; else null.</summary>
    public string? ForwardedBy =>
        IsPlanned && request.Exchange.Origin.Link?.FromSite is { } sender && Sites.Contains(sender) ? sender : null;

    /// <summary>Whether another site has forwarded a write without a scope. Its client cannot mean a resource of this site's own.</summary>
    public bool IsForwardedWithoutScope => IsPlanned && !NamesSites && request.Exchange.Origin.Link is not null;

    public RequestShape Shape { get; set; } = null!;

    /// <summary>Whether a planned write's path names one resource, which may be a replicant or become one.</summary>
    public bool NamesItem => IsPlanned && Shape is { MetaId.Length: > 0, Resource: { IsVerbatim: false, HasNoItems: false } };

    /// <summary>The request whose body is searched for replicas, and the look at those; null for a write that is not searched.</summary>
    public (PlannedRequest Request, Func<int, ValueTask> Look)? Examined { get; set; }

    // ---- the sites ----

    public AllPlan Plan { get; private set; } = plan;

    public OperatorPolicy Policy { get; private set; } = policy;

    /// <summary>The sites, in ordinal order.</summary>
    public ImmutableArray<string> Sites { get; private set; } = sites;

    /// <summary>Whether the write has an effect at more than one site. <see cref="Sites"/> need not list them all.</summary>
    public bool IsShared => Sites.Length > 1 || Policy.HasUnlistedSites || Members.Any(static member => member.Sites.Length > 1);

    public SiteSource Source { get; private set; } = source;

    public bool IsPlanned => Source == SiteSource.Plan;

    /// <summary>The replicant that the request's path names; null for none.</summary>
    public ReplicantRecord? Replicant => Plan.Replicant?.Record;

    /// <summary>The replicant of which the new resource is a part; null for none.</summary>
    public ReplicantRecord? Owner { get; private set; }

    /// <summary>The replicants in the collection that the write deletes.</summary>
    public ImmutableArray<Replicant> Members { get; set; } = [];

    // ---- the operation ----

    /// <summary>The operation as it is to be proposed, or was proposed last.</summary>
    public DecodedOperation Operation
    {
        get => _operation!;
        set => (_operation, (_parent ?? this).LastOperationId) = (value, value.Id);
    }

    /// <summary>The id that an error names: that of this write's operation, or of its last member's.</summary>
    public OperationId LastOperationId { get; private set; }

    public bool IsDeletion => Operation.Kind == OperationKind.Delete;

    /// <summary>Whether the request has been captured, so that <see cref="Operation"/> can be read.</summary>
    public bool HasOperation => _operation is not null;

    /// <summary>Whether the body says that the request changes nothing, or makes a resource that belongs to its site.</summary>
    public bool IsSiteLocal { get; set; }

    /// <summary>The address of the resource by its natural key, under which its deletion is remembered; null for none.</summary>
    public string? NameAddress { get; set; }

    // ---- admission ----

    /// <summary>Counts the write in its service's <see cref="WriteLoad"/> until it is decided or has another outcome.</summary>
    public IDisposable? PlaceInLoad { get; set; }

    public NeedChecks Needs { get; set; } = NeedChecks.None;

    public ISiteGroup Group
    {
        get => field ?? throw new InvalidOperationException($"a step asks for a group, and {Policy.GetType().Name} has opened none");
        set;
    }

    /// <summary>How long the client waits for a decision.</summary>
    public int WaitMs { get; private set; } = Proto.Bounds.OperationWaitMaxMs;

    /// <summary>Cancelled when the client has waited long enough for a decision.</summary>
    public CancellationToken Cancellation => _deadline?.Token ?? default;

    /// <summary>Whether a create's name was read at this site.</summary>
    public bool HasReadOwnName { get; set; }

    /// <summary>Whether a repair may read this site's resource before the write is ordered.</summary>
    public bool MayAdopt { get; set; } = true;

    /// <summary>What a repair has done for the write's resource before the write; null for nothing.</summary>
    public RepairResult? Adoption { get; set; }

    /// <summary>Whether the write repeats an earlier change that was reverted since.</summary>
    public bool RepeatsRevertedChange { get; set; }

    /// <summary>The response of this site's service, where it has executed the write before that was an operation; else null.</summary>
    public BufferedResponse? EarlyResponse { get; private set; }

    /// <summary>Whether a service may have executed the request, or a part of it, apart from its operation.</summary>
    public bool MayBeExecuted { get; private set; }

    /// <summary>The operations of other groups that come before a deletion, and that some of its other sites have left.</summary>
    public IReadOnlyList<(GroupId Group, OperationId Id)> EarlierElsewhere { get; set; } = [];

    // ---- the decision ----

    public bool IsDecided => _result is not null;

    /// <summary>The decision, with the operation's latest progress.</summary>
    public WriteOutcome.Decided Result => _result!;

    /// <summary>What the client gets unless a step of <see cref="Phase.Report"/> gives another outcome.</summary>
    public WriteOutcome Outcome => _ungrouped is { Response: var response } ? new WriteOutcome.Relay(response) : Result;

    /// <summary>The deciding site's response; null where this site does not have it.</summary>
    public BufferedResponse? Response => _ungrouped?.Response ?? Result.Submission.Response;

    /// <summary>The operation's latest progress.</summary>
    public OperationView Progress
    {
        get => _ungrouped?.Progress ?? Result.Submission.Operation;
        set => _result = Result with { Submission = Result.Submission with { Operation = value } };
    }

    public bool IsAccepted => Progress.Decision == Decision.Accepted;

    /// <summary>Whether a site has objected to the write's optimistic operation, so that no site has executed it.</summary>
    public bool IsObjected => _result?.Submission.Operation is { Decision: Decision.NotExecuted, IsFinished: true } operation
        && operation.ResultAt(operation.Decider)?.Status == OperationHeaders.Objected;

    /// <summary>Whether the write runs for the second time, after an objection, and so asks the other sites first.</summary>
    public bool WasObjected { get; private set; }

    /// <summary>The values of the <c>Warning</c> headers that the client gets with any outcome.</summary>
    public IReadOnlyList<byte[]> Warnings => _warnings;

    /// <summary>Whether this site has decided the write, found that it has no replica, and sent nothing to its service.</summary>
    public bool FoundNoReplicaAt(string self) =>
        Progress.Decider == self && Progress.Decision == Decision.NotExecuted && Progress.ResultAt(self)?.Status == ServiceResult.NoReplica;

    /// <summary>Adds a warning that names this site.</summary>
    public void Warn(string site, string text) => _warnings.Add(Encoding.ASCII.GetBytes(WarningHeader.Of(site, text)));

    /// <summary>Adds a warning about replicas.</summary>
    public void Warn(string text) => _warnings.Add(WarningHeader.Unattributed(text));

    /// <summary>Gives a captured write other sites and another operator.</summary>
    public void Place(SiteSource from, ImmutableArray<string> at, OperatorPolicy byPolicy, string self)
    {
        (Source, Sites, Policy) = (from, at, byPolicy);
        Plan = new AllPlan(byPolicy.Operator, [.. at.Select(site => new SitePlan(site, site == self))], Plan.Replicant);
        Operation = Operation with { Operator = (byte)byPolicy.Operator };
    }

    /// <summary>Gives a captured create the sites and the operator of the replicant that it is a part of.</summary>
    public void PlaceWith(ReplicantRecord owner, ImmutableArray<string> at, OperatorPolicy byPolicy, string self)
    {
        Owner = owner;
        Place(SiteSource.Owner, at, byPolicy, self);
    }

    /// <summary>Gives a write the sites to which its replicant has moved.</summary>
    public void Follow(Replicant moved, string self) =>
        (Sites, Plan) = (moved.Sites, new AllPlan(Plan.Operator, [.. moved.Sites.Select(site => new SitePlan(site, site == self))], moved));

    /// <summary>Keeps operations from the replica until <see cref="ReleaseReplica"/>, so that a dry run meets a current one.</summary>
    public void HoldReplica(ReplicaHold hold) => _hold = hold;

    public void ReleaseReplica() => _hold?.Dispose();

    /// <summary>Keeps a handover of the replicant waiting until <see cref="ReturnPass"/>.</summary>
    public void HoldPass(IDisposable pass) => _pass = pass;

    public void ReturnPass()
    {
        _pass?.Dispose();
        _pass = null;
    }

    /// <summary>Starts the client's wait for a decision, or starts it anew. <paramref name="waitMs"/> is what an error names.</summary>
    public void StartDeadline(DeadlineScope deadline, int waitMs)
    {
        _deadline?.Dispose();
        (_deadline, WaitMs) = (deadline, waitMs);
    }

    /// <summary>Notes that this site's service has executed the write before it is proposed.</summary>
    public void NoteExecutedAt(string self, BufferedResponse response) => (EarlyResponse, Operation) = (response, Operation.DoneAt(self));

    /// <summary>Notes that a service may have executed the request. No error may then say that nothing was done.</summary>
    public void NoteMayBeExecuted() => MayBeExecuted = true;

    public void NoteDecided(Submission submission)
    {
        (Group, _result) = (submission.Group, new(submission, Policy));
        PlaceInLoad?.Dispose();
    }

    /// <summary>Notes that this site's service has accepted a write that no group orders. It has no <see cref="Result"/>.</summary>
    public void NoteAcceptedAt(string self, ServiceResult result, BufferedResponse response)
    {
        var accepted = new OperationView(Operation, 0, self, [self]) { Decision = Decision.Accepted };
        _ungrouped = (accepted.With(self, SiteStep.Applied, result), response);
    }

    /// <summary>Forgets an objected operation, and goes back to the one that was captured.</summary>
    public void StartOver(DecodedOperation captured)
    {
        ReturnPass();
        (WasObjected, _result) = (true, null);
        Operation = captured with { Operator = (byte)Policy.Operator };
    }

    /// <summary>A write of its own, with its own deadline, that deletes one replicant of this write's collection.</summary>
    public WriteContext ForMember(Replicant member, OperatorPolicy byPolicy, DecodedOperation deletion) =>
        new(request, new AllPlan(byPolicy.Operator, [], member), member.Sites, SiteSource.CollectionMember, byPolicy, lease)
        {
            _parent = this,
            Shape = Shape,
            Operation = deletion with { Operator = (byte)byPolicy.Operator },
        };

    /// <inheritdoc/>
    public void Dispose()
    {
        _deadline?.Dispose();
        ReleaseReplica();
        if (_parent is null) lease.Dispose();
    }
}
