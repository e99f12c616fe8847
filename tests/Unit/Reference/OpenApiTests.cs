using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Dashboard;
using Cheops.Agent.Support;
using Cheops.Tests.Unit.Architecture;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Reference;

/// <summary>
/// Generates <c>docs/reference/openapi.json</c>, and holds it to a whole agent. The tests in Formats hold it to the responses of sites
/// that replicate, through <see cref="ApiConformance"/>.
/// </summary>
public sealed class OpenApiTests
{
    // No invitation lasts 0 seconds, so the agent never opens a port for one.
    private const string Query = "?all=1&look=0&seconds=0";

    private static IEnumerable<string> Routers =>
        AgentSource.Files.Values.Where(text => Regex.IsMatch(text, @": IApiSection\b|class AgentApi\b"));

    [Fact]
    public void The_document_is_current() => GeneratedFile.AssertCurrent("openapi.json", OpenApiDocument.Text);

    [Fact]
    public async Task Each_route_of_the_document_is_served()
    {
        await using var agent = new LoneAgent();
        await agent.OpenReplicationAsync();
        var started = JsonNode.Parse((await AskAsync(agent, HttpMethod.Post, ApiRoutes.V1 + "joined?async=1")).Body.Span)!;
        Assert.NotNull(DashboardFile.Find("/"));
        foreach (var route in ApiRoutes.All.Where(route => route.Path != "/"))
        {
            var path = route.Path == LongCommands.Path + "/{id}"
                ? (string)started["progress"]!
                : Regex.Replace(route.Path, @"\{\w+\}", "x");
            Assert.Same(route, ApiRoutes.Find(route.Method, path));
            var response = await AskAsync(agent, Enum.Parse<HttpMethod>(route.Method, ignoreCase: true), path + Query);
            Assert.True(ApiConformance.IsServed(response), $"the agent lacks {route.Method} {path}");
        }
    }

    // Routes are list patterns in the code, so every word of such a pattern is tried at every position.
    [Fact]
    public async Task Each_route_that_is_served_is_in_the_document()
    {
        await using var agent = new LoneAgent();
        await agent.OpenReplicationAsync();
        var words = AgentSource.Find(@"(?<=\[[^\]]*)""([a-z][a-z-]*)""", Routers).Append("x").ToHashSet();
        Assert.Superset(new HashSet<string> { "mend", "proceed", "dismiss", "end" }, words);
        var roots = agent.Sections.SelectMany(section => section.Paths).Union(AgentSource.Find(@"Path = ""(/[^""]+)""", Routers)).ToList();
        Assert.All(roots, root => Assert.Contains(ApiRoutes.All, route => route.Path.StartsWith(root, StringComparison.Ordinal)));
        var tails = words.SelectMany(word => new[] { $"/{word}", $"/{word}/x", $"/x/{word}", $"/x/{word}/x", $"/x/x/{word}" }).Append("");
        foreach (var path in roots.SelectMany(_ => tails, (root, tail) => root + tail))
        {
            await AskAsync(agent, HttpMethod.Get, path + Query);
            await AskAsync(agent, HttpMethod.Post, path + Query);
        }
    }

    [Fact]
    public void The_parameters_are_those_that_the_agent_reads()
    {
        var readers = AgentSource.Files.Values.Where(text => text.Contains("ApiRequest", StringComparison.Ordinal));
        Assert.Equal(
            AgentSource.Find(@"(?:\.Parameter|\.Flag|(?:[qQ]uery|values)\.(?:GetValueOrDefault|TryGetValue))\(""(\w+)""", readers),
            ApiRoutes.All.SelectMany(route => route.Query).Select(one => one.Name).Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Each_body_of_the_agent_has_a_schema()
    {
        Type[] ofCommands = [typeof(ErrorResponse), typeof(UnknownSiteResponse)];
        var schemas = JsonNode.Parse(OpenApiDocument.Text)!["components"]!["schemas"]!.AsObject();
        var bodies = Product.AgentTypes.Where(type => type.IsSubclassOf(typeof(ApiBody))).Except(ofCommands)
            .Where(type => !type.Name.EndsWith("Output", StringComparison.Ordinal));
        Assert.All(bodies, type => Assert.True(schemas.ContainsKey(type.Name), type.Name));
    }

    [Theory]
    [InlineData("""{ "leader": "Site1", "more": 1 }""")]
    [InlineData("""{ "leader": 1 }""")]
    [InlineData("{}")]
    public void A_response_that_differs_from_its_schema_is_noticed(string body) => Assert.Throws<Xunit.Sdk.TrueException>(() =>
        ApiConformance.Checked(
            HttpMethod.Post, ApiRoutes.V1 + "groups/x/lead/x", new(200, "application/json", Encoding.UTF8.GetBytes(body))));

    private static async Task<ApiAnswer> AskAsync(LoneAgent agent, HttpMethod method, string target)
    {
        var answering = agent.Api.AnswerAsync(method, Encoding.ASCII.GetBytes(target), mayChange: true).AsTask();

        // The take of a fleet waits ten heartbeats for a neighbour.
        while (target.Contains("/take", StringComparison.Ordinal)
            && !await answering.EndsWithinAsync(TimeSpan.FromMilliseconds(1), TimeProvider.System))
        {
            agent.Time.Advance(TimeSpan.FromMilliseconds(Proto.Bounds.HeartbeatMs));
        }

        return ApiConformance.Checked(method, target, await answering.WaitAsync(TimeSpan.FromMinutes(3)));
    }
}
