using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Applications.Kubernetes;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

/// <summary>What sites disagree on, and which of them holds a rollout back. JSON here has single quotes.</summary>
public sealed class SitesStatusTests
{
    private const string Custom = "/apis/shop.example/v1/namespaces/a/databases/main";
    private const string Early = "'2026-01-01T00:00:00Z'", Late = "'2026-01-02T00:00:00Z'";
    private const string Quota = "'conditions':[{'type':'ReplicaFailure','status':'True','message':'quota'}]";

    [Theory]
    [InlineData(
        "{'state':'ready','size':3}", "{'state':'error','size':3}", "{'size':3}", "status.state is 'ready' at Site1, 'error' at Site2")]
    [InlineData("{'state':'ready'}", "null", "{}", "'ready' at Site1, not reported at Site2")]
    [InlineData("{'a':1}", "{'a':1,'error':'full'}", "{'a':1}", "not reported at Site1, 'full' at Site2")]
    [InlineData("{'health':{'is':'good','of':1}}", "{'health':{'is':'bad','of':1}}", "{'health':{'of':1}}", "status.health.is")]
    [InlineData("{'nodes':[{'n':1,'up':true}]}", "{'nodes':[{'n':1,'up':false}]}", "{'nodes':[{'n':1}]}", "status.nodes[0].up")]
    [InlineData("{'nodes':[{'n':1}]}", "{'nodes':[]}", "{}", "a list of 1 at Site1, a list of 0 at Site2")]
    [InlineData("{'bytes':2000000000}", "{'bytes':3000000000}", "{}", "status.bytes")]
    [InlineData("{'conditions':['Ready']}", "{'conditions':['Broken']}", "{}", "status.conditions")]
    [InlineData(
        "{'conditions':[{'type':'Done','status':'True','reason':'Ok'}]}", "{'conditions':[{'type':'Done','status':'True','reason':'Bad'}]}",
        "{'conditions':[{'type':'Done','status':'True'}]}", "status.conditions[Done].reason")]
    [InlineData(
        "{'conditions':[{'type':'Paused','status':'True'}]}", "{'conditions':[{'type':'Paused','status':'False'}]}",
        "{'conditions':[{'type':'Paused','status':'True'}]}", "'True' at Site1, 'False' at Site2")]
    [InlineData($"{{'at':{Early},'runs':[{{'end':{Early}}}]}}", $"{{'at':{Late},'runs':[{{'end':{Late}}}]}}", null, null)]
    [InlineData("{'observedGeneration':2,'syncTime':2000000000}", "{'observedGeneration':3,'syncTime':2000000001}", null, null)]
    [InlineData("{'zones':['a','b']}", "{'zones':['b','a']}", null, null)]
    [InlineData("{'state':'ready'}", "{'state':'ready','observedGeneration':1}", "{}", "not reported at Site2")]
    public void A_custom_status_has_what_all_sites_say(string first, string second, string? shown, string? told)
    {
        var whole = Resource(first);
        var disputed = RulesAt(Custom).LeaveOutDisputed(whole, [new("Site1", Resource(first)), new("Site2", Resource(second))]);
        Assert.Equal(Parse(shown ?? first)!.ToJsonString(), whole["status"]!.ToJsonString());
        if (told is null) Assert.Null(disputed);
        else Assert.Contains(told, disputed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/api/v1/namespaces/a/pods/x", false)]
    [InlineData("/apis/apps/v1/namespaces/a/deployments/x", false)]
    [InlineData("/apis/networking.k8s.io/v1/namespaces/a/ingresses/x", false)]
    [InlineData("/apis/gateway.networking.k8s.io/v1/namespaces/a/gateways/x", true)]
    public void Built_in_kinds_stay_as_they_are(string path, bool isCustom)
    {
        StatusAtSite[] sites = [new("Site1", Resource("{'ip':1}")), new("Site2", Resource("{'ip':2}"))];
        Assert.Equal(isCustom, RulesAt(path).LeaveOutDisputed(Resource("{'ip':1}"), sites) is not null);
    }

    [Fact]
    public void A_custom_row_has_its_age_and_what_all_sites_say()
    {
        const string Own = "['main','ready','True',3,'5m2s']";
        var (rules, row) = (RulesAt(Custom), Parse(Own)!);
        Assert.True(rules.HasProgress(Parse("['main','ready','5m']")!) && rules.HasProgress(Parse("['main','ready']")!));
        Assert.False(rules.HasProgress(Parse("['main','5m']")!));
        rules.LeaveOutDisputed(row, [new("Site1", Parse(Own)), new("Site2", Parse("['main','error','False',3,'59s']"))]);
        Assert.Equal("""["main",null,"Unknown",3,"5m2s"]""", row.ToJsonString());
    }

    [Theory]
    [InlineData("{'readyReplicas':2}", "{'readyReplicas':2}", "")]
    [InlineData("{'readyReplicas':1}", "{'replicas':2}", "")]
    [InlineData("{'readyReplicas':2}", "{'replicas':2}", "Site2: it has readyReplicas 0 of 2")]
    [InlineData("{'readyReplicas':1}", "{'readyReplicas':2}", "Site1: it has readyReplicas 1 of 2")]
    [InlineData("{'readyReplicas':1}", $"{{{Quota}}}", "Site2: it has readyReplicas 0 of 2; ReplicaFailure=True (quota)")]
    [InlineData(
        "{'readyReplicas':2}", "{'readyReplicas':2,'observedGeneration':1}", "Site2: its controller has yet to observe the latest change")]
    public void A_site_holds_a_rollout_back_when_it_is_behind_one_that_is_not(string first, string second, string told) => Assert.Equal(
        told,
        string.Join('|', new KubernetesStatus().FindHolding([new("Site1", Resource(first)), new("Site2", Resource(second))])
            .Select(one => $"{one.Site}: {one.Why}")));

    private static IStatusRules RulesAt(string path) => new KubernetesStatus().At(Encoding.ASCII.GetBytes(path));

    private static JsonNode Resource(string status) =>
        Parse($"{{'metadata':{{'generation':2}},'spec':{{'replicas':2,'template':{{}}}},'status':{status}}}")!;

    private static JsonNode? Parse(string json) => JsonNode.Parse(json.Replace('\'', '"'));
}
