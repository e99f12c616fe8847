using Cheops.Tests.Simulation.Contracts;
using Cheops.Tests.Twins.Kubernetes;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

/// <summary>The contract on the fake, and what the real server of the system tests cannot show: hooks, compaction, controllers.</summary>
public sealed class FakeKubernetesTests : KubernetesContract
{
    private readonly FakeKubernetes _cluster = new("Site1", new FakeTimeProvider());

    [Fact]
    public async Task A_fault_refuses_what_is_sent_and_only_executed_writes_are_logged()
    {
        _cluster.Fault = Fault.OnCreates(503);
        _cluster.Add($"{Maps}/own");
        _cluster.TakeWrites();
        Assert.Equal("ServiceUnavailable", $"{(await ExpectAsync(503, "POST", Maps, """{"metadata":{"name":"web"}}"""))["reason"]}");
        await ExpectAsync(200, "DELETE", $"{Maps}/own?dryRun=All");
        await ExpectAsync(404, "DELETE", $"{Maps}/web");
        await ExpectAsync(200, "DELETE", $"{Maps}/own");
        Assert.Equal(["DELETE configmaps/own"], _cluster.TakeWrites());
    }

    [Fact]
    public async Task After_a_compaction_earlier_versions_have_expired()
    {
        foreach (var name in (string[])["a", "b"]) _cluster.Add($"{Maps}/{name}");
        var page = await ExpectAsync(200, "GET", $"{Maps}?limit=1");
        _cluster.Add($"{Maps}/c");
        _cluster.Compact();
        await ExpectAsync(410, "GET", $"{Maps}?continue={page.Meta("continue")}");
        var error = await ExpectAsync(200, "GET", $"{Maps}?watch=true&resourceVersion={page.Meta("resourceVersion")}");
        Assert.Equal(("ERROR", 410), ($"{error["type"]}", (int)error["object"]!["code"]!));
    }

    [Fact]
    public async Task A_namespace_takes_its_contents_along_and_goes_with_the_last_of_them()
    {
        _cluster.Add($"{Maps}/free");
        _cluster.Create(Maps, """{"metadata":{"name":"held","finalizers":["shop.example/hold"]}}""");
        await ExpectAsync(200, "DELETE", Space);
        Assert.Equal(["held"], _cluster.NamesIn(Maps));
        Assert.NotNull(_cluster[Space]);
        _cluster.Remove($"{Maps}/held");
        Assert.Equal(["namespaces/default"], _cluster.Objects);
    }

    [Fact]
    public async Task A_pod_needs_the_service_account_that_it_names()
    {
        const string Pod = """{"metadata":{"name":"web"},"spec":{"serviceAccountName":"web"}}""";
        await ExpectAsync(403, "POST", $"{Space}/pods", Pod);
        _cluster.Add($"{Space}/serviceaccounts/web");
        await ExpectAsync(201, "POST", $"{Space}/pods", Pod);
    }

    protected override Task<KubeResponse> SendAsync(KubeRequest request) => _cluster.SendAsync(request);

    protected override async Task UntilAsync(int status, KubeRequest request) => Assert.Equal(status, (await SendAsync(request)).Status);
}
