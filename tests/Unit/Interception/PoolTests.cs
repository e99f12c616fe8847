using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Interception;

/// <summary>Which requests share a connection to a service, and for how long.</summary>
[InSimulatedTime]
public sealed class PoolTests
{
    private const string SignIn = "Authorization: NTLM TlRMTVNTUAAB\r\n";

    // One request and its answer, on a connection that the service has already or, with null, on a new one.
    private static async Task<End> AskAsync(
        Rig rig, End client, End? service, string fields = "", string answerFields = "", string method = "GET")
    {
        await client.SendAsync($"{method} / HTTP/1.1\r\nHost: shop\r\n{fields}\r\n");
        if (service is null) service = await rig.AcceptAsync();
        await service.ReadHeadAsync();
        await service.AnswerAsync("ok", fields: answerFields);
        Assert.Equal("ok", await client.ReadAnswerAsync());

        // Only then is the connection free for others.
        await SimulatedTime.SettleAsync(() => rig.Counters.Active == 0, "the request is over");
        return service;
    }

    private static void Pass(Rig rig, int ms)
    {
        for (var passed = 0; passed < ms; passed += Bounds.DeadlineSweepMs)
            rig.Time.Advance(TimeSpan.FromMilliseconds(Bounds.DeadlineSweepMs));
    }

    [Theory]
    [InlineData("timeout=5", 3_000, true)]
    [InlineData("timeout=5", 4_500, false)]
    [InlineData("max=100, timeout=\"5\"", 4_500, false)]
    [InlineData("timeout=1", 750, false)]
    [InlineData("timeout=5, max=1", 0, true)]
    [InlineData("timeout=5, max=0", 0, false)]
    [InlineData("timeout=0", 0, false)]
    [InlineData("timeout=soon", 3_000, true)]
    public async Task A_connection_is_left_before_the_service_ends_it(string offer, int quietMs, bool isUsedAgain)
    {
        await using var rig = new Rig();
        var client = rig.Connect();
        var service = await AskAsync(rig, client, null, answerFields: $"Keep-Alive: {offer}\r\n");
        Pass(rig, quietMs);
        await AskAsync(rig, client, isUsedAgain ? service : null);
        Assert.False(rig.HasDialed);
    }

    /// <summary>
    /// A service that does not say so may end a connection after two seconds: what cannot be sent twice does not risk it.
    /// </summary>
    [Theory]
    [InlineData("POST", 1_000, true)]
    [InlineData("POST", 1_500, false)]
    [InlineData("GET", 1_500, true)]
    public async Task What_cannot_be_repeated_takes_no_connection_that_was_quiet_for_long(string method, int quietMs, bool isUsedAgain)
    {
        await using var rig = new Rig();
        var client = rig.Connect();
        var service = await AskAsync(rig, client, null);
        Pass(rig, quietMs);
        await AskAsync(rig, client, isUsedAgain ? service : null, method: method);
        Assert.False(rig.HasDialed);
    }

