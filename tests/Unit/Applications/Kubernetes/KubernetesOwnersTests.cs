using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Translation.Json;
using Cheops.Tests.Unit.Translation;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

/// <summary>Owners that Kubernetes objects name.</summary>
public sealed class KubernetesOwnersTests
{
    private static readonly FieldPath Place = FieldPath.Parse("metadata.ownerReferences")!;
    private static readonly KubernetesOwners Owners = new();

    private static ImmutableArray<OwnerReference> In(ReadOnlySpan<byte> body) => Owners.In(Place, body, isJsonPatch: false);

    private static ReadOnlyMemory<byte> Put(ReadOnlyMemory<byte> body, ReadOnlySpan<byte> original, Func<OwnerReference, string?> uidOf) =>
        Owners.Put(Place, body, original, isJsonPatch: false, default, uidOf);

    [Theory]
    [InlineData("v1", "ConfigMap", "a", "/api/v1/namespaces/a/configmaps/x", "/api/v1/configmaps/x")]
    [InlineData("v1", "Namespace", "", "/api/v1/namespaces/x")]
    [InlineData("networking.k8s.io/v1", "Ingress", "a", "/apis/networking.k8s.io/v1/namespaces/a/ingresses/x")]
    [InlineData("networking.k8s.io/v1", "NetworkPolicy", "a", "/apis/networking.k8s.io/v1/namespaces/a/networkpolicies/x")]
    [InlineData("gateway.networking.k8s.io/v1", "Gateway", "a", "/apis/gateway.networking.k8s.io/v1/namespaces/a/gateways/x")]
    public void Are_looked_for_where_their_kind_is(string version, string kind, string inside, params string[] expected)
    {
        var paths = Owners.PathsOf(new OwnerReference(version, kind, "x", "1"), inside).ToArray();
        Assert.All(expected, path => Assert.Contains(path, paths));
    }

    [Theory]
    [InlineData("""{"metadata":{"name":"a"},"data":{"n":1.0}}""",
        """{"metadata":{"name":"a","ownerReferences":[{"kind":"A","uid":"here"}]},"data":{"n":1.0}}""")]
    [InlineData("{}", """{"metadata":{"ownerReferences":[{"kind":"A","uid":"here"}]}}""")]
    public void Of_them_a_site_is_told_those_that_it_has(string body, string expected)
    {
        var named = """{"metadata":{"ownerReferences":[{"kind":"B","uid":"1"},{"kind":"A","uid":"2"}]}}"""u8.ToArray();
        Assert.Equal(expected, Text(Put(Encoding.UTF8.GetBytes(body), named, owner => owner.Kind == "A" ? "here" : null)));
        Assert.Equal(expected.Replace("""{"kind":"A","uid":"here"}""", "", StringComparison.Ordinal),
            Text(Put(Encoding.UTF8.GetBytes(body), named, _ => null)));
    }

    // As merge patches say it, and strategic ones of kubectl edit and apply.
    [Theory]
    [InlineData("""{"metadata":{"ownerReferences":null}}""", """{"metadata":{"ownerReferences":null}}""")]
    [InlineData("""{"metadata":{"ownerReferences":[]}}""", """{"metadata":{"ownerReferences":[]}}""")]
    [InlineData("""{"metadata":{"ownerReferences":["text"]}}""", """{"metadata":{"ownerReferences":[]}}""")]
    [InlineData(
        """{"metadata":{"ownerReferences":[{"$patch":"replace"}]}}""", """{"metadata":{"ownerReferences":[{"$patch":"replace"}]}}""")]
    [InlineData("""{"metadata":{"$setElementOrder/ownerReferences":[{"uid":"2"}],"ownerReferences":[{"$patch":"delete","uid":"1"}]}}""",
        """{"metadata":{"ownerReferences":[{"$patch":"delete","uid":"here"}]}}""")]
    public void A_site_is_told_of_those_that_are_taken_away(string named, string expected) =>
        Assert.Equal(expected,
            Text(Put("""{"metadata":{"$setElementOrder/ownerReferences":[]}}"""u8.ToArray(), Encoding.UTF8.GetBytes(named), _ => "here")));

    [Theory]
    [InlineData("""{"metadata":{"ownerReferences":"text"}}""")]
    [InlineData("""{"metadata":["ownerReferences"]}""")]
    [InlineData("ownerReferences")]
    public void What_names_none_is_left_as_it_is(string named)
    {
        Assert.Empty(In(Encoding.UTF8.GetBytes(named)));
        Assert.Equal("{}", Text(Put("{}"u8.ToArray(), Encoding.UTF8.GetBytes(named), _ => "here")));
    }

    [Fact]
    public void An_object_in_protobuf_names_those_that_a_site_has()
    {
        byte[] named = Protobuf(Owner("ConfigMap", "a", "1"), Owner("ConfigMap", "b", "2"));
        Assert.Equal([new("v1", "ConfigMap", "a", "1"), new OwnerReference("v1", "ConfigMap", "b", "2")], In(named).AsEnumerable());
        var put = Put(Protobuf(), named, owner => owner.Name == "b" ? "here" : null);
        Assert.Equal(new OwnerReference("v1", "ConfigMap", "b", "here"), Assert.Single(In(put.Span)));
        Assert.Equal(Protobuf().Length + Owner("ConfigMap", "b", "here").Length, put.Length);
        Assert.Equal(Protobuf(), Put(Protobuf(), named, _ => null).ToArray());
    }

