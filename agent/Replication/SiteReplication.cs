using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Replication.Admin;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Differences;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Fleets;
using Cheops.Agent.Replication.Handovers;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Merging;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reads;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Runs;
using Cheops.Agent.Replication.Shares;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Replication.Strong;
using Cheops.Agent.Replication.Triggers;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Replication.Writes;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Guard;
using Cheops.Agent.Replication.Writes.Place;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Workflows;
using Cheops.Proto.Scopes;
using Cheops.Store.Bodies;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication;

/// <summary>Composes replication at one site, layer by layer from the bottom, and starts and stops it. It has no other logic.</summary>
internal sealed class SiteReplication : IAsyncDisposable
{
    private readonly CancellationTokenSource _closing = new();
    private readonly IReplicantTable _table;
    private readonly ReplicationContext _context;
    private readonly RemoteReplicantLocator _locator;
    private readonly CurrentReplicas _current;
    private readonly ChangeLogs _logs;
    private readonly WriteParts _writes;
    private readonly LoanBook _lent;
    private readonly Housekeeping _housekeeping;
    private readonly ReportCollector? _reports;
    private Task _running = Task.CompletedTask;
    private Task _collecting = Task.CompletedTask;

    private SiteReplication(SiteReplicationParts parts)
    {
        _table = parts.Table;
        var context = _context = new ReplicationContext
        {
            Site = parts.Site,
            Profiles = parts.Profiles,
            Mesh = parts.Mesh,
            Deadlines = parts.Deadlines,
            Time = parts.Time,
            Digests = new IdentityDigests(parts.Seal.DeriveKey("identities")),
            Transfers = parts.Blobs.Transfers,
            Tracer = parts.Tracer,
            Disk = parts.Disk,
            Closing = _closing.Token,
        };
        ReplicationLog.Subscribe(context, parts.Warn);
        context.Events.Subscribe<IncidentNotice>(one => parts.Incidents?.Raise(one.Subject, ReplicationLog.LineFor(one, parts.Site)));

        // The index, the way to the services, and execution.
        var groups = new GroupRegistry(context);
        Index = new ResourceIndex(parts.Site, parts.Profiles, parts.Table, groups, parts.Keyring);
        Ids = new IdTranslation(Index.Store);
        var workflows = parts.Workflows is null ? null : new OperationWorkflows(context, parts.Workflows, parts.Loans);
        var instance = new LocalInstance(
            context, parts.Service, Ids, parts.Seal, parts.Credentials, parts.Random, parts.SiteKeys, workflows, Index.Store.Reliances,
            parts.SiteUsers, Index.Store.Tenants);
        var requests = new RequestBuilder(context, parts.Blobs, instance.Ids, new OwnerTranslator(parts.Site, Index));
        var sender = new DirectSender(context, instance.Client, requests, parts.Journal);
        var differences = new DifferenceParts(context, groups, Index, instance, requests, sender)
        {
            Restored = parts.Restored,
            IsReleasedByFleet = key => Fleets!.IsReleased(key),
            TellFleet = (record, isOfPerson) => Fleets!.NoteOwnFields(record, isOfPerson),
        };
        var keeper = new OwnFieldKeeper(differences);
        var restoreCalls = new RestoreCalls(differences, keeper);
        var variants = new ReplicaVariants(
            new ShareVariant(context, groups, Index.Skipped), new PatchFitter(differences), keeper, new CopiedWriters(differences));
        var differenceCalls = new DifferenceCalls(differences, keeper);
        (instance.Contents.OwnFields, instance.Copier.Notes) = (keeper, Index.Notes);
        var probe = new ReplicaProbe(context, new ReplicaComparer(context, groups, Index, instance, variants));
        var dryRuns = new DryRuns(context, instance, sender);
        var names = new NameConflictCheck(context, Index, instance.Reader, instance.Ids, instance.Tenants, instance.FreeNames);
        var preflight = new Preflight(
            context, groups, dryRuns, names, instance.References, instance.Variables, instance.StandIns, variants);

        // Ordering.
        var (silent, versions) = (new SilentSites(parts.Mesh, parts.Time), new PeerVersions(parts.Mesh, parts.SiteVersions));
        _logs = new ChangeLogs(context, groups);
        var failedMoves = new FailedMoves(context, groups, Index);
        var otherGroups = new CrossGroupWaits(context, _logs, failedMoves);
        var waits = new RunWaits(context, groups, Index, new RunWatch(context, groups, Index.Store.Runs, instance))
        {
            GiveUpOrder = otherGroups.GiveUp,
        };
        var containers = new UnconfirmedContainer(context, Index, groups);
        var (viewer, activity) = (new ReplicaViewer(context, instance, variants, parts.Seal), new ReplicaActivity());
        var creates = new RunningCreates(context, Index);
        var others = new OtherReplicants(context, groups, Index);
        (BroadWrites, var reach) = (new(context, Index.Notes, parts.Files), new WriteReach(Index, parts.Time));
        var writeObserver = new WriteObserver(context, Index.Notes, instance, requests, viewer);
        var effects = new EffectCheck(context, groups, Index.Notes, instance, writeObserver, viewer, activity, creates, BroadWrites, reach);
        var shared = new ProtocolParts
        {
            Context = context,
            Table = parts.Table,
            Index = Index,
            Blobs = parts.Blobs,
            Keyring = parts.Keyring,
            Instance = instance,
            Executor = new(context, instance, requests, parts.Journal, variants, probe.IsNoStrangerAsync, containers, effects, others),
            Runs = new(context, groups, waits, otherGroups),
            Journal = parts.Journal,
            FindObjection = (operation, sites) => preflight.FindObjectionAsync(context.Decode(operation), sites),
            Silent = silent,
            EntryVersionOf = versions.Of,
            GoneSites = parts.GoneSites,
        };
        Protocol = parts.Protocol(shared);
        var comparison = new FullComparison(context, groups, instance, probe, Index.Handovers);
        var observer = new LocalObserver(context, groups, Index, viewer, activity, probe, BroadWrites);
        var verdictCalls = new VerdictCalls(context, observer);
        var judge = new ReplicaJudge(context, groups, Index.Notes, observer, verdictCalls, comparison, instance.Operations.Random);
        var checks = new ReplicaChecks(context, Index.Notes, comparison, judge);
        var deletions = new PendingDeletions(context, groups, Index, instance);
        var mergeLog = new MergeLog(parts.MergeStorage, parts.Seal, parts.Random, parts.Keyring)
        {
            Failed = reason => context.Events.Publish(new DataDamaged(reason)),
        };
        Merging = new MergeProtocol(shared, parts.MergeStorage, mergeLog, requests, sender)
        {
            Checks = checks,
            Deleted = deletions,
        };
        groups.Register(Protocol);
        groups.Register(Merging);
        var driver = new HandoverDriver(shared, groups, new ReplicaEquality(context, checks).RequireAsync);

        // Reconciliation.
        var repairs = new RepairExecutor(context, Index, parts.Blobs, instance, probe, preflight);
        var changes = new RecentChanges(context);
        var conflicts = new WriteConflictDetector(context, changes);
        var outcomes = new RepairOutcomes(context, Index, repairs);
        var needs = new NeedFinder(context, groups, Index, instance, probe, preflight, checks);
        Fleets = new SiteFleets(
            shared, parts.Fleets, new(context, instance, requests, variants), sender, writeObserver, BroadWrites, parts.DriftOf,
            line => parts.Warn("Fleet", line), hasBegunEmpty: parts.NoteReported is not null, isCopy: parts.MergeStorage.IsCopy);
        var divider = new ShareDivider(context, groups, instance.Operations);
        Checking = new(new()
        {
            Context = context,
            Groups = groups,
            Index = Index,
            Instance = instance,
            Observer = observer,
            Probe = probe,
            VerdictCalls = verdictCalls,
            Judge = judge,
            Comparison = comparison,
            Checks = checks,
            Recent = changes,
            Outcomes = outcomes,
            Creates = creates,
            Reach = reach,
            Editions = Fleets,
            RestoreOwnValuesAt = restoreCalls.HasOwnValuesAsync,
            RestoreShare = divider.RestoreAsync,
            RefusalSteps =
            [
                new FailedReplicaRetrier(context, groups, Index, changes, repairs, instance.Origins),
                new NeedArrivals(context, groups, Index, changes, needs, instance.Origins),
            ],
            DriftOf = parts.DriftOf,
        });
        var triggers = new DriftTriggers(context, Index, instance, viewer, parts.DriftOf);

        // Operators and reads.
        var reporter = new LocalShareReporter(context, groups, Index, instance, divider);
        _current = new CurrentReplicas(context, Protocol, Index, Ids);
        var policies = new OperatorPolicies(
            new OperatorPolicy(ReplicationOperator.Eventual, Protocol),
            new StrongPolicy(context, Protocol, _current, instance.Reader),
            new MergePolicy(context, Merging, parts.Tokens),
            new DividedPolicy(context, Protocol, Index, dryRuns, reporter),
            Fleets.PolicyBeside(Protocol));
        (_lent, AtRisk) = (parts.Lent, new AtRisk(context, Index, parts.Loans));
        var loans = new LoanExchange(context, parts.Loans, parts.Lent);
        _locator = new RemoteReplicantLocator(context, groups, Index);
        _reports = parts.NoteReported is { } noteReported ? new ReportCollector(context, groups, noteReported) : null;
        Replicants = new KnownReplicants(context, groups, Index, deletions, creates)
        {
            Hold = _reports?.Hold,
            LeftOut = Checking.LeftOut.Warning,
        };

        // Status and commands.
        var handovers = new HandoverRequests(shared, groups, driver);
        var administration = Administration = new SiteAdministration(groups, Index.Handovers, handovers);
        var search = new ReplicantSearch(parts.Site, parts.Profiles, Index, context.Time);
        var finder = new ReplicantFinder(context, search);
        var confirmation = new ReplicaConfirmation(context, groups, Index, instance);
        Status = new ReplicationStatus(parts.Site, parts.Mesh, groups, administration, Index, checks, conflicts, _locator);
        Vitals = new VitalsReader(
            context, groups, administration, Index, new(context, groups, Index, Checking, triggers),
            new(context, groups, Index, Checking.LeftOut, parts.GoneSites), conflicts,
            () => Merging.ConflictCount + Fleets.Site.All.Sum(static fleet => fleet.LostWrites.All.Length), () => AtRisk.Count);
        var gone = new GoneReplicants(groups, Index, checks);
        var siteCommands = new SiteCommands(context, groups, administration, finder, Index, checks, repairs, outcomes);
        var withdrawal = new NeedWithdrawal(context, groups, administration, Index, instance, needs);
        var carrier = new NeedCarrier(context, groups, instance, needs, siteCommands, withdrawal);
        var api = new ReplicationApi(
            parts.Site,
            () => Task.WhenAll(Protocol.Groups.Select(group => context.AwaitReportsAsync(group))),
            parts.LongCommands ?? new LongCommands(parts.Site, parts.Time),
            context.Transfers,
            new(context, groups, finder, Status, checks, repairs, outcomes, confirmation, divider, Index.Differences, Checking),
            new SiteRepairCommand(context, groups, finder, Checking, Fleets.Commands),
            new DescribeCommand(context, finder, Status, checks, new(context, Index, search, needs, parts.Loans, parts.Lent), Checking),
            new CheckCommand(context, finder, Index, checks, gone, Checking, _reports?.Hold, Fleets.Commands),
            siteCommands,
            new DeepAddition(context, groups, outcomes, finder, Index, needs, carrier, siteCommands, service => OfOneSite(service)),
            new ResetCommand(context, groups, finder, checks, differenceCalls),
            AtRisk,
            new ModeCommand(context, groups, finder, Index, instance, probe, handovers),
            new OperationCommands(context, groups, administration, Status, waits, instance.Client.HasSiteCredential),
            new ConflictCommands(context, groups, Index, Merging, new(Fleets.Site)),
            new GroupCommands(context, groups, administration, Status, Vitals, parts.RemoveFromMesh, parts.WhyNotRemover));
        Api = api;
        Services =
        [
            parts.Blobs, _locator, preflight, probe, waits, loans, driver.Calls, differenceCalls, .. Protocol.Services, .. Merging.Services,
            new SiteReporter(context, groups, versions), context.RefusedUsers, .. Checking.Services, restoreCalls,
            Fleets.Service, new RepairService(context, Checking.Held, api),
        ];

        // Writes come last, because 'deep' brings needs along by the commands' means.
        _writes = new WriteParts
        {
            Context = context,
            Groups = groups,
            Index = Index,
            Ids = Ids,
            Instance = instance,
            Credentials = instance.Credentials,
            Requests = requests,
            Sender = sender,
            DryRuns = dryRuns,
            Preflight = preflight,
            Names = names,
            Probe = probe,
            Repairs = repairs,
            Reconciler = Checking.Reconciler,
            Passing = Checking.Passing,
            Runs = waits.Watch,
            OtherGroups = new(context.Site, new(context, _logs, failedMoves), otherGroups),
            Changes = changes,
            Conflicts = conflicts,
            SiteBound = new SiteBoundValues(context),
            Deletions = new RecentDeletions(context, Index, instance),
            NeedFinder = needs,
            NeedCarrier = carrier,
            Blobs = parts.Blobs,
            Versions = versions,
            RouteOnly = new OnlyRouting(context, groups, versions, policies),
            ChangeOnly = new OnlyWrites(differences, differenceCalls, writeObserver),
            SpareOwnFields = new CommonWrites(differences, dryRuns),
            Policies = policies,
        };

        Keys = new KeySweep(context, parts.Keyring, [Merging, Protocol], parts.Blobs, Index, parts.Journal, parts.KeySweepPeriod)
        {
            Retirement = new(context, parts.Seal, instance.Signer, [Merging, Protocol], parts.Renewal, parts.KeySweepPeriod),
        };
        PeerServices = new(parts.Mesh, parts.SiteServices);
        _housekeeping = new Housekeeping(
            context,
            [Merging, Protocol],
            instance.Credentials.RememberKeys,
            versions.Tick,
            PeerServices.Tick,
            Index.Store.Tidy,
            Keys.Tick,
            silent.Tick,
            () => parts.Mesh.AnnounceFailing(instance.Limiters.Failing),
            deletions.Tick,
            waits.Watch.Tick,
            otherGroups.Tick,
            loans.Tick,
            AtRisk.Tick,
            driver.Tick,
            differenceCalls.Tick,
            new RestoreSweep(differences, keeper, restoreCalls).Tick,
            new IdentityRenewal(context, groups, Index, instance, probe).Tick,
            BroadWrites.Tick,
            triggers.Tick,
            Checking.Tick,
            new ShareRebalancer(context, groups, Index, silent, divider, parts.TakeOverAfter).Tick,
            reporter.Tick,
            Fleets.Site.Tick);
    }

