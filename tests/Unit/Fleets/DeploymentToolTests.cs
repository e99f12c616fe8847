using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications.Kubernetes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>What Argo CD and Helm write into objects. Single quotes stand for double ones.</summary>
public sealed class DeploymentToolTests
{
    [Theory]
    [InlineData("migrate", "", "'argocd.argoproj.io/hook':'PreSync'", "migrate")]
    [InlineData("migrate-x7k2p", "migrate-", "'argocd.argoproj.io/hook':'Sync'", "migrate-*")]
    [InlineData("migrate-1a2b3c4-presync-1799", "migrate-", "'argocd.argoproj.io/hook':'PreSync, PostSync'", "migrate-*presync")]
    [InlineData("migrate", "", "'helm.sh/hook':'pre-install,pre-upgrade'", "migrate")]
    [InlineData("migrate", "", "'helm.sh/hook':'test,post-install'", null)]
    [InlineData("migrate", "", "'argocd.argoproj.io/hook':'SyncFail'", null)]
    [InlineData("migrate", "", "", null)]
    public void The_runs_of_a_sync_hook_share_a_name(string name, string stem, string annotations, string? shared) => Assert.Equal(
        shared, SyncHooks.NameOf(Json($"{{'metadata':{{'name':'{name}','generateName':'{stem}','annotations':{{{annotations}}}}}}}")));

    [Theory]
    [InlineData("m-1a2b3c4-presync-1799", "'argocd.argoproj.io/hook':'PreSync,PostSync'", true)]
    [InlineData("m-1a2b3c4-postsync-1799", "'argocd.argoproj.io/hook':'PreSync,PostSync'", false)]
    [InlineData("m", "'argocd.argoproj.io/hook':'PreSync'", true)]
    [InlineData("m", "'helm.sh/hook':'post-install,pre-upgrade'", true)]
    [InlineData("m", "'helm.sh/hook':'pre-upgrade,post-upgrade'", false)]
    public void A_hook_runs_first_if_it_never_runs_after_an_upgrade(string name, string annotations, bool runsFirst) => Assert.Equal(
        runsFirst, SyncHooks.RunsFirst(Json($"{{'metadata':{{'name':'{name}','generateName':'m-','annotations':{{{annotations}}}}}}}")));

    [Fact]
    public void Only_the_finalizer_of_hooks_is_removed()
    {
        var job = Json("{'metadata':{'finalizers':['argocd.argoproj.io/hook-finalizer','other']}}");

        Assert.Equal((true, false), (SyncHooks.RemoveFinalizer(job), SyncHooks.RemoveFinalizer(job)));
        Assert.Equal("""{"metadata":{"finalizers":["other"]}}""", job.ToJsonString());
    }

    [Theory]
    [InlineData("secrets", 2, "till 1.2.3")]
    [InlineData("configmaps", 1, "till 1.2.3")]
    [InlineData("secrets", 3, "")]
    public void A_record_tells_its_chart(string kind, int encodings, string chart)
    {
        using var packed = new MemoryStream();
        using (var packer = new GZipStream(packed, CompressionLevel.Fastest))
        {
            packer.Write(
                """{"name":"r","version":4,"chart":{"metadata":{"name":"till","maintainers":[{"name":"x"}],"version":"1.2.3"}}}"""u8);
        }

        var value = Enumerable.Range(0, encodings)
            .Aggregate(packed.ToArray(), (bytes, _) => Encoding.ASCII.GetBytes(Convert.ToBase64String(bytes)));
        var record = Json("{'metadata':{'labels':{'owner':'helm','name':'r','version':'4','status':'deployed'}},'data':{}}");
        record["data"]!["release"] = Encoding.ASCII.GetString(value);

        Assert.Equal(chart, HelmCharts.Of($"/api/v1/namespaces/a/{kind}/sh.helm.release.v1.r.v4", record));
    }

    [Fact]
    public void A_rendered_object_tells_its_chart_by_a_label() =>
        Assert.Equal("till-2go 1.2.3-rc.1", HelmCharts.Of("/a", Json("{'metadata':{'labels':{'helm.sh/chart':'till-2go-1.2.3-rc.1'}}}")));

    [Theory]
    [InlineData("Deployment", 1, "'conditions':[{'type':'Available','status':'True'}]", true)]
    [InlineData("Deployment", 4, "'availableReplicas':3,'conditions':[{'type':'Available','status':'True'}]", false)]
    [InlineData("Deployment", 4, "'availableReplicas':1,'conditions':[{'type':'Available','status':'False'}]", true)]
    [InlineData("Deployment", 0, "", false)]
    [InlineData("StatefulSet", 3, "'readyReplicas':2", false)]
    [InlineData("StatefulSet", 3, "'readyReplicas':1", true)]
    [InlineData("DaemonSet", 1, "'desiredNumberScheduled':0", false)]
    [InlineData("Cluster", 1, "'conditions':[{'type':'Ready','status':'False'}]", true)]
    [InlineData("Service", 1, "", null)]
    public void A_workload_is_short_without_pods_or_with_more_missing_than_a_restart_takes(
        string kind, int wanted, string status, bool? isShort) =>
        Assert.Equal(
            isShort,
            KubernetesReadiness.AvailabilityOf(
                Json($"{{'kind':'{kind}','spec':{{'replicas':{wanted}}},'status':{{{status}}}}}")) is { } found
                ? found.Shortfall is not null
                : null);

    private static JsonObject Json(string text) => JsonNode.Parse(text.Replace('\'', '"'))!.AsObject();
}
