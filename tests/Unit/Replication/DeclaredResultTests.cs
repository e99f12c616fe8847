using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Replication.PairOfSites;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What a profile says of responses: a failure inside a success, a task, and a collection whose order matters.</summary>
[InSimulatedTime]
public class DeclaredResultTests
{
    private const string WithTask = """
        "items": { "collection": "/items", "idChosenBy": "client", "operations": { "put": { "method": "PUT", "creates": true } },
          "task": { "read": "/tasks/{task}", "status": "state", "succeeded": "done", "failed": "failed", "reason": "error" } }
        """;

    [Theory]
    [InlineData("$=false", "false\n", true)]
    [InlineData("ok=false", """{"ok":false}""", true)]
    [InlineData("errors", """{"errors":["no"]}""", true)]
    [InlineData("errors", """{"errors":[]}""", false)]
    [InlineData("$[].error", """[{"ok":true},{"error":"conflict"}]""", true)]
    [InlineData("$=false", "true", false)]
    public async Task A_failure_inside_a_success_reaches_its_client_and_no_other_site(string condition, string body, bool isRefusal)
    {
        await using var pair =
            await StartAsync($$""" "items": { "collection": "/items", "refusedIf": "{{condition}}" } """, Respond, Respond);
        var response = await pair.AskAsync("PUT", "/items/tea", Both + Json, "{}");
        Assert.Equal((200, body), (StatusOf(response), response.Content));
        await pair.Sites.PassAsync(2_000);
        Assert.Equal(isRefusal ? 0 : 1, Puts(pair, "Site2"));

        string Respond(Asked asked) => IsPut(asked) ? Answer(200, body) : Answer(404, "{}");
    }

    [Theory]
    [InlineData("done", "done")]
    [InlineData("failed", "done")]
    [InlineData("done", "failed")]
    public async Task A_change_counts_when_its_task_has_ended(string atFirst, string atSecond)
    {
        var (first, second) = (new TaskService(atFirst), new TaskService(atSecond));
        await using var pair = await StartAsync(WithTask, first.Respond, second.Respond);
        var response = await pair.AskAsync("PUT", "/items/tea", Both + Json, """{"price":7}""");

        // The client follows the task itself, as at one site.
        Assert.Equal((202, """{"task":7}"""), (StatusOf(response), response.Content));
        Assert.Equal(TaskService.ReadsUntilEnd, first.TaskReads);
        await pair.Sites.PassAsync(3_000);
        Assert.Equal(atFirst == "done" ? 1 : 0, Puts(pair, "Site2"));
        if (atSecond == "failed") Assert.Contains("no room", await pair.FailureAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(200, 200, false)]
    [InlineData(403, 403, true)]
    [InlineData(200, 403, true)]
    public async Task A_task_that_its_user_may_not_read_gets_a_warning(int atFirst, int atSecond, bool isWarned)
    {
        await using var pair = await StartAsync(WithTask, asked => Respond(asked, atFirst), asked => Respond(asked, atSecond));
        var response = await pair.AskAsync("PUT", "/items/tea", Both + Json, "{}");
        Assert.Equal((202, isWarned), (StatusOf(response), response.Head.Contains("may still fail", StringComparison.Ordinal)));

        static string Respond(Asked asked, int status) => IsPut(asked) ? Answer(202, """{"task":7}""")
            : asked.FirstLine.StartsWith("GET /tasks/7 ", StringComparison.Ordinal) ? Answer(status, """{"state":"done"}""")
            : Answer(404, "{}");
    }

    [Theory]
    [InlineData("kept", true)]
    [InlineData("any", false)]
    public async Task Creates_that_enter_at_two_sites_keep_one_order(string order, bool isOneOrder)
    {
        var rules = $$""" "rules": { "collection": "/rules", "id": "name", "idChosenBy": "client", "order": "{{order}}" } """;
        await using var pair = await StartAsync(rules, Respond, Respond);
        pair.Sites.RoundTrip = TimeSpan.FromMilliseconds(100);
        foreach (var site in (string[])["Site1", "Site2"])
        {
            pair.Sites[site].Services["app"] = async asked =>
            {
                if (asked.FirstLine.StartsWith("POST", StringComparison.Ordinal))
                    await Task.Delay(TimeSpan.FromMilliseconds(300), pair.Sites.Time);
                return Respond(asked);
            };
        }

        await pair.AskAsync("POST", "/rules", Both + Json, """{"name":"first"}""");
        var responses = await pair.Sites.WithTimeAsync(Task.WhenAll(
            from site in (string[])["Site1", "Site2"]
            select pair.Sites[site].AskAsync("app", "POST", "/rules", Both + Json, $$"""{"name":"of{{site}}"}""")));
        Assert.All(responses, response => Assert.Equal(201, StatusOf(response)));
        await pair.Sites.UntilAsync("both have all", () => Created("Site1").Length == 3 && Created("Site2").Length == 3);
        Assert.Equal(isOneOrder, Created("Site1").SequenceEqual(Created("Site2")));

        string[] Created(string site) => [.. pair.Got(site).Select(static asked => asked.Content).Where(static body => body.Length > 0)];

        static string Respond(Asked asked) => asked.Content.Length > 0 ? Answer(201, asked.Content) : Answer(404, "{}");
    }

    [Fact]
    public async Task Merging_refuses_a_create_whose_order_matters()
    {
        await using var pair = await StartAsync(""" "rules": { "collection": "/rules", "order": "kept" } """, Nothing, Nothing);
        var response = await pair.AskAsync("POST", "/rules", "Scope: Site1 &~ Site2\r\n" + Json, "{}");
        Assert.Equal(422, StatusOf(response));
        Assert.Contains("the order of rules matters", response.Content, StringComparison.Ordinal);
        Assert.Empty(pair.Got("Site1"));

        static string Nothing(Asked asked) => Answer(404, "{}");
    }

    [Theory]
    [InlineData(
        """{"revision":5,"items":[{"id":"a"}]}""", """{"revision":9,"items":[{"id":"b"}]}""", 200, """{"items":[{"id":"a"},{"id":"b"}]}""")]
    [InlineData("""{"data":{"keys":["a"]}}""", """{"data":{"keys":["b"]}}""", 422, "data.keys")]
    public async Task A_joined_list_shows_neither_the_revision_nor_the_part_of_one_site(
        string first, string second, int status, string shown)
    {
        await using var pair = await StartAsync(null, _ => Answer(200, first, "X-Store-Index: 5\r\n"), _ => Answer(200, second));
        var response = await pair.AskAsync("GET", "/store/things", Both);
        Assert.Equal((status, null), (StatusOf(response), response.Field("X-Store-Index")));
        Assert.Contains(shown, response.Content, StringComparison.Ordinal);
    }

    private static bool IsPut(Asked asked) => asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal);

    private static int Puts(PairOfSites pair, string site) => pair.Got(site).Count(IsPut);

    private sealed class TaskService(string end)
    {
        public const int ReadsUntilEnd = 3;

        public int TaskReads { get; private set; }

        public string Respond(Asked asked) => IsPut(asked) ? Answer(202, """{"task":7}""")
            : asked.FirstLine.StartsWith("GET /tasks/7 ", StringComparison.Ordinal)
                ? Answer(200, $$"""{"state":"{{(++TaskReads < ReadsUntilEnd ? "running" : end)}}","error":"no room"}""")
            : TaskReads >= ReadsUntilEnd && end == "done" ? Answer(200, """{"price":7}""")
            : Answer(404, "{}");
    }
}
