using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Replication.Needs;

/// <summary>A whole application over several sites, and the warnings where a resource does not fit its scope.</summary>
public sealed class PlacingTests : ThreeClusters
{
    private const string Deep = "deep(Site1 + Site2)";
    private const string Jobs = "/apis/batch/v1/namespaces/default/jobs";

    private string Spec(string path, string field) => $"{One[path]?["spec"]![field]} {Two[path]?["spec"]![field]}";

    [Fact]
    public async Task What_is_divisible_is_divided_what_configures_is_at_each_site_and_all_else_is_there_once()
    {
        Assert.Empty(await CreateAsync(Deep, $"{Core}/configmaps", Named("settings")));
        await CreateAsync(Deep, "/apis/apps/v1/namespaces/default/daemonsets", Named("logs"));
        Says("only at Site1", await CreateAsync(Deep, "/apis/batch/v1/namespaces/default/cronjobs", Named("nightly")));
        await CreateAsync(Deep, Deployments, Deployment("", """ "replicas":5, """));
        Assert.Equal("configmaps/settings daemonsets/logs cronjobs/nightly deployments/web", ObjectsOf(One));
        Assert.Equal("configmaps/settings daemonsets/logs deployments/web", ObjectsOf(Two));
        Assert.Equal("3 2", Spec($"{Deployments}/web", "replicas"));
        Assert.Single(Sites["Site1"].Replication!.Groups);
    }

    [Theory]
    [InlineData("deep(everywhere)", 404)]
    [InlineData("everywhere", 503)]
    public async Task What_no_site_that_is_up_has_or_knows_was_not_placed(string scope, int status)
    {
        Sites.Down.Add("Site3");
        await SendAsync(status, scope, "DELETE", $"{Jobs}/hook");
    }

    [Fact]
    public async Task Plain_plus_makes_it_at_the_first_site_and_names_deep()
    {
        Says($"only at Site1, not at Site2. The scope {Deep}", await CreateAsync("Site1 + Site2", $"{Core}/services", Named("web")));
        Assert.Empty(ObjectsOf(Two));
    }

    [Fact]
    public async Task A_missing_number_is_the_applications_default()
    {
        Says("none runs at Site2", await CreateAsync(Deep, Deployments, Deployment("")));
        Assert.Equal("1 0", Spec($"{Deployments}/web", "replicas"));
    }

    [Fact]
    public async Task A_later_manifest_without_a_number_leaves_the_shares()
    {
        await CreateAsync(Deep, Deployments, Deployment("", """ "replicas":5, """));
        var manifest = Deployment("", """ "paused":true, """);
        await SendAsync(200, Deep, "PATCH", $"{Deployments}/web?fieldManager=me", manifest, KubeRequest.ApplyPatch);
        Assert.Equal(("3 2", "true true"), (Spec($"{Deployments}/web", "replicas"), Spec($"{Deployments}/web", "paused")));
    }

    [Theory]
    [InlineData("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations")]
    [InlineData("/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations")]
    [InlineData("/apis/apiregistration.k8s.io/v1/apiservices")]
    public async Task What_works_only_with_its_whole_application_is_refused(string collection)
    {
        Says("with '&': the scope Site1 & Site2", await SendAsync(422, Deep, "POST", collection, Named("hook")));
        Assert.Empty(ObjectsOf(One) + ObjectsOf(Two));
    }

    [Fact]
    public async Task What_relies_on_something_that_is_there_once_is_not_divided()
    {
        await CreateAsync(Deep, $"{Core}/persistentvolumeclaims", Named("data"));
        var body = Deployment(""" "volumes":[{"persistentVolumeClaim":{"claimName":"data"}}] """, """ "replicas":2, """);
        Says(
            "depends on persistentvolumeclaims/data, which exists only once. With '&'",
                await SendAsync(422, Deep, "POST", Deployments, body));
        Assert.Equal(("persistentvolumeclaims/data", ""), (ObjectsOf(One), ObjectsOf(Two)));
    }

    [Theory]
    [InlineData("2", true)]
    [InlineData("\"50%\"", false)]
    public async Task A_budget_that_counts_at_each_site_is_warned_of(string available, bool isWarned)
    {
        var budget = Named("web", $$""" "spec":{"minAvailable":{{available}}}""");
        var told = await CreateAsync(Deep, "/apis/policy/v1/namespaces/default/poddisruptionbudgets", budget);
        Assert.Equal(isWarned, told.Contains("spec.minAvailable of poddisruptionbudgets/web counts at each", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(""" "parallelism":1 """, " 0", "1 0")]
    [InlineData(""" "completions":4,"parallelism":1 """, "2 2", "1 1")]
    [InlineData(""" "completions":1,"parallelism":1 """, "1 0", "1 0")]
    public async Task No_site_gets_work_that_it_may_not_run(string numbers, string completions, string parallelism)
    {
        await CreateAsync("Site1 + Site2", Jobs, Named("work", $$""" "spec":{ {{numbers}} }"""));
        Assert.Equal((completions, parallelism), (Spec($"{Jobs}/work", "completions"), Spec($"{Jobs}/work", "parallelism")));
    }

    [Theory]
    [InlineData("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", 200, "so this change also reaches Site3")]
    [InlineData($"{Core}/configmaps", 409, "but the scope names Site1 & Site2")]
    public async Task Only_a_container_is_applied_with_a_scope_of_fewer_sites(string collection, int status, string expected)
    {
        await CreateAsync("each(everywhere)", collection, Named("shared"));
        var body = Named("shared", """ "note":"later" """);
        var target = $"{collection}/shared?fieldManager=me";
        Says(expected, await SendAsync(status, "Site1 & Site2", "PATCH", target, body, KubeRequest.ApplyPatch));
        Assert.Equal(status == 200, Three[$"{collection}/shared"]!["note"] is not null);
        await SendAsync(409, "Site1 & Site2", "DELETE", $"{collection}/shared");
    }

    [Theory]
    [InlineData("Site1 & Site2", "each(everywhere)",
        "is at Site1 & Site2, but not at Site3. To add a site, run 'cheops replicants add-site /apis")]
    [InlineData("Site1 & Site2", "deep(everywhere)", "but not at Site3. To add a site, run 'cheops replicants add-site --deep /apis")]
    [InlineData("Site1 & Site2", "Site1 + Site2", "whole at each site. To divide it, delete it")]
    [InlineData("Site1 + Site2", "Site1 & Site2", "so its numbers are totals")]
    [InlineData("Site1 & Site2", "Site1 &~ Site2", "keeps its operator. To change the operator, run cheops replicants mode")]
    [InlineData("", "Site1 + Site2", "deployments/web is at Site1, but not at Site2")]
    [InlineData("Site1 & Site2", "Site1 & Site2", "")]
    [InlineData("Site1 + Site2", Deep, "")]
    public async Task A_change_says_where_a_resource_stays_that_does_not_fit_its_scope(string made, string changed, string expected)
    {
        await CreateAsync(made, Deployments, Deployment("", """ "replicas":2, """));
        var told = await SendAsync(200, changed, "PATCH", $"{Deployments}/web", """{"note":"later"}""");
        if (expected.Length > 0) Says(expected, told);
        else Assert.Empty(told);
    }
}
