using System.Text;
using Cheops.Agent.Applications.Kubernetes;

namespace Cheops.Tests.Unit.Applications;

/// <summary>Which writes the metadata of an object show.</summary>
public sealed class KubernetesMetadataTests
{
    private const string User = "{'manager':'kubectl','time':'1'}", Later = "{'manager':'kubectl','time':'2'}";
    private const string Status = "{'subresource':'status','time':'1'}", LaterStatus = "{'subresource':'status','time':'2'}";

    private readonly KubernetesMetadata _format = new();

    [Theory]
    [InlineData("'generation':1", "'generation':1", false)]
    [InlineData("'generation':1", "'generation':2", true)]
    [InlineData("'generation':1,'uid':'a'", "'generation':1,'uid':'b'", true)]
    [InlineData("'generation':1", "'generation':1,'labels':{'a':'b'}", true)]
    [InlineData("'generation':1,'labels':{'a':'b'}", "'generation':1,'annotations':{'a':'b'}", true)]
    [InlineData("'uid':'a'", "'uid':'a'", true)]
    [InlineData($"'managedFields':[{User}]", $"'managedFields':[{User}]", true)]
    [InlineData($"'managedFields':[{Status}]", $"'managedFields':[{Status}]", true)]
    [InlineData($"'managedFields':[{User},{Status}]", $"'managedFields':[{LaterStatus},{User}]", false)]
    [InlineData($"'managedFields':[{User},{Status}]", $"'managedFields':[{Later},{Status}]", true)]
    public void A_new_version_changes_the_digest_unless_only_the_status_can_have_changed(string before, string after, bool changes)
    {
        Assert.Equal(changes, DigestOf(1, before) != DigestOf(2, after));

        long DigestOf(int version, string members) =>
            _format.StampOf("/api/v1/nodes", Bytes($"{{'metadata':{{'name':'n','resourceVersion':'{version}',{members}}}}}"))!.Digest;
    }

    [Theory]
    [InlineData("/api/v1/namespaces/a/secrets", "/api/v1/secrets", "a", "/api/v1/namespaces/a/secrets")]
    [InlineData("/apis/apps/v1/deployments", "/apis/apps/v1/deployments", "namespaces", "/apis/apps/v1/namespaces/namespaces/deployments")]
    [InlineData("/api/v1/namespaces", "/api/v1/namespaces", "", "/api/v1/namespaces")]
    public void An_object_is_in_the_collection_of_its_namespace(string listed, string across, string container, string own)
    {
        Assert.Equal(across, _format.AcrossContainers(listed));
        var stamp = _format.StampOf(listed, Bytes($"{{'metadata':{{'name':'n','namespace':'{container}','resourceVersion':'7'}}}}"));
        Assert.Equal((own, "n", 7), (stamp!.Collection, stamp.Id, stamp.Version));
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{'metadata':7}")]
    [InlineData("{'metadata':{'name':'\\ud800','resourceVersion':'x'}}")]
    [InlineData("{'metadata':{'name':")]
    [InlineData("k8s\0\u0012\u007f")]
    public void What_is_no_object_has_no_stamp_and_no_version(string body)
    {
        Assert.Null(_format.StampOf("/api/v1/nodes", Bytes(body)));
        Assert.Null(_format.VersionIn(Bytes(body)));
    }

    [Fact]
    public void A_response_in_protobuf_has_its_version() =>
        Assert.Equal(42, _format.VersionIn(Bytes("k8s\0\n\u0008\n\u0002v1\u0012\u0002Ns\u0012\u0009\n\u0007\n\u0001n2\u000242")));

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));
}
