using System.Collections.Immutable;
using Cheops.Agent.Hosting;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Planning;

/// <summary>A server's ports are made in neutron, and are of use at their own site only.</summary>
public class CompanionsTests
{
    private static readonly string[] Services = ["nova", "neutron", "placement", "glance"];
    private static readonly Planner Planner = new("Site1", Services, EmptyReplicantIndex.Instance);
    private static readonly ImmutableArray<SiteStatus> Mesh =
        [Sites.Self("Site1", Services), Sites.Of("Site2", 3, Services), Sites.Of("Site3", 9, Services)];
    private static readonly ServiceProfile Nova = BuiltInProfiles.Find("openstack")!.Services["nova"];

    [Theory]
    [InlineData("nova: Site1, neutron: Site2", null, null)]
    [InlineData("neutron: Site2", null, null)]
    [InlineData("nova: Site2, *: Site1", null, null)]
    [InlineData("nova: Site1, placement: Site2", null, null)]
    [InlineData("nova: Site1 ; Site3, neutron: Site2", null, null)]
    [InlineData("nova: Site1, neutron: Site2 & Site3", null, null)]
    [InlineData("nova: Site2", "Site2", "nova: Site2")]
    [InlineData("Site2", "Site2", "Site2")]
    [InlineData("glance: Site2, nova: Site1", "Site1", "glance: Site2, nova: Site1")]
    [InlineData("nova: Site2, neutron: Site2", "Site2", "nova: Site2, neutron: Site2")]
    // each site's nova has its own neutron
    [InlineData("nova: Site1 & Site2, neutron: Site1", "Site1 & Site2", "nova: Site1 & Site2, neutron: Site1")]
    // an alternative that cannot work is left out
    [InlineData("nova: Site1 ; Site2, neutron: Site2", "Site2", "nova: Site1; Site2, neutron: Site2")]
    [InlineData("nova: Site2, neutron: Site1 & Site2", "Site2", "nova: Site2, neutron: Site2")] // of several sites, the server's is meant
    public void A_server_is_made_where_its_ports_are(string text, string? expected, string? carriedOutIn)
    {
        Assert.True(ScopeParser.TryParse(text, out var scope, out _));
        var plan = Planner.Plan(new PlanRequest { Service = "nova", Scope = scope }, Mesh).Plan!;
        var made = OperationRules.MadeBy(Nova.Paths.Match("/v2.1/servers"u8), "POST"u8);
        var fitted = new Companions(Planner).Fit("nova", made, plan, scope, Mesh);
        Assert.Equal(expected, fitted.Plan?.ToString());
        if (expected is not null) Assert.Equal(carriedOutIn, fitted.Scope.ToString());
        else Assert.Contains("work only at their own site. Name the same site for both", fitted.Refusal!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_requests_that_make_ports_are_held_to_it()
    {
        Assert.Equal(["ports"], Made("/v2.1/servers/7/os-interface", "POST"));
        Assert.Equal(["ports", "allocations"], Made("/compute/v2.1/af3/servers", "POST"));
        Assert.Empty(Made("/v2.1/servers/7/action", "POST"));
        Assert.Empty(Made("/v2.1/servers/7", "DELETE")); // what was made so before can be deleted so
        Assert.Empty(Made("/v2.1/servers/7/os-interface/9", "DELETE"));
        Assert.Empty(Made("/v2.1/servers", "GET"));

        static IEnumerable<string> Made(string path, string method) =>
            OperationRules.MadeBy(Nova.Paths.Match(System.Text.Encoding.ASCII.GetBytes(path)), System.Text.Encoding.ASCII.GetBytes(method))
                .Select(made => made.Resource);
    }

    [Fact]
    public void Explaining_a_scope_tells_it()
    {
        var explained = ScopeExplanation.Explain("{nova: Site1, neutron: Site2}", "nova", Planner, Mesh, Sites.Now, profile: Nova);
        Assert.Contains(
            "note     new servers are refused: the scope has nova at Site1 and neutron at Site2", explained.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("refused", ScopeExplanation.Explain("{glance: Site2}", "nova", Planner, Mesh, Sites.Now, profile: Nova).Text,
            StringComparison.Ordinal);
    }
}
