using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Consensus;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Transport;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Store.Log;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Groups;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Sites that replicate, in memory and simulated time: groups, tables, journals and services; to be crashed and started.</summary>
internal sealed class SimulatedReplicas : IDisposable
{
    private const int StepMs = 5;

    private const string Profile = """
        { "profile": "p", "services": {
            "numbers": { "resources": { "things": { "collection": "/v1/things", "naturalKey": ["key"] } } },
            "letters": { "resources": { "things": { "collection": "/v1/things", "naturalKey": ["key"] } } } } }
        """;

    private readonly FakeTimeProvider _time = SimulatedTime.NewClock();
    private readonly ProfileSet _profiles;
    private readonly MemoryGroups _groups;
    private readonly Random _chance;
    private readonly CredentialSeal _seal;
    private readonly Keyring _keyring = Keyring.InMemory();
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");

    public SimulatedReplicas(int seed, bool forgetsCommit = false)
    {
        _chance = new Random(seed);
        _groups = MemoryGroups.Simulated(_time, seed);
        _groups.ForgetsCommit = forgetsCommit;
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out _));
        _profiles = ProfileLoader.Combine([profile!], out _);
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        Sites =
        [
            .. Names.Select((name, at) => new Site(this, name, new SimulatedThings(1000 * (at + 1), new Random(seed + at)),
                new SimulatedThings(1000 * (at + 1), new Random(seed + at)))),
        ];
    }

    public static ImmutableArray<string> Names { get; } = ["Site1", "Site2", "Site3"];

    public ImmutableArray<Site> Sites { get; }

    /// <summary>Sites that are not of the mesh any more.</summary>
    public HashSet<string> Gone { get; } = [];

    public ConcurrentQueue<string> Warnings { get; } = new();

    /// <summary>What carries the messages of the groups.</summary>
    public MemoryNetwork Network => _groups.Network;

    public void Dispose()
    {
        foreach (var site in Sites) site.Crash();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>Cuts a site's group off from the others, or lets it come back.</summary>
    public void CutOff(string site, bool isCut) => _groups.CutOff(site, isCut);

    /// <summary>Lets time pass.</summary>
    public Task PassAsync() => SimulatedTime.PassAsync(_time, StepMs, StepMs);

    /// <summary>Lets time pass until it is so, but only when nothing else can run.</summary>
    public async Task UntilAsync(string what, Func<bool> holds)
    {
        var begun = _time.GetTimestamp();
        await SimulatedTime.IdleAsync();
        while (!holds())
        {
            if (_time.GetElapsedTime(begun) > TimeSpan.FromHours(1))
                Assert.Fail($"not in an hour: {what}\n{string.Join('\n', Warnings.TakeLast(20).Concat(Sites.SelectMany(Standing)))}");
            await PassAsync();
        }
    }

    // What is open at a site, for whoever asks why nothing goes on.
    private static IEnumerable<string> Standing(Site site) => site.Runner is not { } runner ? [] : runner.Read(state => state.Open
        .Select(one => $"{site.Name}, applied {runner.AppliedIndex}: {one.Id} at {one.Index} {one.Decision?.ToString() ?? "undecided"} by "
            + $"{one.Decider}, claim {one.Claim}: {one.View.Describe()}; waits: {runner.WhyWaiting(one)}").ToArray());

    /// <summary>Lets time pass until everything is done everywhere.</summary>
    public Task QuietAsync() => UntilAsync(
        "everything is done everywhere",
        () =>
        {
            var last = Sites.Max(site => site.Runner!.Group!.Status.LastIndex);
            return Sites.All(site => site.Runner!.Group!.Status.AppliedIndex == last && site.Runner.Read(state => state.OpenCount == 0));
        });

    /// <summary>Lets time pass until a task completes, and gives what it threw.</summary>
    public async Task CompleteAsync(Task task)
    {
        await UntilAsync("it completes", () => task.IsCompleted);
        await task;
    }

    /// <summary>A create whose id the services choose, each its own.</summary>
    public Operation Create(int number, string origin, string key) => new()
    {
        Id = new OperationId((UInt128)number),
        Kind = OperationKind.Create,
        RetrySafety = RetrySafety.VerifyByLookup,
        Origin = origin,
        Replicant = new ReplicantKey("numbers", "/v1/things", ""),
        Resource = "things",
        Method = "POST",
        Target = "/v1/things",
        HasBody = true,
        Body = Encoding.UTF8.GetBytes($$"""{"key":"{{key}}","value":"made"}"""),
        AtUnixMs = _time.GetUtcNow().ToUnixTimeMilliseconds(),
    };

    /// <summary>The same at the other service.</summary>
    public static Operation OfLetters(Operation operation) =>
        operation with { Replicant = operation.Replicant with { Service = "letters" } };

    /// <summary>Gives a thing another value.</summary>
    public Operation Put(int number, string origin, string metaId, string key, string value) => Create(number, origin, key) with
    {
        Kind = OperationKind.Update,
        RetrySafety = RetrySafety.Idempotent,
        Replicant = new ReplicantKey("numbers", "/v1/things", metaId),
        Method = "PUT",
        Target = $"/v1/things/{metaId}",
        Body = Encoding.UTF8.GetBytes($$"""{"key":"{{key}}","value":"{{value}}"}"""),
    };

    /// <summary>One site; its service outlives its crashes, as do its table's checkpoints and what its log made durable.</summary>
    internal sealed class Site(SimulatedReplicas all, string name, SimulatedThings things, SimulatedThings letters)
    {
        private MemoryReplicantTable? _table;
        private MemoryOperationLog? _log;
        private CancellationTokenSource? _running;
        private GroupHost? _host;
        private ReplicaGroups? _groups;

        public string Name => name;

        /// <summary>Its service <c>numbers</c>.</summary>
        public SimulatedThings Things => things;

        /// <summary>Its service <c>letters</c>.</summary>
        public SimulatedThings Letters => letters;

        public bool IsUp => _running is not null;

        public GroupRunner? Runner => _groups?.Find(GroupId.Of(Names.AsSpan()));

        /// <summary>What it knows of replicants in this life.</summary>
        public ResourceIndex? Index { get; private set; }

        /// <summary>What its table keeps of groups.</summary>
        public GroupNotes Notes => new(_table!);

        /// <summary>What it does not know yet since it was started.</summary>
        public TableRecovery? Recovery { get; private set; }

        /// <summary>The disk has no more room for the table.</summary>
        public void FillTable() => _table!.Capacity = _table.DiskBytes;

        /// <summary>The table cannot be written any more in this life.</summary>
        public void BreakTable() => _table!.Fail();

        /// <summary>There is room for the table again.</summary>
        public void ExtendTable() => _table!.Capacity = long.MaxValue;

        /// <summary>Starts the agent; with its group, which is founded by the first that needs it.</summary>
        public void Start()
        {
            _running = new CancellationTokenSource();
            _table = _table?.Crash() ?? new MemoryReplicantTable();
            var recovery = new Journal.Recovery();
            _log = _log?.Crash(all._chance, recovery.Visit) ?? new MemoryOperationLog();
            var parts = PartsOf(recovery.Open(_log, new LogRetention()), _running.Token);
            _ = _groups!.OpenAsync(machines => new(_host = all._groups.Join(name, machines)), parts);
            Recovery = new TableRecovery(parts.Index, _groups, parts.Shared.Context);
            Recovery.Begin();
        }

        /// <summary>
        /// A runner that is given entries by hand, with the replicants that it knows; without a host it carries nothing out.
        /// </summary>
        public (GroupRunner Runner, ResourceIndex Index) ByHand(
            IGroupHost? host = null, GroupFounding? founding = null, CancellationToken closing = default)
        {
            _table = _table?.Crash() ?? new MemoryReplicantTable();
            var parts = PartsOf(new Journal.Recovery().Open(new MemoryOperationLog(), new LogRetention()), closing);
            _ = _groups!.OpenAsync(_ => new(host is null ? new TaskCompletionSource<IGroupHost>().Task : Task.FromResult(host)), parts);
            return (_groups.RunnerOf(founding ?? new GroupFounding { Sites = Names }), parts.Index);
        }

        /// <summary>Makes the table durable.</summary>
        public Task CheckpointAsync() => _groups!.CheckpointAsync();

        public async Task FoundAsync() => await _host!.FoundAsync(Names, null);

        /// <summary>By decision of a person, a site leaves the group.</summary>
        public async Task RemoveAsync(string gone)
        {
            Assert.All(await _host!.RemoveSiteAsync(gone), removal => Assert.Equal("", removal.Reason));
            await Runner!.Proposer.RecordRemovedAsync(CancellationToken.None);
        }

        /// <summary>Ends the agent without a word.</summary>
        public void Crash()
        {
            if (_running is null) return;
            things.Crash(_running);
            _running = null;
            _log!.Fail();
            all._groups.Crash(name);
            _ = _host!.DisposeAsync().AsTask();
        }

        private GroupRunnerParts PartsOf(Journal journal, CancellationToken closing)
        {
            var mesh = new NoLinks(all);
            var context = new ReplicationContext
            {
                Digests = new([1]),
                Site = name,
                Profiles = all._profiles,
                Mesh = mesh,
                Deadlines = new Deadlines(all._time),
                Time = all._time,
                Closing = closing,
            };
            ReplicationLog.Subscribe(context, (_, line) => all.Warnings.Enqueue(line));
            _groups = new ReplicaGroups(name, mesh, _table!, context.Events);
            var contents = new BlobStore(name, new MemoryContentStore(all._time), mesh, context.Deadlines, all._time);
            Index = new ResourceIndex(name, all._profiles, _table!, new FixedGroups(Names));
            var services = new SimulatedServices(("numbers", things.For(closing)), ("letters", letters.For(closing)));
            var instance = new LocalInstance(
                context, services, new IdTranslation(Index.Store), all._seal, NoServiceCredentials.Instance, all._chance.NextBytes);
            var requests = new RequestBuilder(context, contents, instance.Ids, new OwnerTranslator(name, Index));
            var registry = new GroupRegistry(context);
            var logs = new ChangeLogs(context, registry);
            logs.Open(static () => [], hasData: false);
            var shared = new ProtocolParts
            {
                Context = context,
                Table = _table!,
                Index = Index,
                Blobs = contents,
                Keyring = all._keyring,
                Instance = instance,
                Executor = new OperationExecutor(context, instance, requests, journal, new ReplicaVariants()),
                Journal = journal,
                Runs = new(context, registry, waits: null, new(context, logs, new(context, registry, Index))),
                Silent = new SilentSites(mesh, all._time),
            };
            return new GroupRunnerParts(shared, _groups);
        }
    }

    private sealed class SimulatedServices(params (string Name, IReplicaService Service)[] services) : IReplicaService
    {
        public Task<ServiceReply> SendAsync(InstanceRequest send, CancellationToken cancellation) => Of(send).SendAsync(send, cancellation);

        public Task<ServiceReply> ReadAsync(
            InstanceRequest send, Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken cancellation) =>
            Of(send).ReadAsync(send, take, cancellation);

        private IReplicaService Of(InstanceRequest send) => services.Single(one => one.Name == send.Service).Service;
    }

    private sealed class NoLinks(SimulatedReplicas all) : IMesh
    {
        public ImmutableArray<SiteStatus> Sites => [.. Names.Add("Site4").Where(site => !all.Gone.Contains(site)).Select(site =>
            new SiteStatus { Name = site, State = SiteState.Up })];

        public Func<InboundStream, Task> StreamHandler
        {
            set
            {
            }
        }

        public Channel OpenStream(string site, StreamOpening opening) =>
            throw new LinkException(site, LinkError.UnknownSite, "there are no links");
    }
}
