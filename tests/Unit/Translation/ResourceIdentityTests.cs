using System.Text;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Tests.Unit.Translation;

/// <summary>What tells a resource from another one of its name, and how a change says of which it is.</summary>
public sealed class ResourceIdentityTests
{
    private static ResourceProfile Resource(string profile, string service, string name) =>
        BuiltInProfiles.Find(profile)!.Services[service].Resources[name];

    private static ResourceProfile Maps => Resource("kubernetes", "kube", "configmaps");

    [Theory]
    [InlineData("kubernetes", "kube", "configmaps", """{"metadata":{"uid":"u1","name":"a"}}""", "u1")]
    [InlineData("kubernetes", "kube", "configmaps", """{"metadata":{"name":"a"}}""", "")]
    [InlineData(
        "openstack", "neutron", "networks", """{"network":{"id":"1","created_at":"2024-05-01T08:00:00Z"}}""", "2024-05-01T08:00:00Z")]
    [InlineData("openstack", "nova", "keypairs", """{"keypair":{"name":"a","fingerprint":"aa:bb"}}""", "\naa:bb\n")]
    [InlineData("rest", "*", "resources", """{"id":1,"createdAt":"2024-05-01"}""", "2024-05-01")]
    [InlineData("rest", "*", "resources", """{"id":1,"updated_at":"2024-05-01"}""", ResourceIdentity.ByName)]
    [InlineData("rest", "*", "resources", "made", "")]
    [InlineData("rest", "*", "resources", "", "")]
    public void Is_read_from_what_a_service_answers(string profile, string service, string resource, string body, string sameness) =>
        Assert.Equal(sameness, ResourceIdentity.Of(Resource(profile, service, resource), Encoding.UTF8.GetBytes(body)));

    [Fact]
    public void Is_read_from_protobuf() =>
        Assert.Equal("b3c7", ResourceIdentity.Of(Maps, KubernetesBodies.Of("ConfigMap", "a", "", "default")));

    [Theory]
    [InlineData("u1", "u1", true)]
    [InlineData("u1", "u2", false)]
    [InlineData("u1", "", null)]
    [InlineData("u1", ResourceIdentity.ByName, null)]
    [InlineData("2024-05-01T08:00:00.715987", "2024-05-01T08:00:01Z", true)]
    [InlineData("2024-05-01T08:00:00Z", "2024-05-01T08:00:09Z", false)]
    [InlineData("2024-05-01T08:00:00.715987Z", "2024-05-01T08:00:00.716Z", true)]
    [InlineData("2024-05-01T08:00:00.715987Z", "2024-05-01T08:00:00.915987Z", false)]
    [InlineData("2024-05-01T08:00:00Z", "2024-05-01T08:00:02Z", false)]
    [InlineData("a\n", "a\nlater", true)]
    [InlineData("a\nb", "a\nc", false)]
    public void Is_compared_as_far_as_both_say_it(string one, string other, bool? same)
    {
        Assert.Equal(same, ResourceIdentity.AreSame(one, other));
        Assert.Equal(same, ResourceIdentity.AreSame(other, one));
    }

    [Theory]
    [InlineData("PUT", "application/json", "", """{"metadata":{"name":"a"}}""", """{"metadata":{"name":"a","uid":"u1"}}""")]
    [InlineData("PUT", "application/json", "", """{"metadata":{"uid":"u0"}}""", """{"metadata":{"uid":"u1"}}""")]
    [InlineData("PATCH", "application/strategic-merge-patch+json", "", """{"spec":{}}""", """{"spec":{},"metadata":{"uid":"u1"}}""")]
    [InlineData("PATCH", "application/apply-patch+yaml", "", """ {"data":{}}""", """ {"data":{},"metadata":{"uid":"u1"}}""")]
    [InlineData("PATCH", "application/apply-patch+yaml", "", "data: {}", null)]
    [InlineData("PATCH", "application/json-patch+json", "", """[{"op":"remove","path":"/data"}]""",
        """[{"op":"test","path":"/metadata/uid","value":"u1"},{"op":"remove","path":"/data"}]""")]
    [InlineData("PATCH", "application/json-patch+json", "", "[]", """[{"op":"test","path":"/metadata/uid","value":"u1"}]""")]
    [InlineData("PATCH", "application/json-patch+json", "", "{}", null)]
    [InlineData("POST", "application/json", "", "{}", null)]
    [InlineData("DELETE", "", "", "", """{"kind":"DeleteOptions","apiVersion":"v1","preconditions":{"uid":"u1"}}""")]
    [InlineData("DELETE", "", "?gracePeriodSeconds=0&propagationPolicy=Foreground&dryRun=", "",
        """{"kind":"DeleteOptions","apiVersion":"v1","gracePeriodSeconds":0,"propagationPolicy":"Foreground","preconditions":"""
            + """{"uid":"u1"}}""")]
    [InlineData("DELETE", "application/json", "", """{"propagationPolicy":"Orphan"}""",
        """{"propagationPolicy":"Orphan","preconditions":{"uid":"u1"}}""")]
    public void A_change_says_of_which_object_it_is(string method, string mediaType, string query, string body, string? guarded)
    {
        var put = Preconditions.Put(
            Maps, method, mediaType, $"/api/v1/namespaces/a/configmaps/a{query}", Encoding.UTF8.GetBytes(body), "u1", keepsExisting: false);
        Assert.Equal(guarded, put is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null);
    }

