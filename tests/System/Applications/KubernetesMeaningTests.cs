using System.Text.Json.Nodes;

namespace Cheops.Tests.System.Applications;

/// <summary>The forms of change that only a real API server interprets.</summary>
public sealed partial class KubernetesReplicationTests
{
    [Fact]
    public async Task EachFormOfPatchLeavesASiteItsNumberAndItsProxy()
    {
        const string Name = "injected", Containers = "/spec/template/spec/containers";
        var manifest = JsonNode.Parse(Deployment(Name, 1))!;
        manifest["spec"]!.AsObject().Remove("replicas");
        (await sites.RunWithAsync(manifest.ToJsonString(), 1, "user", Both, "create", "-f", "-")).Succeeded();
        await QuietAsync();
        await PatchAsync(2, "direct", "merge", """{"spec":{"replicas":9}}""", "--field-manager=k3s");
        var proxy = $$"""[{"op":"add","path":"{{Containers}}/0","value":{"name":"proxy","image":"p"} }]""";
        await PatchAsync(2, "direct", "json", proxy, "--field-manager=injector");

        // The spec has no number, and gets the default again.
        await BringsAsync("i", "json", $$"""[{"op":"replace","path":"/spec","value":{{manifest["spec"]!.ToJsonString()}} }]""");
        await BringsAsync("last", "json", $$"""[{"op":"replace","path":"{{Containers}}/-1/image","value":"last"}]""");
        foreach (var (image, directive) in ((string, string)[])[("merged", ""), ("replaced", """,{"$patch":"replace"}""")])
        {
            var containers = $$"""[{"name":"c","image":"{{image}}"}{{directive}}]""";
            await BringsAsync(image, "strategic", $$"""{"spec":{"replicas":1,"template":{"spec":{"containers":{{containers}} } } } }""");
        }

        (await sites.RunAsync(1, "user", "", "delete", "deployment", Name)).Succeeded();
        await QuietAsync();

        async Task BringsAsync(string image, string type, string patch)
        {
            await PatchAsync(1, "", type, patch);
            await QuietAsync();
            Assert.Equal($"9 p {image}", await FieldAsync(2, "deployment", Name, "{.spec.replicas} {.spec..image}"));
        }

        async Task PatchAsync(int site, string scope, string type, string patch, params string[] more) =>
            (await sites.RunAsync(site, "admin", scope, ["patch", "deployment", Name, "--type", type, "-p", patch, .. more])).Succeeded();
    }

    [Theory]
    [InlineData("ordered", Both)]
    [InlineData("merged", "/@Site1&~Site2")]
    public async Task AMoveToServerSideApplyRemovesAKeyAtEachSite(string name, string scope)
    {
        name = $"moved-{name}";
        var manifest = JsonNode.Parse(ConfigMap(name, "1"))!;
        manifest["data"]!["old"] = "2";
        (await sites.RunWithAsync(manifest.ToJsonString(), 1, "user", scope, "apply", "-f", "-")).Succeeded();
        await ComesToAsync(2, "configmap", name, "{.data.old}", "2");
        (await sites.RunWithAsync(ConfigMap(name, "3"), 1, "user", scope, "apply", "--server-side", "-f", "-")).Succeeded();

        // The oldest kubectl moves no managers, and leaves the key at each site.
        foreach (var site in (int[])[1, 2])
            await ComesToAsync(site, "configmap", name, "{.data.value}{.data.old}", sites.IsOldest ? "32" : "3");
        (await sites.RunAsync(1, "user", "", "delete", "configmap", name)).Succeeded();
        await QuietAsync();
    }
}
