using Cheops.Agent.Mesh;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>The rules that a site tells others for third sites.</summary>
public sealed class GrantsTests
{
    [Theory]
    [InlineData("*:A=write,edge-*=read")]
    [InlineData("*: kube:A=read,*=write")]
    [InlineData("! *: kube:edge-*=write nova:A=none")]
    public void Another_site_concludes_what_the_site_itself_grants(string rules)
    {
        var policy = SitePolicy.ReadRules(rules);
        var sent = new HeartbeatStatus { Rules = policy.WriteRules(["edge-2", "A"]) };
        var heard = SitePolicy.ReadRules(HeartbeatStatus.Decode(sent.Encode().Span)!.Rules);
        Assert.True(heard.Narrows);
        foreach (var site in new[] { "A", "B", "edge-1", "edge-2" })
        {
            var (own, concluded) = (policy.GrantTo(site, isProven: site is "B" or "edge-1"), heard.GrantTo(site, isProven: true));
            foreach (var service in new[] { "kube", "nova", "other" }) Assert.Equal(own.Of(service), concluded.Of(service));
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(": :: *:= a:,,= ! !")]
    public void What_is_not_understood_is_passed_over(string rules) => Assert.NotNull(SitePolicy.ReadRules(rules).GrantTo("A", true));
}
