using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>What a server-side apply of a ConfigMap is recorded as, and what another site makes of it.</summary>
public sealed class MergeFittingTests
{
    private const string Collection = "/api/v1/namespaces/n/configmaps";
    private const string Apply = "application/apply-patch+yaml";

    private readonly RequestForm _form;

    public MergeFittingTests()
    {
        var profile = BuiltInProfiles.Find("kubernetes")!.Services["kube"];
        var request = new Operation
        {
            Id = default,
            Kind = OperationKind.Update,
            Origin = "Site1",
            Replicant = new("kube", Collection, "m"),
            Resource = "configmaps",
            Method = "PATCH",
            Target = $"{Collection}/m?fieldManager=kubectl",
            Headers = Encoding.ASCII.GetBytes($"Content-Type: {Apply}\r\n"),
            Body = """{"data":{"a":"2","b":"1"}}"""u8.ToArray(),
        };
        var decoded = new DecodedOperation(request, ProfileLoader.Combine([BuiltInProfiles.Find("kubernetes")!], out _));
        _form = new(profile, DocumentShape.Of(profile.Paths.Match(Encoding.ASCII.GetBytes(Collection)).Resource!), decoded, request.Body);
    }

    [Fact]
    public void An_apply_stays_one_with_the_merged_values_and_the_replicas_version()
    {
        var replica = Read("{'metadata':{'resourceVersion':'7'},'data':{'a':'1','b':'3','c':'1'}}");
        var made = new FittedRequests(_form, replica, new([new("/data/a", "\"2\"")], [], [])).Candidates($"{Collection}/m")[0]();
        Assert.Equal(Apply, made.MediaType);
        Assert.Equal("""{"data":{"a":"2","b":"3"},"metadata":{"resourceVersion":"7"}}""", Encoding.UTF8.GetString(made.Body.Span));
    }

    [Fact]
    public void What_a_controller_writes_meanwhile_is_not_the_users()
    {
        var after = Read("{'metadata':{'managedFields':[{'manager':'kube-x','fieldsV1':{'f:data':{'f:c':{}}}}]},'data':{'a':'2','c':'2'}}");
        var effect = RequestEffect.Of(_form, Read("{'metadata':{},'data':{'a':'1','c':'1'}}"), after, _ => null, isDeferred: false);
        Assert.Equal("/data/a", Assert.Single(effect!.Values).Path);
    }

    private Document Read(string json) => _form.Shape.Read(JsonNode.Parse(json.Replace('\'', '"')))!;
}