    [Fact]
    public void What_its_client_says_of_the_object_stays() =>
        Assert.Null(Preconditions.Put(
            Maps, "PUT", "application/json", "/a", Encoding.UTF8.GetBytes("""{"metadata":{"uid":"u0"}}"""), "u1", keepsExisting: true));

    [Theory]
    [InlineData("PUT", "ConfigMap")]
    [InlineData("DELETE", "DeleteOptions")]
    public void Protobuf_without_a_place_for_it_is_not_replaced_by_nothing(string method, string kind) =>
        Assert.Null(Preconditions.Put(Maps, method, "application/vnd.kubernetes.protobuf", "/a",
            KubernetesBodies.Of(kind, "a", "", "default"), "u1", keepsExisting: true));

    [Fact]
    public void An_object_in_protobuf_gets_it_too()
    {
        var put = Preconditions.Put(Maps, "PUT", "application/vnd.kubernetes.protobuf", "/a",
            KubernetesBodies.Of("ConfigMap", "a", "", "default"), "u1", keepsExisting: false);
        Assert.Equal(("a", "u1"), (KubernetesObject.Read(put!.Value.Span)!.Name, KubernetesObject.Read(put.Value.Span)!.Uid));
    }

    [Theory]
    [InlineData("""{"metadata":{"deletionTimestamp":"2026-01-01T00:00:00Z"}}""", true)]
    [InlineData("""{"metadata":{"name":"a"},"status":{"phase":"deleting"}}""", false)]
    [InlineData("""{"server":{"id":"1","status":"ACTIVE","OS-EXT-STS:task_state":"deleting"}}""", true)]
    [InlineData("""{"volume":{"status":"deleting"}}""", true)]
    [InlineData("""{"volume":{"status":"error_deleting"}}""", false)]
    [InlineData("gone", false)]
    [InlineData("", false)]
    public void Says_whether_something_that_was_deleted_is_only_not_gone_yet(string body, bool isEnding) =>
        Assert.Equal(isEnding, Termination.IsTerminating(KnownApplications.Catalog.DefaultRules.Resources, Encoding.UTF8.GetBytes(body)));

    [Theory]
    [InlineData("/v1/orders", "", """{"next":"http://shop.example/api/v1/orders?page=2","results":[]}""", "/v1/orders?page=2")]
    [InlineData("/v2.0/networks?name=a", "", """{"networks":[],"networks_links":[{"rel":"previous","href":"/x?a=b"}"""
        + """,{"rel":"next","href":"http://n/v2.0/networks?name=a&marker=7"}]}""",
        "/v2.0/networks?name=a&marker=7")]
    [InlineData("/v1/a", "", """{"_links":{"next":{"href":"?page=2"}}}""", "/v1/a?page=2")]
    [InlineData("/v1/a", "</v1/a?after=x>; rel=\"next\", </v1/a>; rel=\"first\"", "[]", "/v1/a?after=x")]
    [InlineData(
        "/api/v1/a?limit=2&continue=old", "", """{"metadata":{"continue":"a+b="},"items":[]}""", "/api/v1/a?limit=2&continue=a%2Bb%3D")]
    [InlineData("/api/v1/a", "", """{"metadata":{"continue":""},"items":[]}""", null)]
    [InlineData("/v1/a", "", """{"next":null,"results":[]}""", null)]
    [InlineData("/v1/a", "", "none", null)]
    public void A_list_says_how_it_goes_on(string target, string link, string body, string? next) =>
        Assert.Equal(next, NextPage.Of(KnownApplications.Catalog.DefaultRules.Fields, target, link, Encoding.UTF8.GetBytes(body)).Target);
}
