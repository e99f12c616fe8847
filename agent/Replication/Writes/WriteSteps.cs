using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Commit;
using Cheops.Agent.Replication.Writes.Content;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.DryRun;
using Cheops.Agent.Replication.Writes.Enter;
using Cheops.Agent.Replication.Writes.Place;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Agent.Replication.Writes.Screen;
using Cheops.Agent.Replication.Writes.Sites;
using Cheops.Agent.Replication.Writes.Verbatim;

namespace Cheops.Agent.Replication.Writes;

/// <summary>Makes the steps that <see cref="CommonPhases"/> lists. Steps keep no state, so one may be made twice.</summary>
/// <remarks><c>decide</c> has the deletion of one member of a collection decided.</remarks>
internal sealed class WriteSteps(WriteParts parts, VerbatimParts verbatim, Func<WriteContext, Task<WriteOutcome>> decide)
{
    public RefuseTooManySites RefuseTooManySites { get; } = new();

    public AdmitSites AdmitSites => new(Site, Admission);

    public RequireOperator RequireOperator => new(Context, parts.Versions);

    public ForwardToMember ForwardToMember => new(Context);

    public ClassifyRequest ClassifyRequest => new(Site);

    public AdmitAsMember AdmitAsMember => new(Admission);

    public RefuseMovesAndLocks RefuseMovesAndLocks => new(new MovesAndLocks(Index));

    public Uploads Uploads => new(verbatim, OpenGroup, RefuseSiteToken);

    public RefuseIssuedToken RefuseIssuedToken => new(parts.SiteBound);

    public ContainerRouting ContainerRouting => new(Context);

    public BlockedSiteRouting BlockedSiteRouting => new(Context, Groups, Index, Instance.Limiters, parts.Ids);

    public MissingReplicaRouting MissingReplicaRouting => new(Context, Index, Instance.Operations, parts.Credentials, Own);

    public IWriteStep RouteOnly => parts.RouteOnly;

    public RouteDryRun RouteDryRun => new(Site, ForwardToMember);

    public TryAtEachSite TryAtEachSite => new(Context, Instance, parts.Sender, parts.Preflight, parts.Probe, PreflightCreate);

    public RefuseUnidentified RefuseUnidentified { get; } = new();

    public RefuseOnStalledDisk RefuseOnStalledDisk { get; } = new(parts.Context);

    public RefuseOverload RefuseOverload { get; } = new(parts.Context);

    public RefuseDeclaredSize RefuseDeclaredSize { get; } = new();

    public OperationCapture OperationCapture => new(Context, parts.Credentials, Instance);

    public SiteLocalResource SiteLocalResource => new(Context, Instance.Reader);

    public ResolveItemPath ResolveItemPath => new(Context, Instance);

    public RefuseRenaming RefuseRenaming { get; } = new();

    public IWriteStep ChangeOnly => parts.ChangeOnly;

    public OtherTenantsResource OtherTenantsResource => new(Site, Instance.Tenants);

    public OtherUsersResource OtherUsersResource => new(Context, Index, Instance);

    public ResolveSites ResolveSites => new(Site, Index, Groups, parts.Deletions, parts.Policies, OperationCapture);

    public RequireUserName RequireUserName => new(Instance.Naming, Instance.NamingSites);

    public VerbatimWrites VerbatimWrites => new(verbatim, OpenGroup, ApplyOperatorRules, OrderWithOtherGroups, Submit);

    public RefuseProbedContent RefuseProbedContent => new(parts.SiteBound, verbatim);

    public PlacesOfData PlacesOfData => new(Context, Instance);

    public AwaitHandover AwaitHandover => new(Context, Index, parts.Policies, OperationCapture);

    public RefuseSiteToken RefuseSiteToken => new(Site, Instance.NamingSites);

    public RefuseByProfile RefuseByProfile { get; } = new();

    public RefuseUntranslatedIds RefuseUntranslatedIds => new(Context, Index.Store, Instance.Reader);

    public DeleteCollection DeleteCollection =>
        new(Context, Groups, Index, Instance, parts.Sender, parts.DryRuns, parts.Policies, OperationCapture, AwaitReplicas,
            OrderWithOtherGroups.AwaitAsync, decide);

    public KeepResource KeepResource => new(parts.NeedCarrier);

    public BringNeeds BringNeeds => new(Context, Instance, Needs, parts.DryRuns, parts.NeedCarrier);