    public IOrderedProtocol Protocol { get; }

    /// <summary>The protocol of <c>&amp;~</c>. <see cref="Protocol"/> serves all other operators.</summary>
    public MergeProtocol Merging { get; }

    public SiteFleets Fleets { get; }

    public SiteAdministration Administration { get; }

    public KeySweep Keys { get; }

    public PeerServices PeerServices { get; }

    public ResourceIndex Index { get; }

    /// <summary>Translates the ids that differ between sites.</summary>
    public IdTranslation Ids { get; }

    /// <summary>Names other sites' users, with this site's key.</summary>
    public ForeignUsers ForeignUsers => _writes.Instance.Users;

    /// <summary>Names users to the sites with <c>CHEOPS_USERS</c>, and admits theirs.</summary>
    public IUserNames UserNames => _writes.Instance.Naming;

    public IReplicants Replicants { get; }

    /// <inheritdoc cref="ReplicationContext.Documents"/>
    public DocumentBudget Documents => _context.Documents;

    public AtRisk AtRisk { get; }

    public SiteChecking Checking { get; }

    public BroadWrites BroadWrites { get; }

    public ReplicationStatus Status { get; }

    public VitalsReader Vitals { get; }

    public IApiSection Api { get; }

    /// <summary>The paths of a service's resources that live at one site and are known at this one.</summary>
    public Func<string, IEnumerable<string>> OfOneSite { get; set; } = static _ => [];

