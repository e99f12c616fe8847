using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Http2;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;

namespace Cheops.Tests.Unit.Http2;

/// <summary>Two simulated sites with a gRPC service each, and a client's connection to the first.</summary>
public abstract class GrpcSites : IAsyncLifetime
{
    private protected const string Both = "Site1 ; Site2";

    private const string Profile =
        """{"profile":"shop","services":{"shop":{"grpc":{"reads":["shop.Shop/Get*","/shop.Shop/Watch"],"unary":"/shop.Shop/Get*"}}}}""";

    private readonly Deadlines _deadlines;

    private protected GrpcSites()
    {
        Sites = new(ProfileReaderTests.Read(Profile), Bodies, "Site1", "Site2") { RoundTrip = TimeSpan.FromMilliseconds(1) };
        _deadlines = new Deadlines(Sites.Time);
        (First, Second) = (new(_deadlines), new(_deadlines));
        (Sites["Site1"].Dials["shop"], Sites["Site2"].Dials["shop"]) = (First.Connect, Second.Connect);
    }

    private protected MemoryBodyStore Bodies { get; } = new();

    private protected AnySlots Slots { get; } = new();

    private protected SimulatedSites Sites { get; }

    private protected GrpcService First { get; }

    private protected GrpcService Second { get; }

    private protected Http2Connection Client { get; private set; } = null!;

    public Task InitializeAsync()
    {
        Client?.GoAway();
        Client = new Http2Connection(Sites["Site1"].ConnectByHttp2("shop", Slots), _deadlines, serve: null);
        _ = Client.RunAsync();
        return SimulatedTime.IdleAsync();
    }

    public async Task DisposeAsync()
    {
        Client.Break("the test is over");
        await SimulatedTime.IdleAsync();
        Assert.Empty(Sites["Site1"].Errors.Concat(Sites["Site2"].Errors));
        Assert.Equal((0, 0), (Bodies.UsedBytes, Slots.Taken));
        await Sites.DisposeAsync();
        _deadlines.Dispose();
    }

    /// <summary>Begins a call with one message, and lets everything happen that can without time.</summary>
    private protected async Task<GrpcEnd> CallAsync(string method, string scope, string fields = "", bool ends = true, bool isDeaf = false)
    {
        var call = GrpcEnd.Call(Client, method, $"{(scope.Length > 0 ? $"scope: {scope}\r\n" : "")}{fields}", isDeaf);
        await call.SayAsync("tea");
        if (ends) await call.EndRequestAsync();
        await SimulatedTime.IdleAsync();
        return call;
    }

    private protected static async Task DoAsync(Task step)
    {
        await step;
        await SimulatedTime.IdleAsync();
    }

    private protected Task PassAsync(int ms) => SimulatedTime.PassAsync(Sites.Time, ms, Math.Max(5, ms / 200));
}
