using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Tests.Unit.Translation;

/// <summary>Two sites' contents of one resource.</summary>
public sealed class ContentComparisonTests
{
    private const string Scaled = "'metadata':{'managedFields':[{'subresource':'scale','fieldsV1':{'f:spec':{'f:replicas':{}}}}]}";

    private static ResourceContent Content(string json) => ResourceContent.Of(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));

    private static ResourceProfile Kind(string name) => name == "resources"
        ? BuiltInProfiles.Find("rest")!.Services["*"].Resources[name]
        : BuiltInProfiles.Find("kubernetes")!.Services["kube"].Resources[name];

    [Theory]
    [InlineData("deployments", "{'spec':{'a':1,'b':2}}", "{'spec':{'a':1}}", "spec.b")]
    [InlineData("deployments", "{'spec':{'replicas':1}}", "{" + Scaled + ",'spec':{'replicas':5}}", "")]
    [InlineData("group", "{'id':1,'spec':{'id':1,'a_count':1}}", "{'id':2,'spec':{'id':1,'a_count':2}}", "id spec.a_count")]
    [InlineData(
        "resources", "{'id':1,'url':'http://a/x/1/','ssh_url':'g@a:x.git'}", "{'id':2,'url':'http://b/x/2/','ssh_url':'g@b:x.git'}", "")]
    [InlineData("resources", "{'image_url':'http://a/tea.png'}", "{'image_url':'http://a/mate.png'}", "image_url")]
    [InlineData("resources", "{'closed_at':'2026-01-01T00:00:01Z'}", "{'closed_at':'2026-01-01T00:00:02Z'}", "")]
    [InlineData("resources", "{'expires_at':'2026-01-01T00:00:01Z'}", "{'expires_at':'2026-01-01T00:00:02Z'}", "expires_at")]
    [InlineData("resources", "{'labels':[{'id':1,'name':'a'}]}", "{'labels':[{'id':2,'name':'b'}]}", "labels[0].name")]
    [InlineData("resources", "{'limits':{'retry_count':1}}", "{'limits':{'retry_count':2}}", "limits.retry_count")]
    public void Differences_are_the_same_from_either_side(string kind, string one, string other, string fields)
    {
        foreach (var (own, wanted) in ((string, string)[])[(one, other), (other, one)])
        {
            var comparison = new ContentComparison(Kind(kind), kind != "resources", [], Content(own), Content(wanted));
            Assert.Equal(fields, string.Join(' ', comparison.Differences()));
        }
    }

    [Theory]
    [InlineData("BEGIN:a", "BEGIN:a", true)]
    [InlineData("BEGIN:a", "BEGIN:b", false)]
    [InlineData("BEGIN:a", "{}", false)]
    public void Other_representations_are_compared_by_their_bytes(string one, string other, bool areEqual) => Assert.Equal(
        areEqual,
        new ContentComparison(Kind("resources"), true, [], Content(one), ResourceContent.Decode(Content(other).Encode())!)
            .Differences().IsEmpty);

    [Fact]
    public void A_repair_keeps_the_values_of_the_site()
    {
        var own =
            Content("{'metadata':{'resourceVersion':'7','labels':{'a':'b'}},'spec':{'clusterIP':'2','ports':[{'port':1,'nodePort':2}]}}");
        var wanted = Content("{'metadata':{'resourceVersion':'9'},'spec':{'clusterIP':'1','ports':[{'port':80,'nodePort':1}]}}");
        var put = new RepairRequests(Kind("services"), "/s", "s").ForItem(own, new(Kind("services"), true, [], own, wanted))[0];
        Assert.Equal(
            """{"metadata":{"resourceVersion":"7"},"spec":{"clusterIP":"2","ports":[{"port":80,"nodePort":2}]}}""",
            Encoding.UTF8.GetString(put.Body.Span));
    }

    [Theory]
    [InlineData(20)]
    [InlineData(300)]
    public void An_error_in_protobuf_is_shown_by_its_message(int length)
    {
        var message = new string('m', length);
        byte[] size = length < 128 ? [(byte)length] : [(byte)(length | 0x80), (byte)(length >> 7)];
        byte[] status =
            [.. "k8s\0\n\f\n\u0002v1\u0012\u0006Status\u0012\u0001\u001a"u8, .. size,
                .. Encoding.ASCII.GetBytes(message), .. "\"\u0007Invalid"u8];
        Assert.Equal(message, ResponseText.InBinary(status));
        Assert.Null(ResponseText.InBinary("plain\ntext"u8));
    }
}
