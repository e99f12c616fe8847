using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Tests.Unit.Profiles;

/// <summary>The profile lines that follow from what a client has sent, and from what reads have shown.</summary>
public class ObservedServiceTests
{
    private readonly List<Observation> _requests = [];

    [Fact]
    public void A_refused_create_with_the_id_of_an_earlier_item_gets_a_reference()
    {
        See("POST", "/api/suppliers/", "{'name':'s'}", "/api/suppliers/1929220131120248", "{'id':1929220131120248,'name':'s'}");
        See("POST", "/api/products/", "{'name':'p','lines':[{'supplier':1929220131120248}]}").Status = 400;
        var kinds = Profile().Resources;
        Assert.Equal("/api/suppliers/{id}/", kinds["suppliers"].Item.Text);
        Assert.Equal([("lines[].supplier", "suppliers")], kinds["products"].References.Select(one => (one.Field.Text, one.Resource)));
    }

    [Fact]
    public void A_collection_with_a_format_suffix_gets_its_items_path_and_its_wrapped_id()
    {
        var ann = See("POST", "/users.json", "{'user':{'login':'ann'}}", "/users.json/1929220131120248", "{'user':{'id':1,'login':'ann'}}");
        (ann.MetaId, ann.LocalId) = ("1929220131120248", "1");
        See("POST", "/issues.json", "{'issue':{'assigned_to_id':1,'priority':1}}").Status = 422;
        var kinds = Profile().Resources;
        var users = kinds["users"];
        Assert.Equal(("/users.json", "/users/{id}.json", "user.id"), (users.Collection.Text, users.Item.Text, users.Id?.Text));
        Assert.Equal("/issues/{id}.json", kinds["issues"].Item.Text);
        Assert.Equal([("issue.assigned_to_id", "users")], kinds["issues"].References.Select(one => (one.Field.Text, one.Resource)));
    }

    [Fact]
    public void A_sites_own_element_makes_only_its_id_site_specific()
    {
        See("POST", "/folders", "{'id':'a'}", "/folders/a", "{'id':'a','devices':[{'deviceID':'ONE','via':''}]}").Others =
            [new(200, Json("{'id':'a','devices':[{'deviceID':'TWO','via':''}]}"))];
        Assert.Equal(["devices[].deviceID"], Profile().Resources["folders"].SiteSpecific.Select(field => field.Text));
    }

    [Theory]
    [InlineData("/notes/a?to=1", "", "1929220131120248", "1")]
    [InlineData("/notes/a", "http://app/teams/1/", "'http://app/teams/1929220131120248/'", "'http://app/teams/1/'")]
    public void A_field_that_an_untranslated_id_has_left_different_is_not_site_specific(
        string target, string sent, string here, string there)
    {
        var write = See("PUT", target, "", "/notes/a", $"{{'team':{here},'index':7}}");
        write.Others = [new(200, Json($"{{'team':{there},'index':3}}"))];
        write.FormValues.Add(sent);
        Assert.Equal(["index"], Profile().Resources["notes"].SiteSpecific.Select(field => field.Text));
        Assert.Contains(new ObservedService(_requests).Notes, note => note.Contains("'team' differs", StringComparison.Ordinal));
    }

    [Fact]
    public void What_a_failed_change_has_left_different_is_not_site_specific()
    {
        See("PUT", "/keys/a", "", "/keys/a", "{'value':'1','index':7}").Others = [new(200, Json("{'value':'1','index':3}"))];
        foreach (var sites in (string[])["Site1=applied; Site2=failed", "Site1=applied; Site2=applied"])
        {
            var change = See("PUT", "/keys/a", "", "/keys/a", "{'value':'2','index':8}");
            (change.Sites, change.Others) = (sites, [new(200, Json("{'value':'1','index':3}"))]);
        }

        Assert.Equal(["index"], Profile().Resources["keys"].SiteSpecific.Select(field => field.Text));
    }

