using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Replication.PairOfSites;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A service like Nomad: its tenants have the same paths, it creates by a PUT to the collection, and it has odd actions.</summary>
[InSimulatedTime]
public class JobServiceTests
{
    private const string NotTranslated = "not translated";
    private const string Jobs = """
        "jobs": { "collection": "/jobs", "item": "/job/{id}", "id": "name", "idChosenBy": "client", "createdBy": "PUT",
          "siteSpecific": ["reads"] },
        "allJobs": { "collection": "/all", "listsOf": "jobs" }
        """;

    private readonly JobService _first = new();
    private readonly JobService _second = new();

    [Theory]
    [InlineData("?namespace=prod", "", "&")]
    [InlineData("?namespace=prod", "", "&~")]
    [InlineData("?namespace=prod", "", "&&")]
    [InlineData("?shop=prod", "", "&")]
    [InlineData("", "X-Job-Namespace: prod\r\n", "&")]
    public async Task A_change_in_another_tenant_leaves_the_resources_of_other_sites_alone(string query, string header, string by)
    {
        var both = $"Scope: Site1 {by} Site2\r\n";
        await using var pair = await StartWithJobAsync(both);
        (_first.Counts["prod/web"], _second.Counts["prod/web"]) = (1, 8);
        var unscoped = await pair.AskAsync("PUT", $"/job/web{query}", header + Json, Job(2));
        Assert.Contains("executed at Site1 alone", unscoped.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal(422, StatusOf(await pair.AskAsync("PUT", $"/job/web{query}", header + both + Json, Job(3))));
        Assert.Equal(200, StatusOf(await pair.AskAsync("PUT", $"/jobs{query}", header + Json, Job(4))));
        await HaveAsync(pair, "default/web=1 prod/web=4", "default/web=1 prod/web=8");
        Assert.Equal(200, StatusOf(await pair.AskAsync("DELETE", $"/job/web{query}", header)));
        await HaveAsync(pair, "default/web=1", "default/web=1 prod/web=8");
    }

    [Theory]
    [InlineData(503, 503, 1, "")]
    [InlineData(403, 200, 1, "executed at Site1 alone")]
    [InlineData(400, 200, 2, "no read shows whether ?namespace")]
    public async Task A_read_that_fails_in_the_tenant_lets_no_change_through_in_silence(int read, int status, int atSecond, string warning)
    {
        await using var pair = await StartWithJobAsync();
        (_second.Counts["prod/web"], _first.StatusInProd) = (1, read);
        var response = await pair.AskAsync("PUT", "/job/web?namespace=prod", Json, Job(2));
        await pair.Sites.PassAsync(2_000);
        Assert.Equal((status, atSecond), (StatusOf(response), _second.Counts["prod/web"]));
        Assert.Contains(warning, response.Head, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("?namespace=prod", """{"name":"web","count":1}""")]
    [InlineData("", """{"name":"web","namespace":"prod","count":1}""")]
    public async Task A_create_in_another_tenant_overwrites_no_resource_of_another_site(string query, string job)
    {
        await using var pair = await StartAsync(Jobs, _first.Respond, _second.Respond);
        _second.Counts["prod/web"] = 8;
        Assert.Equal(409, StatusOf(await pair.AskAsync("PUT", $"/jobs{query}", Both + Json, job)));
        await HaveAsync(pair, "", "prod/web=8");
    }

    [Fact]
    public async Task A_tenant_in_the_body_makes_no_change_of_the_default_tenants_replicant()
    {
        await using var pair = await StartWithJobAsync();
        _second.Counts["prod/web"] = 8;
        var response = await pair.AskAsync("PUT", "/jobs", Json, """{"name":"web","namespace":"prod","count":2}""");
        Assert.Contains("executed at Site1 alone: with the body's namespace=prod", response.Head, StringComparison.Ordinal);
        await pair.AskAsync("PUT", "/jobs", Json, """{"name":"web","namespace":"default","count":3}""");
        await HaveAsync(pair, "default/web=3 prod/web=2", "default/web=3 prod/web=8");
    }

    [Theory]
    [InlineData("?namespace=prod", "default/web=1 prod/web=1", "default/web=1 prod/web=8")]
    [InlineData("?namespace=default", "prod/web=1", "prod/web=8")]
    public async Task The_deletion_of_a_collection_reaches_other_sites_only_in_the_default_tenant(string query, string first, string second)
    {
        await using var pair = await StartWithJobAsync();
        (_first.Counts["prod/web"], _second.Counts["prod/web"]) = (1, 8);
        Assert.Equal(202, StatusOf(await pair.AskAsync("DELETE", $"/jobs{query}")));
        await HaveAsync(pair, first, second);
    }

    [Fact]
    public async Task The_default_tenant_may_be_named_although_no_two_reads_are_equal()
    {
        await using var pair = await StartWithJobAsync();
        Assert.Null((await pair.AskAsync("PUT", "/job/web?namespace=default", Json, Job(2))).Field("Warning"));
        await HaveAsync(pair, "default/web=2", "default/web=2");
    }

    [Fact]
    public async Task A_create_in_another_tenant_says_that_it_stays_no_replicant()
    {
        await using var pair = await StartAsync(Jobs, _first.Respond, _second.Respond);
        var response = await pair.AskAsync("PUT", "/jobs?namespace=prod", Both + Json, Job(1));
        Wording.AssertNames(response.Warnings, "not replicated", "?namespace");
        await HaveAsync(pair, "prod/web=1", "prod/web=1");
    }

    [Fact]
    public async Task A_PUT_to_the_collection_without_a_scope_changes_a_replicant_and_creates_here()
    {
        await using var pair = await StartWithJobAsync();
        await pair.AskAsync("PUT", "/jobs", Json, Job(5));
        await pair.AskAsync("PUT", "/jobs", Json, Job(1, "own"));
        await HaveAsync(pair, "default/own=1 default/web=5", "default/web=5");
        var listed = JsonNode.Parse((await pair.AskAsync("GET", "/all", Both)).Content)!.AsArray();
        Assert.Equal(["own", "web"], listed.Select(static job => $"{job!["name"]}").Order());
    }

    [Fact]
    public async Task Without_a_profile_the_list_of_jobs_becomes_no_replicant()
    {
        await using var pair = await StartAsync(null, _first.Respond, _second.Respond);
        var response = await pair.AskAsync("PUT", "/v1/jobs", Both + Json, Job(1));
        Assert.Equal(422, StatusOf(response));
        Assert.Contains("createdBy", response.Content, StringComparison.Ordinal);
        await HaveAsync(pair, "", "");
    }

    [Fact]
    public async Task A_PUT_whose_path_has_no_GET_holds_up_no_later_change()
    {
        await using var pair = await StartWithJobAsync();
        await pair.AskAsync("PUT", "/job/web/plan", Json, Job(9));
        await pair.AskAsync("PUT", "/job/web", Json, Job(2));
        await HaveAsync(pair, "default/web=2", "default/web=2");
    }

    [Theory]
    [InlineData("{}", true)]
    [InlineData("""{"id":7}""", false)]
    public async Task An_action_that_makes_a_resource_with_an_id_of_its_site_gets_a_warning(string body, bool isWarned)
    {
        await using var pair = await StartWithJobAsync();
        var response = await pair.AskAsync("POST", "/job/web/notes", Json, body);
        Assert.Equal((201, isWarned), (StatusOf(response), response.Head.Contains("each site chose", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("notes", "tea", 200)]
    [InlineData("notes", "coffee", 409)]
    [InlineData("listed", "tea", 200)]
    [InlineData("listed", "coffee", 409)]
    [InlineData("bare", "coffee", 409)]
    public async Task A_deletion_by_a_number_below_the_item_reaches_no_other_resource(string part, string atSecond, int status)
    {
        await using var pair = await StartWithJobAsync();
        (_first.Note, _second.Note) = ("tea", atSecond);
        var response = await pair.AskAsync("DELETE", $"/job/web/{part}/7");
        Assert.Equal((status, null), (StatusOf(response), response.Field("Warning")));
        await pair.Sites.PassAsync(2_000);
        Assert.Equal(status == 200 ? (null, null) : ("tea", atSecond), (_first.Note, _second.Note));
    }

    [Fact]
    public async Task A_deletion_by_a_number_that_no_read_shows_gets_a_warning()
    {
        await using var pair = await StartWithJobAsync();
        Assert.Contains(NotTranslated, (await pair.AskAsync("DELETE", "/job/web/hidden/7")).Head, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("7", true)]
    [InlineData("first", false)]
    public async Task A_change_by_a_number_below_the_item_gets_a_warning(string note, bool isWarned)
    {
        await using var pair = await StartWithJobAsync();
        var response = await pair.AskAsync("PATCH", $"/job/web/notes/{note}", Json, """{"text":"tea"}""");
        Assert.Equal((200, isWarned), (StatusOf(response), response.Head.Contains(NotTranslated, StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("tea", false)]
    [InlineData("coffee", true)]
    public async Task A_list_below_a_replicant_gets_a_warning_where_its_sites_differ(string atSecond, bool isWarned)
    {
        await using var pair = await StartWithJobAsync();
        (_first.Note, _second.Note) = ("tea", atSecond);
        var response = await pair.AskAsync("GET", "/job/web/notes", "Scope: Site1 + Site2\r\n");
        Assert.Equal((200, isWarned), (StatusOf(response), response.Head.Contains("one site only", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_further_path_of_an_item_gets_each_sites_id(string by)
    {
        const string Documents = """
            "docs": { "collection": "/doc", "id": "id" },
            "updates": { "collection": "/update/{name}", "about": { "item": "/doc/{name}" } }
            """;
        await using var pair = await StartAsync(Documents, asked => Respond(asked, "one"), asked => Respond(asked, "two"));
        var id = JsonNode.Parse((await pair.AskAsync("POST", "/doc", $"Scope: Site1 {by} Site2\r\n" + Json, "{}")).Content)!["id"];
        await pair.Sites.PassAsync(2_000);
        Assert.Equal(200, StatusOf(await pair.AskAsync("POST", $"/update/{id}", Json, "{}")));
        await pair.Sites.PassAsync(2_000);
        Assert.Contains(pair.Got("Site2"), static asked => asked.FirstLine.StartsWith("POST /update/two ", StringComparison.Ordinal));

        static string Respond(Asked asked, string own) => asked.FirstLine.Split(' ')[1] switch
        {
            "/doc" => asked.FirstLine[0] == 'P' ? Answer(201, $$"""{"id":"{{own}}"}""") : Answer(200, "[]"),
            var path => Answer(path.EndsWith(own, StringComparison.Ordinal) ? 200 : 404, $$"""{"id":"{{own}}"}"""),
        };
    }

    private static string Job(int count, string name = "web") => $$"""{"name":"{{name}}","count":{{count}}}""";

    private async Task<PairOfSites> StartWithJobAsync(string scope = Both)
    {
        var pair = await StartAsync(Jobs, _first.Respond, _second.Respond, """ "tenants": ["?shop"], """);
        Assert.Equal(200, StatusOf(await pair.AskAsync("PUT", "/jobs", scope + Json, Job(1))));
        await HaveAsync(pair, "default/web=1", "default/web=1");
        return pair;
    }

    private async Task HaveAsync(PairOfSites pair, string first, string second)
    {
        await pair.Sites.PassAsync(2_000);
        Assert.Equal((first, second), (_first.State, _second.State));
    }

    private sealed class JobService
    {
        private int _reads;

        public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

        public string? Note { get; set; }

        /// <summary>The status of every read in the tenant <c>prod</c>; null where reads work.</summary>
        public int? StatusInProd { get; set; }

        public string State => string.Join(' ', Counts.Select(static job => $"{job.Key}={job.Value}"));

        public string Respond(Asked asked)
        {
            var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?', '='));
            var tenant = target is [_, "namespace" or "shop", var named] ? named : asked.Field("X-Job-Namespace") ?? "default";
            return (method, target[0].Replace("/v1", "", StringComparison.Ordinal).Split('/')) switch
            {
                ("GET", _) when tenant == "prod" && StatusInProd is { } status => Answer(status, "{}"),
                ("DELETE", ["", "jobs"]) => Answer(202, "{}"),
                ("PATCH", ["", "job", _, "notes", _]) => Answer(200, """{"id":7}"""),
                ("GET", ["", "jobs" or "all"]) => Answer(200, $"[{string.Join(',', Counts.Keys.Select(Shown))}]"),
                ("PUT", ["", "jobs"] or ["", "job", _]) => Put(tenant, JsonNode.Parse(asked.Content)!),
                ("PUT", ["", "job", _, "plan"]) => Answer(200, "{}"),
                ("POST", ["", "job", _, "notes"]) => Answer(201, """{"id":7}"""),
                ("GET", ["", "job", _, "notes", "7"]) => Answer(Note is null ? 404 : 200, $$"""{"id":7,"text":"{{Note}}"}"""),
                ("GET", ["", "job", _, "bare", "7"]) => Answer(200, $$"""{"text":"{{Note}}"}"""),
                ("GET", ["", "job", _, "notes" or "listed"]) => Answer(200, $$"""[{"id":7,"text":"{{Note}}"}]"""),
                ("DELETE", ["", "job", _, _, "7"]) => DeleteNote(),
                (_, ["", "job", var name]) when !Counts.ContainsKey($"{tenant}/{name}") => Answer(404, "{}"),
                ("GET", ["", "job", var name]) => Answer(200, Shown($"{tenant}/{name}")),
                ("DELETE", ["", "job", var name]) when Counts.Remove($"{tenant}/{name}") => Answer(200, "{}"),
                _ => Answer(405, "{}"),
            };
        }

        private string Put(string tenant, JsonNode job)
        {
            Counts[$"{job["namespace"] ?? tenant}/{job["name"]}"] = (int)job["count"]!;
            return Answer(200, "{}");
        }

        private string DeleteNote()
        {
            Note = null;
            return Answer(200, "{}");
        }

        private string Shown(string key) =>
            $$"""{"name":"{{key.Split('/')[1]}}","tenant":"{{key.Split('/')[0]}}","count":{{Counts[key]}},"reads":{{++_reads}}}""";
    }
}
