using Cheops.Agent.Api;

namespace Cheops.Tests.Unit.Replication.Undescribed;

/// <summary>An id in a request names the same resource at each site, or the request is refused.</summary>
[InSimulatedTime]
public sealed class UntranslatedIdTests : TrackerSites
{
    public UntranslatedIdTests() => Two.Add("/users", "visitor");

    [Theory]
    [MemberData(nameof(OperatorsAndFleet))]
    public async Task A_replicas_number_is_refused_with_the_lines_for_the_profile(string scope)
    {
        await CreateAnnAsync(scope);
        var refused = await AskAsync("""POST /managers {"title":"manager","user_id":1}""", scope, 422);
        AssertSays(
            refused,
            "\"collection\": \"/managers\"",
            """ "references": {"user_id": {"resource": "users", "dependency": "reliance"}}""",
            """ "users": {"collection": "/users"}""",
            """ "resources": {"collection": "/{path+}"}""");
        AssertTitles("ann", "ann visitor");
    }

    [Theory]
    [InlineData("""POST /teams {"title":"t","userId":"1"}""", "userId")]
    [InlineData("""POST /teams {"title":"t","user":1}""", "user")]
    [InlineData("""POST /teams {"title":"t","team":{"lead_user_ids":[7,1]}}""", "team.lead_user_ids[]")]
    [InlineData("""POST /teams {"title":"t","users":[{"id":1}]}""", "users[].id")]
    [InlineData("""POST /teams {"title":"t","assigned_to_id":1}""", "assigned_to_id")]
    [InlineData("""POST /teams {"title":"t","boss":META}""", "boss")]
    [InlineData("""POST /teams?owner_id=1 {"title":"t"}""", "owner_id")]
    [InlineData("""POST /teams?user=1 {"title":"t"}""", "user")]
    [InlineData("""POST /teams?boss=META {"title":"t"}""", "boss")]
    [InlineData("""POST /users {"title":"t","parent_id":1}""", "parent_id")]
    public async Task Each_usual_form_is_refused(string request, string field)
    {
        var metaId = await CreateAnnAsync(Both);
        AssertSays(await AskAsync(request.Replace("META", metaId, StringComparison.Ordinal), Both, 422), $"'{field}'");
    }

    [Theory]
    [InlineData("POST /teams title=t&user_id=1", "application/x-www-form-urlencoded")]
    [InlineData("POST /teams team%5Buser_ids%5D%5B%5D=1&title=t", "application/x-www-form-urlencoded")]
    [InlineData("POST /teams --b\r\nContent-Disposition: form-data; name=\"user_id\"\r\n\r\n1\r\n--b--", "multipart/form-data; boundary=b")]
    [InlineData("""PATCH /teams/1 [{"path":"/x","value":0},{"value":[1],"path":"/user_ids"}]""", "application/json-patch+json")]
    [InlineData("""PATCH /teams/1 [{"op":"add","path":"/user_ids/-","value":1}]""", "application/json-patch+json")]
    public async Task Forms_and_patches_are_read_too(string request, string type)
    {
        await CreateAnnAsync(Both);
        AssertSays(await AskAsync(request, Both, 422, type: type), "user_id");
    }

    [Fact]
    public async Task A_large_body_is_read_to_its_end()
    {
        await CreateAnnAsync(Both);
        await AskAsync($$"""POST /teams {"title":"t","text":"{{new string('x', 300_000)}}","user_id":1}""", Both, 422);
        await AskAsync($"POST /teams text={new string('x', 300_000)}&user_id=1", Both, 422, type: "application/x-www-form-urlencoded");
    }