    [Fact]
    public void Names_that_the_client_has_chosen_become_variables_and_other_paths_keep_their_conventions()
    {
        See("PUT", "/db2").IsRefused = true;
        See("PUT", "/db2/doc", "{'a':1}", "/db2/doc", "{'_id':'doc','_rev':'1-a','a':1}");
        See("PUT", "/db2/doc", "{'_rev':'1-a','a':2}", "/db2/doc", "{'_id':'doc','_rev':'2-b','a':2}");
        See("DELETE", "/db2/doc?rev=2-b", item: "/db2/doc");
        See("GET", "/db2/_all_docs").IsJoined = true;
        var profile = Profile();
        Assert.Equal(PathKind.Collection, profile.Paths.Match("/db3/_all_docs"u8).Kind);
        var documents = profile.Paths.Match("/db3/other"u8).Resource!;
        Assert.Equal(
            ("_id", "_rev", "rev"), (documents.Id!.Text, documents.Revision!.Fields.Single().Text, documents.Revision.Parameters.Single()));
        Assert.True(profile.Resources["resources"].Collection.IsConvention);
    }

    [Fact]
    public void A_users_value_is_not_taken_for_the_revision()
    {
        const string Path = "/v1/secret/data/a";
        See("PUT", Path, "{'data':{'version':1}}", Path, "{'data':{'data':{'version':1},'metadata':{'version':1}}}");
        See("PUT", Path, "{'data':{'version':7},'options':{'cas':1}}", Path, "{'data':{'data':{'version':7},'metadata':{'version':2}}}");
        var secrets = Profile().Resources["data"];
        Assert.Equal(("data.data", "data"), (secrets.View!.Field!.Text, secrets.View.Wrapper!.Text));
        Assert.Equal("data.metadata.version", secrets.Revision!.Shown!.Text);
    }

    [Fact]
    public void A_later_request_shows_the_path_of_an_item_that_the_agent_has_not_found()
    {
        var create = See("POST", "/api/v2/silences", "{'comment':'c'}", "/api/v2/silences");
        (create.HasPath, create.Response) = (false, Json("{'silenceID':'abc'}"));
        See("GET", "/api/v2/silence/abc");
        var silences = Profile().Resources["silences"];
        Assert.Equal(("/api/v2/silence/{id}", "silenceID"), (silences.Item.Text, silences.Id!.Text));

        var change = See("POST", "/api/v2/silences", "{'id':'abc','comment':'d'}", "/api/v2/silences");
        (change.HasPath, change.Response) = (false, Json("{'silenceID':'abc'}"));
        See("GET", "/api/v2/silence/abc");
        silences = Profile().Resources["silences"];
        Assert.Equal(("id", "silenceID", IdChooser.Service), (silences.Id!.Text, silences.NewId!.Text, silences.IdChosenBy));
        Assert.Equal("/api/v2/silence/{id}", silences.About!.Item.Text);
    }

    [Fact]
    public void A_path_below_an_item_that_is_found_later_is_no_kind()
    {
        var create = See("POST", "/indexes", "{'uid':'ix'}", "/indexes");
        create.HasPath = false;
        See("PATCH", "/indexes/ix/settings", "{'a':1}", "/indexes/ix/settings", "{'a':1}");
        Assert.Equal(PathKind.Action, Profile().Paths.Match("/indexes/other/settings"u8).Kind);
    }

    [Fact]
    public void What_no_read_shows_is_left_to_a_person()
    {
        var create = See("POST", "/indexes", "{'uid':'ix'}", "/indexes");
        (create.HasPath, create.Status, create.Response) = (false, 202, Json("{'taskUid':3}"));
        create.IsOnlyAccepted = true;
        var observed = new ObservedService(_requests);
        Assert.Empty(observed.Members);
        Assert.Contains(observed.Notes, note => note.StartsWith("POST /indexes: no read shows", StringComparison.Ordinal));
        Assert.Contains(observed.Notes, note => note.Contains("/PATH/{taskUid}", StringComparison.Ordinal));
    }

