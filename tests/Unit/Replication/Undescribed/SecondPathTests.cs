using System.Text.Json.Nodes;

namespace Cheops.Tests.Unit.Replication.Undescribed;

/// <summary>A change by a path that is not on record reaches all replicas or none, and makes no copy.</summary>
[InSimulatedTime]
public sealed class SecondPathTests : TrackerSites
{
    private int _made;

    public static TheoryData<string, string, bool> Ways()
    {
        var ways = new TheoryData<string, string, bool>();
        foreach (var scope in (string[])[Both, Strong, Merged])
        {
            foreach (var (service, hasScope) in new[] { ("plain", true), ("plain", false), ("described", true), ("described", false) })
                ways.Add(service, scope, hasScope);
        }

        return ways;
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_key_is_renamed_and_revoked_by_its_second_id(string service, string scope, bool hasScope)
    {
        await CreateKeyAsync(service, scope);
        AssertQuiet(await AskAsync($$"""PATCH /keys/{{One["till"]["token"]}} {"title":"tills"}""", hasScope ? scope : ""));
        AssertTitles("tills", "own tills");
        AssertQuiet(await AskAsync($"DELETE /keys/{Two["tills"]["token"]}", hasScope ? scope : "", site: "Site2"));
        AssertTitles("", "own");
    }

    [Fact]
    public async Task A_put_whose_path_has_no_get_is_refused_with_the_line_for_another_path()
    {
        Sites["Site1"].Services[Service] = asked => asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal)
            ? One.AnswerAsync(asked)
            : Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(405, "{}"));
        One.Add("/jobs", "backup");
        AssertSays(await AskAsync("""PUT /jobs/1 {"title":"restore"}""", Both, 409), "\"readAt\"");
    }

    [Theory]
    [InlineData(Both, "tills", 403)]
    [InlineData(Both, "till", 403)]
    [InlineData(Strong, "till", 403)]
    [InlineData(Merged, "tills", 404)]
    public async Task Another_sites_second_id_makes_no_copy(string scope, string title, int status)
    {
        await CreateKeyAsync("plain", scope);
        var refused = await AskAsync($$"""PATCH /keys/{{One["till"]["token"]}} {"title":"{{title}}"}""", scope, status, "Site2");
        if (scope != Merged) AssertSays(refused, $"the replicant /keys/{One["till"]["id"]}");
        AssertTitles("till", "own till");
    }

    [Fact]
    public async Task A_sites_own_key_stays_its_own_by_either_id()
    {
        await CreateKeyAsync("plain", Both);
        AssertQuiet(await AskAsync($"DELETE /keys/{Two["own"]["token"]}", site: "Site2"));
        AssertTitles("till", "till");
    }

    [Theory]
    [InlineData(Both, """PUT /by-token/TOKEN {"title":"tills"}""")]
    [InlineData(Strong, """PATCH /by-token/TOKEN {"title":"tills"}""")]
    [InlineData(Merged, """PUT /by-token/TOKEN {"title":"tills"}""")]
    [InlineData("", "DELETE /by-token/TOKEN")]
    public async Task A_path_in_another_collection_is_refused_with_the_line_for_the_profile(string scope, string request)
    {
        await CreateKeyAsync("plain", scope.Length > 0 ? scope : Both);
        var refused = await AskAsync(request.Replace("TOKEN", $"{One["till"]["token"]}", StringComparison.Ordinal), scope, 422);
        AssertSays(refused, "\"collection\": \"/keys\", \"item\": \"/by-token/{id}\", \"id\": \"token\"");
        AssertTitles("till", "own till");
    }

    [Fact]
    public async Task A_clients_copy_of_a_document_is_not_taken_for_the_replica()
    {
        Set(tracker => tracker.Items["/notes/tea"] = new() { ["title"] = "tea", ["name"] = "tea", ["alias"] = "chai" });
        await AskAsync("""PUT /notes/tea {"title":"tea"}""", Both);
        One.Items["/notes/chai"] = One["tea"].DeepClone().AsObject();

        AssertSays(await AskAsync("DELETE /notes/chai"), "may be the replicant /notes/tea");
        AssertTitles("tea", "tea");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_position_in_a_list_is_not_adopted(string scope)
    {
        One.Add("/routes", "first");
        One.Items.Clear();
        One.Items["/routes/0"] = new JsonObject { ["title"] = "first" };
        AssertSays(await AskAsync("""PATCH /routes/0 {"title":"second"}""", scope, 422), "position", "\"collection\": \"/routes\"");
        AssertTitles("first", "");
    }

    [Theory]
    [InlineData("tea", true)]
    [InlineData("mate", false)]
    public async Task A_task_at_one_site_says_that_it_names_a_replicant(string name, bool warns)
    {
        Set(tracker => (tracker.PathField, tracker.SendsLocation) = ("title", true));
        await AskAsync("""POST /items {"title":"tea"}""", Both, 201);
        (One.Created, One.CreatedStatus) = (_ => (new JsonObject { ["task"] = 7 }, ""), 202);

        var accepted = await AskAsync($$"""POST /swaps {"title":"swap","items":["{{name}}","own"]}""", status: 202);
        if (warns) AssertSays(accepted, "names the replicant /items/tea", "\"collection\": \"/swaps\"");
        else AssertQuiet(accepted);
    }

    [Fact]
    public async Task A_deletion_far_above_a_replicant_says_that_it_reaches_one_site()
    {
        await AskAsync("""POST /tree/dir/sub/items {"title":"tea"}""", Both, 201);
        foreach (var folder in (string[])["/tree/dir", "/tree/other"]) One.Items[folder] = new JsonObject { ["title"] = "folder" };
        AssertQuiet(await AskAsync("DELETE /tree/other"));
        AssertSays(await AskAsync("DELETE /tree/dir"), "has replicants at Site1, Site2");
    }

    [Fact]
    public async Task A_sites_own_number_beside_numbered_replicas_costs_no_read()
    {
        await AskAsync("""POST /items {"title":"tea"}""", Both, 201);
        One.Add("/items", "own");
        await AskAsync("""PATCH /items/2 {"title":"mine"}""");
        await AskAsync("DELETE /items/2");
        Assert.DoesNotContain("GET /items/2", RequestsAt("Site1"));
    }

    // Each site gives a key an id and a token of its own, and finds it by either.
    private async Task CreateKeyAsync(string service, string scope)
    {
        Service = service;
        Set(tracker =>
        {
            tracker.NewId = () => $"00000000-0000-4000-8000-{++_made:d12}";
            tracker.Created = key =>
            {
                key["token"] = $"token-of-{_made}";
                return (key.DeepClone(), "");
            };
            tracker.Route = path => tracker.Items.FirstOrDefault(key =>
                path == $"/keys/{key.Value["token"]}" || path == $"/by-token/{key.Value["token"]}").Key ?? path;
        });
        Two.Items[Two.Add("/keys", "own")]["token"] = "own-token";
        await AskAsync("""POST /keys {"title":"till"}""", scope, 201);
    }
}