    /// <summary>The services that replication offers to other sites' agents.</summary>
    public ImmutableArray<IAgentService> Services { get; }

    /// <summary>Opens replication. Committed entries are applied again, and unfinished operations go on.</summary>
    public static async Task<SiteReplication> OpenAsync(SiteReplicationParts parts)
    {
        var replication = new SiteReplication(parts);
        parts.Blobs.BeginReplay();
        replication.Index.Store.AddCommonPaths();
        var isImported = parts.Restored.Import(replication.Index.Differences, parts.Site);
        await replication.Merging.StartAsync();
        await replication.Protocol.StartAsync();
        replication.Fleets.Site.Start();
        replication._logs.Open(replication.Fleets.Logs, replication._writes.Groups.All.Any() || replication.Fleets.Site.Any);
        if (replication.Index.Differences.DescribeLost() is { } lost) replication._context.Events.Publish(new DataDamaged(lost));
        if (isImported)
        {
            await replication.Protocol.CheckpointAsync();
            parts.Restored.Keep();
        }

        replication.Checking.Reports.JudgeLeftOut();
        replication._running = replication._housekeeping.RunAsync();
        return replication;
    }

    /// <summary>The agent takes requests from now on. One without data begins to wait for other sites' reports.</summary>
    public void BeginServing() => _collecting = _reports?.RunAsync() ?? Task.CompletedTask;