    [Theory]
    [InlineData("plain", "/teams?user_id=")]
    [InlineData("described", "/teams?user_id=")]
    [InlineData("described", "/managers?users=")]
    public async Task An_id_that_a_query_has_translated_passes(string service, string target)
    {
        Service = service;
        var metaId = await CreateAnnAsync(Both);
        foreach (var id in (string[])["1", metaId]) AssertQuiet(await AskAsync($$"""POST {{target}}{{id}} {"title":"t"}""", Both, 201));
        Assert.Equal([$"POST {target}2", $"POST {target}2"], RequestsAt("Site2").Where(one => one.Contains('?', StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_UUID_that_a_query_has_translated_passes()
    {
        var made = 0;
        Set(tracker => tracker.NewId = () => $"00000000-0000-4000-8000-{++made:d12}");
        AssertQuiet(await AskAsync($$"""POST /teams?user_id={{await CreateAnnAsync(Both)}} {"title":"t"}""", Both, 201));
        Assert.Contains($"POST /teams?user_id={Two["ann"]["id"]}", RequestsAt("Site2"));
    }

    [Fact]
    public async Task A_described_id_in_a_form_is_refused_since_no_form_is_translated()
    {
        Service = "described";
        var request = $"POST /managers title=t&user_id={await CreateAnnAsync(Both)}";
        AssertSays(await AskAsync(request, Both, 422, type: "application/x-www-form-urlencoded"), "send JSON");
    }

    [Theory]
    [InlineData("POST /teams title=t&boss=http://tracker/users/1/", "application/x-www-form-urlencoded")]
    [InlineData("""PATCH /managers/1 [{"op":"add","path":"/user_id","value":1}]""", "application/json-patch+json")]
    public async Task A_URL_in_a_form_and_a_reference_in_a_patch_are_refused_too(string request, string type)
    {
        Service = "described";
        await CreateAnnAsync(Both);
        var refused = await AskAsync(request, Both, 422, type: type);
        AssertSays(refused, "send JSON");
        Assert.DoesNotContain("references", refused.Content, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1.0")]
    [InlineData("\"01\"")]
    [InlineData("\" 1\"")]
    public async Task Each_spelling_of_a_described_number_is_compared(string number)
    {
        Service = "described";
        One.Add("/users", "guest");
        await AskAsync($$"""POST /managers {"title":"manager","user_id":{{number}}}""", Both, 409);
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("described")]
    public async Task A_service_that_needs_a_trailing_slash_keeps_its_replicants_through_a_check(string service)
    {
        Service = service;
        foreach (var (site, tracker) in new[] { ("Site1", One), ("Site2", Two) })
        {
            Sites[site].Services[service] = asked => asked.FirstLine.Split(' ')[1].Split('?')[0].EndsWith('/')
                ? tracker.AnswerAsync(asked)
                : Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(404, "<h1>Not Found</h1>"));
        }

        var metaId = await CreateAnnAsync(Both, "/users/");
        var refused = await AskAsync("""POST /teams/ {"title":"t","user_id":1}""", Both, 422);
        if (service == "plain") AssertSays(refused, """ "users": {"collection": "/users/", "item": "/users/{id}/"}""");
        await Sites.SayAsync("Site1", $"{ReplicationPaths.Replicants}/check");
        await Sites.PassAsync(60_000);
        await AskAsync($$"""PATCH /users/{{metaId}}/ {"title":"anna"}""");
        AssertTitles("anna", "anna visitor");
    }

    [Fact]
    public async Task The_lines_for_a_collection_below_a_replica_have_a_variable()
    {
        var ann = await CreateAnnAsync(Both);
        var badge = Json(await AskAsync($$"""POST /users/{{ann}}/badges {"title":"badge"}""", Both, 201))["id"];
        var refused = await AskAsync($$"""POST /teams {"title":"t","badge_id":{{badge}}}""", Both, 422);
        AssertSays(refused, """ "badges": {"collection": "/users/{parent2}/badges"}""");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task With_a_suffix_a_deletion_leaves_what_the_deciding_site_had_under_a_name(string scope)
    {
        NeedSuffixes();
        Set(tracker => tracker.PathField = "name");
        const string Create = """POST /tags.json {"name":"red","title":"red"}""";
        await AskAsync(Create, status: 201);
        AssertSays(await AskAsync(Create, scope, 201), "Site1 had");
        await AskAsync("DELETE /tags/red.json");
        AssertTitles("red", "visitor");
    }

    [Theory]
    [InlineData("""{"title":"t","users":1}""")]
    [InlineData("""{"title":"t","status_id":1,"count":1}""")]
    [InlineData("""{"title":"t","user_id":7}""")]
    public async Task A_number_that_points_to_no_replica_passes(string body)
    {
        await CreateAnnAsync(Both);
        AssertQuiet(await AskAsync($"POST /teams {body}", Both, 201));
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_number_that_all_sites_have_passes(string scope)
    {
        One.Add("/users", "guest");
        await CreateAnnAsync(scope);
        AssertQuiet(await AskAsync("""POST /managers {"title":"manager","user_id":2}""", scope, 201));
    }

    [Fact]
    public async Task A_write_at_one_site_passes_and_so_do_users_documents()
    {
        await CreateAnnAsync(Both);
        await AskAsync("""POST /managers {"title":"manager","user_id":1}""", status: 201);
        Service = "documents";
        await CreateAnnAsync(Both);
        await AskAsync("""POST /managers {"title":"manager","user_id":3}""", Both, 201);
    }

    [Fact]
    public async Task A_UUID_that_another_site_does_not_have_is_refused_under_any_name_for_an_id()
    {
        var made = 0;
        Set(tracker => tracker.NewId = () => $"00000000-0000-4000-8000-{++made:d12}");
        var metaId = await CreateAnnAsync(Both);
        await AskAsync($$"""POST /teams {"title":"t","assigneeId":"{{metaId}}"}""", Both, 422);
        await AskAsync($$"""POST /teams {"title":"t","note":"{{metaId}}"}""", Both, 201);
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_described_field_is_translated_and_another_is_still_refused(string scope)
    {
        Service = "described";
        var metaId = await CreateAnnAsync(scope);
        await AskAsync($$"""POST /managers {"title":"manager","user_id":{{metaId}}}""", scope, 201);
        Assert.Equal(2, Two["manager"]["user_id"]!.GetValue<int>());
        AssertSays(await AskAsync($$"""POST /teams {"title":"t","user_id":{{metaId}}}""", scope, 422), "give teams \"references\"");
    }

    [Theory]
    [MemberData(nameof(OperatorsAndFleet))]
    public async Task The_advised_lines_for_paths_with_a_suffix_end_the_refusal(string scope)
    {
        NeedSuffixes();
        await CreateAnnAsync(Both, "/users.json");
        var refused = await AskAsync("""POST /managers.json {"title":"manager","user_id":1}""", Both, 422);
        AssertSays(refused, """ "users": {"collection": "/users.json", "item": "/users/{id}.json"}""");
        await AskAsync("DELETE /users/1.json");
        AssertTitles("", "visitor");

        Service = "suffixed";
        var metaId = await CreateAnnAsync(scope, "/users.json");
        await AskAsync($$"""POST /managers.json {"title":"manager","user_id":{{metaId}}}""", scope, 201);
        Assert.Equal($"{Two["ann"]["id"]}", $"{Two["manager"]["user_id"]}");
        AssertQuiet(await AskAsync($$"""PATCH /users/{{metaId}}.json {"title":"anna"}""", scope));
        Assert.Equal(metaId, $"{Json(await AskAsync($"GET /users/{metaId}.json", site: "Site2"))["id"]}");
        AssertTitles("anna manager", "anna manager visitor");
        await AskAsync($"DELETE /managers/{One["manager"]["id"]}.json", scope);
        await AskAsync($"DELETE /users/{One["anna"]["id"]}.json", scope);
        AssertTitles("", "visitor");
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("suffixed")]
    public async Task With_a_suffix_a_replicant_is_listed_once_and_changed_by_its_meta_id(string service)
    {
        NeedSuffixes();
        Service = service;
        var metaId = await CreateAnnAsync(Both, "/users.json");
        var listed = Json(await AskAsync("GET /users.json", Both)).AsArray();
        Assert.Equal(["ann", "visitor"], listed.Select(static user => $"{user!["title"]}"));
        AssertQuiet(await AskAsync($$"""PATCH /users/{{metaId}}.json {"title":"anna"}"""));
        AssertTitles("anna", "anna visitor");
    }

    [Fact]
    public async Task A_profile_that_lacks_the_suffix_of_its_items_still_refuses_a_replicas_number()
    {
        NeedSuffixes();
        Service = "listed";
        await CreateAnnAsync(Both, "/users.json");
        AssertSays(await AskAsync("""POST /managers.json {"title":"manager","user_id":1}""", Both, 422), "'user_id'");
    }

    [Fact]
    public async Task With_a_suffix_a_name_in_the_place_of_an_id_reaches_all_replicas()
    {
        NeedSuffixes();
        await CreateAnnAsync(Both, "/users.json");
        One.Route = static path => path == "/users/ann" ? "/users/1" : path;
        AssertQuiet(await AskAsync("""PUT /users/ann.json {"title":"anna"}"""));
        AssertTitles("anna", "anna visitor");
    }

    [Fact]
    public async Task With_a_suffix_the_id_that_a_person_gives_leads_to_the_replica()
    {
        NeedSuffixes();
        Sites["Site2"].Services[Service] = async asked =>
            await Two.AnswerAsync(asked) is var response && asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) ? null : response;
        var create = await AskAsync("""POST /users.json {"title":"ann"}""", Both, 201);
        await Sites.PassAsync(10_000);
        await Sites.SayAsync(
            "Site1", $"{ReplicationPaths.Operations}/{create.Field("Cheops-Operation")}/done", ("site", "Site2"), ("localId", "2"));

        await AskAsync("DELETE /users/1.json");
        AssertTitles("", "visitor");
    }

    [Fact]
    public async Task With_a_suffix_an_existing_resource_is_adopted()
    {
        NeedSuffixes();
        Service = "suffixed";
        One.Add("/users", "ann");
        await AskAsync("""PATCH /users/1.json {"title":"anna"}""", Both);
        AssertTitles("anna", "anna visitor");
    }

    [Fact]
    public async Task With_a_suffix_an_action_reaches_no_stranger()
    {
        NeedSuffixes();
        await CreateAnnAsync(Both, "/users.json");
        await AskAsync("""POST /users/1/badges.json {"title":"badge"}""", Both, 409);
        AssertTitles("ann", "ann visitor");
    }

    private void NeedSuffixes() => Set(tracker => tracker.Suffix = ".json");

    private async Task<string> CreateAnnAsync(string scope, string collection = "/users") =>
        $"{Json(await AskAsync($$"""POST {{collection}} {"title":"ann"}""", scope, 201))["id"]}";
}
