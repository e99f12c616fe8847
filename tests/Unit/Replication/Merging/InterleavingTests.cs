using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>Something arrives at a site while its service works on a request.</summary>
public sealed class InterleavingTests : MergingSites
{
    private const string Sell = $"{Item}/sell";

    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<Asked> _got = [];

    [Fact]
    public async Task An_action_that_may_have_run_is_not_repeated_after_the_doubt_about_an_earlier_one()
    {
        await CutWithAsync("{'stock':9}");
        var earlier = (await SendAsync(2, "POST", path: Sell)).Field("Cheops-Operation");
        await SendAsync(3, "POST", path: Sell);
        Stores["Site1"].Refuses = static asked => IsA("POST", asked) ? 500 : 0;
        Hold("Site1", "POST");
        await LinkAsync(static (one, other) => one == other || (one != "Site2" && other != "Site2"));
        Assert.Single(_got);
        await LinkAsync();
        _release.SetResult();
        await Sites.PassAsync(10_000);

        await ApiAsync("Site1", HttpMethod.Post, $"operations/{earlier}/done");
        await Sites.PassAsync(10_000);
        Assert.Equal(2, _got.Count);
    }

    [Fact]
    public async Task An_earlier_PUT_removes_no_field_of_a_change_whose_response_was_lost()
    {
        await CutWithAsync("{'url':'a'}");
        await SendAsync(2, "PUT", "{'url':'b'}");
        await SendAsync(3, "PATCH", "{'level':2}");
        var store = Stores["Site1"];
        Sites["Site1"].Services[Service] = async asked =>
        {
            if (!IsA("GET", asked)) _got.Add(asked);
            var response = await store.AnswerAsync(asked);
            if (IsA("GET", asked) || _got.Count > 1) return response;

            await _release.Task;
            return SimulatedSites.Answer(500, "");
        };
        await LinkAsync(static (one, other) => one == other || (one != "Site2" && other != "Site2"));
        Assert.Single(_got);
        await LinkAsync();
        _release.SetResult();

        await ExpectAsync("{'url':'b','level':2}");
        Assert.DoesNotContain(_got, static asked => IsA("PUT", asked) && !asked.Content.Contains("level", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_value_that_is_replaced_while_a_site_reads_its_replica_is_not_written_as_the_later_user()
    {
        await CutWithAsync("{'url':'a','level':1}");
        await SendAsync(2, "PATCH", "{'level':2}");
        await SendAsync(1, "PATCH", "{'url':'guest'}", fields: "Authorization: guest\r\n");
        Hold("Site2", "GET");
        await LinkAsync();
        Assert.NotEmpty(_got);
        await SendAsync(1, "PATCH", "{'url':'admin'}", fields: "Authorization: admin\r\n");
        await LinkAsync();
        _release.SetResult();

        await ExpectAsync("{'url':'admin','level':2}");
        Assert.DoesNotContain(
            Sites["Site2"].Log,
            one => one.Asked.Field("Authorization") == "admin" && one.Asked.Content.Contains("guest", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_change_without_a_scope_is_refused_while_a_create_has_no_response()
    {
        const string Scoped = "Scope: Site1 &~ Site2 &~ Site3\r\n";
        Hold("Site1", "PUT");
        var create = Sites["Site1"].AskAsync(Service, "PUT", Item, Scoped + Json, """{"stock":1}""");
        await Sites.UntilAsync("the service has the create", () => _got.Count > 0);
        Assert.Contains(" 503 ", (await ChangeAsync()).FirstLine, StringComparison.Ordinal);

        _release.SetResult();
        await Sites.WithTimeAsync(create);
        Assert.Contains(" 200 ", (await ChangeAsync()).FirstLine, StringComparison.Ordinal);
        await ExpectAsync("{'stock':2}");

        Task<Asked> ChangeAsync() => Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PATCH", Item, Json, """{"stock":2}"""));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_change_without_a_scope_is_refused_while_no_credential_can_settle_a_create(bool restarts, bool namesScope)
    {
        const string Scoped = "Scope: Site1 &~ Site2 &~ Site3\r\n", Renewed = "Authorization: new\r\n";
        var store = Stores["Site1"];
        Sites["Site1"].Services[Service] = async asked =>
        {
            var response = await store.AnswerAsync(asked);
            if (!IsA("PUT", asked)) return response;
            store.Refuses = static later => later.Field("Authorization") == "new" ? 0 : 401;
            return null;
        };
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PUT", Item, Scoped + Json, """{"stock":1}"""));
        if (restarts) await CrashAsync("Site1");
        if (restarts) await StartAsync("Site1");
        await Sites.PassAsync(60_000);

        var refused = await ChangeAsync("");
        Assert.Contains(" 503 ", refused.FirstLine, StringComparison.Ordinal);
        Assert.Contains("with the scope", refused.Content, StringComparison.Ordinal);
        Assert.Equal(1, (int)store.Documents[Item]["stock"]!);

        if (!namesScope) store.Refuses = static _ => 0;
        await Sites.PassAsync(60_000);
        Assert.Contains(" 200 ", (await ChangeAsync(namesScope ? Scoped : "")).FirstLine, StringComparison.Ordinal);

        // The create's own credential still shows nothing, so a change with the scope leaves it in doubt, as a conflict.
        await ExpectAsync("{'stock':2}", namesScope ? [@"='PUT /v1/things/a {\'stock\':1}'"] : []);

        Task<Asked> ChangeAsync(string scope) =>
            Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PATCH", Item, scope + Renewed + Json, """{"stock":2}"""));
    }

    [Fact]
    public async Task A_read_of_one_copy_waits_for_an_action_that_no_profile_describes()
    {
        const string Strong = "Scope: Site1 && Site2 && Site3\r\nContent-Type: application/json\r\n";
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PUT", Item, Strong, """{"stock":1}"""));
        await Sites.PassAsync(1_000);
        Stores["Site2"].Refuses = static asked => IsA("POST", asked) ? 503 : 0;
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "POST", Sell, Strong, ""));
        Assert.Equal("""{"stock":0}""", (await Sites.WithTimeAsync(Sites["Site2"].AskAsync(Service, "GET", Item, "", ""))).Content);
    }

    [Fact]
    public async Task A_site_that_has_just_started_gives_its_part_of_a_list_only_when_it_knows_its_replicants()
    {
        await SendAsync(1, "PUT", "{}");
        await Sites.PassAsync(500);
        Sites["Site1"].Log.Clear();
        var expected = Sites["Site1"].Replication!.Index.Expected;
        expected.IsReplaying = true;
        var list = Sites["Site2"].AskAsync("shop", "GET", "/v1/things", "Scope: Site1 + Site2\r\n", "");
        await Sites.PassAsync(500);
        Assert.Empty(Sites["Site1"].Log);

        expected.IsReplaying = false;
        await Sites.WithTimeAsync(list);
        Assert.NotEmpty(Sites["Site1"].Log);
    }

    private static bool IsA(string method, Asked asked) => asked.FirstLine.StartsWith(method, StringComparison.Ordinal);

    private void Hold(string site, string method) => Sites[site].Services[Service] = async asked =>
    {
        if (IsA(method, asked))
        {
            _got.Add(asked);
            await _release.Task;
        }

        return await Stores[site].AnswerAsync(asked);
    };
}