    /// <summary>The collaboration for plans that replicate.</summary>
    public ICollaboration ReplicatedRequests(ICollaboration oneSite, SiteClient siteClient, IBodyStore bodies) => new ReplicatedRequests(
        _writes,
        PipelineOver(oneSite, siteClient, bodies),
        new ApplyReads(_context, Index, _writes.Instance, _writes.Credentials, _writes.Probe, oneSite, siteClient),
        new ContentProbes(VerbatimOver(siteClient), _writes.SiteBound, oneSite));

    /// <summary>The collaboration for requests that may concern replicants although their plans name none.</summary>
    public ICollaboration CollectionRequests(
        ICollaboration oneSite, SiteClient siteClient, DefaultScopes defaults, UserFinder users, IBodyStore bodies, ICollaboration next) =>
        new CollectionRequests(_writes, PipelineOver(oneSite, siteClient, bodies), defaults, users, bodies, next);

    /// <summary>The collaboration for <c>fleet(…)</c>.</summary>
    public ICollaboration FleetRequests(ICollaboration oneSite, ICollaboration replicated) =>
        new FleetRequests(_context, Fleets.Site, oneSite, replicated);

    /// <summary>The collaboration for requests that may name a replicant of other sites.</summary>
    public ICollaboration RemoteReplicantRequests(ICollaboration oneSite, SiteClient siteClient, UserFinder users, IBodyStore bodies) =>
        new RemoteReplicantRequests(siteClient, oneSite, _locator, bodies, users);

