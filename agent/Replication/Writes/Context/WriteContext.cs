using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>Where a write's sites come from.</summary>
internal enum SiteSource
{
    /// <summary>The plan: the scope names them, or the path names a replicant.</summary>
    Plan,

    /// <summary>Not known before the body is read: a create without a scope.</summary>
    Unresolved,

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
internal sealed class WriteContext(PlannedRequest request, AllPlan plan, OperatorPolicy policy, BlobLease lease) : IDisposable
{
    private readonly List<byte[]> _warnings = [];
    private WriteContext? _parent;
    private DecodedOperation? _operation;
    private DeadlineScope? _deadline;

    public PlannedRequest Request => request;

    /// <summary>Holds a large body until the group does.</summary>
    public BlobLease Lease => lease;

    /// <summary>Holds a large response until the client has it; null for a write whose response no client gets.</summary>
    public ResponseSpools? Spools { get; set; }

    /// <summary>Asks sites on the client's behalf; null for a write that is only a part of the client's request.</summary>
    public SiteClient? SiteClient { get; set; }

    public AllPlan Plan { get; private set; } = plan;

    public OperatorPolicy Policy { get; private set; } = policy;

    /// <summary>The sites, in ordinal order.</summary>
    public required ImmutableArray<string> Sites { get; set; }

    public SiteSource Source { get; set; }

    public bool IsPlanned => Source == SiteSource.Plan;

    /// <summary>Whether the scope itself names sites for the service. Only then may an existing resource become a replicant.</summary>
    public bool NamesSites => request.Workflow?.Scope.LocationOf(request.Service, addressed: true) is not null;

    /// <summary>The replicant that the request's path names; null for none.</summary>
    public ReplicantRecord? Replicant => Plan.Replicant?.Record;

    // ---- given with a write that has no plan ----

    /// <summary>The request as it came, with its body kept. It is passed on untouched if the write concerns this site alone.</summary>
    public PlannedRequest? Original { get; init; }

    /// <summary>Why the request's user, or its default scope, could not be determined; null when they could.</summary>
    public Problem? Refusal { get; init; }

    /// <summary>The default scope's plan for a new resource of some name, or why it cannot be made. No plan means here alone.</summary>
    public Func<string, (AllPlan? Plan, Problem? Problem)> DefaultPlan { get; init; } = static _ => default;

    /// <summary>The replicants in the collection that the write deletes.</summary>
    public ImmutableArray<Replicant> Members { get; set; } = [];

    // ---- found by the steps, in this order ----

    public RequestShape Shape { get; set; } = null!;

    /// <summary>The operation as it is to be proposed, or was proposed last.</summary>
    public DecodedOperation Operation
    {
        get => _operation!;
        set => (_operation, (_parent ?? this).LastOperationId) = (value, value.Id);
    }

    /// <summary>The id that an error names: that of this write's operation, or of its last member's.</summary>
    public OperationId LastOperationId { get; private set; }

    /// <summary>Whether the body says that the request changes nothing, or makes a resource that belongs to its site.</summary>
    public bool IsSiteLocal { get; set; }

    /// <summary>Keeps operations from the replica while a dry run is sent; null for nothing.</summary>
    public ReplicaHold? Hold { get; set; }

    /// <summary>Whether the reconciler may look at this site's resource before the write is ordered.</summary>
    public bool MayAdopt { get; set; } = true;

    /// <summary>The replicant of which the new resource is a part; null for none.</summary>
    public ReplicantRecord? Owner { get; set; }

    /// <summary>The look-up of what the service requires, which gives the refusal; null where nothing is looked up.</summary>
    public Task<Problem?>? Unmet { get; set; }

    /// <summary>The same, to be run only once a site has refused the create; null where there is nothing to look up.</summary>
    public Func<Task<Problem?>>? Explain { get; set; }

    /// <summary>The look-up of the other needs, which gives warnings; null where nothing is looked up.</summary>
    public Task<List<string>>? Lacks { get; set; }

    /// <summary>Told whether the write is refused, so that what <c>deep</c> has brought is taken back; null without <c>deep</c>.</summary>
    public Func<bool, Task>? EndNeeds { get; set; }

