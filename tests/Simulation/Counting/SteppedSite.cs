using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Consensus;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Transport;
using Cheops.Agent.Workflows;
using Cheops.Raft;
using Cheops.Store.Log;
using Cheops.Tests.Simulation.Worlds;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>An agent with real link sessions and groups, and a service that keeps documents.</summary>
internal sealed class SteppedSite(int number, Setting setting, TimeProvider time) : IRequestLog
{
    private const string ProfileText = """
        { "profile": "p", "services": { "shop": { "resources": {
          "things": { "collection": "/things", "naturalKey": ["name"] },
          "items": { "collection": "/items", "id": "name", "idChosenBy": "client" },
          "keys": { "collection": "/keys", "id": "name", "idChosenBy": "client",
                    "operations": { "put": { "method": "PUT", "creates": true, "idempotent": true } } } } } } }
        """;

    private readonly Dictionary<string, string> _kept = [];
    private readonly Random _chance = new(number);
    private readonly CountedTable _table = new();
    private readonly List<CountedLog> _logs = [];
    private readonly Profile _profile = World.ProfileIn(ProfileText);
    private ServerContext _context = null!;
    private SiteReplication _replication = null!;
    private int _requests;
    private long _serviceBytes;

    public string Name { get; } = $"Site{number}";

    public List<string> Warnings { get; } = [];

    public GroupHost? Host { get; private set; }

    /// <summary>The writes that the service has executed.</summary>
    public int Executed { get; private set; }

    /// <summary>What this site has counted since its start. What its table and its service have allocated is taken off.</summary>
    public Cost Cost => new()
    {
        Kilobytes = -(_table.OwnBytes + _serviceBytes) / 1000.0,
        ServiceRequests = _requests,
        TablePuts = _table.Puts,
        PathMatches = _profile.Services[World.Service].Paths.MatchCount,
        Deltas = _replication.Merging.All.Sum(static group => group.Store.Tail.AddedCount),
        Syncs = _logs.Sum(static log => log.Syncs),
    };

    /// <summary>The bytes of the heap that its replication holds, without its disks.</summary>
    public long HeldBytes => Heap.HeldBy(_replication);

    public async Task StartAsync(IEnumerable<string> others, MemoryLinks links)
    {
        var profiles = ProfileLoader.Combine([_profile], out _);
        var (deadlines, seal, log, retention) = (new Deadlines(time), Seals.Of(number), NewLog(), new LogRetention());
        var options = new MeshOptions
        {
            Site = Name,
            Peers = [.. others.Select(other => new MeshPeer(other, null, 0))],
            Directory = "",
            Heartbeat = setting.Heartbeat,
            AgentVersion = "1.0.0",
            Incarnation = $"of {Name}",
            Services = ImmutableDictionary<string, string>.Empty.Add(World.Service, ""),
        };
        var mesh = new MeshNode(options, peer => links.Connect(Name, peer), () => (uint)number, _chance, time, Warn)
        {
            StreamHandler = inbound => ServeAsync(inbound.Channel, inbound.Opening.Service, inbound),
        };
        mesh.SetData(options.Incarnation, seal.PublicKey);
        var transport = new MeshGroupTransport(Name, options.Incarnation, mesh, static () => []);
        var pool = new UpstreamPool((_, _) => new(Dial()), deadlines, time);
        var services = new[] { new LocalService(World.Service, profiles.For(World.Service), pool) }.ToFrozenDictionary(one => one.Name);
        var replication = _replication = await SiteReplication.OpenAsync(new SiteReplicationParts
        {
            Site = Name,
            Profiles = profiles,
            Mesh = mesh,
            Table = _table,
            Journal = new Journal.Recovery().Open(log, retention),
            MergeStorage = new((_, _) => NewLog(), Exists: false) { Shelf = new MemoryShelf() },
            Blobs = new BlobStore(Name, new MemoryContentStore(time), mesh, deadlines, time),
            Service = new PooledReplicaService(Name, services),
            Seal = seal,
            Credentials = NoServiceCredentials.Instance,
            Keyring = Keyring.InMemory(),
            SiteKeys = SiteKeys.InMemory(),
            Deadlines = deadlines,
            Time = time,
            Random = bytes => _chance.NextBytes(bytes),
            Protocol = parts => new RaftProtocol(
                parts,
                machines => new(Host = new GroupHost(
                    log, new GroupLogRecovery(), transport, machines, retention, time, _chance, new GroupOptions(), isCopy: false,
                    SeededElection.With(time, _chance))),
                static () => []),
            NoteReported = setting.IsNew ? static () => { } : null,
            Warn = (_, line) => Warn(line),
        });
        var handler = RequestComposition.Compose(new RequestParts
        {
            Site = Name,
            Services = services,
            Profiles = profiles,
            Mesh = mesh,
            Workflows = new WorkflowTable(time, () => WorkflowId.FromBytes(NewId()), profiles),
            Bodies = new MemoryBodyStore(),
            Tokens = new TokenUsers(new LocalServiceClient(Name, services), time),
            Calls = new CallCounters(time),
            Replication = replication,
        });
        var fields = Encoding.ASCII.GetBytes($"Cheops-Site: {Name}\r\n");
        _context = new ServerContext(handler, deadlines, new InterceptionCounters(), time, Name, fields, this);
        mesh.HoldsReplicants = () => replication.Index.Any;
        mesh.Start();
    }

