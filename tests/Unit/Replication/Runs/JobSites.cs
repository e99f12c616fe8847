using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Runs;

/// <summary>Three sites with a cluster each, which has the namespace <c>b</c>. Replicants are at the first two.</summary>
public abstract class JobSites : CommandedSites
{
    protected const string Namespaces = "/api/v1/namespaces";
    protected const string Maps = $"{Namespaces}/a/configmaps";
    protected const string Web = $"{Maps}/web";

    private readonly Dictionary<string, FakeKubernetes> _clusters = [];

    private protected JobSites() : base(new SimulatedSites(Names))
    {
        foreach (var name in Names) _clusters[name] = Sites.StartKubernetes(name, "b");
    }

    protected FakeKubernetes First => _clusters["Site1"];

    protected FakeKubernetes Second => _clusters["Site2"];

    protected FakeKubernetes Third => _clusters["Site3"];

    protected string Scope { get; set; } = "Site1 & Site2";

    /// <summary>The header line that names the user; empty for nobody.</summary>
    protected string Credential { get; set; } = "";

    /// <summary>The writes that Site2 has executed since the last call.</summary>
    protected string TakeWritesOfSecond() => string.Join(", ", Second.TakeWrites());

    /// <summary>Each of these returns the head of the response, which must be a success.</summary>
    protected Task<string> CreateAsync(string collection, string name, string more = "", string metadata = "") =>
        SendAsync("POST", collection, $"{{'metadata':{{'name':'{name}'{metadata}}}{more}}}");

    protected Task<string> SetAsync(string path, string value, string site = "Site1") =>
        SendAsync("PATCH", path, $"{{'data':{{'of':'{value}'}}}}", site);

    protected Task<string> DeleteAsync(string path, string site = "Site1") => SendAsync("DELETE", path, "", site);

    protected async Task<JsonNode> CallAsync(string site, string path, HttpMethod method = HttpMethod.Post)
    {
        var query = ImmutableDictionary<string, string>.Empty.Add("site", "Site2");
        var answer = await Sites.WithTimeAsync(
            Sites[site].Replication!.Api.AnswerAsync(new ApiRequest(method, $"/_cheops/v1/{path}", query, true)).AsTask());
        var body = JsonNode.Parse(answer.Body.Span)!;
        Assert.True(answer.Status == 200, body.ToJsonString());
        return body;
    }

    protected void CutSecond(bool isCut)
    {
        Sites.Hears = (one, other) => !isCut || one == other || (one != "Site2" && other != "Site2");
        Sites.Groups!.CutOff("Site2", isCut);
    }

    /// <summary>Lets the sites do all that they can.</summary>
    protected Task SettleAsync() => Sites.PassAsync(8000);

    private async Task<string> SendAsync(string method, string path, string body, string site = "Site1")
    {
        var fields = (method == "PATCH" ? "Content-Type: application/merge-patch+json\r\n" : Json)
            + (Scope.Length > 0 ? $"Scope: {Scope}\r\n" : "") + Credential;
        var answer = await Sites.WithTimeAsync(Sites[site].AskAsync("kube", method, path, fields, body.Replace('\'', '"')));
        Assert.True(answer.FirstLine.StartsWith("HTTP/1.1 20", StringComparison.Ordinal), $"{method} {path}: {answer}");
        return answer.Head;
    }
}
