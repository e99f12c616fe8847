using System.Text.Json.Nodes;
using Cheops.Agent.Applications.Kubernetes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>When a follower takes a workload for rolled out. A status omits each number that is 0.</summary>
public sealed class ReadinessTests
{
    [Theory]
    [InlineData("Deployment", "replicas:2", "replicas:2,updatedReplicas:2,readyReplicas:2,availableReplicas:2", null)]
    [InlineData("Deployment", "replicas:2", "replicas:2,readyReplicas:2,availableReplicas:2", "updatedReplicas 0 of 2")]
    [InlineData("Deployment", "replicas:2", "replicas:2,updatedReplicas:2,readyReplicas:2", "availableReplicas 0 of 2")]
    [InlineData("Deployment", "replicas:2", "replicas:3,updatedReplicas:2,readyReplicas:2,availableReplicas:2", "old ones")]
    [InlineData("Deployment", "replicas:2,paused:true", "replicas:2,readyReplicas:2,availableReplicas:2", null)]
    [InlineData("Deployment", "replicas:0", "replicas:0", null)]
    [InlineData("StatefulSet", "replicas:1", "replicas:1,readyReplicas:1", "updatedReplicas 0 of 1")]
    [InlineData("StatefulSet", "replicas:1", "replicas:1,updatedReplicas:1,readyReplicas:1", null)]
    [InlineData("DaemonSet", "minReadySeconds:0", "desiredNumberScheduled:1,numberReady:1,numberAvailable:1", "updatedNumberScheduled 0")]
    [InlineData("DaemonSet", "minReadySeconds:0", "desiredNumberScheduled:0,numberReady:0", null)]
    [InlineData("ReplicaSet", "replicas:1", "replicas:1", "readyReplicas 0 of 1")]
    public void A_workload_is_ready_when_all_its_pods_are_new_and_ready(string kind, string spec, string status, string? lag)
    {
        var found = KubernetesReadiness.LagOf(new()
        {
            ["kind"] = kind,
            ["metadata"] = Members("generation:2"),
            ["spec"] = Members(spec),
            ["status"] = Members($"observedGeneration:2,{status}"),
        });

        if (lag is null) Assert.Null(found);
        else Assert.Contains(lag, found?.Why, StringComparison.Ordinal);
    }

    private static JsonObject Members(string text) =>
        new(text.Split(',').Select(member => member.Split(':')).Select(pair => KeyValuePair.Create(pair[0], JsonNode.Parse(pair[1]))));
}
