using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Replication.Needs;

/// <summary>A service is slow, or fails, while a need is looked up. That says nothing about the need.</summary>
public sealed class UnresponsiveNeedsTests : ThreeClusters
{
    private const string Unread = "could not be read";
    private const string Both = "Site1 & Site2";
    private const string Deep = $"deep({Both})";
    private const string Settings = """ "volumes":[{"configMap":{"name":"settings"}}] """;
    private const int SlowMs = 3 * Timeouts.ProbeTimeMaxMs;

    private static readonly string Pod = Named("one", """ "spec":{"serviceAccountName":"web"} """);

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_slow_service_is_waited_for_when_the_need_is_required(string site)
    {
        One.DryRunMethods = Two.DryRunMethods = [];
        One.Create($"{Core}/serviceaccounts", Named("web"));
        Delay(site, "/serviceaccounts/web");
        Says("serviceaccounts/web, which Site2 lacks", await SendAsync(422, Both, "POST", $"{Core}/pods", Pod));
        Assert.Equal(("serviceaccounts/web", ""), (ObjectsOf(One), ObjectsOf(Two)));
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_slow_service_is_not_waited_for_when_only_a_warning_depends_on_it(string site)
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        Delay(site, "/configmaps/settings");
        var begun = Sites.Time.GetTimestamp();
        await CreateAsync(Both, Deployments, Deployment(Settings));
        Assert.InRange(Sites.Time.GetElapsedTime(begun).TotalMilliseconds, 0, 2 * Timeouts.ProbeTimeMaxMs);
    }

