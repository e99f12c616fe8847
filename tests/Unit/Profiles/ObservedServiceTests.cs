using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Observed;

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
        var observed = new ObservedService(_requests);
        Assert.Empty(observed.Members);
        Assert.Contains(observed.Notes, note => note.StartsWith("POST /indexes: no read shows", StringComparison.Ordinal));
        Assert.Contains(observed.Notes, note => note.Contains("/PATH/{taskUid}", StringComparison.Ordinal));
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
