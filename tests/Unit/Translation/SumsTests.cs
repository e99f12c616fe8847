using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Translation;

/// <summary>What several sites answer of one divided resource is added up.</summary>
public sealed class SumsTests
{
    private static readonly ServiceProfile Kube = BuiltInProfiles.Find("kubernetes")!.Services["kube"];
    private static readonly ResourceProfile Deployments = Kube.Resources["deployments"];
    private static readonly Division Halves = Division.Parse("Site1=1, Site2=1; spec.replicas=6")!;

    [Theory]
    [InlineData("""{"spec":{"replicas":3},"status":{"replicas":3,"observedGeneration":2}}""",
        """{"spec":{"replicas":2},"status":{"replicas":1,"readyReplicas":1,"observedGeneration":5}}""",
        """{"spec":{"replicas":5},"status":{"replicas":4,"observedGeneration":2,"readyReplicas":1}}""")]
    [InlineData("""{"rows":[{"cells":["web","1/3",3,1,"5s"]}]}""", """{"rows":[{"cells":["web","2/3",2,2,"9s"]}]}""",
        """{"rows":[{"cells":["web","3/6",5,3,"5s"]}]}""")]
    [InlineData("""{"cells":["web","0/3",0,"<none>"]}""", """{"rows":[{"cells":["web","0/3",1,"<none>"]}]}""",
        """{"cells":["web","0/6",1,"<none>"]}""")]
    [InlineData("""{"rows":[{"cells":["web","0/3"]}]}""", """{"kind":"Status"}""", """{"rows":[{"cells":["web","0/3"]}]}""")]
    [InlineData("""{"cells":["job","Complete","0/0"]}""", """{"cells":["job","Running","0/1"]}""", """{"cells":["job","Running","0/1"]}""")]
    [InlineData("""{"cells":["job","Running","0/1"]}""", """{"cells":["job","Complete","1/1"]}""", """{"cells":["job","Running","1/2"]}""")]
    [InlineData(
        """{"cells":["job","Complete","1/1"]}""", """{"cells":["job","Complete","1/1"]}""", """{"cells":["job","Complete","2/2"]}""")]
    [InlineData("""{"cells":["job","Running","0/1"]}""", """{"cells":["job","Failed","0/1"]}""", """{"cells":["job","Failed","0/2"]}""")]
    [InlineData(
        """{"cells":["job","Failed","0/1"]}""", """{"cells":["job","FailureTarget","0/1"]}""", """{"cells":["job","Failed","0/2"]}""")]
    public void Numbers_and_cells_are_summed_and_a_job_is_complete_when_all_shares_are(string one, string other, string sum)
    {
        var node = JsonNode.Parse(one)!;
        Sums.Add(node, JsonNode.Parse(other)!, Deployments, Kube.Lists.Table);
        Assert.Equal(
            sum, node.ToJsonString().Replace("\\u003C", "<", StringComparison.Ordinal).Replace("\\u003E", ">", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("""{"spec":{"replicas":3},"status":{"replicas":3}}""", """{"spec":{"replicas":6},"status":{"replicas":3}}""")]
    [InlineData("""{"cells":["web","2/3",2]}""", """{"cells":["web","2/6",2]}""")]
    [InlineData("""{"cells":["job","Complete","3/3"]}""", """{"cells":["job","Running","3/6"]}""")]
    public void Of_a_site_that_does_not_answer_what_it_was_asked_for_counts(string one, string sum)
    {
        var node = JsonNode.Parse(one)!;
        Sums.AddMissing(node, Halves, "Site2", Deployments, Kube.Lists.Table);
        Assert.Equal(sum, node.ToJsonString());
    }
}