    [Fact]
    public async Task A_service_that_its_site_reports_as_failing_is_not_waited_for()
    {
        One.DryRunMethods = Two.DryRunMethods = [];
        foreach (var cluster in (FakeKubernetes[])[One, Two]) cluster.Create($"{Core}/serviceaccounts", Named("web"));
        Delay("Site2", "/serviceaccounts/web");
        Sites["Site2"].Troubles = Sites["Site2"].Troubles.Add("kube", "it does not respond");
        Assert.InRange(await TimeOfCreateAsync("one"), 0, 2 * Timeouts.ProbeTimeMaxMs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_service_that_hangs_is_waited_for_once_and_again_after_a_response_or_a_pause(bool responds)
    {
        One.DryRunMethods = Two.DryRunMethods = [];
        foreach (var cluster in (FakeKubernetes[])[One, Two]) cluster.Create($"{Core}/serviceaccounts", Named("web"));
        Delay("Site2", "/serviceaccounts/web", times: 2, ms: 2 * Bounds.SlowProbeTimeMaxMs);
        Assert.InRange(await TimeOfCreateAsync("first"), Bounds.SlowProbeTimeMaxMs, Bounds.SlowProbeTimeMaxMs + Timeouts.ProbeTimeMaxMs);
        Assert.InRange(await TimeOfCreateAsync("second"), 0, 2 * Timeouts.ProbeTimeMaxMs);
        await (responds ? TimeOfCreateAsync("third") : Sites.PassAsync(LookupPatience.LookupPatiencePauseMs));

        One.Create($"{Core}/serviceaccounts", Named("other"));
        Delay("Site2", "/serviceaccounts/other");
        await SendAsync(422, Both, "POST", $"{Core}/pods", Pod.Replace("web", "other", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Deep_brings_what_a_slow_service_has()
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        Delay("Site1", "/configmaps/settings", times: 1);
        Says("configmaps/settings to Site2", await CreateAsync(Deep, Deployments, Deployment(Settings)));
        Assert.Equal("configmaps/settings deployments/web", ObjectsOf(Two));
    }

    [Fact]
    public async Task Deep_leaves_what_a_slow_site_has_for_itself()
    {
        One.Create($"{Core}/configmaps", Named("settings", """ "data":{"of":"one"} """));
        Two.Create($"{Core}/configmaps", Named("settings", """ "data":{"of":"two"} """));
        Delay("Site2", "/configmaps/settings", times: 1);
        Says("exists already", await CreateAsync(Deep, Deployments, Deployment(Settings)));
    }

    [Theory]
    [InlineData(503, "the service responded with 503")]
    [InlineData(429, "the service responded with 429")]
    [InlineData(0, "no response within 20 s")]
    public async Task Deep_is_refused_when_a_need_cannot_be_read_and_succeeds_when_repeated(int status, string reason)
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        if (status > 0) Fail("Site1", "/configmaps/settings", status);
        else Delay("Site1", "/configmaps/settings", times: 1, ms: 2 * Bounds.SlowProbeTimeMaxMs);
        Says($"configmaps/settings {Unread} ({reason})", await SendAsync(503, Deep, "POST", Deployments, Deployment(Settings)));
        Assert.Equal(("configmaps/settings", ""), (ObjectsOf(One), ObjectsOf(Two)));

        await CreateAsync(Deep, Deployments, Deployment(Settings));
        Assert.Equal("configmaps/settings deployments/web", ObjectsOf(Two));
    }

    [Fact]
    public async Task A_deep_change_is_refused_when_its_resource_cannot_be_read()
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        await CreateAsync(Both, Deployments, Deployment(Settings));
        Fail("Site1", "/deployments/web", 500);
        Says($"deployments/web {Unread}", await SendAsync(503, Deep, "PATCH", $"{Deployments}/web", """{"status":{}}"""));
    }

    [Theory]
    [InlineData(0, 0, 200)]
    [InlineData(SlowMs, 0, 200)]
    [InlineData(2 * Bounds.SlowProbeTimeMaxMs, 0, 503)]
    [InlineData(0, 500, 503)]
    public async Task Deep_does_not_go_on_without_the_dry_run_that_shows_the_needs_of_a_json_patch(int delayMs, int failure, int status)
    {
        var dryRuns = 0;
        One.DryRunMethods = Two.DryRunMethods = ["PATCH"];
        One.BeforeRequest = request =>
            request.IsDryRun && ++dryRuns == 1 ? Task.Delay(TimeSpan.FromMilliseconds(delayMs), Sites.Time) : Task.CompletedTask;
        if (failure > 0) One.Fault = new(failure, request => request.IsDryRun && dryRuns == 1);
        One.Create($"{Core}/configmaps", Named("settings"));
        await CreateAsync(Both, Deployments, Deployment(""));

        var patch = $$"""[{"op":"add","path":"/spec","value":{{JsonNode.Parse(Deployment(Settings))!["spec"]!.ToJsonString()}}}]""";
        await SendAsync(status, Deep, "PATCH", $"{Deployments}/web", patch, "application/json-patch+json");
        Assert.Equal(status == 200 ? "deployments/web configmaps/settings" : "deployments/web", ObjectsOf(Two));
    }

    [Theory]
    [InlineData("/configmaps/settings")]
    [InlineData("/deployments/web")]
    public async Task A_change_without_deep_goes_on_when_a_lookup_fails(string failing)
    {
        await CreateAsync(Both, Deployments, Deployment(""));
        Fail("Site1", failing, 500);
        await SendAsync(200, "", "PATCH", $"{Deployments}/web", Deployment(Settings));
        Assert.Contains("settings", Two[$"{Deployments}/web"]!.ToJsonString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/configmaps/settings")]
    [InlineData("/deployments/web")]
    public async Task A_site_is_not_added_deeply_without_what_could_not_be_read(string failing)
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        await CreateAsync(Both, Deployments, Deployment(Settings));
        Fail("Site1", failing, 500);
        var failed = await TryAddSiteDeeplyAsync($"{Deployments}/web", "Site3");
        Assert.Equal((503, ""), (failed.Status, ObjectsOf(Three)));
        Says($"{failing} {Unread}", JsonNode.Parse(failed.Body.Span)!["detail"]!.ToString());

        await AddSiteDeeplyAsync($"{Deployments}/web", "Site3");
        Assert.Equal("configmaps/settings deployments/web", ObjectsOf(Three));
    }

    [Fact]
    public async Task A_failed_create_still_waits_for_its_need_after_the_service_has_failed()
    {
        foreach (var cluster in (FakeKubernetes[])[One, Two]) cluster.Create($"{Core}/serviceaccounts", Named("web"));
        await CreateAsync($"{Both} & Site3", $"{Core}/secrets", Named("first"));
        Sites.Down.Add("Site3");
        await CreateAsync($"{Both} & Site3", $"{Core}/pods", Pod);
        Sites.Down.Clear();
        await Sites.PassAsync(60_000);
        Fail("Site3", "/serviceaccounts/web", 503);
        await Sites.PassAsync(120_000);
        Assert.Equal("secrets/first", ObjectsOf(Three));

        Three.Create($"{Core}/serviceaccounts", Named("web"));
        await Sites.PassAsync(2 * Bounds.NeedPauseMaxMs);
        Assert.Equal("secrets/first serviceaccounts/web pods/one", ObjectsOf(Three));
    }

    private static bool IsReadOf(KubeRequest request, string path) =>
        request.IsRead && request.Path.Contains(path, StringComparison.Ordinal);

    // In simulated milliseconds.
    private async Task<double> TimeOfCreateAsync(string pod)
    {
        var begun = Sites.Time.GetTimestamp();
        await CreateAsync(Both, $"{Core}/pods", Pod.Replace("one", pod, StringComparison.Ordinal));
        return Sites.Time.GetElapsedTime(begun).TotalMilliseconds;
    }

    private void Delay(string site, string path, int times = int.MaxValue, int ms = SlowMs) => ClusterAt(site).BeforeRequest = request =>
        IsReadOf(request, path) && times-- > 0 ? Task.Delay(TimeSpan.FromMilliseconds(ms), Sites.Time) : Task.CompletedTask;

    // Only the next read fails.
    private void Fail(string site, string path, int status)
    {
        var reads = 0;
        ClusterAt(site).Fault = new(status, request => IsReadOf(request, path) && ++reads == 1);
    }
}
