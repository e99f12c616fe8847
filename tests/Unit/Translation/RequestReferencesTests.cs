using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Tests.Unit.Translation;

public sealed class RequestReferencesTests
{
    private const string First = "11111111-1111-4111-8111-111111111111";
    private const string Second = "22222222-2222-4222-8222-222222222222";
    private const string Third = "33333333-3333-4333-8333-333333333333";

    private static RequestReferences Of(string profile, string service, string collection, string body, string query = "")
    {
        var known = BuiltInProfiles.Find(profile)!.Services[service];
        var resource = known.Paths.Match(Encoding.ASCII.GetBytes(collection)).Resource;
        return new RequestReferences(known, resource, collection, collection + query, Encoding.UTF8.GetBytes(body));
    }

    [Fact]
    public void Declared_references_have_their_dependency_and_other_unique_ids_are_found_anywhere()
    {
        var body = $$$"""{"server":{"key_name":"k","networks":[{"uuid":"{{{First}}}"}],"note":"{{{Second}}}","name":"7"}}""";
        var references = Of("openstack", "nova", "/v2.1/servers", body, $"?of={Third}");
        Assert.Equal(
            [("keypairs", Dependency.Requirement, "k"), ("networks", Dependency.Reliance, First)],
            references.Declared.Select(one => (one.Reference.Resource, one.Reference.Dependency, one.Id)));
        Assert.Equal([Third, Second], references.UniqueIds);
    }

    [Theory]
    [InlineData("/apis/apps/v1/namespaces/n/deployments", """{"spec":{"template":POD}}""", "")]
    [InlineData("/apis/apps/v1/namespaces/n/statefulsets", """{"spec":{"template":POD}}""", "")]
    [InlineData("/apis/apps/v1/namespaces/n/daemonsets", """{"spec":{"template":POD}}""", "")]
    [InlineData("/apis/batch/v1/namespaces/n/jobs", """{"spec":{"template":POD}}""", "")]
    [InlineData("/apis/batch/v1/namespaces/n/cronjobs", """{"spec":{"jobTemplate":{"spec":{"template":POD}}}}""", "")]
    [InlineData("/api/v1/namespaces/n/replicationcontrollers", """{"spec":{"template":POD}}""", "")]
    [InlineData("/api/v1/namespaces/n/podtemplates", """{"template":POD}""", "")]
    [InlineData("/api/v1/namespaces/n/pods", "\n POD", "!")]
    public void Every_pod_template_needs_what_a_pod_needs_and_only_a_pod_is_refused_without(string collection, string body, string mark)
    {
        const string Pod = """
            {"spec":{"serviceAccountName":"web","priorityClassName":"system-node-critical",
              "initContainers":[{"envFrom":[{"secretRef":{"name":"keys","optional":true}}]}],
              "containers":[{"env":[{"valueFrom":{"configMapKeyRef":{"name":"settings"}}}]}],
              "volumes":[{"configMap":{"name":"settings"}},{"projected":{"sources":[{"configMap":{"name":"kube-root-ca.crt"}}]}},
                {"persistentVolumeClaim":{"claimName":"data"}}]}}
            """;
        Assert.Equal(
            ["/api/v1/namespaces/n!", "/api/v1/namespaces/n/configmaps/settings", "/api/v1/namespaces/n/persistentvolumeclaims/data",
                "/api/v1/namespaces/n/secrets/keys?", $"/api/v1/namespaces/n/serviceaccounts/web{mark}"],
            NeedsOf(collection, body.Replace("POD", Pod, StringComparison.Ordinal)));
    }

    [Fact]
    public void A_member_beside_the_name_chooses_its_kind_and_its_namespace()
    {
        const string Binding = """
            {"roleRef":{"kind":"ClusterRole","name":"view"},
              "subjects":[{"kind":"User","name":"ann"},{"kind":"ServiceAccount","name":"web","namespace":"other"}]}
            """;
        Assert.Equal(
            ["/api/v1/namespaces/other/serviceaccounts/web", "/apis/rbac.authorization.k8s.io/v1/clusterroles/view"],
            NeedsOf("/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings", Binding));
    }

    [Fact]
    public void A_custom_resource_requires_its_definition() => Assert.Equal(
        ["/apis/apiextensions.k8s.io/v1/customresourcedefinitions/shelves.shop.example!"], NeedsOf("/apis/shop.example/v2/shelves", "{}"));

    // '!' marks what is required, and '?' what is optional.
    private static IOrderedEnumerable<string> NeedsOf(string collection, string body) => Of("kubernetes", "kube", collection, body)
        .Needs(ProfileSet.Combine([BuiltInProfiles.Find("kubernetes")!], BuiltInProfiles.Find("rest")!.Services["*"], out _))
        .Select(need => need.Key.ItemPath() + (need.IsRequired ? "!" : need.IsOptional ? "?" : ""))
        .Order(StringComparer.Ordinal);

    [Fact]
    public void A_part_names_the_path_of_its_whole() => Assert.Equal(
        [("neutron", "/v2.0/networks/a%20b")], Of("openstack", "neutron", "/v2.0/subnets", """{"subnet":{"network_id":"a b"}}""").Wholes());

    [Fact]
    public void An_owner_is_sought_in_the_container_and_under_the_prefix_of_the_request()
    {
        const string Body = """{"metadata":{"ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"d","uid":"1"}]}}""";
        var references = Of("kubernetes", "kube", "/k8s/api/v1/namespaces/n/configmaps", Body);
        Assert.Equal("/k8s/apis/apps/v1/namespaces/n/deployments/d", references.PathsOf(Assert.Single(references.Owners())).First());
        Assert.True(references.Mentions("n"));
        Assert.False(references.Mentions("app"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("{\"subnet\":")]
    [InlineData("<html>")]
    public void A_body_that_is_not_json_has_none(string body)
    {
        var references = Of("openstack", "neutron", "/v2.0/subnets", body);
        Assert.Empty(references.Declared);
        Assert.Empty(references.UniqueIds);
        Assert.Empty(references.Wholes());
        Assert.Empty(references.Owners());
    }
}
