using System.Text;
using Cheops.Agent.Replication.Instance.Rights;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Only what a service says to take trials of is tried: it would carry out others.</summary>
public sealed class DryRunSupportTests
{
    private const string Document = """
        {"paths": {
          "/apis/apps/v1/namespaces/{namespace}/deployments": {"post": {"parameters": [{"name": "dryRun", "in": "query"}]},
            "parameters": [{"name": "pretty"}]},
          "/api/v1/namespaces/{namespace}/pods": {"post": {}, "parameters": [{"$ref": "#/parameters/dryRun-1"}]},
          "/apis/old.example/v1/things": {"post": {"parameters": [{"name": "pretty"}, {"$ref": "#/parameters/none"}]}},
          "/odd": 7},
         "parameters": {"dryRun-1": {"name": "dryRun"}}}
        """;

    [Theory]
    [InlineData("POST", "/apis/apps/v1/namespaces/a/deployments", true)]
    [InlineData("POST", "/api/v1/namespaces/a/pods/", true)]
    [InlineData("PATCH", "/api/v1/namespaces/a/pods", false)]
    [InlineData("POST", "/api/v1/namespaces//pods", false)]
    [InlineData("POST", "/api/v1/namespaces/a/pods/b", false)]
    [InlineData("POST", "/apis/old.example/v1/things", false)]
    public void Are_those_that_list_the_parameter(string method, string path, bool has) =>
        Assert.Equal(has, DryRunSupport.Parse(Encoding.UTF8.GetBytes(Document), "dryRun").Supports(method, path));

    [Theory]
    [InlineData("")]
    [InlineData("<html>")]
    [InlineData("[]")]
    [InlineData("{\"paths\": []}")]
    public void What_is_no_such_document_lists_nothing(string document) =>
        Assert.False(DryRunSupport.Parse(Encoding.UTF8.GetBytes(document), "dryRun").Supports("POST", "/api/v1/namespaces/a/pods"));
}
