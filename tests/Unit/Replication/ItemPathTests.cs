using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using CsCheck;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A change reaches the replica at each site and no other resource, wherever its path is; or the client is told.</summary>
[InSimulatedTime]
public sealed class ItemPathTests : IAsyncLifetime
{
    private const string Both = "Site1 & Site2";
    private const string NotAll = $"all of its sites. Give it the scope {Both}";
    private const string Issues = "/projects/plant/issues";

    private const string Profile = """
        { "profile": "p", "services": {
          "plain": { "resources": { "resources": { "collection": "/{path+}" } } },
          "described": { "resources": {
            "silences": { "collection": "/silences", "item": "/silence/{id}", "id": "id" },
            "products": { "collection": "/products/", "item": "/products/{id}/", "id": "id" },
            "repos": { "collection": "/orgs/{owner}/repos", "alsoAt": "/me/repos", "item": "/repos/{owner}/{id}", "id": "title",
                       "idChosenBy": "client", "variables": { "owner": { "read": "/me", "field": "login" } } },
            "tickets": { "collection": "/repos/{owner}/{repo}/tickets", "id": "number", "belongsTo": "parent" },
            "hooks": { "collection": "/repos/{owner}/{repo}/hooks", "id": "number" },
            "issues": { "collection": "/projects/{project}/issues", "id": "number" } } } } }
        """;

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites;
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Tracker _one = new(), _two = new();
    private CredentialSeal _seal = null!;
    private string _service = "plain";

