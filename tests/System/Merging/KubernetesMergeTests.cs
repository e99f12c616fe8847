using Cheops.Tests.System.Applications;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Merging;

/// <summary>Two clusters with their controllers, and no witness.</summary>
public sealed class MergingKubernetesSites() : KubernetesSites("127.13", Current)
{
    private protected override bool HasControllers => true;
}

/// <summary>Two real clusters are cut apart, changed at both with kubectl, and linked again.</summary>
[Collection(WithKubernetes.Name)]
[Trait("Needs", "kubernetes")]
public sealed class KubernetesMergeTests(MergingKubernetesSites sites) : IClassFixture<MergingKubernetesSites>
{
    private const string Both = "/@Site1&~Site2";
    private const string ServerSide = "apply --server-side";
    private const string Container = ".spec.template.spec.containers[0]";

    [Fact]
    public Task ClustersThatWereChangedApartMerge() => SharedCut.RunAsync(
        sites.Mesh,
        ScaleAndSetImageAsync,
        BothScaleAsync,
        BothSetEnvAsync,
        ARemovedVariableIsEditedAsync,
        ClientSideAppliesAsync,
        ServerSideAppliesAsync,
        AnUnchangedManifestAsync,
        EditAndReplaceAsync,
        BothCreateOneSecretAsync,
        ACreateInADeletedNamespaceAsync,
        AnImmutableMapIsChangedAsync);

    private static string Deployment(string name, int replicas = 1, string image = "v1", string variables = "X") => $$"""
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: {{name}} }
        spec:
          replicas: {{replicas}}
          selector: { matchLabels: { app: {{name}} } }
          template:
            metadata: { labels: { app: {{name}} } }
            spec:
              containers:
              - { name: c, image: {{image}}, env: [{{string.Join(", ", variables.Select(one => $"{{ name: '{one}', value: a }}"))}}] }
        """;

    private async Task<string> KubectlAsync(int site, string line, string scope = "") =>
        (await sites.RunAsync(site, "admin", scope, line.Split(' '))).Succeeded().Output;

    private async Task SendAsync(int site, string verb, string manifest, string scope = "") =>
        (await sites.RunWithAsync(manifest, site, "admin", scope, [.. verb.Split(' '), "-f", "-"])).Succeeded();

    private Task<string> ReadAsync(int site, string what, string fields) =>
        KubectlAsync(site, $"get {what} --ignore-not-found -o jsonpath={fields}", "direct");

    private Task BothHaveAsync(string what, string fields, string pattern) =>
        SharedCut.BothShowAsync(pattern, site => ReadAsync(site, what, fields));

    // As "replicas,image,variables".
    private Task BothRunAsync(string name, string pattern) =>
        BothHaveAsync($"deployment/{name}", $"{{.spec.replicas}},{{{Container}.image}},{{{Container}.env[*].name}}", pattern);

    private async Task ScaleAndSetImageAsync(SharedCut cut)
    {
        await KubectlAsync(1, "create deployment web --image=v1", Both);
        await cut.CutAsync();
        await KubectlAsync(1, "scale deployment/web --replicas=2");
        await KubectlAsync(2, "set image deployment/web *=v2");
        await cut.LinkAsync();
        await BothRunAsync("web", "2,v2,");
        await cut.LostAsync("web", "");
    }

    private async Task BothScaleAsync(SharedCut cut)
    {
        await SendAsync(1, "create", Deployment("scaled"), Both);
        await cut.CutAsync();
        await KubectlAsync(1, "scale deployment/scaled --replicas=2");
        (await sites.RunAsync(2, "user", "", "scale", "deployment/scaled", "--replicas=3")).Succeeded();
        await cut.LinkAsync();
        await BothRunAsync("scaled", "3,v1,X");
        await cut.LostAsync("scaled", "spec.replicas Site1 2");
        var listed = (await sites.Mesh[1].CheopsAsync("conflicts")).Succeeded().Output;
        Assert.Matches(@"Site1  admin +2\n.*Site2  dev +3\n", listed);
        Assert.Matches("Warning: .*spec.replicas", (await sites.RunAsync(1, "admin", "", "get", "deployment/scaled")).Error);
        await cut.EndConflictAsync(2, "restore", "scaled");
        await BothRunAsync("scaled", "2,v1,X");
    }

    private async Task BothSetEnvAsync(SharedCut cut)
    {
        await SendAsync(2, "create", Deployment("added"), Both);
        await cut.CutAsync();
        await KubectlAsync(1, "set env deployment/added A=1");
        await KubectlAsync(2, "set env deployment/added B=2");
        await cut.LinkAsync();
        await BothRunAsync("added", "1,v1,X (A B|B A)");
        await cut.LostAsync("added", "");
    }

    private async Task ARemovedVariableIsEditedAsync(SharedCut cut)
    {
        await SendAsync(1, "create", Deployment("removed", variables: "XZ"), Both);
        await cut.CutAsync();
        await KubectlAsync(1, "set env deployment/removed Z-");
        await KubectlAsync(2, "set env deployment/removed Z=b");
        await cut.LinkAsync();
        await BothRunAsync("removed", "1,v1,X");
        await cut.LostAsync("removed", @"\S*env\S*Z\S*value Site2 .b.");
    }

