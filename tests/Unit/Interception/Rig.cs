using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Agent.Workflows;
using Cheops.Proto;
using Cheops.Proto.Problems;
using Cheops.Tests.Twins;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Interception;

/// <summary>
/// One agent's interception with everything real but the network and the clock: clients and the service are ends of
/// channels in memory, which the test holds.
/// </summary>
internal sealed class Rig : IRequestLog, IMesh, IServiceClient, IAsyncDisposable
{
    public const string Service = "shop";

    private readonly System.Threading.Channels.Channel<End> _dialed = System.Threading.Channels.Channel.CreateUnbounded<End>();
    private readonly List<ServerConnection> _connections = [];
    private readonly List<Task> _running = [];
    private readonly Deadlines _deadlines;
    private readonly ServerContext _context;
    private readonly int _capacity;

    public Rig(IExchangeHandler? handler = null, int capacity = 64 * 1024, bool takesPathScopes = true, bool onThreads = false)
    {
        // On threads its time stands still for good: all that lets time pass needs the scheduler.
        Time = onThreads ? new FakeTimeProvider() : SimulatedTime.NewClock();
        _capacity = capacity;
        _deadlines = new Deadlines(Time);
        Pool = new UpstreamPool(Dial, _deadlines, Time);
        var profiles = ProfileLoader.Combine([], out _);
        var services = new Dictionary<string, LocalService>
        {
            [Service] = new(Service, profiles.For(Service), Pool),
        }.ToFrozenDictionary();
        handler ??= RequestComposition.Compose(new RequestParts
        {
            Site = "Here",
            Services = services,
            WithOwnPaths = takesPathScopes ? [] : [Service],
            Profiles = profiles,
            Mesh = this,
            Workflows = new WorkflowTable(
                Time, () => TakesWorkflows ? new WorkflowId(7) : throw new InvalidOperationException("no workflow is expected"), profiles),
            Bodies = new MemoryBodyStore(),
            Tokens = new TokenUsers(this, Time),
            Calls = new CallCounters(Time),
        });
        _context = new ServerContext(
            handler, _deadlines, Counters, Time, "Here", "Cheops-Site: Here\r\n"u8.ToArray(), this)
        { IsDraining = () => Draining };
    }

    public FakeTimeProvider Time { get; }

    public Deadlines Deadlines => _deadlines;

    public UpstreamPool Pool { get; }

    public InterceptionCounters Counters { get; } = new();

    public ConcurrentQueue<Exception> Unexpected { get; } = new();

    /// <summary>The lines of the log about requests.</summary>
    public ConcurrentQueue<Problem> Lines { get; } = new();

    public bool Draining { get; set; }

    /// <summary>Whether requests may have a scope.</summary>
    public bool TakesWorkflows { get; init; }

    /// <summary>Whether the service's address refuses connections.</summary>
    public bool Refusing { get; set; }

    /// <summary>Whether connecting to the service never ends.</summary>
    public bool Hanging { get; set; }

    private async ValueTask<Channel> Dial(bool asFrontProxy, CancellationToken cancellation)
    {
        if (Refusing) throw new IOException("the connection was refused (nothing listens there)");
        if (Hanging) await Task.Delay(Timeout.Infinite, cancellation);
        var (here, there) = MemoryTransport.Pair(_capacity);
        _dialed.Writer.TryWrite(new End(there));
        return here;
    }

    /// <summary>A client's new connection.</summary>
    /// <param name="known">What is known of where it comes from, beyond the least.</param>
    public End Connect(Func<ExchangeOrigin, ExchangeOrigin>? known = null)
    {
        var (client, server) = MemoryTransport.Pair(_capacity);
        var origin = new ExchangeOrigin { Service = Service, Scheme = "http", ClientAddress = "192.0.2.1", ClientPort = 1234 };
        var connection = new ServerConnection(server, known is null ? origin : known(origin), _context);
        _connections.Add(connection);
        _running.Add(connection.RunAsync());
        return new End(client);
    }

    /// <summary>The service's end of the next connection that the agent makes to it.</summary>
    public async Task<End> AcceptAsync() => await _dialed.Reader.ReadAsync();

    /// <summary>Whether the agent made another connection to the service.</summary>
    public bool HasDialed => _dialed.Reader.TryPeek(out _);

    public void Drain()
    {
        Draining = true;
        foreach (var connection in _connections) connection.Drain();
    }

    /// <summary>Lets time pass in the steps of the sweep.</summary>
    public Task PassAsync(int ms) => SimulatedTime.PassAsync(Time, ms, Bounds.DeadlineSweepMs);

    /// <summary>Lets time pass until <paramref name="task"/> ends; returns how much it took, in milliseconds.</summary>
    public async Task<int> PassTimeAsync(Task task, int atMostMs)
    {
        var passed = 0;
        await SimulatedTime.IdleAsync();
        for (; !task.IsCompleted; passed += Bounds.DeadlineSweepMs)
        {
            Assert.True(passed <= atMostMs, "it did not end in time");
            await PassAsync(Bounds.DeadlineSweepMs);
        }

        await task;
        return passed;
    }

    /// <summary>Waits until the agent has read a part of the head on the last connection that was made.</summary>
    public Task UntilHeadBegunAsync() => SimulatedTime.SettleAsync(() => !_connections[^1].IsIdle, "a head has begun");

    /// <summary>
    /// Lets time pass until the agent has ended the last connection that was made, and no longer: what is read of the end is not
    /// awaited for long. Returns how much it took, in milliseconds.
    /// </summary>
    public async Task<int> PassTimeUntilEndedAsync(int atMostMs)
    {
        var passed = 0;
        await SimulatedTime.IdleAsync();
        for (; !_connections[^1].IsEnded; passed += Bounds.DeadlineSweepMs)
        {
            Assert.True(passed <= atMostMs, "the connection was not ended in time");
            await PassAsync(Bounds.DeadlineSweepMs);
        }

        return passed;
    }

    /// <summary>Resets all connections, as an agent that ends does.</summary>
    public void Abort()
    {
        foreach (var connection in _connections) connection.Abort();
    }

    /// <summary>The one line that the log has, once everything has ended.</summary>
    public async Task<Problem> LineAsync()
    {
        await SimulatedTime.SettleAsync(() => !Lines.IsEmpty, "the log has a line");
        await SimulatedTime.SettleAsync(() => Counters.Active == 0, "the request is over");
        return Assert.Single(Lines);
    }

    public void Failed(Exchange exchange)
    {
        // Read as the log does: the head may be no head at all.
        _ = exchange.Request.MethodBytes.Length + exchange.Target.Length;
        Lines.Enqueue(exchange.Failure!);
    }

    void IRequestLog.Unexpected(Exchange exchange, Exception error) => Unexpected.Enqueue(error);

    ImmutableArray<SiteStatus> IMesh.Sites { get; } = [new SiteStatus { Name = "Here", IsSelf = true, State = SiteState.Up }];

    Func<InboundStream, Task> IMesh.StreamHandler
    {
        set => throw new NotSupportedException();
    }

    Channel IMesh.OpenStream(string site, StreamOpening opening) => throw new NotSupportedException();

    Task<ServiceResponse> IServiceClient.CallAsync(ServiceRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections) connection.Abort();
        foreach (var running in _running) await running;
        await Pool.DisposeAsync();
        _deadlines.Dispose();
        Assert.Empty(Unexpected);
        Assert.All(Lines, line => Assert.Equal(("Here", Service), (line.Site, line.Service)));
        Assert.Equal(0, Counters.Connections);
        Assert.Equal(0, Counters.Active);
    }
}
