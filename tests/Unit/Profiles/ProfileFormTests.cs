using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Inference;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Translation.Json;

namespace Cheops.Tests.Unit.Profiles;

/// <summary>Ids with slashes, the forms of reads and writes, and what a profile leaves out of an OpenAPI document.</summary>
public class ProfileFormTests
{
    private static readonly ServiceProfile Vault = BuiltInProfiles.Find("vault")!.Services["vault"];

    [Theory]
    [InlineData("/v1/secret/data/a", PathKind.Item, "secrets", "a")]
    [InlineData("/v1/secret/data/a/data/metadata/b", PathKind.Item, "secrets", "a/data/metadata/b")]
    [InlineData("/v1/team/kv/data/a/b/", PathKind.Item, "secrets", "a/b")]
    [InlineData("/v1/secret/data", PathKind.Collection, "secrets", "")]
    [InlineData("/v1/secret/metadata/a/data/b", PathKind.Collection, "metadata", "")]
    [InlineData("/v1/secret/metadata/", PathKind.Collection, "names", "")]
    [InlineData("/v1/sys/policies/acl/data/x", PathKind.Item, "policies", "data/x")]
    [InlineData("/v1/transit/encrypt/key", PathKind.None, null, "")]
    public void An_id_with_slashes_takes_the_rest_of_the_path(string path, PathKind kind, string? resource, string id)
    {
        var match = Vault.Paths.Match(Encoding.ASCII.GetBytes(path));
        Assert.Equal((kind, resource, id), (match.Kind, match.Resource?.Name, Encoding.ASCII.GetString(match.Id)));
    }

    [Theory]
    [InlineData("vault", "secrets", """{"request_id":"1","data":{"data":{"id":7},"metadata":{}}}""", """{"data":{"id":7}}""")]
    [InlineData("vault", "secrets", """{"data":{"data":null}}""", """{"data":null}""")]
    [InlineData("vault", "secrets", """{"data":{"id":7}}""", null)]
    [InlineData("vault", "secrets", """{"data":{"data":{"a":"\ud800"}}}""", null)]
    [InlineData("vault", "policies", """{"data":{"policy":"p"}}""", """{"policy":"p"}""")]
    [InlineData("consul", "keys", """[{"Value":"aGk="}]""", "hi")]
    [InlineData("consul", "keys", """[{"Value":null}]""", "")]
    [InlineData("consul", "keys", """[{"Value":"aGk="},{"Value":"aGk="}]""", null)]
    [InlineData("consul", "keys", """[{"Value":"no!"}]""", null)]
    public void A_read_becomes_the_body_that_writes_it(string service, string kind, string read, string? written)
    {
        var body = BuiltInProfiles.Find(service)!.Services[service].Resources[kind].View!.Of(Encoding.UTF8.GetBytes(read));
        Assert.Equal(written, body is null ? null : Encoding.UTF8.GetString(body));
    }

    [Theory]
    [InlineData("""{"collection":"/a/{name+}"}""", "needs 'about'")]
    [InlineData("""{"collection":"/a","item":"/a/{id+}"}""", "idChosenBy")]
    [InlineData("""{"collection":"/a","item":"/a/{id+}","idChosenBy":"client","actions":{"/x":"never"}}""", "no 'actions'")]
    [InlineData("""{"collection":"/a","read":{"encoding":"base64"}}""", "'field'")]
    [InlineData("""{"collection":"/a","write":{"parameters":{"p":"P"}}}""", "go with")]
    [InlineData("""{"collection":"/a","write":"never"}""", "asRead, none")]
    [InlineData("""{"collection":"/a","listsIf":"recurse"}""", "a parameter")]
    [InlineData("""{"collection":"/a","task":{"read":"/tasks","status":"s","succeeded":"a","failed":"b"}}""", "one field")]
    [InlineData("""{"collection":"/a","task":{"status":"s"}}""", "'succeeded'")]
    [InlineData("""{"collection":"/a","orders":{"list":"l","verb":"v","set":"s","remove":"r"}}""", "'key' is missing")]
    public void A_form_that_cannot_work_is_a_mistake(string kind, string message)
    {
        var json = $$"""{"profile":"p","services":{"s":{"resources":{"k":{{kind}} } } } }""";
        Assert.False(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(json), out _, out var mistakes));
        Assert.Contains(mistakes, mistake => mistake.Message.Contains(message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("/tasks/{task.id}", 200, "", """{"task":{"id":"a/b"}}""", "/tasks/a%2Fb")]
    [InlineData("{task}", 202, "", """{"task":"http://elsewhere.invalid/tasks/1?x=1"}""", "/tasks/1?x=1")]
    [InlineData("{task}", 202, "", """{"task":"/a b"}""", null)]
    [InlineData("/tasks/{task}", 200, "", "{}", null)]
    [InlineData("", 202, "/tasks/2", "", "/tasks/2")]
    [InlineData("", 201, "/items/2", "", null)]
    public void A_task_is_read_at_its_own_service(string template, int status, string location, string body, string? target) =>
        Assert.Equal(
        target, new TaskProfile(template, FieldPath.Parse("s")!, [], [], null).TargetIn(status, location, Encoding.UTF8.GetBytes(body)));

    [Fact]
    public void The_paths_that_a_profile_leaves_out_are_found_below_its_prefix()
    {
        var document = """
            {"openapi":"3.0.0","paths":{"/secret/data/{path}":{"post":{}},"/secret/destroy/{path}":{"post":{}},"/sys/health":{"get":{}},
             "/transit/keys/{name}":{"get":{},"delete":{}},"/sys/host-info":{"get":{}}}}
            """;
        var coverage = ProfileCoverage.Of([Vault], Encoding.UTF8.GetBytes(document));
        Assert.Equal((5, "/v1"), (coverage.Count, coverage.Prefix));
        Assert.Equal(["GET,DELETE /v1/transit/keys/{name}"], coverage.Changing.ToArray());
        Assert.Equal(["/v1/sys/host-info"], coverage.Reading.ToArray());
    }

    [Fact]
    public void Observed_lines_are_added_to_a_file_unless_that_would_lose_its_comments()
    {
        const string Lines = """{"profile":"s","services":{"s":{"resources":{"k":{"id":"name"}}}}}""";
        var merged = ProfileLines.AddTo(
            """{"profile":"mine","services":{"s":{"resources":{"k":{"collection":"/k"}}}}}"""u8.ToArray(), Lines);
        var profile = ProfileReaderTests.Read(merged!);
        var kind = profile.Services["s"].Resources["k"];
        Assert.Equal(("mine", "/k", "name"), (profile.Name, kind.Collection.Text, kind.Id!.Text));
        Assert.Null(ProfileLines.AddTo("""{"profile":"mine" /* why */}"""u8.ToArray(), Lines));
    }
}