    /// <summary>So do agents of other sites with their streams, and commands with their connections.</summary>
    [Theory]
    [InlineData("Content-Length: 2\r\n\r\nok", "ok")]
    [InlineData("Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "0\r\n\r\n")]
    public async Task A_client_that_goes_as_soon_as_it_has_its_answer_costs_no_connection(string answer, string end)
    {
        await using var rig = new Rig();
        End? service = null;
        for (var i = 0; i < 200; i++)
        {
            var client = rig.Connect();
            await client.GetAsync();
            service ??= await rig.AcceptAsync();
            await service.ReadHeadAsync();
            await service.SendAsync("HTTP/1.1 200 OK\r\n" + answer);
            for (var text = ""; !text.EndsWith(end, StringComparison.Ordinal);) text += await client.ReadAsync(1);
            client.Abort();
            await SimulatedTime.SettleAsync(() => rig.Counters.Active == 0, "the request is over");
        }

        Assert.Equal(1, rig.Pool.Opened);
    }

    /// <summary>A service's name may lead elsewhere by now.</summary>
    [Fact]
    public async Task A_connection_in_constant_use_is_replaced_in_time()
    {
        await using var rig = new Rig();
        var client = rig.Connect();
        var service = await AskAsync(rig, client, null);
        var used = 0;
        for (; used < 2 * ConnectionLife.PoolLifeTimeMaxMs && !rig.HasDialed; used += 500)
        {
            Pass(rig, 500);
            await client.GetAsync();
            var asked = service.ReadHeadAsync();
            await SimulatedTime.SettleAsync(() => asked.IsCompleted || rig.HasDialed, "the request is somewhere");
            if (rig.HasDialed) break;
            await service.AnswerAsync("ok");
            await client.ReadAnswerAsync();
            await SimulatedTime.SettleAsync(() => rig.Counters.Active == 0, "the request is over");
        }

        Assert.InRange(used, ConnectionLife.PoolLifeTimeMaxMs - 1_000, ConnectionLife.PoolLifeTimeMaxMs);
        var second = await rig.AcceptAsync();
        await second.ReadHeadAsync();
        await second.AnswerAsync("moved");
        Assert.Equal("moved", await client.ReadAnswerAsync());
    }

    [Theory]
    [InlineData("Authorization: NTLM TlRMTVNTUAAB\r\n")]
    [InlineData("authorization: negotiate YII\r\n")]
    [InlineData("Authorization: Nego2 x\r\n")]
    public async Task A_connection_on_which_a_client_signed_in_is_its_alone(string signIn)
    {
        await using var rig = new Rig();
        var alice = rig.Connect();
        var other = rig.Connect();
        var shared = await AskAsync(rig, other, null);

        // Also what she sends without it, and after a while.
        var own = await AskAsync(rig, alice, shared, signIn);
        Pass(rig, 20_000);
        await AskAsync(rig, alice, own, method: "POST");
        var others = await AskAsync(rig, other, null);
        await AskAsync(rig, alice, own, signIn);
        await AskAsync(rig, other, others);

        // And when she is gone nobody gets it.
        await alice.EndAsync();
        await own.ReadUntilLostAsync();
        Assert.False(rig.HasDialed);
    }

    [Fact]
    public async Task Clients_that_sign_in_requests_share_connections()
    {
        await using var rig = new Rig();
        var service = await AskAsync(rig, rig.Connect(), null, "Authorization: Bearer Negotiate\r\n");
        await AskAsync(rig, rig.Connect(), service, "Authorization: Basic bmVnbw==\r\n");
        Assert.False(rig.HasDialed);
    }

    [Fact]
    public async Task A_client_who_signed_in_goes_on_when_the_service_has_closed()
    {
        await using var rig = new Rig();
        var alice = rig.Connect();
        var own = await AskAsync(rig, alice, null, SignIn);
        await own.EndAsync();
        await own.ReadUntilLostAsync();
        var second = await AskAsync(rig, alice, null);
        await alice.GetAsync();
        await second.ReadHeadAsync();
        second.Abort();
        var third = await rig.AcceptAsync();
        await third.ReadHeadAsync();
        await third.AnswerAsync("after all");
        Assert.Equal("after all", await alice.ReadAnswerAsync());
    }

    /// <summary>Of another site's client each request comes on a stream of its own; its name tells that they are one client's.</summary>
    [Fact]
    public async Task A_client_at_another_site_keeps_its_connection_from_stream_to_stream()
    {
        await using var rig = new Rig();
        using var clients = new LinkedClients(rig.Deadlines);
        var own = await AskAsync(rig, From("Site2", "a"), null, SignIn);
        await AskAsync(rig, From("Site2", "a"), own);
        await AskAsync(rig, From("Site3", "a"), null);
        await AskAsync(rig, From("Site2", "b"), null);
        await AskAsync(rig, rig.Connect(), null);
        await AskAsync(rig, From("Site2", "a"), own);
        Assert.Null(clients.Find("Site2", ""));
        Pass(rig, 2 * Bounds.IdleTimeMaxMs);
        await own.ReadUntilLostAsync();

        End From(string site, string id) => rig.Connect(origin => origin with { SignedIn = clients.Find(site, id) });
    }

    /// <summary>
    /// The client may have the end of an answer, and send the next request, before the agent at the service knows that it is over.
    /// </summary>
    [Fact]
    public async Task A_request_waits_for_the_one_before_on_the_connection_of_its_client()
    {
        await using var rig = new Rig();
        using var clients = new LinkedClients(rig.Deadlines);
        var first = rig.Connect(origin => origin with { SignedIn = clients.Find("Site2", "a") });
        await first.GetAsync();
        var service = await rig.AcceptAsync();
        await service.ReadHeadAsync();
        var second = rig.Connect(origin => origin with { SignedIn = clients.Find("Site2", "a") });
        await second.GetAsync("/second");
        await service.AnswerAsync("first");
        Assert.Equal("first", await first.ReadAnswerAsync());
        Assert.StartsWith("GET /second ", await service.ReadHeadAsync(), StringComparison.Ordinal);
        await service.AnswerAsync("second");
        Assert.Equal("second", await second.ReadAnswerAsync());
        Assert.False(rig.HasDialed);
    }
}
