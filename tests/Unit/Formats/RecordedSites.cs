using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Reference;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Formats;

/// <summary>Three sites with Kubernetes and a shop, seen from outside: by requests, the API, links, logs and tables.</summary>
[InSimulatedTime]
public abstract class RecordedSites : IAsyncLifetime
{
    internal const string Maps = "/api/v1/namespaces/a/configmaps";
    protected const string Web = $"{Maps}/web";
    protected const string Deployments = "/apis/apps/v1/namespaces/a/deployments";
    protected const string Both = "Site1 & Site2";

    private const string Shop = """
        { "profile": "shop", "services": { "shop": { "resources": {
            "orders": { "collection": "/v1/orders" },
            "notes": { "collection": "/v1/notes", "references": { "order": { "resource": "orders", "dependency": "composition" } } },
            "products": { "collection": "/v1/products", "naturalKey": ["name"], "names": "unique" },
            "shelves": { "collection": "/v1/stores/{store}/shelves" },
            "tags": { "collection": "/v1/tags", "id": "id", "idChosenBy": "client" },
            "photos": { "collection": "/v1/photos", "id": "id", "idChosenBy": "client",
                "operations": { "upload": { "method": "PUT", "action": "/file", "idempotent": true } } } } } } }
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, PlainService> _services = [];
    private CredentialSeal _seal = null!;

    protected static ImmutableArray<string> Names { get; } = ["Site1", "Site2", "Site3"];

    private protected SimulatedSites Sites { get; } = new(ProfileReaderTests.Read(Shop), new MemoryBodyStore(), [.. Names]);

    private protected Transcript Golden { get; } = new();

    /// <summary>The services of a site. Site1 numbers from 101, Site2 from 201, Site3 from 301.</summary>
    private protected PlainService At(string site) => _services[site];

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names)
        {
            _services[name] = new PlainService(name, (100 * _services.Count) + 101);
            Sites[name].Services["kube"] = Sites[name].Services["shop"] = At(name).RespondAsync;
        }

        await BeforeStartAsync();
        await Sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
        foreach (var name in Names) Assert.Empty(Sites[name].Errors);
    }

    protected virtual Task BeforeStartAsync() => Task.CompletedTask;

    protected static string Map(string name, string value = "one") =>
        $$$"""{"metadata":{"name":"{{{name}}}"},"data":{"of":"{{{value}}}"}}""";

    protected static string Deployment(int replicas) => $$$"""{"metadata":{"name":"web"},"spec":{"replicas":{{{replicas}}}}}""";

    /// <summary>The path of a command about a replicant.</summary>
    protected static string Command(string path, string command) => $"POST replicants/{Uri.EscapeDataString(path)}/{command}";

    /// <summary>Sends a client's request, such as <c>POST /v1/orders</c>, and lets the other sites follow.</summary>
    private protected async Task<Asked> SendAsync(string site, string request, string body = "", string scope = "", string headers = "")
    {
        var (method, target) = (request.Split(' ')[0], request.Split(' ')[1]);
        var isShop = target.StartsWith("/v1/", StringComparison.Ordinal);
        headers += isShop ? "X-Auth-Token: secret\r\n" : "Authorization: Bearer person\r\n";
        if (body.Length > 0) headers += $"Content-Type: application/{(method == "PATCH" ? "merge-patch+json" : "json")}\r\n";
        if (scope.Length > 0) headers += $"Scope: {scope}\r\n";
        var response = await Sites.WithTimeAsync(Sites[site].AskAsync(isShop ? "shop" : "kube", method, target, headers, body));
        await Sites.PassAsync(500);
        return response;
    }

    /// <summary>Creates a resource at Site1.</summary>
    /// <returns>Its path, and the id of the operation.</returns>
    private protected async Task<(string Path, string Operation)> CreateAsync(string collection, string body, string scope = Both)
    {
        var response = await SendAsync("Site1", $"POST {collection}", body, scope);
        Assert.True(response.FirstLine.Contains(" 201 ", StringComparison.Ordinal), response.ToString());
        var created = JsonNode.Parse(response.Content)!;
        return ($"{collection}/{created["metadata"]?["name"] ?? created["id"]}", response.Field("Cheops-Operation") ?? "");
    }

    /// <summary>Sends a request to the API, such as <c>GET groups</c>, and lets the other sites follow.</summary>
    private protected async Task<ApiAnswer> ApiAsync(string site, string request, bool mayChange = true)
    {
        var section = Sites[site].Replication!.Api;
        var api = new AgentApi(new FixedStatus(site, Sites[site].Sites), Sites.Time, TimeSpan.FromSeconds(3), section);
        var method = Enum.Parse<HttpMethod>(request.Split(' ')[0], ignoreCase: true);
        var target = Wire.Raw($"/_cheops/v1/{request.Split(' ')[1]}");
        var response = await Sites.WithTimeAsync(api.AnswerAsync(method, target, mayChange).AsTask());
        await Sites.PassAsync(500);
        return ApiConformance.Checked(method, Encoding.UTF8.GetString(target), response);
    }

    /// <summary>Adds the API's response to the transcript.</summary>
    private protected async Task<JsonNode> RecordApiAsync(string title, string request, string site = "Site1", bool mayChange = true)
    {
        var response = await ApiAsync(site, request, mayChange);
        Golden.Add(title, $"> {site}: {request}", Shown(response));
        return JsonNode.Parse(response.Body.Span)!;
    }

    /// <summary>A response of the API, without its line breaks.</summary>
    internal static string Shown(ApiAnswer response) => $"< {response.Status} {response.MediaType}\n< "
        + string.Join(' ', Encoding.UTF8.GetString(response.Body.Span).Split('\n', StringSplitOptions.TrimEntries));

    /// <summary>Adds the response to a client's request to the transcript.</summary>
    private protected async Task<Asked> RecordAsync(string title, string site, string request, string body = "", string scope = "")
    {
        var response = await SendAsync(site, request, body, scope);
        var sent = $"> {site}: {request} {body}".TrimEnd() + (scope.Length > 0 ? $" with the scope {scope}" : "");
        Golden.Add(title, sent, LinkTap.Show("< ", response));
        return response;
    }

    private protected LinkTap Tap(params string[] services)
    {
        var tap = new LinkTap(services);
        foreach (var name in Names) Sites[name].Between = (to, opening, channel) => tap.Between(name, to, opening, channel);
        return tap;
    }

    protected void CutOff(string site, bool isCut = true)
    {
        if (isCut) Sites.Down.Add(site);
        else Sites.Down.Remove(site);
        Sites.Groups!.CutOff(site, isCut);
    }

    internal sealed record FixedStatus(string Site, ImmutableArray<SiteStatus> Sites) : IAgentStatus
    {
        public Readiness Readiness => new(true, ["shop"], false);

        public Action<MetricsWriter> Metrics { get; init; } = static _ => { };

        public ScopeExplanation Explain(string scope, string service) => throw new NotSupportedException();

        public void WriteMetrics(MetricsWriter metrics) => Metrics(metrics);
    }
}