    // What stands at an index at the deciding site may stand elsewhere here, or there may be no list.
    [Theory]
    [InlineData("""{"op":"add","path":"/metadata/ownerReferences","value":[{"name":"a","uid":"1"},{"name":"x","uid":"9"}]}""", "a", "a")]
    [InlineData("""{"op":"replace","path":"/metadata/ownerReferences","value":[]}""", "", "")]
    [InlineData("""{"op":"remove","path":"/metadata/ownerReferences"}""", "", "")]
    [InlineData("""{"op":"add","path":"/metadata/ownerReferences/-","value":{"name":"a","uid":"1"}}""", "oa", "a")]
    [InlineData("""{"op":"add","path":"/metadata/ownerReferences/0","value":{"name":"a","uid":"1"}}""", "ao", "a")]
    [InlineData("""{"op":"add","path":"/metadata/ownerReferences/-","value":{"name":"x","uid":"9"}}""", "o", "")]
    [InlineData("""{"op":"replace","path":"/metadata/ownerReferences/0","value":{"name":"a","uid":"1"}}""", "a", "a")]
    [InlineData("""{"op":"remove","path":"/metadata/ownerReferences/0"}""", "", "")]
    [InlineData(
        """{"op":"replace","path":"/metadata/ownerReferences/0/name","value":"p"},"""
        + """{"op":"replace","path":"/metadata/ownerReferences/0/uid","value":"1"}""", "p", "")]
    public void A_patch_changes_the_owners_that_a_replica_has(string step, string owners, string ownersOfNone)
    {
        var named = Encoding.UTF8.GetBytes($$"""[{{step}},{"op":"add","path":"/data/a","value":"1"}]""");
        Assert.True(OwnerPatch.Changes(Place, named));
        Assert.Equal(owners, After("""{"metadata":{"ownerReferences":[{"name":"o","uid":"own"}]}}"""));
        Assert.Equal(ownersOfNone, After("""{"metadata":{}}"""));

        string After(string replica)
        {
            var patch = Text(OwnerPatch.Put(Place, """[{"op":"add","path":"/data/a","value":"1"}]"""u8.ToArray(), named,
                Encoding.UTF8.GetBytes(replica), owner => owner.Name == "a" ? "here" : null));
            using var steps = JsonDocument.Parse(patch);
            Assert.Equal("""{"op":"add","path":"/data/a","value":"1"}""", steps.RootElement[0].GetRawText());
            Assert.Equal("/metadata/ownerReferences", steps.RootElement[1].GetProperty("path").GetString());
            Assert.DoesNotContain("\"1\"", steps.RootElement[1].GetRawText(), StringComparison.Ordinal);
            return string.Concat(
                steps.RootElement[1].GetProperty("value").EnumerateArray().Select(owner => owner.GetProperty("name").GetString()));
        }
    }

    [Theory]
    [InlineData("""[{"op":"test","path":"/metadata/ownerReferences/0/uid","value":"1"}]""")]
    [InlineData("""[{"op":"add","path":"/metadata/labels","value":{"ownerReferences":"x"}}]""")]
    [InlineData("""{"metadata":{"ownerReferences":[{}]}}""")]
    [InlineData("""[{"op":"add","path":"/metadata/ownerReferences/-""")]
    public void A_patch_that_changes_no_owners_is_left_as_it_is(string patch)
    {
        Assert.False(OwnerPatch.Changes(Place, Encoding.UTF8.GetBytes(patch)));
        Assert.Equal("[]", Text(OwnerPatch.Put(Place, "[]"u8.ToArray(), Encoding.UTF8.GetBytes(patch), default, _ => "here")));
    }

    [Fact]
    public void Those_that_a_patch_gives_are_waited_for() => Assert.Equal(["a", "b"], OwnerPatch.In(Place, """
        [{"op":"add","path":"/metadata/ownerReferences","value":[{"name":"a"}]},
        {"op":"add","path":"/metadata/ownerReferences/-","value":{"name":"b"}},{"op":"remove","path":"/metadata/ownerReferences/0"}]
        """u8).Select(owner => owner.Name));

    private static byte[] Protobuf(params byte[][] owners) =>
        [.. "k8s\0"u8, .. KubernetesBodies.Field(1, KubernetesBodies.Field(2, "ConfigMap")), .. KubernetesBodies.Field(
            2, KubernetesBodies.Field(1, [.. owners.SelectMany(owner => owner), .. KubernetesBodies.Field(1, "child")]))];

    private static byte[] Owner(string kind, string name, string uid) =>
        KubernetesBodies.Field(13, [.. KubernetesBodies.Field(1, kind), .. KubernetesBodies.Field(3, name),
            .. KubernetesBodies.Field(4, uid), .. KubernetesBodies.Field(5, "v1"), 0x38, 1]);

    private static string Text(ReadOnlyMemory<byte> body) => Encoding.UTF8.GetString(body.Span);
}
