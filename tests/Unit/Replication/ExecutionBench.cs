using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Shares;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Transport;
using Cheops.Proto.Operations;
using Cheops.Store.Log;
using Cheops.Tests.Twins;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What carries out operations at Site1, which shares its replicants with Site2, against one service.</summary>
internal sealed class ExecutionBench : IDisposable
{
    public static readonly ImmutableArray<string> Sites = ["Site1", "Site2"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly CredentialSeal _seal;

    public ExecutionBench(string profile, IReplicaService shop, IServiceCredentials? own = null)
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(profile), out var read, out _));
        Profiles = ProfileLoader.Combine([read!], out _);
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        var context = ContextOf("Site1", Profiles, Time);
        ReplicationLog.Subscribe(context, (_, line) => Warnings.Add(line));
        Index = new ResourceIndex("Site1", Profiles, new MemoryReplicantTable(), new FixedGroups(Sites));
        Ids = new IdTranslation(Index.Store);
        Instance = new LocalInstance(context, shop, Ids, _seal, own ?? NoServiceCredentials.Instance, bytes => bytes.Fill(7));
        var requests = new RequestBuilder(context, null!, Instance.Ids, new OwnerTranslator("Site1", Index));
        var journal = new Journal.Recovery().Open(new MemoryOperationLog(), new LogRetention());
        var variants = new ReplicaVariants(new ShareVariant(context, new(context), Index.Skipped));
        Execution = new OperationExecutor(context, Instance, requests, journal, variants);
    }

    public FakeTimeProvider Time { get; } = new();

    public ProfileSet Profiles { get; }

    public LocalInstance Instance { get; }

    public InstanceClient Calls => Instance.Client;

    public ResourceIndex Index { get; }

    public IdTranslation Ids { get; }

    public OperationExecutor Execution { get; }

    public List<string> Warnings { get; } = [];

    /// <summary>Whether a deletion of the replicant waits behind each operation.</summary>
    public bool IsDeletionQueued { get; set; }

    /// <summary>Receives each reason why an operation waits.</summary>
    public Action<string> OnWaiting { get; set; } = static _ => { };

    /// <summary>The identity of a replica that an attempt has found out last; null for none.</summary>
    public string? RememberedIdentity { get; private set; }

    /// <summary>The surroundings of a site that has no mesh.</summary>
    public static ReplicationContext ContextOf(string site, ProfileSet profiles, TimeProvider time) =>
        new() { Site = site, Profiles = profiles, Mesh = new NoMesh(), Deadlines = null!, Time = time, Digests = new([1]) };

    private sealed class NoMesh : IMesh
    {
        public ImmutableArray<SiteStatus> Sites => [];

        public Func<InboundStream, Task> StreamHandler
        {
            set => throw new NotSupportedException();
        }

        public Channel OpenStream(string site, StreamOpening opening) => throw new NotSupportedException();
    }

    /// <summary>An operation as this site's to do: to decide, or as Site2 has decided it.</summary>
    public ExecutionJob TaskOf(Operation operation, bool decides, bool mayBeExecuted) => new(
        default,
        new(operation, Profiles),
        new OperationView(operation, 1, decides ? "Site1" : "Site2", Sites),
        operation.Kind == OperationKind.Create ? null : ReplicantOf(operation, ResourceIdentity.ByName),
        decides,
        mayBeExecuted);

    /// <summary>The replicant that an operation changes, with a replica here that is known by something.</summary>
    public static ReplicantRecord ReplicantOf(Operation operation, string sameness) => new()
    {
        Key = operation.Replicant,
        Resource = operation.Resource,
        Group = default,
        CreatedBy = new OperationId(9),
        LocalIds = ImmutableSortedDictionary<string, string>.Empty.Add("Site1", operation.Replicant.MetaId),
        Identities = ImmutableSortedDictionary<string, string>.Empty.Add("Site1", sameness),
    };

    public RetryState Begin(ExecutionJob task) => new(Time.GetTimestamp(), task.MayBeExecuted);

    /// <summary>Makes one attempt. Time passes only while that waits for a request in flight.</summary>
    public async Task<AttemptResult> TryAsync(ExecutionJob job, RetryState retry)
    {
        var attempt = Execution.Attempts.RunAsync(new Attempt(job, new LoneOperation(this, job), retry, CancellationToken.None));
        while (!attempt.IsCompleted)
        {
            if (!Calls.InFlight.OverAsync(job.Operation, CancellationToken.None).IsCompleted)
                Time.Advance(TimeSpan.FromMilliseconds(RequestsInFlight.AbandonedTimeMaxMs));
            await Task.Yield();
        }

        return await attempt;
    }

    public async Task<ExecutionOutcome> CarryOutAsync(ExecutionJob task) => (await TryAsync(task, Begin(task))).Outcome!;

    public void Dispose()
    {
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>An operation that stays due, and has no predecessor.</summary>
    private sealed class LoneOperation(ExecutionBench bench, ExecutionJob job) : IExecutionContext
    {
        public OperationView Operation => job.View;

        public bool Decides => job.Decides;

        public bool MayBeExecuted => job.MayBeExecuted;

        public bool IsDue => true;

        public bool ArePredecessorsDone => true;

        public bool IsDeletionQueued => bench.IsDeletionQueued;

        public bool IsSupersededByDeletion => false;

        public Task<ExecutionJob> NextAttemptAsync() => Task.FromResult(job);

        public Task<bool> IsBlockedByPredecessorAsync(DecodedOperation operation, BufferedResponse refusal) => Task.FromResult(false);

        public bool IsBehindNestedOperation() => false;

        public Task WaitForPredecessorAsync() => Task.CompletedTask;

        public Task<IReadOnlyList<Operation>> ReadSuccessorsAsync() => Task.FromResult<IReadOnlyList<Operation>>([]);

        public void OnRetry()
        {
        }

        public void ReportWaiting(string reason) => bench.OnWaiting(reason);

        public void RememberIdentity(ReplicantRecord replicant, string identity) => bench.RememberedIdentity = identity;
    }
}