    [Fact]
    public void Blanks_of_a_client_are_no_users_values_and_an_id_is_no_sites_own()
    {
        var create = See("POST", "/db", "{'v':1,'w':2,'Index':0}", "/db/a", "{'_id':'a','v':1,'w':2,'Index':7}");
        create.Others = [new(200, Json("{'_id':'b','v':1,'w':3,'Index':9}"))];
        Assert.Equal(["Index"], Profile().Resources["db"].SiteSpecific.Select(static field => field.Text));
    }

    [Fact]
    public void A_PUT_of_one_resource_to_a_list_is_a_create_whose_item_the_next_run_shows()
    {
        const string Job = "{'Job':{'ID':'web'}}";
        var refused = See("PUT", "/v1/jobs", Job, read: "[]");
        refused.IsRefused = true;
        var jobs = Profile().Resources["jobs"];
        Assert.Equal(("/v1/jobs", true), (jobs.Collection.Text, jobs.IsCreatedByPut));

        _requests.Clear();
        var create = See("PUT", "/v1/jobs", Job, "/v1/jobs");
        (create.Kind, create.HasPath, create.Response) = (jobs, false, Json("{'EvalID':'e'}"));
        See("GET", "/v1/job/web");
        Assert.Equal(
            Encoding.UTF8.GetString(Json("{'item':'/v1/job/{id}','id':'Job.ID','idChosenBy':'client','write':{'field':'Job'}}")),
            new ObservedService(_requests).Members["resources"]!["jobs"]!.ToJsonString());
    }

    [Fact]
    public void An_id_that_need_not_end_the_path_is_not_named_and_a_meta_id_shows_an_item_anywhere()
    {
        const string MetaId = "7219359927469429";
        See("POST", "/api/orgs", "{'username':'shop'}", "/api/orgs/1929220131120248", "{'id':1929220131120248}").HasUnclearId = true;
        var team = See("POST", "/api/orgs/shop/teams", "{}", "/api/orgs/shop/teams");
        (team.HasPath, team.Response, team.MetaId, team.LocalId) = (false, Json("{'id':4}"), MetaId, "4");
        See("PATCH", $"/api/teams/{MetaId}").IsRefused = true;
        var profile = Profile();
        Assert.Null(profile.Resources["orgs"].Id);
        Assert.Equal("/api/teams/{id}", profile.Paths.Match("/api/orgs/other/teams"u8).Resource!.Item.Text);
    }

    [Fact]
    public void A_read_in_a_list_gets_a_line_and_a_deletion_that_keeps_its_item_a_question()
    {
        See("POST", "/v1/query", "{'Name':'q'}", "/v1/query/a", "[{'ID':'a','Name':'q'}]");
        See("DELETE", "/v1/query/a", item: "/v1/query/a", read: "[{'ID':'a','Name':'q'}]");
        Assert.Equal(Json("{'ID':'a'}"), Profile().Resources["query"].View!.Of(Json("[{'ID':'a'}]")));
        Assert.Contains(new ObservedService(_requests).Notes, note => note.Contains("after its DELETE", StringComparison.Ordinal));
    }

    [Fact]
    public void An_id_that_its_client_chooses_reaches_other_sites_although_it_is_listed_as_a_sites_own()
    {
        var kind = ProfileReaderTests.Read("""
            { "profile": "app", "services": { "app": { "resources": {
              "db": { "collection": "/db", "id": "_id", "idChosenBy": "client", "siteSpecific": ["_id", "seen"] } } } } }
            """).Services["app"].Resources["db"];
        Assert.Equal(["seen"], RequestBodies.AsChosen(kind, withPreferred: false).SiteSpecific.Select(static field => field.Text));
    }

    [Fact]
    public void An_action_that_makes_a_resource_gets_a_kind_and_a_change_that_moves_one_a_question()
    {
        See("PUT", "/v1/repos/r", "{'a':1}", "/v1/repos/r", "{'name':'r','a':1}");
        See("PATCH", "/v1/repos/r", "{'name':'s'}", "/v1/repos/r");
        Assert.Contains(new ObservedService(_requests).Notes, note => note.Contains("renamedBy", StringComparison.Ordinal));

        var repos = Profile().Resources["repos"];
        _requests.Clear();
        var label = See("POST", "/v1/repos/r/labels", "{}", "/v1/repos/r", "{'name':'r'}");
        (label.Kind, label.HasMadePart) = (repos, true);
        Assert.Equal("/v1/repos/{parent}/labels", $"{new ObservedService(_requests).Members["resources"]!["labels"]!["collection"]}");
    }

