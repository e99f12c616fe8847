using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Shares;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

public class KubernetesStatusTests
{
    private const string Done =
        """{"metadata":{"generation":3},"status":{"observedGeneration":3,"conditions":[{"type":"Available","status":"True"}]}}""";

    private static string Add(string whole, string? other)
    {
        var sum = JsonNode.Parse(whole)!;
        new KubernetesStatus().AddShare(sum, other is null ? null : JsonNode.Parse(other));
        return sum["status"]!.ToJsonString();
    }

    [Fact]
    public void A_whole_has_observed_what_all_of_its_sites_have()
    {
        Assert.Contains("\"observedGeneration\":3", Add(Done, Done.Replace('3', '9')), StringComparison.Ordinal);
        Assert.Contains("\"observedGeneration\":2", Add(Done, """{"metadata":{"generation":9},"status":{"observedGeneration":8}}"""),
            StringComparison.Ordinal);
        Assert.Contains("\"observedGeneration\":2", Add(Done, """{"metadata":{"generation":1},"status":{}}"""), StringComparison.Ordinal);
        var sum = JsonNode.Parse(Done)!;
        new KubernetesStatus().HoldUnfinished(sum);
        new KubernetesStatus().HoldUnfinished(sum);
        Assert.Equal(2, (long)sum["status"]!["observedGeneration"]!);
        foreach (var other in (string[])["[1]", "7", "{}", """{"kind":"Table","rows":[]}""", """{"status":[]}"""])
            new KubernetesStatus().AddShare(JsonNode.Parse(other)!, JsonNode.Parse(Done));
    }

    [Theory]
    [InlineData("Complete=True", "Complete=True", "Complete=True")]
    [InlineData("Complete=True", "", "")]
    [InlineData("", "Complete=True", "")]
    [InlineData("Available=True Progressing=True", "Available=False Progressing=True", "Progressing=True Available=Unknown")]
    [InlineData("Available=False", "Available=True", "Available=Unknown")]
    [InlineData("Complete=True", "Failed=True", "Failed=True")]
    [InlineData("Failed=True", "Complete=True", "Failed=True")]
    [InlineData("Suspended=False", "Suspended=True", "Suspended=True")]
    public void Good_conditions_hold_when_they_do_everywhere_and_others_when_they_do_anywhere(string here, string there, string expected)
    {
        var told = JsonNode.Parse(Add(Resource(here), Resource(there)))!["conditions"]!.AsArray()
            .Select(one => $"{one!["type"]}={one["status"]}");
        Assert.Equal(expected, string.Join(' ', told));

        static string Resource(string conditions) =>
            $$"""{"status":{"conditions":[{{string.Join(',', Conditions(conditions))}}] } }""";

        static IEnumerable<string> Conditions(string conditions) => conditions.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(one => one.Split('=')).Select(one => $$"""{"type":"{{one[0]}}","status":"{{one[1]}}"}""");
    }

    [Fact]
    public void What_is_not_known_of_a_share_is_not_done() => Assert.DoesNotContain("Available", Add(Done, null), StringComparison.Ordinal);

    [Theory]
    [InlineData(
        "# so\nspec:\n  replicas: 6  # six\n  template: {replicas: 6}\n", "# so\nspec:\n  replicas: 3  # six\n  template: {replicas: 6}\n")]
    [InlineData("{spec: {paused: no, replicas: 6}}", "{spec: {paused: no, replicas: 3}}")]
    [InlineData("é: ü\n---\nspec: {replicas: 6}", "é: ü\n---\nspec: {replicas: 6}")]
    [InlineData("é: ü\nspec: {'replicas': 6}", "é: ü\nspec: {'replicas': 3}")]
    [InlineData("spec:\n  replicas: '6'", "spec:\n  replicas: '6'")]
    [InlineData("spec:\n  replicas: 010", "spec:\n  replicas: 010")]
    [InlineData("spec:\n\treplicas: 6", "spec:\n\treplicas: 6")]
    [InlineData("- spec:\n    replicas: 6", "- spec:\n    replicas: 6")]
    [InlineData("", "")]
    public void Numbers_in_yaml_are_changed_where_they_stand(string yaml, string expected)
    {
        var changed = YamlNumbers.Change(Encoding.UTF8.GetBytes(yaml), [FieldPath.Parse("spec.replicas")!], (_, total) => total / 2);
        Assert.Equal(expected, Encoding.UTF8.GetString(changed.Span));
    }
}
