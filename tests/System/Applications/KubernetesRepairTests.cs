using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Applications;

/// <summary>What a person changes past the agent is mended, also where it looks like a site's own value.</summary>
public sealed partial class KubernetesReplicationTests
{
    [Theory]
    [InlineData("ordered", Both)]
    [InlineData("merged", "/@Site1&~Site2")]
    public async Task ARepairEndsAScaleToZero(string name, string scope)
    {
        name = $"stopped-{name}";
        var path = $"/apis/apps/v1/namespaces/default/deployments/{name}";
        (await sites.RunWithAsync(Deployment(name, 1), 1, "user", scope, "apply", "-f", "-")).Succeeded();
        await ComesToAsync(2, "deployment", name, "{.spec.replicas}", "1");
        await StopAndRepairAsync("1", "--site", "Site2");
        await StopAndRepairAsync("1", "--from", "Site1");

        // A scale from 0 leaves the number without a manager at that site.
        (await sites.RunAsync(2, "admin", "direct", "scale", "deployment", name, "--replicas=0")).Succeeded();
        (await sites.RunAsync(1, "user", "", "scale", "deployment", name, "--replicas=2")).Succeeded();
        await ComesToAsync(2, "deployment", name, "{.spec.replicas}", "2");
        await StopAndRepairAsync("2", "--site", "Site2");
        (await sites.RunAsync(1, "user", "", "delete", "deployment", name)).Succeeded();
        await QuietAsync();

        async Task StopAndRepairAsync(string expected, params string[] how)
        {
            await QuietAsync();
            (await sites.RunAsync(2, "admin", "direct", "scale", "deployment", name, "--replicas=0")).Succeeded();
            (await sites.RunAsync(1, "user", "", "label", "deployment", name, $"before={how[1]}-{expected}", "--overwrite")).Succeeded();
            await QuietAsync();
            (await sites.Mesh[1].CheopsAsync(["replicants", "repair", path, .. how])).Succeeded();
            Assert.Equal(expected, await FieldAsync(2, "deployment", name, "{.spec.replicas}"));
        }
    }

    [Theory]
    [InlineData("ordered", Both)]
    [InlineData("merged", "/@Site1&~Site2")]
    public async Task ACopyNamesItsOwnSitesReplicaOfItsOwner(string name, string scope)
    {
        var (owner, child) = ($"keeper-{name}", $"kept-{name}");
        (await sites.RunAsync(1, "user", scope, "create", "configmap", owner)).Succeeded();
        var uid = await FieldAsync(1, "configmap", owner, "{.metadata.uid}");
        var manifest = $$"""
            {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"{{child}}",
             "ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"{{owner}}","uid":"{{uid}}"}]} }
            """;
        (await sites.RunWithAsync(manifest, 1, "user", scope, "create", "-f", "-")).Succeeded();
        await QuietAsync();
        (await sites.RunAsync(2, "admin", "direct", "delete", "configmap", child)).Succeeded();
        (await sites.Mesh[1].CheopsAsync("replicants", "repair", $"/api/v1/namespaces/default/configmaps/{child}", "--site", "Site2"))
            .Succeeded();
        Assert.Equal(
            await FieldAsync(2, "configmap", owner, "{.metadata.uid}"),
            await FieldAsync(2, "configmap", child, "{.metadata.ownerReferences[*].uid}"));
        (await sites.RunAsync(1, "user", "", "delete", "configmap", child, owner)).Succeeded();
        await QuietAsync();
    }

    // The periodic reads alone would need minutes to come to all three.
    [Fact]
    public async Task AWatchFindsWhatIsChangedPastTheAgentAmongManyReplicas()
    {
        var manifests = string.Join('\n', Enumerable.Range(0, 180).Select(static number =>
            $$$"""{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"many-{{{number}}}"},"data":{"a":"1"}}"""));
        (await sites.RunWithAsync(manifests, 1, "user", Both, "create", "-f", "-")).Succeeded();
        await QuietAsync();

        (await sites.RunAsync(2, "admin", "direct", "patch", "configmap", "many-7", "many-90", "-p", """{"data":{"a":"2"}}""")).Succeeded();
        (await sites.RunAsync(2, "admin", "direct", "delete", "configmap", "many-170")).Succeeded();
        Ran? status = null;
        await Wait.UntilAsync(
            "the status names all three",
            async () => (status = await sites.Mesh[1].CheopsAsync("status")).Output
                .Contains("3 replicas at Site2", StringComparison.Ordinal),
            more: () => status!.All);

        await sites.Mesh[1].FollowAdviceAsync("CheopsReplicaDiffers");
        Assert.Equal("1", await FieldAsync(2, "configmap", "many-90", "{.data.a}"));
        Assert.Equal("1", await FieldAsync(2, "configmap", "many-170", "{.data.a}"));
        (await sites.RunWithAsync(manifests, 1, "user", "", "delete", "--wait=false", "-f", "-")).Succeeded();
        await QuietAsync();
    }

    [Fact]
    public async Task ARepairEndsASelectorThatAdmitsAll()
    {
        const string Policy = """
            {"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"near"},
             "spec":{"podSelector":{},"ingress":[{"from":[{"podSelector":{"matchLabels":{"a":"b"}}}]}]}}
            """;
        const string Opening = """[{"op":"add","path":"/spec/ingress/0/from/0/namespaceSelector","value":{}}]""";
        (await sites.RunWithAsync(Policy, 1, "admin", Both, "create", "-f", "-")).Succeeded();
        await QuietAsync();
        (await sites.RunAsync(2, "admin", "direct", "patch", "networkpolicy", "near", "--type=json", "-p", Opening)).Succeeded();
        (await sites.Mesh[1].CheopsAsync("replicants", "repair", "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies/near"))
            .Succeeded();
        Assert.DoesNotContain("namespaceSelector", await FieldAsync(2, "networkpolicy", "near", "{.spec}"), StringComparison.Ordinal);
        (await sites.RunAsync(1, "admin", "", "delete", "networkpolicy", "near")).Succeeded();
        await QuietAsync();
    }
}
