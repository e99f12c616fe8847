using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Tests.Unit.Http2;

[InSimulatedTime]
public sealed class GrpcCallTests : GrpcSites
{
    private readonly CredentialSeal _seal = CredentialSeal.CreateEphemeral();

    private GrpcService At(string site) => site == "Site1" ? First : Second;

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_dialogue_passes_message_by_message_through_long_pauses_and_ends_with_any_trailers(string site)
    {
        var call = await CallAsync("Chat", site, ends: false);
        var served = Assert.Single(At(site).Calls);
        await PassAsync(2 * Bounds.ResponseTimeMaxMs);
        await DoAsync(call.SayAsync("pot"));
        await DoAsync(served.SayAsync("one"));
        Assert.Equal(("teapot", "one", "trailers"), (served.Data, call.Data, served["te"]));
        Assert.Null(served["cheops-grpc"]);

        var details = new string('d', 20_000);
        await DoAsync(
            served.EndAsync(GrpcCode.Aborted, $"x-request-id: 1\r\nset-cookie: a\r\nauthorization: b\r\nlong-bin: {details}\r\n"));
        Assert.Equal(
            (GrpcCode.Aborted, "1", "a", "b", details),
            (call.Code, call["x-request-id"], call["set-cookie"], call["authorization"], call["long-bin"]));
        Assert.Empty(Sites["Site1"].Failures);
    }

    [Theory]
    [InlineData("Pay", GrpcCode.NotFound, true)]
    [InlineData("Pay", GrpcCode.Unimplemented, true)]
    [InlineData("Pay", GrpcCode.PermissionDenied, true)]
    [InlineData("Pay", GrpcCode.Ok, false)]
    [InlineData("Pay", GrpcCode.Unavailable, false)]
    [InlineData("Pay", GrpcCode.ResourceExhausted, false)]
    [InlineData("Pay", GrpcCode.Cancelled, false)]
    [InlineData("GetPrice", GrpcCode.Internal, true)]
    public async Task A_call_goes_on_only_where_nothing_was_changed(string method, GrpcCode code, bool goesOn)
    {
        var call = await CallAsync(method, Both);
        await DoAsync(First.Calls[0].EndAsync(code));
        if (goesOn) await DoAsync(Assert.Single(Second.Calls, one => one is { Data: "tea", IsEnded: true }).EndAsync(GrpcCode.Ok));
        else Assert.Empty(Second.Calls);
        Assert.Equal(goesOn ? GrpcCode.Ok : code, call.Code);
    }

    [Fact]
    public async Task An_error_just_behind_its_headers_fails_over_and_headers_alone_reach_the_client_soon()
    {
        var call = await CallAsync("Pay", Both);
        await DoAsync(First.Calls[0].SendHeadAsync());
        await PassAsync(100);
        await DoAsync(First.Calls[0].EndAsync(GrpcCode.NotFound));
        await DoAsync(Assert.Single(Second.Calls).SendHeadAsync());
        await PassAsync(600);
        Assert.Equal((true, false), (call.HasHead, call.IsEnded));
    }

    [Theory]
    [InlineData("Site1", "Site1")]
    [InlineData("only(Site2)", "Site2")]
    [InlineData(Both, "Site1")]
    public async Task A_call_that_crosses_GOAWAY_is_sent_to_the_same_service_again(string scope, string site)
    {
        await Sites.WithTimeAsync(ReplicateAsync());
        await CallAsync("Pay", site);
        At(site).Connections[0].Session.GoAway();
        var call = await CallAsync("Pay", scope);
        await DoAsync(At(site).Calls[1].EndAsync(GrpcCode.Ok));
        Assert.Equal((GrpcCode.Ok, "tea", 2), (call.Code, At(site).Calls[1].Data, At(site).Connections.Count));
        Assert.Equal(2, First.Calls.Count + Second.Calls.Count);
    }

    [Theory]
    [InlineData("Site1", 1, 9, GrpcCode.Unavailable)]
    [InlineData("Site1", 300_000, 1, GrpcCode.Unavailable)]
    [InlineData(Both, 1, 9, GrpcCode.Ok)]
    public async Task A_call_that_is_refused_too_often_or_too_late_was_not_executed(string scope, int size, int tries, GrpcCode code)
    {
        var call = await CallAsync("Pay", scope, ends: false);
        await DoAsync(call.SayAsync(new string('x', size)));
        for (var i = 0; i < First.Calls.Count; i++)
        {
            First.Calls[i].Refuse();
            await SimulatedTime.IdleAsync();
        }

        foreach (var served in Second.Calls) await DoAsync(served.EndAsync(GrpcCode.Ok));
        Assert.Equal((tries, code), (First.Calls.Count, call.Code));
    }

