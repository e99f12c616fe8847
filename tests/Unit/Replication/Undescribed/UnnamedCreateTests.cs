using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Undescribed;

/// <summary>What a create has made is found although its response names no path; or the client is told.</summary>
[InSimulatedTime]
public sealed class UnnamedCreateTests : TrackerSites
{
    private const string Prices = """POST /folders {"title":"prices"}""";

    public UnnamedCreateTests() => Set(tracker => (tracker.Created, tracker.CreatedStatus) = (_ => (null, ""), 200));

    [Theory]
    [MemberData(nameof(OperatorsAndFleet))]
    public async Task The_new_element_of_the_collection_is_the_replica(string scope)
    {
        Two.Add("/folders", "own");
        AssertQuiet(await AskAsync(Prices, scope));

        var listed = Json(await AskAsync("GET /folders", Both)).AsArray().Select(static folder => $"{folder!["title"]}");
        if (scope != Fleet) Assert.Equal(["prices", "own"], listed);
        AssertQuiet(await AskAsync("""PATCH /folders/1 {"title":"costs"}""", scope));
        AssertTitles("costs", "costs own");
        await AskAsync("DELETE /folders/1", scope);
        AssertTitles("", "own");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_sites_own_equal_resource_is_not_taken_for_the_new_one(string scope)
    {
        Set(tracker => tracker.Add("/folders", "prices"));
        Two.Add("/folders", "prices");
        AssertQuiet(await AskAsync(Prices, scope));

        await AskAsync("DELETE /folders/2");
        Assert.Equal(["/folders/1"], One.Items.Keys);
        Assert.Equal(["/folders/1", "/folders/2"], Two.Items.Keys);
    }

    [Theory]
    [InlineData(Both, "name")]
    [InlineData(Strong, "uid")]
    [InlineData(Merged, "folderID")]
    public async Task Without_a_list_the_id_of_the_request_leads_to_it(string scope, string field)
    {
        Set(tracker => (tracker.PathField, tracker.HasLists) = (field, false));
        AssertQuiet(await AskAsync($$"""POST /folders {"{{field}}":"p","title":"prices"}""", scope));
        await AskAsync("DELETE /folders/p", site: "Site2");
        AssertTitles("", "");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task Two_new_elements_that_match_cannot_be_told_apart(string scope)
    {
        One.Created = _ =>
        {
            One.Add("/folders", "prices");
            return (null, "");
        };
        AssertSays(await AskAsync(Prices, scope), "later changes may not be replicated", "\"collection\": \"/folders\"");

        // Neither of the two is copied, and no deletion is told as complete.
        var refused = await AskAsync("""PATCH /folders/1 {"title":"costs"}""", scope, 422);
        AssertSays(refused, "may be the replicant", "no copy");
        AssertQuiet(refused);
        AssertSays(await AskAsync("DELETE /folders/1"), "may be the replicant", "Site1 alone");
        AssertTitles("prices", "prices");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task Another_clients_new_element_is_not_taken(string scope)
    {
        One.Created = _ =>
        {
            One.Add("/folders", "other");
            return (null, "");
        };
        AssertQuiet(await AskAsync(Prices, scope));
        await AskAsync("DELETE /folders/2");
        AssertTitles("prices", "prices");
        await AskAsync("DELETE /folders/1");
        AssertTitles("", "");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_POST_that_adds_no_element_makes_no_replica_of_an_old_one(string scope)
    {
        Set(tracker => tracker.Add("/folders", "prices"));
        foreach (var (site, tracker) in new[] { ("Site1", One), ("Site2", Two) })
        {
            Sites[site].Services[Service] = asked => asked.FirstLine.StartsWith("POST", StringComparison.Ordinal)
                ? Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"))
                : tracker.AnswerAsync(asked);
        }

        AssertSays(await AskAsync(Prices, scope), "names no path", "\"items\": \"none\"");
        Assert.Contains("POST /folders", RequestsAt("Site2"));
        await AskAsync("DELETE /folders/1");
        AssertTitles("", "prices");
    }

    [Fact]
    public async Task A_site_that_cannot_tell_its_replica_changes_nothing_by_the_other_sites_id()
    {
        Two.Add("/folders", "own");
        Two.HasLists = false;
        AssertSays(await AskAsync(Prices, Both), "at Site2", "may not be replicated");
        await AskAsync("DELETE /folders/1", status: 422);
        AssertTitles("prices", "own prices");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_task_that_ends_late_makes_a_replica_at_the_id_that_its_response_repeats(string scope)
    {
        Set(tracker => tracker.Add("/indexes", "own"));
        var late = new List<(Tracker Tracker, JsonObject Item)>();
        Set(tracker => (tracker.PathField, tracker.CreatedStatus) = ("uid", 202));
        Set(tracker => tracker.Created = item =>
        {
            tracker.Items.Remove("/indexes/books");
            late.Add((tracker, item));
            return (new JsonObject { ["taskUid"] = 7, ["indexUid"] = "books" }, "");
        });
        await AskAsync("""POST /indexes {"uid":"books","title":"books"}""", scope, 202);
        foreach (var (tracker, item) in late)
        {
            item.Remove("id");
            tracker.Items["/indexes/books"] = item;
        }

        await AskAsync("DELETE /indexes/books");
        AssertTitles("own", "own");
    }

    [Fact]
    public async Task Only_the_first_create_lists_a_collection_whose_responses_name_paths()
    {
        Set(tracker => tracker.Created = null);
        for (var count = 0; count < 3; count++) await AskAsync(Prices, Both, 201);
        var posts = RequestsAt("Site2").Index().Where(static request => request.Item == "POST /folders").Select(static one => one.Index);
        Assert.Equal([true, false, false], posts.Select(at => at > 0 && RequestsAt("Site2")[at - 1] == "GET /folders"));
    }

    [Fact]
    public async Task An_action_gets_no_GET()
    {
        Set(tracker => (tracker.Created, tracker.PathField) = (null, "title"));
        await AskAsync("""POST /items {"title":"tea","name":"tea","stock":5}""", Both, 201);
        await AskAsync("""POST /items/tea/sell {"count":1}""", Both);
        Assert.DoesNotContain("GET /items/tea/sell", RequestsAt("Site2"));
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("described")]
    public async Task An_older_resource_is_not_taken_for_a_duplicate_that_the_service_has_renamed(string service)
    {
        Service = service;
        Set(tracker => tracker.Add("/teams", "night"));
        Set(tracker => tracker.Created = team =>
        {
            team["title"] = "night2";
            return (null, "");
        });
        AssertSays(await AskAsync("""POST /teams {"title":"night"}""", Both), "names no path");
        await AskAsync("DELETE /teams/1");
        AssertTitles("night2", "night night2");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_kind_of_a_profile_needs_no_earlier_list_where_one_element_matches(string scope)
    {
        Service = "described";
        Two.Add("/teams", "own");
        AssertQuiet(await AskAsync("""POST /teams {"title":"night"}""", scope));
        Assert.Equal("POST /teams", RequestsAt("Site1")[0]);
        await AskAsync("DELETE /teams/1");
        AssertTitles("", "own");
    }
}
