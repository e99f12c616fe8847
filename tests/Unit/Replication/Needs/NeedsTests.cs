using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Needs;

/// <summary>What a resource needs is looked up at its sites, or brought there.</summary>
public sealed class NeedsTests : ThreeClusters
{
    private const string Both = "Site1 & Site2";
    private const string Deep = $"deep({Both})";
    private const string Settings = """ "volumes":[{"configMap":{"name":"settings"}}] """;
    private const string Account = """ "serviceAccountName":"web" """;

    private static readonly string Pod = Named("one", $$""" "spec":{ {{Account}} }""");

    [Fact]
    public async Task What_may_come_later_is_named_with_its_site_and_command()
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        Says(
            $"web depends on configmaps/settings, which Site2 lacks. Run 'cheops replicants add-site {Core}/configmaps/settings Site2'",
            await CreateAsync(Both, Deployments, Deployment(Settings)));
        Assert.Equal("deployments/web", ObjectsOf(Two));
    }

    [Fact]
    public async Task A_change_is_asked_only_for_the_references_that_it_adds()
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        One.Create($"{Core}/serviceaccounts", Named("web"));
        await CreateAsync(Both, Deployments, Deployment(Settings));
        var told = await SendAsync(200, "", "PATCH", $"{Deployments}/web", Deployment($"{Settings},{Account}"));
        Says("depends on serviceaccounts/web, which Site2 lacks", told);
        Assert.DoesNotContain("configmaps", told, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_the_user_may_not_read_is_not_called_missing(bool isHiddenHere)
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        (isHiddenHere ? One : Two).Fault =
            new(403, request => request.IsRead && request.Path.Contains("/configmaps", StringComparison.Ordinal));
        Assert.Empty(await CreateAsync(Both, Deployments, Deployment(Settings)));
    }

    [Fact]
    public async Task A_need_that_is_replicated_at_the_sites_costs_no_request()
    {
        await CreateAsync(Both, $"{Core}/configmaps", Named("settings"));
        foreach (var site in (string[])["Site1", "Site2"]) Sites[site].Log.Clear();
        Assert.Empty(await CreateAsync(Both, Deployments, Deployment(Settings)));
        var asked = Sites["Site1"].Log.Concat(Sites["Site2"].Log).Select(one => one.Asked.FirstLine).ToList();
        Assert.Contains(asked, line => line.StartsWith("POST", StringComparison.Ordinal));
        Assert.DoesNotContain(asked, line => line.Contains("configmaps", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true, 403)]
    [InlineData(false, 422)]
    public async Task What_the_service_requires_refuses_the_create_for_all(bool hasDryRuns, int status)
    {
        One.DryRunMethods = Two.DryRunMethods = hasDryRuns ? ["POST"] : [];
        One.Create($"{Core}/serviceaccounts", Named("web"));
        Says(
            $"serviceaccounts/web, which Site2 lacks. Run 'cheops replicants add-site --deep {Core}/serviceaccounts/web Site2'",
            await SendAsync(status, Both, "POST", $"{Core}/pods", Pod));
        Assert.Equal(("serviceaccounts/web", ""), (ObjectsOf(One), ObjectsOf(Two)));
    }

    [Fact]
    public async Task A_create_that_failed_for_want_of_something_goes_on_when_that_arrives()
    {
        One.Create($"{Core}/serviceaccounts", Named("web"));
        await CreateAsync($"{Both} & Site3", $"{Core}/secrets", Named("first"));
        Two.Create($"{Core}/serviceaccounts", Named("web"));
        Sites.Down.Add("Site3");
        await CreateAsync($"{Both} & Site3", $"{Core}/pods", Pod);
        Sites.Down.Clear();
        await Sites.UntilAsync(
            "it is refused",
            () => Sites["Site3"].Log.Exists(one => one.Asked.FirstLine.StartsWith($"POST {Core}/pods", StringComparison.Ordinal)));
        await Sites.PassAsync(60_000);
        Assert.Equal("secrets/first", ObjectsOf(Three));

        Three.Create($"{Core}/serviceaccounts", Named("web"));
        await Sites.PassAsync(Proto.Bounds.NeedPauseMaxMs);
        await Sites.UntilAsync("it goes on", () => ObjectsOf(Three) == "secrets/first serviceaccounts/web pods/one");
    }

    [Fact]
    public async Task Deep_brings_each_need_after_its_own_needs_and_the_resource_last()
    {
        One.Create($"{Core}/serviceaccounts", Named("web", """ "imagePullSecrets":[{"name":"registry"}] """));
        One.Create($"{Core}/secrets", Named("registry"));
        One.Create($"{Core}/secrets", Named("unrelated"));
        Says("secrets/registry to Site2, serviceaccounts/web to Site2", await CreateAsync(Deep, $"{Core}/pods", Pod));
        Assert.Equal("secrets/registry serviceaccounts/web pods/one", ObjectsOf(Two));

        await SendAsync(200, "", "PATCH", $"{Core}/secrets/registry", """{"type":"later"}""");
        Assert.Equal("later", (string?)Two[$"{Core}/secrets/registry"]!["type"]);
    }

    [Theory]
    [InlineData(""" "ownerReferences":[{"controller":true,"name":"x"}] """)]
    [InlineData(""" "managedFields":[{"manager":"cert-manager-certificates-issuing","fieldsV1":{"f:data":{}}}] """)]
    public async Task Deep_names_and_leaves_volumes_what_controllers_wrote_and_what_a_site_has(string writer)
    {
        One.Create($"{Core}/persistentvolumeclaims", Named("data"));
        One.Create($"{Core}/secrets", $$$"""{"metadata":{"name":"issued",{{{writer}}} }}""");
        One.Create($"{Core}/configmaps", Named("settings", """ "data":{"of":"one"} """));
        Two.Create($"{Core}/configmaps", Named("settings", """ "data":{"of":"two"} """));
        var told = await CreateAsync(Deep, Deployments, Deployment("""
            "volumes":[{"configMap":{"name":"settings"}},{"secret":{"secretName":"issued"}},{"persistentVolumeClaim":{"claimName":"data"}}]
            """));
        Assert.Matches("configmaps/settings [^\n]*Site2[^\n]*exists already", told);
        Says("depends on secrets/issued, which Site2 lacks (not copied: a controller has written it", told);
        Says("depends on persistentvolumeclaims/data, which Site2 lacks. A volume's data are not copied", told);
        Assert.Equal("configmaps/settings deployments/web", ObjectsOf(Two));
        Assert.Equal("two", (string?)Two[$"{Core}/configmaps/settings"]!["data"]!["of"]);
    }

    [Fact]
    public async Task Deep_brings_nothing_for_a_create_that_this_site_refuses()
    {
        One.Create($"{Core}/configmaps", Named("settings"));
        await SendAsync(403, Deep, "POST", $"{Core}/pods", Named("one", $$""" "spec":{ {{Account}}, {{Settings}} }"""));
        Assert.Empty(ObjectsOf(Two));
    }

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&&", "Site1")]
    [InlineData("&~", "Site1")]
    public async Task Deep_takes_back_what_it_has_brought_for_a_request_that_is_refused_later(string replication, string refusing)
    {
        var scope = $"deep(Site1 {replication} Site2)";
        One.DryRunMethods = Two.DryRunMethods = refusing == "Site2" ? ["POST"] : [];
        One.Create($"{Core}/configmaps", Named("settings"));
        ClusterAt(refusing).Fault = new(403, request => request is { Method: "POST", Path: Deployments });
        await SendAsync(403, scope, "POST", Deployments, Deployment(Settings));
        Assert.Contains(Sites["Site2"].Log, one => one.Asked.FirstLine.StartsWith($"POST {Core}/configmaps", StringComparison.Ordinal));
        Assert.Equal(("configmaps/settings", ""), (ObjectsOf(One), ObjectsOf(Two)));
        Assert.Null(Sites["Site1"].Replication!.Index.Find(new("kube", $"{Core}/configmaps", "settings")));

        ClusterAt(refusing).Fault = null;
        Says("configmaps/settings to Site2", await CreateAsync(scope, Deployments, Deployment(Settings)));
    }

    [Fact]
    public async Task Deep_takes_a_site_from_a_replicant_again_when_the_request_is_refused()
    {
        await CreateAsync("Site1 & Site3", $"{Core}/configmaps", Named("settings"));
        Two.Create(Deployments, Deployment(Account));
        var origin = new Agent.Interception.ExchangeOrigin { Service = "kube", Scheme = "https", CertificateUser = new("ann", []) };
        var fields = $"Content-Type: application/json\r\nScope: {Deep}\r\n";
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAtAsync(origin, "POST", Deployments, fields, Deployment(Settings)));
        await Sites.PassAsync(5_000);
        Assert.Contains(" 409 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains(Sites["Site2"].Log, one => one.Asked.FirstLine.StartsWith("DELETE", StringComparison.Ordinal));
        Assert.Equal(("configmaps/settings", "deployments/web", "configmaps/settings"), (ObjectsOf(One), ObjectsOf(Two), ObjectsOf(Three)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Deep_leaves_a_need_on_which_another_request_has_counted(bool isChanged)
    {
        One.DryRunMethods = Two.DryRunMethods = [];
        One.Create($"{Core}/configmaps", Named("settings"));
        var refusal = new TaskCompletionSource<string?>();
        Sites["Site1"].Services["kube"] = asked =>
            asked.FirstLine.StartsWith($"POST {Core}/pods", StringComparison.Ordinal) ? refusal.Task : One.AnswerAsync(asked);
        const string Json = "Content-Type: application/json\r\n", Merge = "Content-Type: application/merge-patch+json\r\n";
        var pod = Named("one", $$""" "spec":{ {{Settings}} }""");
        var refused = Sites["Site1"].AskAsync("kube", "POST", $"{Core}/pods", $"{Json}Scope: {Deep}\r\n", pod);
        await Sites.PassAsync(1_000);
        await Sites.WithTimeAsync(isChanged
            ? Sites["Site2"].AskAsync("kube", "PATCH", $"{Core}/configmaps/settings", Merge, """{"data":{}}""")
            : Sites["Site1"].AskAsync("kube", "POST", Deployments, $"{Json}Scope: {Deep}\r\n", Deployment(Settings)));
        refusal.SetResult(Collaboration.SimulatedSites.Answer(403, "{}"));
        Assert.Contains(" 403 ", (await Sites.WithTimeAsync(refused)).FirstLine, StringComparison.Ordinal);
        Says("configmaps/settings", ObjectsOf(Two));
    }

    [Fact]
    public async Task A_copy_gets_the_field_managers_of_its_originals_people()
    {
        const string Managers = """[{"manager":"helm","operation":"Apply"},{"manager":"kube-controller-manager","subresource":"status"}]""";
        One.Create($"{Core}/configmaps", $$$"""{"metadata":{"name":"settings","managedFields":{{{Managers}}} }}""");
        await CreateAsync(Deep, Deployments, Deployment(Settings));
        var patch = Assert.Single(Sites["Site2"].Log, one => one.Asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)).Asked;
        Says("""
            "managedFields":[{"manager":"helm","operation":"Apply"}]
            """, patch.Content);
    }

    [Fact]
    public async Task A_site_that_is_added_deeply_gets_the_needs_first()
    {
        One.Create($"{Core}/serviceaccounts", Named("web"));
        await CreateAsync(Both, $"{Core}/configmaps", Named("settings"));
        await CreateAsync(Both, Deployments, Deployment($"{Account},{Settings}"));
        Assert.True((bool)(await AddSiteDeeplyAsync($"{Deployments}/web", "Site3"))["moved"]!);
        Assert.Equal("serviceaccounts/web configmaps/settings deployments/web", ObjectsOf(Three));
    }

    [Fact]
    public async Task A_site_that_is_added_deeply_to_a_namespace_gets_its_replicants_and_no_others()
    {
        const string Shop = "/api/v1/namespaces/shop";
        await CreateAsync(Both, "/api/v1/namespaces", Named("shop"));
        await CreateAsync(Both, "/apis/apps/v1/namespaces/shop/deployments", Deployment(""));
        await CreateAsync(Both, $"{Shop}/services", Named("web"));
        await CreateAsync("", $"{Shop}/secrets", Named("own"));
        await CreateAsync(Both, $"{Core}/services", Named("outside"));
        const string OfRelease = """{"metadata":{"name":"shop","annotations":{"meta.helm.sh/release-namespace":"shop"}}}""";
        await CreateAsync(Both, "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", OfRelease);
        await CreateAsync(Both, "/apis/networking.k8s.io/v1/ingressclasses", OfRelease);
        await CreateAsync(Both, "/apis/networking.k8s.io/v1/ingressclasses", Named("another"));
        await AddSiteDeeplyAsync(Shop, "Site3");
        Assert.Equal(
            "namespaces/shop services/web ingressclasses/shop deployments/web mutatingwebhookconfigurations/shop", ObjectsOf(Three));
        Assert.Empty((await AddSiteDeeplyAsync(Shop, "Site3"))["added"]!.AsArray());
    }

    [Fact]
    public async Task A_site_that_is_added_deeply_to_a_namespace_that_each_site_has_gets_its_replicants()
    {
        await CreateAsync(Both, $"{Core}/secrets", Named("plain"));
        await AddSiteDeeplyAsync(Core, "Site3");
        Assert.Equal("secrets/plain", ObjectsOf(Three));
    }

    [Theory]
    [InlineData(""" "f:storageClassName":{} """, true)]
    [InlineData(""" "f:accessModes":{} """, false)]
    public async Task Deep_leaves_a_sites_default_class_and_names_it_if_a_person_chose_it(string written, bool isNamed)
    {
        const string Default = """ "annotations":{"storageclass.kubernetes.io/is-default-class":"true"} """;
        One.Create("/apis/storage.k8s.io/v1/storageclasses", $$$"""{"metadata":{"name":"local",{{{Default}}} }}""");
        await CreateAsync(Both, $"{Core}/persistentvolumeclaims", $$$"""
            {"metadata":{"name":"data","managedFields":[{"manager":"kubectl","fieldsV1":{"f:spec":{ {{{written}}} }} }]},
             "spec":{"storageClassName":"local","accessModes":["ReadWriteOnce"]}}
            """);
        var told = await SendAsync(200, Deep, "PATCH", $"{Core}/persistentvolumeclaims/data", """{"status":{}}""");
        Assert.True(isNamed == told.Contains("become the default", StringComparison.Ordinal), told);
        Assert.Equal("persistentvolumeclaims/data", ObjectsOf(Two));
    }

    [Theory]
    [InlineData(true, 201)]
    [InlineData(false, 422)]
    public async Task What_belongs_where_its_owner_is_is_not_made_where_that_is_not(bool isOwnerHere, int status)
    {
        var here = One.Create("/apis/batch/v1/namespaces/default/cronjobs", Named("nightly")).Meta("uid");
        var uid = isOwnerHere ? here : "that-of-another-site";
        var owner = $$"""{"apiVersion":"batch/v1","kind":"CronJob","name":"nightly","uid":"{{uid}}","controller":true}""";
        var job = $$$"""{"metadata":{"name":"now","ownerReferences":[{{{owner}}}]}}""";
        await SendAsync(status, Both, "POST", "/apis/batch/v1/namespaces/default/jobs", job);
        Assert.Equal((status == 201, ""), (ObjectsOf(One).Contains("jobs/now", StringComparison.Ordinal), ObjectsOf(Two)));
    }
}