    [Fact]
    public async Task While_a_scoped_stream_is_open_a_connections_owner_is_not_looked_for_with_each_call()
    {
        await CallAsync("Watch", "Site1");
        for (var i = 0; i < 200; i++)
        {
            await CallAsync("Pay", "");
            await DoAsync(First.Calls[^1].EndAsync(GrpcCode.Ok));
            await PassAsync(50);
        }

        Assert.InRange(Sites["Site1"].OwnerLooks, 2, 10);
    }

    [Fact]
    public async Task Many_cancellations_are_spread_over_a_services_connections()
    {
        for (var i = 0; i <= Proto.Http2.Http2Session.ResetCountMax; i++)
        {
            // The test's client keeps to the same bound.
            if (i == 300) await InitializeAsync();
            (await CallAsync("Watch", "")).Reset();
        }

        Assert.Equal(2, First.Connections.Count);
    }

    [Fact]
    public async Task Fastest_returns_to_a_site_whose_reads_are_quick_again()
    {
        var (quick, isOver) = (Second, new HashSet<GrpcEnd>());
        for (var i = 0; i < 200; i++)
        {
            if (i == 20) quick = First;
            await CallAsync("GetPrice", "fastest(Site1, Site2)");
            await EndAfterAsync(quick, 10);
            await EndAfterAsync(quick == First ? Second : First, quick == First ? 90 : 290);
        }

        Assert.InRange(First.Calls.Count, 100, 200);
        Assert.All(First.Calls.Concat(Second.Calls), served => Assert.Equal("tea", served.Data));

        async Task EndAfterAsync(GrpcService service, int ms)
        {
            await PassAsync(ms);
            foreach (var served in service.Calls.Where(isOver.Add).ToArray()) await DoAsync(served.EndAsync(GrpcCode.Ok));
        }
    }

    [Theory]
    [InlineData("Pay", "Site1", false, GrpcCode.Unknown)]
    [InlineData("Pay", "Site2", false, GrpcCode.Unknown)]
    [InlineData("Pay", "Site1", true, GrpcCode.Internal)]
    [InlineData("Pay", "Site2", true, GrpcCode.Internal)]
    [InlineData("Watch", "Site1", false, GrpcCode.Unavailable)]
    [InlineData("Watch", "Site2", true, GrpcCode.Unavailable)]
    public async Task A_lost_response_asks_for_a_retry_only_of_a_read(string method, string site, bool hasBegun, GrpcCode code)
    {
        var call = await CallAsync(method, site);
        if (hasBegun) await DoAsync(At(site).Calls[0].SayAsync("one"));
        At(site).Crash(staysDown: true);
        await SimulatedTime.IdleAsync();
        Assert.Equal(code, call.Code);
        Assert.StartsWith($"Cheops at {site}:", call["grpc-message"]);
        Assert.Equal(GrpcCode.Unavailable, (await CallAsync(method, site)).Code);
    }

    [Theory]
    [InlineData("Site1 &", GrpcCode.InvalidArgument, "invalid-scope")]
    [InlineData("Site9", GrpcCode.FailedPrecondition, "Site9")]
    [InlineData("Site1 & Site2", GrpcCode.FailedPrecondition, "grpc-not-replicated")]
    [InlineData("Site1 &~ Site2", GrpcCode.FailedPrecondition, "grpc-not-replicated")]
    [InlineData("Site1 && Site2", GrpcCode.FailedPrecondition, "grpc-not-replicated")]
    [InlineData("Site1 + Site2", GrpcCode.FailedPrecondition, "grpc-not-replicated")]
    [InlineData("everywhere", GrpcCode.FailedPrecondition, "grpc-not-replicated")]
    [InlineData("Site1 ; (Site1 & Site2)", GrpcCode.FailedPrecondition, "grpc-not-replicated")]
    [InlineData("fleet(tills, kind=shop)", GrpcCode.FailedPrecondition, "grpc-not-replicated")]
    public async Task A_scope_that_a_call_cannot_have_is_refused_and_nothing_is_executed(string scope, GrpcCode code, string named)
    {
        await Sites.WithTimeAsync(ReplicateAsync());
        foreach (var method in (string[])["Pay", "GetPrice"])
        {
            var call = await CallAsync(method, scope);
            Assert.Equal(code, call.Code);
            Assert.Contains(named, call["grpc-message"]);
        }

        Assert.Empty(First.Calls.Concat(Second.Calls));
    }

