using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>One request of a client, and several calls for it at once.</summary>
[InSimulatedTime]
public sealed class SeveralCallsTests : IAsyncLifetime
{
    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites = new(Names);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
    }

    [Fact]
    public async Task All_are_asked_at_once_as_the_client_and_their_answers_are_read_beside_each_other()
    {
        // Nobody answers before all are asked.
        var asked = new CountdownEvent(Names.Length);
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        foreach (var name in Names)
        {
            _sites[name].Services["shop"] = async one =>
            {
                if (asked.Signal()) all.SetResult();
                await all.Task;
                return Answer(200, $"[{name}]");
            };
        }

        _sites["Site1"].HandleBy(siteClient => new AskingAll(siteClient, new Question("/v1/orders?limit=10"u8.ToArray())));
        var answer = await _sites["Site1"].AskAsync("shop", "POST", "/v1/orders",
            "X-Auth-Token: secret\r\nIf-Match: \"1\"\r\nContent-Type: text/plain\r\nAccept: text/plain\r\n", "the client's body");

        Assert.Equal("[Site1][Site2][Site3] the client's body", answer.Body);
        foreach (var name in Names)
        {
            var got = Assert.Single(_sites[name].Log).Asked;
            Assert.Equal("GET /v1/orders?limit=10 HTTP/1.1", got.FirstLine);
            Assert.Equal(("secret", "application/json", null, null, null), (got.Field("X-Auth-Token"), got.Field("Accept"),
                got.Field("If-Match"), got.Field("Content-Type"), got.Field("Content-Length")));
        }
    }

    [Fact]
    public async Task One_that_is_late_ends_alone()
    {
        foreach (var name in Names) _sites[name].Services["shop"] = _ => Task.FromResult<string?>(Answer(200, $"[{name}]"));
        _sites["Site2"].Services["shop"] = async _ =>
        {
            await Task.Delay(Timeout.Infinite);
            return null;
        };
        _sites["Site1"].HandleBy(siteClient => new AskingAll(siteClient, new Question("/v1/orders"u8.ToArray()) { TimeMaxMs = 5_000 }));
        var answer = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("shop", "GET", "/v1/orders"));
        Assert.Equal("[Site1][Site3] ", answer.Body);
    }

    [Fact]
    public async Task All_end_when_the_client_goes_away()
    {
        var asked = new CountdownEvent(Names.Length);
        foreach (var name in Names)
        {
            _sites[name].Services["shop"] = async _ =>
            {
                asked.Signal();
                await Task.Delay(Timeout.Infinite);
                return null;
            };
        }

        var asking = new TaskCompletionSource<AskingAll>();
        _sites["Site1"].HandleBy(siteClient =>
        {
            var handler = new AskingAll(siteClient, new Question("/v1/orders"u8.ToArray()));
            asking.SetResult(handler);
            return handler;
        });
        var leave = _sites["Site1"].Begin("shop", "GET /v1/orders HTTP/1.1\r\nHost: shop\r\n\r\n");
        await _sites.UntilAsync("all are asked", () => asked.IsSet);
        await leave();
        var ended = await _sites.WithTimeAsync((await asking.Task).Ended.Task);
        Assert.All(ended, call => Assert.Equal((false, null), (call.HasAnswer, call.Problem)));
    }

    [Fact]
    public async Task An_answer_that_is_left_unread_does_not_keep_another_from_being_relayed()
    {
        foreach (var name in Names)
            _sites[name].Services["shop"] = one => Task.FromResult<string?>(Answer(200, $"{name}: {one.FirstLine} {one.Content}"));
        _sites["Site1"].HandleBy(siteClient => new Relaying(siteClient));
        var answer = await _sites["Site1"].AskAsync("shop", "POST", "/v1/orders", body: "order");
        Assert.Equal("Site2: POST /v1/orders HTTP/1.1 order", answer.Body);
        Assert.Equal("Site2", answer.Field("Cheops-Site"));
    }

    private static PlannedRequest RequestOf(Exchange exchange) =>
        new()
        {
            Exchange = exchange,
            Service = exchange.Origin.Service,
            Profile = ProfileLoader.Combine([], out _).For(exchange.Origin.Service)
        };

    private sealed class AskingAll(SiteClient siteClient, Question question) : IExchangeHandler
    {
        public TaskCompletionSource<Call[]> Ended { get; } = new();

        public async ValueTask HandleAsync(Exchange exchange)
        {
            var calls = await Task.WhenAll(Names.Select(name => siteClient.AskAsync(RequestOf(exchange), name, question).AsTask()));
            Ended.SetResult(calls);
            if (exchange.ClientGone) return;
            var answer = new StringBuilder();
            foreach (var call in calls)
            {
                if (call.HasAnswer)
                    answer.Append(Encoding.ASCII.GetString((await call.KeepAnswerAsync(new CallLimits(1000, 1000))).Body.Span));
            }

            // What the client sent is untouched.
            var own = await exchange.Body.ReadAllAsync(1000);
            await exchange.RespondAsync(200, "text/plain", Encoding.ASCII.GetBytes($"{answer} {Encoding.ASCII.GetString(own.Span)}"));
        }
    }

    private sealed class Relaying(SiteClient siteClient) : IExchangeHandler
    {
        public async ValueTask HandleAsync(Exchange exchange)
        {
            var request = RequestOf(exchange);
            var unread = await siteClient.AskAsync(request, "Site1", new Question("/v1/orders/1"u8.ToArray()));
            var call = await siteClient.TryAsync(request, "Site2");
            Assert.Equal(AttemptOutcome.Answered(200), unread.Outcome);
            await call.AnswerClientAsync();
            unread.Release();
        }
    }
}
