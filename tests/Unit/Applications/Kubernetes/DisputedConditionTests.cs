using System.Text.Json.Nodes;
using Cheops.Agent.Applications.Kubernetes;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

/// <summary>
/// A client may wait for a condition to end as it does for one to hold. A site's condition is written <c>STATUS/REASON</c>, with
/// <c>-</c> for none and <c>/old</c> at the end for one of an earlier generation.
/// </summary>
public class DisputedConditionTests
{
    private static readonly KubernetesStatus Rules = new();

    [Theory]
    [InlineData("Progressing", "False True", "Unknown")]
    [InlineData("Progressing", "False True False", "Unknown")]
    [InlineData("Progressing", "False True True", "Unknown")]
    [InlineData("Progressing", "False Unknown", "Unknown")]
    [InlineData("Progressing", "False -", "Unknown")]
    [InlineData("Progressing", "False True -", "Unknown")]
    [InlineData("Progressing", "False False False", "False")]
    [InlineData("Progressing", "True True True", "True")]
    [InlineData("Progressing", "False/NoError True", "Unknown")]
    [InlineData("Ready", "False/ContainersNotReady True", "Unknown")]
    [InlineData("Available", "False/MinimumReplicasUnavailable True", "Unknown")]
    [InlineData("Degraded", "False True False", "True")]
    [InlineData("Degraded", "False -", "False", "-")]
    [InlineData("Stalled", "- True", "True")]
    [InlineData("Failed", "False True", "True")]
    [InlineData("Ready", "False/InstallFailed True Unknown", "False")]
    [InlineData("Progressing", "False/ReplicaSetCreateError True", "False")]
    [InlineData("NamesAccepted", "False/KindConflict True", "False")]
    public void A_condition_is_the_same_whichever_site_is_shown(string type, string sites, params string[] expected)
    {
        foreach (var order in Orders(sites.Split(' ')))
        {
            foreach (var isDivided in (bool[])[false, true])
                Assert.Contains(Combined(type, order, isDivided)?["status"]?.ToString() ?? "-", expected);
        }
    }

    [Fact]
    public void A_rollout_that_has_failed_at_one_site_keeps_its_reason() => Assert.All(
        Orders(["True/NewReplicaSetAvailable", "False/ProgressDeadlineExceeded", "False/ReplicaSetCreateError"]),
        static order => Assert.Equal("False/ProgressDeadlineExceeded", Written(Combined("Progressing", order))));

    [Theory]
    [InlineData("Progressing")]
    [InlineData("Reconciling")]
    public void The_end_of_an_earlier_change_is_not_that_of_the_latest(string type) =>
        Assert.Equal("Unknown/OtherSites", Written(Combined(type, ["False/Done", "False/Done/old"])));

    [Fact]
    public void An_unknown_condition_names_the_site_and_keeps_the_words() => Assert.Equal(
        "Site2 reports False, and another site reports True (NoPods)", (string?)Combined("Ready", ["True", "False/NoPods"])!["message"]);

    [Theory]
    [InlineData("False/Done", "Unknown/OtherSites")]
    [InlineData("False/UpgradeFailed", "False/UpgradeFailed")]
    public void No_condition_has_ended_while_a_site_lacks_the_change(string own, string expected)
    {
        var whole = Object("Progressing", own);
        Rules.HoldUnfinished(whole, "Site2 has yet to execute the latest change");
        Assert.Equal(expected, Written(whole["status"]!["conditions"]![0]));
    }

    [Fact]
    public void Where_clients_compare_generations_a_held_condition_is_outdated()
    {
        var whole = Object("Progressing", "False/Done");
        whole["status"]!["observedGeneration"] = 3;
        Rules.HoldUnfinished(whole, "why");
        Assert.Equal(2, (long)whole["status"]!["conditions"]![0]!["observedGeneration"]!);
    }

    private static string Written(JsonNode? condition) => $"{condition?["status"]}/{condition?["reason"]}";

    private static IEnumerable<string[]> Orders(string[] sites) => sites.Length < 2 ? [sites]
        : sites.SelectMany((first, at) => Orders([.. sites[..at], .. sites[(at + 1)..]]).Select(rest => (string[])[first, .. rest]));

    private static JsonNode? Combined(string type, string[] sites, bool isDivided = false)
    {
        var whole = Object(type, sites[0]);
        for (var i = 1; i < sites.Length; i++)
        {
            if (isDivided) Rules.AddShare(whole, Object(type, sites[i]));
            else Rules.AddReplica(whole, Object(type, sites[i]), $"Site{i + 1}");
        }

        return whole["status"]!["conditions"]!.AsArray().SingleOrDefault();
    }

    private static JsonNode Object(string type, string condition)
    {
        var words = condition.Split('/');
        var written = condition == "-" ? "" : $"{{'type':'{type}','status':'{words[0]}','reason':'{words.ElementAtOrDefault(1)}',"
            + $"'observedGeneration':{(words[^1] == "old" ? 2 : 3)}}}";
        return JsonNode.Parse($"{{'metadata':{{'generation':3}},'status':{{'conditions':[{written}]}}}}".Replace('\'', '"'))!;
    }
}
