using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;

namespace Cheops.Tests.Unit.Planning;

public class ScopeExplanationTests
{
    private static readonly Planner Planner = new("Site1", ["glance", "nova"], EmptyReplicantIndex.Instance);

    private static readonly ImmutableArray<SiteStatus> Mesh =
        [Sites.Self("Site1", "glance", "nova"), Sites.Of("Site2", 3.25, "glance"), Sites.Of("Site3", 40, "glance").Reporting(("Site2", 5))];

    [Theory]
    [InlineData("Site1 && Site3", null)]
    [InlineData("Site1 &~ (Site2 ; Site3)", null)]
    [InlineData("(Site1 & Site2) ; (Site2 && Site3)", null)]
    [InlineData("Site1 % (Site2 &~ Site3)", "mixes '&~' and '%'")]
    [InlineData("Site1 && everywhere", "mixes '&&' and '%'")]
    [InlineData("Site1 ; (Site1 & Site2 && Site3)", "mixes '&&' and '&'")]
    [InlineData("Site1 &~ Site2 && Site3", "mixes '&&' and '&~'")]
    public void Says_which_operators_do_not_go_together(string scope, string? refusal)
    {
        var explanation = ScopeExplanation.Explain(scope, "glance", Planner, Mesh, Sites.Now);
        Assert.Equal(refusal is null, explanation.IsPlanned);
        Assert.Contains(refusal ?? "replicate", explanation.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Site2", "Site2 is down (nothing heard for 3 s)")]
    [InlineData("Site2 ; Site3", null)]
    [InlineData("Site2 ; Site4", "Site2 is down (nothing heard for 3 s); glance at Site4 does not respond (refused)")]
    [InlineData("Site1 & Site2", null)] // with a witness
    [InlineData("Site1 & Site2 & Site3", null)]
    [InlineData("Site1 & Site2 & Site5", "changes have no quorum: Site2 is down (nothing heard for 3 s); Site5 is not known to be up")]
    [InlineData("Site3 & Site4", null)] // what its service has missed follows
    public void Says_when_the_plan_cannot_work_now(string scope, string? expected)
    {
        ImmutableArray<SiteStatus> sites =
        [
            Mesh[0], Mesh[1] with { State = SiteState.Down, Reason = "nothing heard for 3 s" }, Mesh[2],
            Sites.Of("Site4", 9, "glance") with { Troubles = ImmutableDictionary<string, string>.Empty.Add("glance", "refused") },
            Sites.Of("Site5", null) with { State = SiteState.Unknown },
        ];
        using var json = JsonDocument.Parse(ScopeExplanation.Explain(scope, "glance", Planner, sites, Sites.Now).Json);
        Assert.Equal(expected, json.RootElement.TryGetProperty("obstacle", out var obstacle) ? obstacle.GetString() : null);
        Assert.DoesNotContain("cannot work", ScopeExplanation.Explain(scope, "glance", Planner, sites, Sites.Now, isLive: false).Text,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Draws_tree_plan_and_latencies()
    {
        var explanation = ScopeExplanation.Explain("{glance: around(here,10ms) & Site3, nova: Site1}", "glance", Planner, Mesh, Sites.Now);
        Assert.True(explanation.IsPlanned);
        Assert.Equal(
            """
            scope    glance: around(here, 10ms) & Site3, nova: Site1
            request  to glance at Site1
            tree
              glance
              └─ & replicate
                 ├─ around(here, 10ms)
                 └─ Site3
              nova
              └─ Site1
            plan
              └─ replicate &
                 ├─ first of
                 │  ├─ Site1 (here)
                 │  └─ Site2
                 └─ Site3
            latency  Site1 - Site2: 3.25ms, measured 2.0 s ago
            latency  Site1 - Site3: 40ms, measured 2.0 s ago

            """.ReplaceLineEndings("\n"),
            explanation.Text);
        using var json = JsonDocument.Parse(explanation.Json);
        var root = json.RootElement;
        Assert.Equal("Site1", root.GetProperty("plan").GetProperty("all")[0].GetProperty("first")[0].GetProperty("site").GetString());
        Assert.Equal(10, root.GetProperty("tree").GetProperty("glance").GetProperty("all")[0].GetProperty("withinMs").GetDouble());
        Assert.Equal(3.25, root.GetProperty("latencies")[0].GetProperty("roundTripMs").GetDouble());
        Assert.Equal(2, root.GetProperty("latencies")[0].GetProperty("ageSeconds").GetDouble());
    }

    [Fact]
    public void Tells_latencies_that_another_site_measured()
    {
        var explanation = ScopeExplanation.Explain("around(Site3, 5ms)", "glance", Planner, Mesh, Sites.Now);
        Assert.Contains("latency  Site3 - Site2: 5ms, measured 1.0 s ago\n", explanation.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Points_at_a_mistake()
    {
        var explanation = ScopeExplanation.Explain("Site1 Site2", "glance", Planner, Mesh, Sites.Now);
        Assert.False(explanation.IsPlanned);
        Assert.Equal(
            "scope, column 7: found 'Site2', expected ';', '&', '&&', '&~', '+' or the end\n  Site1 Site2\n        ^\n", explanation.Text);
        using var json = JsonDocument.Parse(explanation.Json);
        Assert.Equal(7, json.RootElement.GetProperty("column").GetInt32());
    }

    [Fact]
    public void Says_why_it_is_refused()
    {
        var explanation = ScopeExplanation.Explain("Site9", "glance", Planner, Mesh, Sites.Now);
        Assert.False(explanation.IsPlanned);
        Assert.Contains("refused  422 no site 'Site9' is known", explanation.Text, StringComparison.Ordinal);
        using var json = JsonDocument.Parse(explanation.Json);
        Assert.Equal(422, json.RootElement.GetProperty("refusal").GetProperty("status").GetInt32());
    }

    [Fact]
    public void The_deepest_scope_can_be_explained()
    {
        var text = "a";
        for (var i = 0; i < 31; i++)
            text = $"({text} & b % c ; d)";
        var mesh = Mesh.AddRange("abcd".Select(c => Sites.Of(c.ToString(), 1, "glance")));
        Assert.True(ScopeExplanation.Explain(text, "glance", Planner, mesh, Sites.Now).IsPlanned);
    }
}