    /// <summary>What stands before this site's services for replicants of <c>&amp;&amp;</c>.</summary>
    public IStrongCalls StrongCalls(UserFinder users) =>
        new StrongCalls(_context, _writes.Groups, Index, _current, _writes.Versions, users);

    /// <summary>What examines writes before any collaboration gets them.</summary>
    public IWriteGuard GuardOver(SiteClient siteClient) =>
        new FleetGuard(Fleets.Site, Index, new RelianceGuard(_context, Index, _lent, siteClient, new ReplicantGuard(_writes)));

    /// <summary>What responds with the errors that tell of replicants.</summary>
    public RefusalGate GateOver(SiteClient siteClient) => new(_context.Site, Index, _writes.Probe, siteClient);

    /// <summary>Lets the requests that are under way at this site's services end, and sends no further ones.</summary>
    /// <returns>False when some have no recorded outcome within the bound.</returns>
    public async Task<bool> DrainAsync(TimeSpan bound)
    {
        var ofOthers = Protocol.DrainAsync();
        var isDrained = await _writes.Instance.Limiters.DrainAsync(bound);
        await ofOthers;
        return isDrained;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await BroadWrites.StopAsync();
        try
        {
            await Protocol.CheckpointAsync();
        }
        catch (IOException e)
        {
            _context.Events.Publish(new FinalCheckpointFailed(e.Message));
        }

        _closing.Cancel();
        await _running;
        await _collecting;
        await Fleets.Site.Ended;
        await Keys.Idle;
        await Merging.DisposeAsync();
        await Protocol.DisposeAsync();
        await _table.DisposeAsync();
        _writes.Instance.Envelopes.Dispose();
        _closing.Dispose();
    }

    private WritePipeline PipelineOver(ICollaboration oneSite, SiteClient siteClient, IBodyStore bodies) =>
        new(_writes, VerbatimOver(siteClient), new WriteResponder(_context, Ids, _writes.Sender, oneSite, GateOver(siteClient)),
            bodies);

    private VerbatimParts VerbatimOver(SiteClient siteClient) =>
        new(_context, _writes.Groups, Index, _writes.Instance, _writes.Credentials, _writes.Blobs, siteClient);
}