    public ItemPathTests()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out var mistakes), string.Join("; ", mistakes));
        _sites = new SimulatedSites(profile!, new MemoryBodyStore(), Names);
    }

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var (name, tracker) in Names.Zip([_one, _two, new Tracker()]))
            _sites[name].Services["plain"] = _sites[name].Services["described"] = tracker.AnswerAsync;
        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task A_right_guess_is_read_once_at_each_site()
    {
        _two.Add(Issues, "own");
        var made = await CreateAsync(Issues, "shared");
        Assert.Null(made.Field("Warning"));

        // Nothing is known of the responses at the first create, hence its list. The second read shows that they have the resource.
        Assert.Equal([$"GET {Issues}", $"POST {Issues}", $"GET {Issues}/1", $"GET {Issues}/1"], RequestsAt("Site1"));
        Assert.Equal([$"GET {Issues}", $"POST {Issues}", $"GET {Issues}/2", $"GET {Issues}/2"], RequestsAt("Site2"));
        await AskAsync("Site1", "DELETE", $"{Issues}/{Json(made)["id"]}");
        AssertTitles([], ["own"]);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task After_one_proof_unique_ids_are_trusted_and_counters_are_still_read(bool isUnique, int reads)
    {
        var count = 0;
        if (isUnique) Set(tracker => tracker.NewId = () => $"00000000-0000-4000-8000-{++count:d12}");
        await CreateAsync(Issues, "first");
        var before = RequestsAt("Site2").Length;

        var made = await CreateAsync(Issues, "second");

        Assert.Equal(1 + reads, RequestsAt("Site2").Length - before);
        await AskAsync("Site1", "DELETE", $"{Issues}/{Json(made)["id"]}");
        AssertTitles(["first"], ["first"]);
    }

    [Fact]
    public void The_path_of_an_item_is_normalized() => Gen.Select(Pieces(6), Pieces(2)).Sample((collection, id) =>
    {
        var path = Encoding.UTF8.GetBytes($"/{collection}/{Uri.EscapeDataString($"i{id}")}");
        Assert.Equal(
            PathNormalizer.Normalize(path, new byte[PathNormalizer.SizeMax(path.Length)]).ToArray(),
            IndexKeys.ItemPath(new("s", $"/{collection}", "meta"), $"i{id}"));
    }, iter: 5_000);

    [Theory]
    [InlineData("wrapped", "1")]
    [InlineData("pk", "1")]
    [InlineData("issueId", "1")]
    [InlineData("relative", "1")]
    [InlineData("nothing", "shared")]
    public async Task A_path_is_found_though_the_response_has_no_id_in_its_usual_place(string form, string atOne)
    {
        Set(tracker => tracker.Wrapper = form == "wrapped" ? "data" : null);
        Set(tracker => tracker.Created = form switch
        {
            "wrapped" => null,
            "relative" => item => (null, $"Location: issues/{item["id"]}\r\n"),
            "nothing" => _ => (null, ""),
            _ => item => (new JsonObject { [form] = item["id"]!.DeepClone() }, ""),
        });
        _two.Add(Issues, "own");
        Set(tracker => tracker.PathField = form == "nothing" ? "name" : "id");
        Assert.Null((await AskAsync("Site1", "POST", Issues, Both, """{"title":"shared","name":"shared"}""", 201)).Field("Warning"));
        await AskAsync("Site1", "DELETE", $"{Issues}/{atOne}");
        AssertTitles([], ["own"]);
    }

    [Fact]
    public async Task An_action_below_a_name_is_not_taken_for_a_create()
    {
        Set(tracker => tracker.PathField = "name");
        await AskAsync("Site1", "POST", "/items", Both, """{"title":"tea","name":"tea","stock":5}""", 201);
        Assert.Null((await AskAsync("Site1", "POST", "/items/tea/sell", Both)).Field("Warning"));
        Assert.Equal(4, _two["tea"]["stock"]!.GetValue<int>());
    }

    [Fact]
    public async Task A_client_cannot_set_what_agents_record_for_each_other()
    {
        const string Headers = "Content-Type: application/json\r\ncheops-references: plain - /items 7 maker kx x\r\n";
        await _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("plain", "POST", "/items", $"Scope: {Both}\r\n{Headers}", """{"title":"tea"}"""));
        await _sites.PassAsync(1_500);
        AssertTitles(["tea"], ["tea"]);
        Assert.DoesNotContain("GET /items/7", RequestsAt("Site2"));
    }

    [Fact]
    public async Task A_path_that_Location_gives_is_not_read()
    {
        Set(tracker => tracker.SendsLocation = true);
        await CreateAsync(Issues, "first");
        await CreateAsync(Issues, "shared");

        // The one read shows that the responses of this kind have the resource.
        Assert.Equal([$"GET {Issues}", $"POST {Issues}", $"GET {Issues}/1", $"POST {Issues}"], RequestsAt("Site2"));
    }

    [Theory]
    [InlineData("Site1", 1, "")]
    [InlineData("Site2", 2, "")]
    [InlineData("Site1", 1, Both)]
    [InlineData("Site2", 2, Both)]
    public async Task An_issue_is_changed_by_its_number_at_each_site(string site, int number, string scope)
    {
        Set(tracker => tracker.PathField = "number");
        _two.Add("/projects/office/issues", "elsewhere");
        _two.Add(Issues, "before");
        Assert.Null((await CreateAsync(Issues, "shared")).Field("Warning"));
        _two.Add(Issues, "after");

        await AskAsync(site, "PATCH", $"{Issues}/{number}", scope, """{"state":"closed"}""");
        Assert.Equal(["shared", "shared"], _one.Items.Values.Concat(_two.Items.Values).Where(IsClosed).Select(item => $"{item["title"]}"));

        // The replica's id is this issue's number.
        Assert.Equal("after", Json(await AskAsync("Site2", "DELETE", $"{Issues}/3"))["title"]!.ToString());
        AssertTitles(["shared"], ["before", "elsewhere", "shared"]);
        await AskAsync(site, "DELETE", $"{Issues}/{number}", scope);
        AssertTitles([], ["before", "elsewhere"]);
    }

    [Fact]
    public async Task Another_resource_at_the_guessed_path_disproves_it()
    {
        Set(tracker => tracker.PathField = "number");
        _two.Add("/projects/office/issues", "elsewhere");

        // The issue whose number is the replica's id comes just before the guess is read.
        _two.IsBusy = request =>
        {
            if (request == $"GET {Issues}/2" && !_two.Titles.Contains("own")) _two.Add(Issues, "own");
            return false;
        };
        await CreateAsync(Issues, "shared");
        await AskAsync("Site1", "DELETE", $"{Issues}/1");
        AssertTitles([], ["elsewhere", "own"]);
    }

    [Fact]
    public async Task A_number_that_ends_a_path_is_not_taken_for_an_id_in_a_body()
    {
        Set(tracker => tracker.PathField = "number");
        _two.Add(Issues, "first");
        _two.Add("/projects/office/issues", "elsewhere");
        var metaId = Json(await CreateAsync(Issues, "shared"))["id"]!.ToString();
        var listed = Json(await AskAsync("Site2", "GET", Issues)).AsArray().Select(issue => $"{issue!["id"]} {issue["number"]}");
        Assert.Equal(["1 1", $"{metaId} 2"], listed);
        Assert.Equal("shared", Json(await AskAsync("Site2", "GET", $"{Issues}/{metaId}"))["title"]!.ToString());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_item_in_another_collection_is_found_by_its_link_or_by_Location(bool byLink)
    {
        Set(tracker => (tracker.ItemsAt["/me/repos"], tracker.PathField) = ("/repos/ada", "title"));
        Set(tracker => (tracker.HasLinks, tracker.SendsLocation) = (byLink, !byLink));
        _two.Add("/me/repos", "own");
        Assert.Null((await CreateAsync("/me/repos", "tea")).Field("Warning"));
        await AskAsync("Site2", "PATCH", "/repos/ada/tea", body: """{"state":"closed"}""");
        Assert.True(IsClosed(_one["tea"]) && IsClosed(_two["tea"]));
        await AskAsync("Site1", "DELETE", "/repos/ada/tea");
        AssertTitles([], ["own"]);
    }

    [Theory]
    [InlineData("Site1", 1)]
    [InlineData("Site2", 2)]
    public async Task Where_no_path_is_found_a_change_is_refused_with_the_line_for_the_profile(string site, int number)
    {
        Set(tracker => (tracker.PathField, tracker.NumberField) = ("seq", "seq"));
        Set(tracker => tracker.Add("/projects/office/issues", "elsewhere"));
        _two.Add(Issues, "before");
        var made = await CreateAsync(Issues, "shared");
        Assert.Contains($"\\\"collection\\\": \\\"{Issues}\\\"", made.Field("Warning"), StringComparison.Ordinal);
        _two.Add(Issues, "after");

        var refused = await AskAsync(site, "DELETE", $"{Issues}/{number}", status: 422);
        Assert.Contains($"\"collection\": \"{Issues}\", \"id\": \"seq\"", Json(refused)["detail"]!.ToString(), StringComparison.Ordinal);
        await AskAsync(site, "DELETE", $"{Issues}/{number}", Both, status: 422);

        // Site2's own issue has the path that was guessed for the replica.
        await AskAsync("Site2", "DELETE", $"{Issues}/3");
        AssertTitles(["elsewhere", "shared"], ["before", "elsewhere", "shared"]);
    }

    [Fact]
    public async Task A_guess_that_is_right_at_one_site_by_chance_changes_nothing_else_at_the_other()
    {
        Set(tracker => (tracker.PathField, tracker.NumberField) = ("seq", "seq"));
        _two.Add("/projects/office/issues", "elsewhere");
        Assert.Contains("at Site2", (await CreateAsync(Issues, "shared")).Field("Warning"), StringComparison.Ordinal);
        _two.Add(Issues, "own");
        var deleted = await AskAsync("Site1", "DELETE", $"{Issues}/1");
        Wording.AssertNames(deleted.Warnings, "at Site2: refused", "409", "path");
        Assert.Contains("own", _two.Titles);
    }

    [Fact]
    public async Task An_item_that_only_its_unique_id_shows_to_be_a_replica_is_not_changed_alone()
    {
        var count = 0;
        Set(tracker => (tracker.ItemsAt["/silences"], tracker.CreatedField) = ("/silence", "silenceID"));
        Set(tracker => tracker.NewId = () => $"00000000-0000-4000-8000-{++count:d12}");
        var made = await CreateAsync("/silences", "quiet");
        Assert.Contains("silenceID", made.Field("Warning"), StringComparison.Ordinal);
        foreach (var (site, id) in new[] { ("Site1", Json(made)["silenceID"]), ("Site2", _two["quiet"]["id"]) })
        {
            Assert.Contains(
                "\"collection\": \"/silences\", \"item\": \"/silence/{id}\", \"id\": \"silenceID\"",
                Json(await AskAsync(site, "DELETE", $"/silence/{id}", status: 422))["detail"]!.ToString(),
                StringComparison.Ordinal);
        }

        AssertTitles(["quiet"], ["quiet"]);
    }

    [Fact]
    public async Task A_service_that_is_busy_disproves_no_path()
    {
        Set(tracker => tracker.PathField = "number");
        _two.Add("/projects/office/issues", "elsewhere");
        _two.IsBusy = request => request.StartsWith("GET", StringComparison.Ordinal);
        await CreateAsync(Issues, "shared");
        await _sites.PassAsync(10_000);
        _two.IsBusy = static _ => false;
        await _sites.PassAsync(10_000);
        Assert.Null((await AskAsync("Site2", "DELETE", $"{Issues}/1")).Field("Warning"));
        AssertTitles([], ["elsewhere"]);
    }

    [Fact]
    public async Task A_resource_that_shows_late_is_changed_at_all_sites()
    {
        _two.Add(Issues, "own");
        Set(tracker => tracker.IsLagging = true);
        var id = Json(await CreateAsync(Issues, "shared"))["id"];
        Set(tracker => tracker.IsLagging = false);
        Assert.Null((await AskAsync("Site1", "DELETE", $"{Issues}/{id}")).Field("Warning"));
        AssertTitles([], ["own"]);
    }

    [Fact]
    public async Task An_item_of_a_profile_is_where_the_profile_says()
    {
        _service = "described";
        Set(tracker => tracker.ItemsAt["/silences"] = "/silence");
        _two.Add("/silences", "own");
        var id = Json(await CreateAsync("/silences", "quiet"))["id"];
        Assert.Equal("quiet", Json(await AskAsync("Site2", "GET", $"/silence/{id}"))["title"]!.ToString());
        await AskAsync("Site2", "DELETE", "/silence/2");
        AssertTitles([], ["own"]);
    }

    [Theory]
    [InlineData("described", 404)]
    [InlineData("described", 301)]
    [InlineData("plain", 301)]
    public async Task A_path_gets_the_trailing_slash_that_its_service_needs(string service, int withoutSlash)
    {
        _service = service;
        Set(tracker => tracker.WithoutSlash = withoutSlash);
        _two.Add("/products", "own");
        var made = await CreateAsync("/products/", "tea");
        Assert.Null(made.Field("Warning"));
        Assert.Equal(Json(made)["id"]!.ToString(), Json(await AskAsync("Site2", "GET", "/products/"))[1]!["id"]!.ToString());
        await AskAsync("Site1", "DELETE", $"/products/{Json(made)["id"]}");
        AssertTitles([], ["own"]);
    }

    [Fact]
    public async Task A_variable_that_the_create_lacks_is_read_and_parts_follow_their_parent()
    {
        _service = "described";
        Set(tracker => (tracker.ItemsAt["/me/repos"], tracker.PathField) = ("/repos/ada", "title"));
        await CreateAsync("/me/repos", "tea");
        Set(tracker => tracker.PathField = "number");
        Assert.Null((await CreateAsync("/repos/ada/tea/tickets", "ticket", scope: "")).Field("Warning"));
        Assert.Contains(NotAll, (await CreateAsync("/repos/ada/tea/hooks", "hook", "")).Field("Warning"), StringComparison.Ordinal);
        AssertTitles(["hook", "tea", "ticket"], ["tea", "ticket"]);

        Set(tracker => tracker.Items.Remove("/repos/ada/tea/tickets/1"));
        await AskAsync("Site2", "DELETE", "/repos/ada/tea");
        AssertTitles(["hook"], []);
        await _sites.UntilAsync("the ticket is forgotten", () => _sites["Site1"].Replication!.Index.Store.FindAll(_ => true).Count == 0);
    }

    [Fact]
    public async Task A_part_is_not_made_in_a_sites_own_resource_of_its_parents_name()
    {
        _service = "described";
        Set(tracker => (tracker.ItemsAt["/me/repos"], tracker.PathField) = ("/repos/ada", "title"));
        _two.Add("/me/repos", "tea");
        _two["tea"]["state"] = "own";
        _two.IsBusy = static request => request.StartsWith("POST /me", StringComparison.Ordinal) || request == "GET /repos/ada/tea";
        await AskAsync("Site1", "POST", "/me/repos", Both, """{"title":"tea","state":"shared"}""", 201);
        _one.PathField = "number";
        await CreateAsync("/repos/ada/tea/tickets", "early", scope: "");
        _two.IsBusy = static _ => false;
        await _sites.PassAsync(20_000);
        var late = await CreateAsync("/repos/ada/tea/tickets", "late", scope: "");
        Wording.AssertNames(late.Warnings, "Site2", "no replica", "parent");
        AssertTitles(["early", "late", "tea"], ["tea"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Among_several_sites_a_replicas_own_number_is_refused_if_another_site_has_something_else_there(bool hasOwn)
    {
        if (hasOwn) _two.Add(Issues, "own");
        await CreateAsync(Issues, "shared");
        await AskAsync("Site1", "DELETE", $"{Issues}/1", "Site1 + Site2", status: hasOwn ? 409 : 200);
        AssertTitles(hasOwn ? ["shared"] : [], hasOwn ? ["own", "shared"] : []);
    }

    [Fact]
    public async Task A_number_is_translated_only_within_its_parent()
    {
        _service = "described";
        Set(tracker => tracker.PathField = "number");
        _one.Add("/projects/office/issues", "elsewhere");
        var metaId = Json(await CreateAsync(Issues, "shared"))["number"]!.ToString();
        Assert.Equal(metaId, Json(await AskAsync("Site1", "GET", Issues))[0]!["number"]!.ToString());
        Assert.Equal("1", Json(await AskAsync("Site1", "GET", "/projects/office/issues"))[0]!["number"]!.ToString());
        Assert.Equal("1", Json(await AskAsync("Site1", "GET", "/projects/office/issues/1"))["number"]!.ToString());
    }

    [Theory]
    [InlineData("id")]
    [InlineData("number")]
    public async Task A_child_is_the_same_replicant_by_either_id_of_its_parent(string pathField)
    {
        Set(tracker => tracker.PathField = pathField);
        Set(tracker => tracker.Add("/others", "other"));
        _two.Add("/orders", "own");
        var order = Json(await CreateAsync("/orders", "order"))["id"];
        var line = Json(await CreateAsync($"/orders/{_one["order"][pathField]}/lines", "line"))["id"];
        var there = $"/orders/{_two["order"][pathField]}/lines/{_two["line"][pathField]}";
        Assert.Equal("line", _two.Items[there]["title"]!.ToString());

        await AskAsync("Site2", "PATCH", there, body: """{"state":"closed"}""");
        Assert.True(IsClosed(_one["line"]));
        await AskAsync("Site1", "DELETE", $"/orders/{order}/lines/{line}");
        AssertTitles(["order", "other"], ["order", "other", "own"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("Site2")]
    [InlineData("Site1 ; Site2")]
    [InlineData("Site1 + Site2")]
    [InlineData("Site1 & Site3")]
    public async Task An_action_says_that_it_does_not_reach_all_sites(string scope)
    {
        var id = Json(await AskAsync("Site1", "POST", "/items", Both, """{"title":"tea","stock":5}""", 201))["id"];
        Assert.Contains(NotAll, (await AskAsync("Site1", "POST", $"/items/{id}/sell", scope)).Head, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_action_at_all_sites_keeps_its_place_among_the_changes_of_its_replicant()
    {
        var item = $"/items/{Json(await AskAsync("Site1", "POST", "/items", Both, """{"title":"tea","stock":5}""", 201))["id"]}";
        Assert.Null((await AskAsync("Site1", "POST", $"{item}/sell", Both)).Field("Warning"));

        _two.IsBusy = request => request.StartsWith("PATCH", StringComparison.Ordinal);
        await AskAsync("Site1", "PATCH", item, body: """{"stock":10}""");
        await AskAsync("Site1", "POST", $"{item}/sell", Both);
        _two.IsBusy = request => request.StartsWith("POST", StringComparison.Ordinal);
        await AskAsync("Site1", "PATCH", item, body: """{"stock":20}""");
        await _sites.PassAsync(20_000);
        Assert.Equal(10, _two["tea"]["stock"]!.GetValue<int>());
        _two.IsBusy = static _ => false;
        await _sites.PassAsync(20_000);
        Assert.Equal([20, 20], new[] { _one, _two }.Select(tracker => tracker["tea"]["stock"]!.GetValue<int>()));
    }

    [Fact]
    public async Task The_deletion_of_a_collection_that_no_profile_describes_says_which_sites_it_does_not_reach()
    {
        await CreateAsync("/items", "tea");
        _one.Add("/notes", "own");
        Assert.Null((await AskAsync("Site1", "DELETE", "/notes")).Field("Warning"));
        Assert.Contains("at Site1, Site2, and", (await AskAsync("Site1", "DELETE", "/items")).Field("Warning"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("plain", "/products/1.json", "")]
    [InlineData("plain", "/products/META.json", "")]
    [InlineData("plain", "/products/01", Both)]
    [InlineData("plain", "/products//1", "")]
    [InlineData("plain", "/products/./1;v=2", "")]
    [InlineData("plain", "/products/%31/", "")]
    [InlineData("described", "/products/1.json", Both)]
    [InlineData("described", "/products/META.json", "")]
    public async Task Another_spelling_of_a_path_reaches_all_replicas(string service, string path, string scope)
    {
        _service = service;
        Set(tracker => tracker.Route = tracker.Leniently);
        _two.Add("/products", "own");
        path = path.Replace("META", $"{Json(await CreateAsync("/products", "tea"))["id"]}", StringComparison.Ordinal);

        Assert.Null((await AskAsync("Site1", "PATCH", path, scope, """{"state":"closed"}""")).Field("Warning"));
        Assert.True(IsClosed(_one["tea"]) && IsClosed(_two["tea"]) && !IsClosed(_two["own"]));
        var sent = _sites["Site1"].Log.Single(entry => entry.Asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)).Asked;
        Assert.Equal(path.EndsWith(".json", StringComparison.Ordinal) ? "application/json" : null, sent.Field("Accept"));
    }

    [Theory]
    [InlineData("tea", "TEA")]
    [InlineData("Tea", "tea")]
    public async Task A_name_in_another_case_is_the_replicant_only_where_the_service_says_so(string name, string other)
    {
        Set(tracker => (tracker.PathField, tracker.SendsLocation) = ("title", true));
        await CreateAsync("/items", name);
        _one.Add("/items", other);
        Assert.Null((await AskAsync("Site1", "DELETE", $"/items/{other}")).Field("Warning"));
        AssertTitles([name], [name]);

        Set(tracker => tracker.Route = tracker.Leniently);
        AssertHas($"spelling of /items/{name}", (await AskAsync("Site1", "DELETE", $"/items/{other}", "Site2", status: 422)).Content);
        await AskAsync("Site1", "DELETE", $"/items/{other}");
        AssertTitles([], []);
    }

    [Fact]
    public async Task A_name_in_the_place_of_an_id_reaches_all_replicas()
    {
        _service = "described";
        await CreateAsync("/products/", "tea");
        _one.Add("/products", "own");
        _one.Route = path => path switch { "/products/tea" => "/products/1", "/products/own" => "/products/2", _ => path };

        await AskAsync("Site1", "DELETE", "/products/own");
        AssertTitles(["tea"], ["tea"]);
        Assert.Null((await AskAsync("Site1", "DELETE", "/products/tea")).Field("Warning"));
        AssertTitles([], []);
    }

    [Fact]
    public async Task An_equal_copy_under_a_similar_path_is_not_taken_for_the_replica()
    {
        await CreateAsync("/items", "tea");
        _one.Items["/ITEMS/1"] = _one["tea"].DeepClone().AsObject();

        AssertHas("spelling of /items/1", (await AskAsync("Site1", "DELETE", "/ITEMS/1")).Field("Warning"));
        AssertTitles(["tea"], ["tea"]);
    }

    [Fact]
    public async Task A_create_whose_response_shows_nothing_says_what_a_profile_needs()
    {
        var tea = Json(await CreateAsync("/items", "tea"))["id"];
        Set(tracker => (tracker.Created, tracker.CreatedStatus) = (_ => (new JsonObject { ["ok"] = true }, ""), 200));
        Set(tracker => tracker.HasLists = false);

        var made = await AskAsync("Site1", "POST", "/notes", Both, """{"title":"note"}""");
        AssertHas("no path", made.Field("Warning"));
        AssertHas("\\\"collection\\\": \\\"/notes\\\"", made.Field("Warning"));
        Assert.Null((await AskAsync("Site1", "POST", $"/items/{tea}/stir", Both, """{"title":"once"}""")).Field("Warning"));
    }

    [Theory]
    [InlineData("/items/_bulk", """{"title":"batch","docs":[{"_id":"tea"}]}""", true)]
    [InlineData("/items/_bulk", """{"title":"batch","docs":[{"_id":"mate"}]}""", false)]
    [InlineData("/items", """{"title":"mate","like":"tea"}""", false)]
    public async Task A_batch_that_names_a_replicant_says_that_it_reaches_one_site(string path, string body, bool warns)
    {
        Set(tracker => (tracker.PathField, tracker.SendsLocation) = ("title", true));
        await CreateAsync("/items", "tea");

        var warning = (await AskAsync("Site1", "POST", path, body: body, status: 201)).Field("Warning");
        Assert.Equal(warns, warning?.Contains("reaches Site1 alone", StringComparison.Ordinal) == true);
        Assert.Equal(2, _one.Items.Count);
    }

    [Theory]
    [InlineData("plain", "PATCH", true)]
    [InlineData("described", "PATCH", true)]
    [InlineData("described", "PUT", true)]
    [InlineData("described", "POST", false)]
    public async Task A_change_of_a_whole_collection_says_that_it_reaches_one_site(string service, string method, bool warns)
    {
        _service = service;
        await CreateAsync(Issues, "shared");
        _sites["Site1"].Services[service] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, """{"updated":1}"""));

        var warning = (await AskAsync("Site1", method, $"{Issues}?state=open", body: """{"title":"all"}""")).Field("Warning");
        Assert.Equal(warns, warning?.Contains("each replicant", StringComparison.Ordinal) == true);
        Assert.DoesNotContain("profile", warning ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("\t?")]
    [InlineData("\t-")]
    public async Task A_replica_that_an_earlier_profile_knew_by_another_field_is_not_changed_alone(string address)
    {
        _service = "described";
        Set(tracker => tracker.PathField = "number");
        _one.Add("/others", "other");
        await CreateAsync(Issues, "shared");
        RecordAsBefore(record => record with { LocalIds = record.LocalIds.SetItem("Site1", $"2{address}") });

        AssertHas("remove-site", (await AskAsync("Site1", "DELETE", $"{Issues}/1", status: 422)).Content);
        if (address.Length == 0) return;

        // This site's own issue has the replica's id as its number.
        _one.Add(Issues, "own");
        await AskAsync("Site1", "DELETE", $"{Issues}/2");
        AssertTitles(["other", "shared"], ["shared"]);
    }

    [Fact]
    public async Task A_number_is_not_taken_for_the_id_that_was_recorded_before_the_profile()
    {
        _service = "described";
        Set(tracker => tracker.PathField = "number");
        _one.Add("/others", "other");
        var metaId = Json(await CreateAsync(Issues, "shared"))["number"];
        RecordAsBefore(record => record with { LocalIds = record.LocalIds.SetItem("Site1", $"2\t{Issues}/1") });
        _one.Add(Issues, "own");

        Assert.Equal([$"{metaId}", "2"], Json(await AskAsync("Site1", "GET", Issues)).AsArray().Select(issue => $"{issue!["number"]}"));
        await AskAsync("Site1", "DELETE", $"{Issues}/2");
        AssertTitles(["other", "shared"], ["shared"]);
        await AskAsync("Site1", "DELETE", $"{Issues}/1");
        AssertTitles(["other"], []);
    }

    [Fact]
    public async Task A_replica_of_a_kind_that_the_profile_has_left_out_is_not_changed_alone()
    {
        _service = "described";
        await CreateAsync("/products/", "tea");
        _one.Add("/items", "mate");
        RecordAsBefore(record => record with
        {
            Key = record.Key with { Collection = "/items" },
            LocalIds = record.LocalIds.SetItem("Site1", "2"),
        });

        (await AskAsync("Site1", "DELETE", "/items/2", status: 422)).AssertProblem("not-replicable", "does not describe");
    }

    // Makes Site1's one record look like one from the time without a profile.
    private void RecordAsBefore(Func<ReplicantRecord, ReplicantRecord> change)
    {
        var store = _sites["Site1"].Replication!.Index.Store;
        var record = store.FindAll(_ => true).Single();
        store.Remove(record.Group, record.Key);
        store.Write(change(record) with { Resource = "resources" }, updatesAliases: true);
    }

    private static Gen<string> Pieces(int most) =>
        Gen.OneOf("a", "B1", "/", ".", "..", "~", "%41", "%2f", "é").Array[0, most].Select(static all => string.Concat(all));

    private static void AssertHas(string part, string? text) => Assert.Contains(part, text, StringComparison.Ordinal);

    private static JsonNode Json(Asked response) => JsonNode.Parse(response.Content)!;

    private static bool IsClosed(JsonObject item) => item["state"]?.ToString() == "closed";

    private void Set(Action<Tracker> change) => Array.ForEach([_one, _two], change);

    private string[] RequestsAt(string site) => [.. _sites[site].Log.Select(entry => entry.Asked.FirstLine[..^" HTTP/1.1".Length])];

    private void AssertTitles(string[] atOne, string[] atTwo)
    {
        Assert.Equal(atOne, _one.Titles);
        Assert.Equal(atTwo, _two.Titles);
    }

    private Task<Asked> CreateAsync(string collection, string title, string scope = Both) =>
        AskAsync("Site1", "POST", collection, scope, $$"""{"title":"{{title}}"}""", _one.CreatedField is null ? 201 : 200);

    private async Task<Asked> AskAsync(string site, string method, string target, string scope = "", string body = "", int status = 200)
    {
        var headers = (scope.Length > 0 ? $"Scope: {scope}\r\n" : "") + (body.Length > 0 ? "Content-Type: application/json\r\n" : "");
        var response = await _sites.WithTimeAsync(_sites[site].AskAsync(_service, method, target, headers, body));
        Assert.True(response.FirstLine.Split(' ')[1] == $"{status}", $"{method} {target}: {response.Head}{response.Content}");
        await _sites.PassAsync(1_500);
        return response;
    }
}