    public LookUpNeeds LookUpNeeds => new(Site, Needs, parts.DryRuns, parts.NeedFinder);

    public OpenGroup OpenGroup => new(Context, Groups);

    public ApplyOperatorRules ApplyOperatorRules { get; } = new();

    public WarnOfAmounts WarnOfAmounts { get; } = new(hasShares: false);

    public WarnOfBindings WarnOfBindings { get; } = new();

    public RefuseUnfitRevision RefuseUnfitRevision { get; } = new();

    public RefuseOtherSitesCondition RefuseOtherSitesCondition => new(Context);

    public ChooseOptimism ChooseOptimism => new(Context, Index, Instance);

    public AwaitNeedsOfItem AwaitNeedsOfItem { get; } = new();

    public RecordReferences RecordReferences => new(Site, Index, Groups, Instance.References);

    public PreflightReferences PreflightReferences => new(Site, parts.Preflight);

    public AdoptExisting AdoptExisting => new(Context, Repair, Instance, parts.DryRuns, parts.Sender);

    public CheckReplica CheckReplica => new(Site, Index, Own);

    public RecordRevision RecordRevision => new(parts.Context, parts.Instance);

    public RecordListValues RecordListValues => new(parts.Context, parts.Instance, sendsRequest: true);

    public IWriteStep SpareOwnFields => parts.SpareOwnFields;

    public WarnOfContainersAbove WarnOfContainersAbove => new(Index);

    public NoOpWriteFilter NoOpWriteFilter =>
        new(Context, parts.Changes, Instance, parts.Requests, parts.Sender, parts.DryRuns, parts.Probe);

    public ReadDeletedName ReadDeletedName => new(parts.Deletions);

    public AdoptEqual AdoptEqual { get; } = new();

    public ReadOwnName ReadOwnName => new(parts.Names);

    public PreflightCreate PreflightCreate => new(parts.Preflight, parts.DryRuns, parts.Repairs, ReadOwnName);

    public AwaitNeedsOfOthers AwaitNeedsOfOthers { get; } = new();

    public RecordRuns RecordRuns => new(Context, Groups, Index.Store.Runs, parts.Runs);

    public OrderWithOtherGroups OrderWithOtherGroups => parts.OtherGroups;

    public Submit Submit => new(parts.Context, OperationCapture);

    public StopIfObjected StopIfObjected { get; } = new();

    public TrackDeletions TrackDeletions => new(parts.Deletions);

    public NoteIssuedTokens NoteIssuedTokens => new(parts.SiteBound);

    public WarnOfConflict WarnOfConflict => new(parts.Conflicts);

    public FinishAdoption FinishAdoption { get; } = new();

    public AwaitReplicas AwaitReplicas => new(Context);

    public WarnOfEarlierChanges WarnOfEarlierChanges => new(Context, Groups, Index, Instance.Reader);

    public NoteRuns NoteRuns => new(Index.Store.Runs, parts.Runs);

    public WarnOfRuns WarnOfRuns => new(Context, Index.Store.Runs, Instance.Reader);

    public WarnOfContainer WarnOfContainer => new(Index);

    public WarnOfOtherTenant WarnOfOtherTenant => new(Site, Instance.Tenants);

    public WarnOfUndescribedPart WarnOfUndescribedPart => new(Site);

    public static WarnOfOpenTask WarnOfOpenTask => new();

    public ExamineUnnamed ExamineUnnamed => new(parts.Passing);

    public LookBesideWrite LookBesideWrite { get; } = new();

    public WarnOfFinding WarnOfFinding => new(Index.Notes);

    public FailForLackingContent FailForLackingContent { get; } = new();

    public HastenRetries HastenRetries => new(parts.Reconciler);

    public RepairMissing RepairMissing => new(Repair, AwaitReplicas);

    public ChangeOwnResource ChangeOwnResource => new(Site, Index, Own);

    private ReplicationContext Context => parts.Context;

    private string Site => parts.Context.Site;

    private GroupRegistry Groups => parts.Groups;

    private ResourceIndex Index => parts.Index;

    private LocalInstance Instance => parts.Instance;

    private SiteAdmission Admission => new(Context, Groups, Index, parts.Policies);

    private OwnResources Own => new(Context, Instance.Reader, parts.Repairs);

    private WriteNeeds Needs => new(Context, parts.Credentials, parts.DryRuns, parts.NeedFinder, parts.NeedCarrier);

    private ScopedRepair Repair => new(parts.Repairs, parts.Credentials);
}