    /// <summary>Keeps a handover of the replicant waiting until the write is decided.</summary>
    public IDisposable? Pass { get; set; }

    public ISiteGroup Group { get; set; } = null!;

    /// <summary>How long the client waits for a decision.</summary>
    public int WaitMs { get; set; } = Proto.Bounds.OperationWaitMaxMs;

    /// <summary>Cancelled when the client has waited long enough for a decision.</summary>
    public CancellationToken Cancellation => _deadline?.Token ?? default;

    /// <summary>Whether a site has objected to an optimistic operation of this write, so that the next one asks first.</summary>
    public bool WasObjected { get; set; }

    /// <summary>Whether the write repeats an earlier change that was reverted since.</summary>
    public bool RepeatsRevertedChange { get; set; }

    /// <summary>The address of the resource by its natural key, under which its deletion is remembered; null for none.</summary>
    public string? NameAddress { get; set; }

    /// <summary>The response of this site's service, where it has executed the write before that was an operation; else null.</summary>
    public BufferedResponse? EarlyResponse { get; set; }

    /// <summary>Whether a service may have executed the request, or a part of it, apart from its operation.</summary>
    public bool MayBeExecuted { get; set; }

    /// <summary>What is left of the adoption of the write's resource, and gives a warning or nothing; null when nothing is left.</summary>
    public Func<Task<string>>? CatchUp { get; set; }

    /// <summary>The decision, with the operation's latest progress.</summary>
    public WriteOutcome.Decided Result { get; set; } = null!;

    /// <summary>The operation's latest progress.</summary>
    public OperationView Progress
    {
        get => Result.Submission.Operation;
        set => Result = Result with { Submission = Result.Submission with { Operation = value } };
    }

    /// <summary>The values of the <c>Warning</c> headers that the client gets with any outcome.</summary>
    public IReadOnlyList<byte[]> Warnings => _warnings;

    /// <summary>Whether this site has decided the write, found that it has no replica, and sent nothing to its service.</summary>
    public bool FoundNoReplicaAt(string self) =>
        Progress.Decider == self && Progress.Decision == Decision.NotExecuted && Progress.ResultAt(self)?.Status == ServiceResult.NoReplica;

    /// <summary>Adds a warning that names this site.</summary>
    public void Warn(string site, string text) => _warnings.Add(Encoding.ASCII.GetBytes(WarningHeader.Of(site, text)));

    /// <summary>Adds a warning about replicas.</summary>
    public void Warn(string text) => _warnings.Add(WarningHeader.Unattributed(text));

    public void StartDeadline(DeadlineScope deadline)
    {
        _deadline?.Dispose();
        _deadline = deadline;
    }

    /// <summary>Gives a write without a plan its sites and its operator.</summary>
    public void Place(SiteSource source, ImmutableArray<string> sites, OperatorPolicy byPolicy, string self)
    {
        (Source, Sites, Policy) = (source, sites, byPolicy);
        Plan = new AllPlan(byPolicy.Operator, [.. sites.Select(site => new SitePlan(site, site == self))], Plan.Replicant);
        Operation = Operation with { Operator = (byte)byPolicy.Operator };
    }

    /// <summary>Gives a write that is not captured yet the sites to which its replicant has moved.</summary>
    public void Follow(Replicant moved, string self) =>
        (Sites, Plan) = (moved.Sites, new AllPlan(Plan.Operator, [.. moved.Sites.Select(site => new SitePlan(site, site == self))], moved));

    /// <summary>A write of its own, with its own deadline, that deletes one replicant of this write's collection.</summary>
    public WriteContext ForMember(Replicant member, OperatorPolicy byPolicy, DecodedOperation deletion) =>
        new(request, new AllPlan(byPolicy.Operator, [], member), byPolicy, lease)
        {
            _parent = this,
            Sites = member.Sites,
            Source = SiteSource.CollectionMember,
            Shape = Shape,
            Operation = deletion with { Operator = (byte)byPolicy.Operator },
        };

    /// <inheritdoc/>
    public void Dispose()
    {
        _deadline?.Dispose();
        Hold?.Dispose();
        if (_parent is null) lease.Dispose();
    }
}
