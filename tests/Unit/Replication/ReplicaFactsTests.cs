using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>The warnings that follow from a decision, without any site.</summary>
public sealed class ReplicaFactsTests
{
    private static readonly SiteStatus[] Mesh =
        [new() { Name = "A", IsSelf = true, State = SiteState.Up }, new() { Name = "B", State = SiteState.Up }];

    [Fact]
    public void The_repair_comes_first_then_the_group_then_the_sites()
    {
        var facts = FactsOf(Change(1, atMs: 0)) with { GroupWarnings = ["a conflict"], RepairWarning = "no copy" };
        Assert.Collection(
            TextsOf(facts),
            text => Assert.Equal("no copy", text),
            text => Assert.Equal("a conflict", text),
            text => Wording.AssertNames(text, "orders/1 at B", Wording.InProgress, "'cheops operations' at B"));
    }

    [Theory]
    [InlineData(true, 0, 1)]
    [InlineData(false, Bounds.FollowFreshMs, 0)]
    [InlineData(false, Bounds.FollowFreshMs + 1, 1)]
    public void A_site_that_was_not_awaited_is_named_only_for_an_old_change(bool wasAwaited, int ageMs, int warnings)
    {
        var facts = FactsOf(Change(2, atMs: ageMs), Change(1, atMs: 0)) with { WasAwaited = wasAwaited };
        Assert.Equal(warnings, TextsOf(facts).Length);
    }

    [Theory]
    [InlineData(true, "quota of alice")]
    [InlineData(false, "see 'cheops operations --all'")]
    public void A_services_text_is_shown_only_for_the_clients_own_request(bool isOwn, string text)
    {
        var refused = Change(1, atMs: 0).With("B", SiteStep.Failed, new ServiceResult(403, "", "quota of alice"));
        Assert.Equal([$"orders/1 at B: refused there (403): {text}"], TextsOf(FactsOf(refused) with { IsOwn = isOwn }));
    }

    private static ReplicaFacts FactsOf(OperationView operation, params OperationView[] earlier) =>
        new(operation, new ReplicantBacklog([.. earlier, operation], []) { Failed = [] }, Mesh);

    private static string[] TextsOf(ReplicaFacts facts) =>
        [.. ReplicaWarnings.Of(facts).Select(value => Encoding.ASCII.GetString(value).Split('"')[1])];

    // An accepted change that A has executed, and B has not.
    private static OperationView Change(long position, long atMs)
    {
        var operation = new Operation
        {
            Id = default,
            Kind = OperationKind.Update,
            Origin = "A",
            Replicant = new("shop", "/v1/orders", "1"),
            Resource = "orders",
            Method = "PUT",
            Target = "/v1/orders/1",
            AtUnixMs = atMs,
        };
        var accepted = new OperationView(operation, position, "A", ["A", "B"]) { Decision = Decision.Accepted };
        return accepted.With("A", SiteStep.Applied, new ServiceResult(200, "", ""));
    }
}
