using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Reconciliation;

namespace Cheops.Tests.Unit.Replication.Checking;

public sealed class ReplicaStatusTests
{
    // The states of Site1, at which the comparison runs, and of Site2 and Site3.
    [Theory]
    [InlineData("Same Differs Same", "", false, "Same Differs Same")]
    [InlineData("Same Differs Differs", "Site1", true, "Differs Same Same")]
    [InlineData("Same Same Same", "Site2", true, "Same Differs Same")]
    [InlineData("Same Differs Differs", "Site2", true, "Same Differs Differs")]
    [InlineData("Same Behind Missing", "Site1", true, "Differs Behind Missing")]
    [InlineData("Same Unknown Same", "Site2", true, "Same Differs Same")]
    [InlineData("Same Differs Differs", "Site1", false, "Same Differs Differs")]
    [InlineData("- - -", "Site2", false, "- Differs -")]
    public void A_finding_names_the_wrong_sites_and_a_comparison_adds_the_rest(string compared, string named, bool hasCulprit, string shown)
    {
        var finding = named.Length == 0 ? null : new Finding([], [named], "price", hasCulprit);
        var states = compared.Split(' ').Select((state, at) => ReplicaStatus.Of(
            $"Site{at + 1}", state == "-" ? null : new($"Site{at + 1}", Enum.Parse<ReplicaState>(state)), finding, "Site1"));
        Assert.Equal(shown, string.Join(' ', states.Select(static one => one?.State.ToString() ?? "-")));
    }
}
