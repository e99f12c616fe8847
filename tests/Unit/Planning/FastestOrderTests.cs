using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Proto.Scopes;
using Cheops.Tests.Unit.Scopes;
using CsCheck;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Planning;

public sealed class FastestOrderTests
{
    private static readonly ImmutableArray<SiteStatus> Mesh =
    [
        Sites.Self("A", "s"), Sites.Of("B", 20, "s"), Sites.Of("fastest", 90, "s"), Sites.Of("Other", 1, "t"),
        Sites.Of("Down", 1, "s") with { State = SiteState.Down },
    ];

    private readonly FakeTimeProvider _time = new();
    private readonly Planner _planner;

    public FastestOrderTests() => _planner = new Planner("A", ["s"], EmptyReplicantIndex.Instance) { Fastest = new FastestOrders(_time) };

    private void Measure(string site, int ms, int count = 7, int status = 200)
    {
        for (var time = _planner.Fastest!.TimeOf("s", site); count-- > 0;)
        {
            var begun = time.Begin();
            _time.Advance(TimeSpan.FromMilliseconds(ms));
            time.End(begun, AttemptOutcome.Answered(status));
        }
    }

    private string Plan(string text)
    {
        Assert.True(ScopeParser.TryParse(text, out var scope, out _));
        var result = _planner.Plan(new PlanRequest { Service = "s", Scope = scope, IsRead = true }, Mesh);
        return result.Plan?.ToString() ?? result.Refusal!.Kind.ToString();
    }

    [Theory]
    [InlineData("fastest(everywhere)", "A; B; fastest; Down")]
    [InlineData("fastest(Down, fastest, B, B)", "B; fastest; Down")]
    [InlineData("fastest(fastest, B) ; here", "B; fastest; A")]
    [InlineData("here & fastest(fastest, B)", "A & (B; fastest)")]
    [InlineData("fastest", "fastest")]
    [InlineData("fastest(Other)", "NotOffered")]
    [InlineData("s: A, t: fastest(Other, Nowhere)", "UnknownSite")]
    public void Sites_that_were_not_asked_are_ordered_by_their_links(string scope, string plan) => Assert.Equal(plan, Plan(scope));

    [Fact]
    public void Old_times_are_forgotten()
    {
        Measure("A", 500);
        Assert.Equal("B; A", Plan("fastest(A, B)"));
        _time.Advance(TimeSpan.FromMinutes(11));
        Assert.Equal("A; B", Plan("fastest(A, B)"));
    }

    [Fact]
    public void The_order_changes_exactly_when_a_later_site_is_clearly_faster() => Gen.Int[1, 60].Array[3].Array[1, 8].Sample(rounds =>
    {
        var test = new FastestOrderTests();
        var before = test.Plan("fastest(A, B, fastest)").Split("; ");
        foreach (var round in rounds)
        {
            var ms = before.Zip(round).ToDictionary();
            foreach (var site in before) test.Measure(site, ms[site]);
            var after = test.Plan("fastest(A, B, fastest)").Split("; ");
            Assert.Equal(before.Order(), after.Order());
            Assert.Equal((false, IsOutOfOrder(before)), (IsOutOfOrder(after), !before.SequenceEqual(after)));
            before = after;

            bool IsOutOfOrder(string[] order) =>
                order.Where((site, at) => order[at..].Any(later => ms[later] * 1.5 < ms[site] && ms[site] - ms[later] > 5)).Any();
        }
    });

    [Fact]
    public void A_scope_for_earlier_agents_lacks_the_word_and_is_recognized_when_it_comes_back() => ScopeTrees.Scopes.Sample(scope =>
    {
        var text = scope.WithoutFastest("A").ToString();
        Assert.DoesNotContain("fastest(", text, StringComparison.Ordinal);
        Assert.True(ScopeParser.TryParse(text, out var back, out _) && back.IsSameAs(scope) && scope.IsSameAs(back));
        Assert.False(scope.IsSameAs(back.With("another", SiteLocation.Here)));
    });

    [Fact]
    public void The_explanation_has_the_order_and_its_figures()
    {
        Measure("A", 2, count: 2);
        Measure("A", 1, count: 1, status: 503);
        Measure("B", 30);
        var explained = ScopeExplanation.Explain("fastest(here, everywhere)", "s", _planner, Mesh, Sites.Now);
        Assert.Contains(
            """
            speed    B: 30ms, from 7 requests, the last 0 s ago
            speed    fastest: 90ms, estimated: no recent requests
            speed    A: 5002ms, from 3 requests, the last 0 s ago, 1 failed
            speed    Down: takes no requests
            """, explained.Text, StringComparison.Ordinal);
        using var json = JsonDocument.Parse(explained.Json);
        Assert.Equal(
            """{"site":"A","available":true,"countedMs":5002,"requests":3,"failures":1,"medianMs":2,"ageSeconds":0.21}""",
            JsonSerializer.Serialize(json.RootElement.GetProperty("speeds")[2]));
        Assert.Equal(2, json.RootElement.GetProperty("tree").GetProperty("s").GetProperty("fastest").GetArrayLength());
    }
}
