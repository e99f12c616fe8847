using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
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
