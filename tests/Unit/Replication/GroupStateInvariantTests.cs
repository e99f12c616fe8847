using System.Collections.Immutable;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Tests.Simulation;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What must never happen to a group's state is noticed when it does.</summary>
public sealed class GroupStateInvariantTests
{
    private static readonly ImmutableArray<string> Sites = ["Site1", "Site2"];

    private static readonly Operation Made = new()
    {
        Id = new OperationId(1),
        Kind = OperationKind.Create,
        RetrySafety = RetrySafety.VerifyByLookup,
        Origin = "Site1",
        Replicant = new ReplicantKey("shop", "/items", "a"),
        Resource = "items",
        Method = "POST",
        Target = "/items",
    };

    private static string Broken(Action act)
    {
        var told = new List<string>();
        BrokenInvariants.Told(broken => told.Add(broken.Message), () => Assert.Throws<InvariantException>(act));
        return Assert.Single(told);
    }

    [Fact]
    public void An_entry_that_is_given_twice()
    {
        var state = new GroupState("Site1", Sites);
        state.Apply(5, new ProposedEntry(Made), []);
        Assert.Contains("given after entry 5", Broken(() => state.Apply(5, new ProposedEntry(Made with { Id = new OperationId(2) }), [])),
            StringComparison.Ordinal);
    }

    [Fact]
    public void An_operation_that_is_decided_twice()
    {
        var operation = new OperationState(Made, 1, "Site1", Sites) { Decision = Decision.Accepted };
        Assert.Contains(
            "a second time: Accepted, then Refused", Broken(() => operation.Decision = Decision.Refused), StringComparison.Ordinal);
    }

    [Fact]
    public void A_replica_whose_step_goes_back()
    {
        var operation = new OperationState(Made, 1, "Site1", Sites);
        operation.Set("Site2", SiteStep.Applied, null);
        Assert.Contains("is applied at Site2, and goes back to pending", Broken(() => operation.Set("Site2", SiteStep.Pending, null)),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_site_that_passes_over_an_operation()
    {
        var state = new GroupState("Site1", Sites);
        var later = Made with { Id = new OperationId(2), Kind = OperationKind.Update, Origin = "Site2" };
        state.Apply(1, new ProposedEntry(Made), []);
        state.Apply(2, new ProposedEntry(later), []);
        var outcome = new OutcomeEntry(later.Id, "Site2", Decision.Accepted, "", new ServiceResult(200, "", ""));
        Assert.Contains("was carried out at Site2 before 00000000000000000000000000000001", Broken(() => state.Apply(3, outcome, [])),
            StringComparison.Ordinal);
    }
}
