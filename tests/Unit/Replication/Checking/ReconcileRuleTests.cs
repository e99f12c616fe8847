using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>The reconciler's decisions, as tables.</summary>
public sealed class ReconcileRuleTests
{
    private const int Later = ReconcileRules.SuspicionMs;

    [Theory]
    [InlineData("", null)]
    [InlineData("metered", null)]
    [InlineData("unsure", null)]
    [InlineData("suspect", Later)]
    [InlineData("suspect metered", Later)]
    [InlineData("suspect unsure", Later)]
    [InlineData("suspect unsure metered", null)]
    [InlineData("baseless", Later)]
    [InlineData("baseless metered", null)]
    [InlineData("finding", 0)]
    [InlineData("finding metered", null)]
    [InlineData("finding suspect", Later)]
    [InlineData("finding suspect metered", Later)]
    [InlineData("finding named suspect", 0)]
    [InlineData("finding named suspect metered", null)]
    [InlineData("finding named", 0)]
    [InlineData("finding named metered", 0)]
    [InlineData("finding named unsure metered", null)]
    public void An_observation_leads_to_a_comparison(string facts, int? pauseMs) => Assert.Equal(
        pauseMs,
        ReconcileRules.PauseBeforeComparison(new()
        {
            IsSuspect = facts.Contains("suspect", StringComparison.Ordinal),
            IsUnsure = facts.Contains("unsure", StringComparison.Ordinal),
            HasFinding = facts.Contains("finding", StringComparison.Ordinal),
            IsNamed = facts.Contains("named", StringComparison.Ordinal),
            NeedsComparison = facts.Contains("baseless", StringComparison.Ordinal),
            SavesTraffic = facts.Contains("metered", StringComparison.Ordinal),
        }));

    [Theory]
    [InlineData("Site2", true, "Site1", "Repair", 30_000, true)]
    [InlineData("Site2", true, "Site1", "Repair", 29_999, false)]
    [InlineData("Site2", true, "Site1", "Report", 30_000, false)]
    [InlineData("Site2", true, "", "Repair", 30_000, false)]
    [InlineData("Site2", false, "Site1", "Repair", 30_000, false)]
    [InlineData("Site3", true, "Site1", "Repair", 30_000, false)]
    public void A_finding_leads_to_a_repair_at_Site2(string differing, bool hasCulprit, string right, string mode, int ageMs, bool isDue)
    {
        var finding = new Finding([], [differing], "price", hasCulprit) { Other = right };
        Assert.Equal(isDue, ReconcileRules.IsRepairDue(finding, "Site2", Enum.Parse<DriftMode>(mode), ageMs));
    }
}