    /// <inheritdoc cref="SiteReplication.BeginServing"/>
    public void BeginServing() => _replication.BeginServing();

    public async Task<Message?> AskAsync(byte[] request)
    {
        await using var client = Connect();
        await client.Output.WriteAsync(request);
        return await Message.ReadAsync(client);
    }

    public Channel Connect()
    {
        var (client, server) = MemoryTransport.Pair();
        _ = ServeAsync(server, World.Service, null);
        return client;
    }

    public void Failed(Exchange exchange) => Warn($"{exchange.Failure?.Detail}");

    public void Unexpected(Exchange exchange, Exception error) => Warn($"{error}");

    private void Warn(string message) => Warnings.Add($"{Name}: {message}");

    private IOperationLog NewLog() => setting.SyncTime == TimeSpan.Zero ? new MemoryOperationLog() : Counted(new(time, setting.SyncTime));

    private CountedLog Counted(CountedLog log)
    {
        _logs.Add(log);
        return log;
    }

    private byte[] NewId()
    {
        var id = new byte[16];
        _chance.NextBytes(id);
        return id;
    }

    private Task ServeAsync(Channel channel, string service, InboundStream? link) => new ServerConnection(
        channel, new ExchangeOrigin { Service = service, Scheme = "http", ClientAddress = "192.0.2.1", Link = link }, _context).RunAsync();

    private Channel Dial()
    {
        var (ours, theirs) = MemoryTransport.Pair();
        _ = AnswerAsync(theirs);
        return ours;
    }

    private async Task AnswerAsync(Channel channel)
    {
        while (await Message.ReadAsync(channel) is { } request)
        {
            if (setting.ServiceTime > TimeSpan.Zero) await Task.Delay(setting.ServiceTime, time);
            (_requests, _serviceBytes) = (_requests + 1, _serviceBytes - GC.GetAllocatedBytesForCurrentThread());
            var (status, body) = Execute(request.First.Split(' ')[0], request.First.Split(' ')[1], request.Body);
            var response = Message.Encode($"HTTP/1.1 {status} Said", body, ("Content-Type", "application/json"));
            _serviceBytes += GC.GetAllocatedBytesForCurrentThread();
            await channel.Output.WriteAsync(response);
        }
    }

    private (int Status, string Body) Execute(string method, string path, string body)
    {
        if (path.StartsWith("/plain/", StringComparison.Ordinal)) return (200, $$"""{"pad":"{{new string('x', 246)}}"}""");
        if (method == "GET") return _kept.TryGetValue(path, out var found) ? (200, found) : (404, "{}");
        Executed++;
        if (method == "DELETE") return (_kept.Remove(path) ? 200 : 404, "{}");
        var document = JsonNode.Parse(body)!;
        if (path == "/things") document["id"] = new Guid(NewId()).ToString();
        if (method == "POST") path += $"/{document["id"] ?? document["name"]}";
        return (_kept.ContainsKey(path) ? 200 : 201, _kept[path] = document.ToJsonString());
    }
}
