using System.Globalization;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Pinging;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>Three sites behind shaped lines that call each other, each call with a time-out of one second.</summary>
internal sealed class SitesOnLines() : AgentServer(Call.Endpoint, mesh: null!), IExchangeHandler, IRequestLog
{
    private static readonly AgentCall<EchoRequest, Payload> Call = new(new("cheops.test", int.MaxValue), "/")
    {
        ServesAnyPath = true,
        Request = new(
            static request => request.Body,
            static (body, target) => new(int.Parse(target[1..], CultureInfo.InvariantCulture), body),
            static request => string.Create(CultureInfo.InvariantCulture, $"/{request.ResponseSize}")),
        Response = Codec.Bytes,
        Right = CallRights.AnySite,
        Limits = new(int.MaxValue, 1000),
        TimeoutCoversLink = true,
    };

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];
    private Deadlines _deadlines = null!;

    public required long Rate { get; init; }

    public required int RoundTripMs { get; init; }

    /// <summary>Whether Site1 and Site2 are linked on demand, through Site3.</summary>
    public bool IsRelayed { get; init; }

    public bool IsReleased { get; init; }

    public SimulatedMesh Mesh { get; private set; } = null!;

    public Dictionary<string, ShapedLine> Lines { get; } = [];

    public List<string> Failures { get; } = [];

    public static byte[] Bytes(int size)
    {
        var bytes = new byte[size];
        new Random(size).NextBytes(bytes);
        return bytes;
    }

    public void Run(Func<SitesOnLines, Task> body)
    {
        Mesh = new SimulatedMesh(1, Names)
        {
            Relays = IsRelayed,
            AreLinked = (one, other) => !IsRelayed || one == "Site3" || other == "Site3",
            Carry = (site, link) => Lines[site].Carry(link),
        };
        var time = Mesh.Simulator.Time;
        Mesh.Simulator.Run(async () =>
        {
            using var deadlines = _deadlines = new Deadlines(time);
            foreach (var site in Names)
            {
                Lines[site] = new ShapedLine(time, Rate) { IsReleased = IsReleased };
                foreach (var other in Names) Mesh.Links.Way(site, other).Delay = TimeSpan.FromMilliseconds(RoundTripMs / 2);
                var context = new ServerContext(this, deadlines, new(), time, site, [], this);
                Mesh.Start(site, link => new ServerConnection(link.Channel, OriginOf(link), context).RunAsync());
            }

            await WaitAsync(15);
            foreach (var line in Lines.Values) line.LongestQueue = default;
            await body(this);
            Assert.Empty(Failures);
        });
    }

    public Task WaitAsync(double seconds) => Mesh.Simulator.Wait(TimeSpan.FromSeconds(seconds));

    /// <summary>Returns the simulated seconds that the call has taken. A negative size is never responded to.</summary>
    public async Task<double> CallAsync(int responseSize, int requestSize = 0, string from = "Site1")
    {
        var begun = Mesh.Simulator.Now;
        var result = await new AgentClient(Mesh[from], _deadlines).SendAsync("Site2", Call.With(new(responseSize, Bytes(requestSize))));
        Assert.True(result.ValueOrThrow().Bytes.Span.SequenceEqual(Bytes(responseSize)));
        return (Mesh.Simulator.Now - begun).TotalSeconds;
    }

    /// <summary>Makes small calls until a task has ended, and returns the seconds of the slowest.</summary>
    public async Task<double> SlowestBesideAsync(Task load)
    {
        var slowest = 0.0;
        for (; !load.IsCompleted; await WaitAsync(1)) slowest = Math.Max(slowest, await CallAsync(100));
        await load;
        return slowest;
    }

    public ValueTask HandleAsync(Exchange exchange) => ServeAsync(exchange);

    public void Failed(Exchange exchange) => Failures.Add($"{exchange.Failure}");

    public void Unexpected(Exchange exchange, Exception error) => Failures.Add($"{error}");

    protected override CallRoute[] Routes() => [Call.HandledBy(EchoAsync)];

    private static async Task<CallReply<Payload>> EchoAsync(string site, EchoRequest request)
    {
        Assert.True(request.Body.Span.SequenceEqual(Bytes(request.Body.Length)));
        if (request.ResponseSize < 0) await new TaskCompletionSource().Task;
        return new Payload(Bytes(request.ResponseSize));
    }

    private ExchangeOrigin OriginOf(InboundStream link) => new() { Service = Name, Scheme = "http", ClientAddress = "", Link = link };
}