    private async Task ClientSideAppliesAsync(SharedCut cut)
    {
        await SendAsync(1, "apply", Deployment("client"), Both);
        await cut.CutAsync();
        await SendAsync(1, "apply", Deployment("client", replicas: 2));
        await SendAsync(2, "apply", Deployment("client", image: "v2", variables: "XB"), Both);
        await cut.LinkAsync();
        await BothRunAsync("client", "2,v2,X B");
        await cut.LostAsync("client", "");
        await SendAsync(1, "apply", Deployment("client", image: "v3"));
        await BothRunAsync("client", "1,v3,X");
    }

    private async Task ServerSideAppliesAsync(SharedCut cut)
    {
        await SendAsync(1, ServerSide, Deployment("server"), Both);
        await cut.CutAsync();
        await SendAsync(1, ServerSide, Deployment("server", replicas: 2, variables: "XA"));
        await SendAsync(2, ServerSide, Deployment("server", image: "v2", variables: "XB"), Both);
        await cut.LinkAsync();
        await BothRunAsync("server", "2,v2,X (A B|B A)");

        // Had another manager written the merge, Kubernetes would refuse these, or keep the other site's variable.
        await SendAsync(1, ServerSide, Deployment("server", 2, "v3", "XA"));
        await BothRunAsync("server", "2,v3,X A");
        await SendAsync(2, ServerSide, Deployment("server", 1, "v3"));
        await BothRunAsync("server", "1,v3,X");
        await cut.LostAsync("server", "");
    }

    private async Task AnUnchangedManifestAsync(SharedCut cut)
    {
        await SendAsync(1, ServerSide, Deployment("unchanged"), Both);
        await cut.CutAsync();
        await KubectlAsync(1, "scale deployment/unchanged --replicas=0");
        await SendAsync(2, ServerSide, Deployment("unchanged"));
        await cut.LinkAsync();
        await BothRunAsync("unchanged", "0,v1,X");
        await cut.LostAsync("unchanged", "");
    }

    private async Task EditAndReplaceAsync(SharedCut cut)
    {
        await KubectlAsync(1, "create configmap edited --from-literal=a=old-a --from-literal=b=old-b", Both);
        await cut.CutAsync();
        string[] edit = ["env", "KUBE_EDITOR=sed -i s/old-a/new-a/", .. sites.Kubectl(1, "admin", "", "edit", "configmap/edited")];
        (await Commands.RunAsync(edit)).Succeeded();
        var read = await KubectlAsync(2, "get configmap/edited -o json");
        await SendAsync(2, "replace", read.Replace("old-b", "new-b", StringComparison.Ordinal));
        await cut.LinkAsync();
        await BothHaveAsync("configmap/edited", "{.data.a},{.data.b}", "new-a,new-b");
        await cut.LostAsync("edited", "");
    }

    private async Task BothCreateOneSecretAsync(SharedCut cut)
    {
        await cut.CutAsync();
        await KubectlAsync(1, "create secret generic twice --from-literal=key=one", Both);
        await KubectlAsync(2, "create secret generic twice --from-literal=key=two", Both);
        await cut.LinkAsync();
        await BothHaveAsync("secret/twice", "{.data.key}", Convert.ToBase64String("two"u8));
        await cut.LostAsync("twice", $"data.key Site1 .{Convert.ToBase64String("one"u8)}.");
    }

    private async Task ACreateInADeletedNamespaceAsync(SharedCut cut)
    {
        await KubectlAsync(1, "create namespace closed", Both);
        await KubectlAsync(1, "-n closed create configmap early", Both);
        await cut.CutAsync();
        await KubectlAsync(1, "delete namespace closed --wait=false");
        await KubectlAsync(2, "-n closed create configmap late --from-literal=a=unseen", Both);
        await cut.LinkAsync();
        await BothHaveAsync("namespace/closed", "{.status.phase}", "");
        await cut.LostAsync("late", "document Site2 [^;]*unseen[^;]*");
        await cut.LostAsync("early", "");
    }

    private async Task AnImmutableMapIsChangedAsync(SharedCut cut)
    {
        await KubectlAsync(1, "create configmap fixed --from-literal=a=old", Both);
        await cut.CutAsync();
        await KubectlAsync(1, """patch configmap/fixed -p {"immutable":true}""");
        await KubectlAsync(2, """patch configmap/fixed -p {"data":{"a":"new"}}""");
        await cut.LinkAsync();
        if (await ReadAsync(2, "configmap/fixed", "{.data.a}") != "old")
        {
            await cut.SaysAsync("fixed", "differs");
            var path = "/api/v1/namespaces/default/configmaps/fixed";
            (await sites.Mesh[1].CheopsAsync("replicants", "repair", path, "--recreate")).Succeeded();
        }

        await BothHaveAsync("configmap/fixed", "{.immutable},{.data.a}", "true,old");
        await cut.LostAsync("fixed", "data.a Site2 .new.");
    }
}