    [Fact]
    public async Task A_call_that_a_proxy_has_made_HTTP_1_is_passed_on_so_but_not_replicated()
    {
        await Sites.WithTimeAsync(ReplicateAsync());
        Sites["Site2"].Services["items"] = _ => Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(200, "fine"));
        Assert.Equal("fine", (await AskAsync("Site2")).Body);
        (await AskAsync("Site1 & Site2")).AssertProblem("grpc-not-replicated");
        Assert.Single(Sites["Site2"].Log);

        Task<Collaboration.Asked> AskAsync(string scope) => Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("items", "POST", "/a.B/C", $"Content-Type: application/grpc\r\nScope: {scope}\r\n", "tea"));
    }

    [Fact]
    public async Task An_older_site_gets_no_call_and_is_named()
    {
        Sites.Old.Add("Site2");
        var refused = await CallAsync("Pay", "Site2");
        Assert.Equal(GrpcCode.Unavailable, refused.Code);
        Assert.Contains("upgrade Site2", refused["grpc-message"]);
        await CallAsync("Pay", "Site2 ; Site1");
        Assert.Equal((1, 0), (First.Calls.Count, Second.Connections.Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_that_may_read_gets_only_the_methods_that_the_profile_names(bool knowsItsGrant)
    {
        (Sites["Site2"].Policy, Sites.HearsGrants) = (SitePolicy.ReadRules("*:Site1=read"), knowsItsGrant);
        foreach (var method in (string[])["Pay", "WatchAndPay", "Get/../Pay", "Get?a", "Get%2fPay"])
            Assert.Equal(GrpcCode.PermissionDenied, (await CallAsync(method, "Site2")).Code);
        await CallAsync("GetPrice", "Site2");
        Assert.Equal("GetPrice", Assert.Single(Second.Calls).Method);
    }

    [Fact]
    public async Task The_next_site_gets_the_time_that_is_left_and_the_deadline_ends_the_wait()
    {
        var call = await CallAsync("Pay", Both, "grpc-timeout: 1H\r\n");
        Assert.Equal("1H", First.Calls[0]["grpc-timeout"]);
        await PassAsync(1_000_000);
        await DoAsync(First.Calls[0].EndAsync(GrpcCode.NotFound));
        Assert.Equal("2600000m", Second.Calls[0]["grpc-timeout"]);
        await PassAsync(2_599_000);
        Assert.Null(call.Code);
        await PassAsync(15_000);
        Assert.Equal((GrpcCode.DeadlineExceeded, true), (call.Code, Second.Calls[0].IsReset));
    }

    [Fact]
    public async Task A_cancellation_reaches_a_service_that_takes_no_more_and_ends_no_other_call()
    {
        var other = await CallAsync("Pay", "Site1");
        First.IsDeaf = true;
        var call = await CallAsync("Upload", "Site1", ends: false);
        var writing = call.SayAsync(new string('x', 1_000_000));
        await SimulatedTime.IdleAsync();
        Assert.False(writing.IsCompleted);
        call.Reset();
        await DoAsync(First.Calls[0].EndAsync(GrpcCode.Ok));
        Assert.Equal((true, GrpcCode.Ok, 1), (First.Calls[1].IsReset, other.Code, First.Connections.Count));
    }

    [Fact]
    public async Task A_stream_that_nobody_reads_holds_up_no_other_and_is_not_cut()
    {
        await CallAsync("Watch", "Site1", isDeaf: true);
        var writing = First.Calls[0].SayAsync(new string('x', 2_000_000));
        await PassAsync(3 * Bounds.WriteStallTimeMaxMs);
        var call = await CallAsync("Pay", "Site1");
        await DoAsync(First.Calls[1].SayAsync(new string('y', 500_000)));
        Assert.Equal((500_000, false), (call.Data.Length, writing.IsCompleted));
    }

    [Fact]
    public async Task A_dialogue_is_kept_for_the_next_site_only_until_one_responds()
    {
        var call = await CallAsync("Chat", Both, ends: false);
        await DoAsync(First.Calls[0].EndAsync(GrpcCode.NotFound));
        await DoAsync(Second.Calls[0].SayAsync("go on"));
        for (var i = 0; i < 10; i++) await DoAsync(call.SayAsync(new string((char)('a' + i), 10_000)));
        Assert.InRange(Bodies.UsedBytes, 3, 10_003);
        Assert.Equal("tea" + string.Concat("abcdefghij".Select(letter => new string(letter, 10_000))), Second.Calls[0].Data);
    }

    [Theory]
    [InlineData("GetPrice", 1)]
    [InlineData("Watch", 0)]
    [InlineData("Pay", 0)]
    public async Task Only_a_unary_read_has_a_time_for_each_try(string method, int callsAtSecond)
    {
        Sites["Site1"].FailOverAfter = TimeSpan.FromSeconds(1);
        await CallAsync(method, Both);
        await PassAsync(5_000);
        Assert.Equal(callsAtSecond, Second.Calls.Count);
    }

    [Fact]
    public async Task Fastest_times_a_call_from_the_end_of_its_request_and_holds_no_error_of_the_application_against_a_site()
    {
        for (var i = 0; i < 25; i++)
        {
            var before = First.Calls.Count;
            var call = await CallAsync("Pay", "fastest(Site1, Site2)", ends: false);
            var isFirst = First.Calls.Count > before;
            await PassAsync(isFirst ? 0 : 1_000);
            await DoAsync(call.EndRequestAsync());
            await PassAsync(isFirst ? 200 : 10);
            await DoAsync((isFirst ? First : Second).Calls[^1].EndAsync(isFirst ? GrpcCode.Ok : GrpcCode.Aborted));
        }

        Assert.Equal((7, 18), (First.Calls.Count, Second.Calls.Count));
    }

    [Fact]
    public async Task Only_UNAVAILABLE_counts_against_a_service()
    {
        var streaks = new ServiceStreaks([Sites["Site1"].Local("shop")], Sites.Time);
        List<long> lengths = [];
        foreach (var code in (GrpcCode[])[GrpcCode.Internal, GrpcCode.Unavailable, GrpcCode.Unavailable, GrpcCode.DataLoss])
        {
            await CallAsync("Pay", "");
            await DoAsync(First.Calls[^1].EndAsync(code));
            lengths.Add(streaks.Read()[0].ErrorsInARow);
        }

        Assert.Equal([0, 1, 2, 0], lengths);
    }

    [Fact]
    public async Task A_service_is_not_down_for_a_silent_stream_and_its_old_connection_ends_with_that()
    {
        List<string> troubles = [];
        var probe = new ServiceProbe(Sites["Site1"].Local("shop"), Sites.Time);
        var call = await CallAsync("Watch", "");
        for (var second = 0; second < 40; second++)
        {
            await Sites.WithTimeAsync(LookAsync());
            await PassAsync(1_000);
        }

        await CallAsync("Pay", "");
        Assert.False(First.Connections[0].Session.IsOver);
        await DoAsync(First.Calls[0].EndAsync(GrpcCode.Ok));
        Assert.Equal((GrpcCode.Ok, true, 2), (call.Code, First.Connections[0].Session.IsOver, First.Calls.Count));
        Assert.Equal([""], troubles.Distinct());

        async Task<bool> LookAsync()
        {
            await probe.LookAsync(CancellationToken.None);
            troubles.Add(probe.Trouble);
            return true;
        }
    }

    [Fact]
    public async Task A_service_of_HTTP_1_executes_no_call_and_the_client_is_told_why()
    {
        Sites["Site1"].Dials.Clear();
        Sites["Site1"].Services["shop"] = _ => Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(505, ""));
        var call = await CallAsync("Pay", "");
        Assert.Equal(GrpcCode.Unavailable, call.Code);
        Assert.Contains("HTTP/2", call["grpc-message"]);
    }

    private async Task<bool> ReplicateAsync()
    {
        await Sites.ReplicateAsync(1, _seal);
        return true;
    }
}
