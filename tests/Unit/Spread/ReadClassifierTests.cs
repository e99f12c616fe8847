using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Spread;

public sealed class ReadClassifierTests
{
    private const string Pods = "/api/v1/namespaces/a/pods";

    private static readonly ProfileSet Profiles =
        ProfileLoader.Combine([BuiltInProfiles.Find("kubernetes")!, BuiltInProfiles.Find("rest")!], out _);

    [Theory]
    [InlineData(HttpMethod.Get, Pods, "List Search")]
    [InlineData(HttpMethod.Get, Pods + "?watch=true", "Watch Watch")]
    [InlineData(HttpMethod.Get, Pods + "?watch=false", "List Search")]
    [InlineData(HttpMethod.Head, Pods, "Unjoined Unjoined")]
    [InlineData(HttpMethod.Post, Pods, "Create Create")]
    [InlineData(HttpMethod.Delete, Pods, "DeleteCollection DeleteCollection")]
    [InlineData(HttpMethod.Get, Pods + "/web", "Item Item")]
    [InlineData(HttpMethod.Get, Pods + "/web/log", "Item Item")]
    [InlineData(HttpMethod.Delete, Pods + "/web", "Item Item")]
    [InlineData(HttpMethod.Get, "/apis", "Discovery Nearest")]
    [InlineData(HttpMethod.Get, "/version", "Nearest Nearest")]
    [InlineData(HttpMethod.Post, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", "PostSearch Nearest")]
    [InlineData(HttpMethod.Get, "/things/7", "List Search")]
    [InlineData(HttpMethod.Put, "/things/7", "Item Item")]
    [InlineData(HttpMethod.Delete, "/things", "Item Item")]
    [InlineData(HttpMethod.Post, "/things", "Create Create")]
    [InlineData(HttpMethod.Post, "/things/7/sell", "Item Item")]
    public void The_way_follows_from_method_path_and_number_of_sites(HttpMethod method, string target, string ways)
    {
        var read = ReadClassifier.Of(Request(method, target));
        Assert.Equal(ways, $"{read.WayAt(2)} {read.WayAt(1)}");
    }

    [Fact]
    public void The_sender_decides_before_the_path()
    {
        Assert.Equal(ReadWay.MarkedList, WayOf(Request(HttpMethod.Get, Pods) with { IsForJoining = true, IsOfOwnUser = true }));
        Assert.Equal(ReadWay.OwnSite, WayOf(Request(HttpMethod.Delete, Pods) with { IsOfOwnUser = true }));
        Assert.Equal(ReadWay.CreateHere, WayOf(Request(HttpMethod.Put, Pods + "/web") with { IsFromSite = true }));
        Assert.Equal(ReadWay.Item, WayOf(Request(HttpMethod.Get, Pods + "/web") with { IsFromSite = true }));
    }

    [Fact]
    public void A_watch_by_upgrade_is_refused() =>
        Assert.Equal(ReadWay.RefusedWatch, WayOf(Request(HttpMethod.Get, Pods + "?watch=1") with { IsUpgrade = true }));

    [Fact]
    public void An_action_goes_to_the_site_of_its_parent() =>
        Assert.Equal("/things/7"u8.ToArray(), ReadClassifier.Of(Request(HttpMethod.Post, "/things/7/sell")).Parent);

    private static ReadWay WayOf(in ReadRequest request) => ReadClassifier.Of(request).WayAt(2);

    private static ReadRequest Request(HttpMethod method, string target) => new()
    {
        Profile = Profiles.For(target.StartsWith("/things", StringComparison.Ordinal) ? "items" : "kube"),
        Method = method,
        Target = Encoding.ASCII.GetBytes(target),
        IsRead = method is HttpMethod.Get or HttpMethod.Head,
    };
}