    [Fact]
    public void A_create_below_an_item_whose_result_is_in_another_collection_is_one_of_that_kind()
    {
        See("POST", "/posts", "{'a':1}", "/posts/1929220131120248", "{'id':1929220131120248,'a':1}");
        See("POST", "/comments", "{'b':1}", "/comments/2929220131120248", "{'id':2929220131120248,'b':1}");
        See("POST", "/posts/1929220131120248/comments", "{'b':2}", "/posts/1929220131120248/comments/3").MetaId = "3929220131120248";
        See("GET", "/comments/3929220131120248");
        var paths = Profile().Paths;
        Assert.Equal(PathKind.Collection, paths.Match("/posts/1/comments"u8).Kind);
        Assert.Equal(PathKind.Collection, paths.Match("/comments"u8).Kind);
        Assert.Equal("/comments/{id}", paths.Match("/posts/1/comments"u8).Resource!.Item.Text);
    }

    [Fact]
    public void A_member_that_is_named_after_its_item_is_no_wrapper()
    {
        See("PUT", "/pipelines/p8", "{'text':'d'}", "/pipelines/p8", "{'p8':{'text':'d'}}");
        Assert.Null(Profile().Resources["pipelines"].View?.Field);
    }

    [Theory]
    [InlineData("2", true)]
    [InlineData("3", false)]
    public void An_id_that_later_requests_send_in_their_bodies_gets_a_note(string sent, bool isNoted)
    {
        var create = See("POST", "/experiments/create", "{'name':'e'}", "/experiments/create");
        (create.HasPath, create.Response) = (false, Json("{'experiment_id':'2'}"));
        See("POST", "/experiments/delete", $"{{'experiment_id':'{sent}'}}");
        var notes = new ObservedService(_requests).Notes;
        Assert.Equal(isNoted, notes.Exists(note => note.Contains("'experiment_id'", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("{'@id':'a','port':1}", true)]
    [InlineData("{'@id':'a','grants':'all'}", false)]
    public void An_item_at_an_unrelated_path_belongs_to_the_create_whose_members_it_shows(string sent, bool isItsCreate)
    {
        See("POST", "/config/routes", sent, "/config/routes").HasPath = false;
        See("PATCH", "/id/a", "{'@id':'a','port':2}", "/id/a", "{'@id':'a','port':2}").IsCreate = false;
        var kind = Assert.Single(Profile().Resources.Values, kind => kind.Item.Text == "/id/{id}");
        Assert.Equal((isItsCreate ? "/config/routes" : "/id", "@id"), (kind.Collection.Text, kind.Id!.Text));
    }

    [Fact]
    public void A_write_that_is_refused_for_its_unknown_path_shows_that_path()
    {
        var create = See("POST", "/config/routes", "{'@id':'a'}", "/config/routes");
        (create.HasPath, create.MetaId) = (false, "a");
        var refused = See("PATCH", "/id/a");
        (refused.IsRefused, refused.Status) = (true, 422);
        Assert.Equal("/id/{id}", Profile().Resources["routes"].Item.Text);
    }

    [Theory]
    [InlineData("/settings", "/settings")]
    [InlineData("/sys/mounts/of/app/db", "/sys/mounts/of/*")]
    [InlineData("/tasks/7", null)]
    [InlineData("/data/app", null)]
    public void What_each_site_has_of_its_own_is_served_alone_unless_it_is_numbered_or_written(string path, string? entry)
    {
        See("PUT", "/data/app/db", "{'a':1}", "/data/app/db", "{'a':1}");
        See("GET", path).HasNamesakes = true;
        Assert.Equal(entry, ObservedSitePaths.In(_requests).SingleOrDefault());
        Assert.Equal(entry is not null, Profile().OfEverySite.Any(one => one.Has(Encoding.UTF8.GetBytes(path))));
    }

    [Fact]
    public void What_can_be_read_below_an_item_is_no_kind()
    {
        See("POST", "/indexes", "{'uid':'a'}", "/indexes/a", "{'uid':'a'}");
        See("PATCH", "/indexes/a/settings", "{'words':1}", "/indexes/a/settings", "{'words':1}");
        Assert.Equal(["indexes", "resources"], Profile().Resources.Keys.Order());
    }

    [Theory]
    [InlineData("5696c73a41cf1efb", true)]
    [InlineData("1", false)]
    public void An_items_own_id_within_an_array_and_in_another_list_is_followed_unless_it_may_be_there_by_chance(string id, bool isFollowed)
    {
        var create = See("POST", "/flow", "{'nodes':[{'x':1}]}", $"/flow/{id}", $"{{'id':'{id}','nodes':[{{'x':1,'z':'{id}'}}]}}");
        (create.MetaId, create.LocalId) = (id, id);
        See("GET", "/flows").IsJoined = true;
        var elements = ObservedCollections.ElementsIn(new(200, Json($"[{{'id':'{id}'}}]")), ListProfile.Conventions);
        var deletion = See("DELETE", $"/flow/{id}", item: $"/flow/{id}");
        if (ObservedLinks.ListedIn("/flows", elements, deletion.Earlier) is { } listed) deletion.Listed = [("/flows", listed)];

        var kinds = Profile().Resources;
        Assert.Equal(isFollowed ? [("nodes[].z", "flow")] : [], kinds["flow"].References.Select(one => (one.Field.Text, one.Resource)));
        Assert.Equal(isFollowed ? "flow" : null, kinds.GetValueOrDefault("flows")?.ListsOf);
    }

    [Theory]
    [InlineData("{'state':'DONE'}", "FAILED")]
    [InlineData("{'status':'succeeded'}", "failed")]
    [InlineData("{'status':'failed'}", null)]
    [InlineData("{'status':'queued'}", null)]
    public void A_task_is_described_once_a_read_has_shown_its_success(string shown, string? failure)
    {
        var write = See("PUT", "/v1/things/a", "{'n':1}", "/v1/things/a", "{'n':1}");
        (write.Status, write.IsOnlyAccepted, write.Response) = (202, true, Json("{'jobCount':3,'jobId':7}"));
        var place = ObservedTask.Candidates(write.Path, "", write.Response.Span).Single(one => one.Target == "/v1/jobs/7");
        write.Task = place.LinesFor(new ObservedRead(200, Json(shown)).Document!);

        var task = Profile().Resources["things"].Task;
        Assert.Equal((failure is null ? null : "/v1/jobs/{jobId}", failure), (task?.Path, task?.Failed[0]));
        Assert.Equal(failure is null ? null : Visibility.Local, Profile().Resources.GetValueOrDefault("jobs")?.Visibility);
        Assert.Equal(failure is null, new ObservedService(_requests).Notes.Exists(note => note.Contains("202", StringComparison.Ordinal)));
    }

    private static byte[] Json(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));

    private Observation See(string method, string target, string sent = "", string item = "", string? read = null)
    {
        var parts = target.Split('?', '=');
        _requests.Add(new()
        {
            Profile = BuiltInProfiles.Find("rest")!.Services["*"].Named("app"),
            Method = method,
            Path = parts[0],
            Query = parts is [_, var name, var value] ? [(name, value)] : [],
            Earlier = [.. _requests.Where(earlier => earlier.Item.Length > 0)],
            Status = 200,
            Item = item,
            HasPath = true,
            IsCreate = item.Length > 0 && !_requests.Exists(earlier => earlier.Item == item),
            Sent = Json(sent),
            Here = new(read is null ? 404 : 200, Json(read ?? "")),
        });
        return _requests[^1];
    }

    private ServiceProfile Profile() => ProfileReaderTests.Read(
        $$"""{ "profile": "app", "services": { "app": {{new ObservedService(_requests).Members.ToJsonString()}} } }""").Services["app"];
}
