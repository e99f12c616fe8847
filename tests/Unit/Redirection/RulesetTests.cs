using System.Net;
using Cheops.Agent.Redirection;
using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Redirection;

public sealed class RulesetTests
{
    private static Redirect To(string instance, string listener) => new("shop", IPEndPoint.Parse(instance), IPEndPoint.Parse(listener));

    [Fact]
    public void The_table_is_replaced_whole_and_the_agent_s_own_traffic_passes_first() => Assert.Equal(
        """
        add table inet cheops_Site-1
        delete table inet cheops_Site-1
        table inet cheops_Site-1 {
          chain output {
            type nat hook output priority -100; policy accept;
            ip daddr 127.220.151.88 meta l4proto udp dnat ip to 127.0.0.1 comment "the agent's probe"
            meta skuid "cheops" accept
            ip daddr 10.0.0.1 tcp dport 9292 counter dnat ip to 10.0.0.1:19292 comment "shop"
            ip daddr 127.0.0.1 tcp dport 80 counter redirect to :8080 comment "shop"
            ip6 daddr fd00::1 tcp dport 80 counter dnat ip6 to [fd00::2]:8080 comment "shop"
          }
          chain prerouting {
            type nat hook prerouting priority -100; policy accept;
            ip daddr 10.0.0.1 tcp dport 9292 counter dnat ip to 10.0.0.1:19292 comment "shop"
            ip6 daddr fd00::1 tcp dport 80 counter dnat ip6 to [fd00::2]:8080 comment "shop"
          }
        }

        """,
        Ruleset.Install(
            "Site-1", [To("10.0.0.1:9292", "10.0.0.1:19292"), To("127.0.0.1:80", "0.0.0.0:8080"), To("[fd00::1]:80", "[fd00::2]:8080")],
            new OwnTraffic.OfUser("cheops")));

    [Fact]
    public void Other_hosts_reach_a_loopback_listener_and_nothing_else_there()
    {
        var rules = Ruleset.Install(
            "S", [To("10.0.0.1:9292", "127.0.0.1:8080"), To("127.0.0.1:80", "127.0.0.1:8080")], new OwnTraffic.OfUser("1"));
        Assert.Contains(
            """
              chain loopback_guard {
                type filter hook prerouting priority -150; policy accept;
                iifname != "lo" ip daddr 127.0.0.0/8 drop
                iifname != "lo" ip saddr 127.0.0.0/8 drop
              }
            """,
            rules,
            StringComparison.Ordinal);
        Assert.DoesNotContain("guard",
            Ruleset.Install("S", [To("127.0.0.1:80", "127.0.0.1:8080"), To("10.0.0.1:80", "0.0.0.0:8080")], new OwnTraffic.OfUser("1")),
            StringComparison.Ordinal);
    }

    [Fact]
    public void The_table_that_still_needs_the_kernel_s_setting_is_found()
    {
        const string chains = "table inet cheops_A {\n\tchain output {\n\t\ttype nat hook output priority -100; policy accept;\n\t}\n}\n"
            + "table inet other {\n\tchain loopback_guard {\n\t}\n}\n";
        Assert.Null(Ruleset.OtherThatCrosses(chains));
        Assert.Equal("Site-2", Ruleset.OtherThatCrosses(chains
            + "table inet cheops_Site-2 {\n\tchain loopback_guard {\n\t\ttype filter hook prerouting priority mangle; "
            + "policy accept;\n\t}\n}\n"));
        Assert.Equal("add chain inet cheops_S route_localnet_was_off\n", Ruleset.NotePutOn("S"));
        Assert.True(Ruleset.TellsPutOn("table inet cheops_S {\n\tchain route_localnet_was_off {\n\t}\n}\n"));
        Assert.False(Ruleset.TellsPutOn(chains));
    }

    [Fact]
    public void A_control_group_or_a_numeric_user_may_be_the_agent_s()
    {
        Assert.Contains("socket cgroupv2 level 2 \"system.slice/cheops.service\" accept\n",
            Ruleset.Install("S", [], new OwnTraffic.OfControlGroup("system.slice/cheops.service")), StringComparison.Ordinal);
        Assert.Contains("meta skuid 998 accept\n", Ruleset.Install("S", [], new OwnTraffic.OfUser("998")), StringComparison.Ordinal);
    }

    [Fact]
    public void Host_names_are_looked_up_and_families_must_match()
    {
        var settings = new AgentSettings
        {
            Site = "S",
            Services =
            [
                new ServiceSettings
                {
                    Name = "a", Listen = [IPEndPoint.Parse("127.0.0.1:80"), IPEndPoint.Parse("[::1]:80"), IPEndPoint.Parse("[fd00::1]:80")],
                    Upstream = new UpstreamAddress(false, "x.test", 81),
                },
                new ServiceSettings
                {
                    Name = "b", Listen = [IPEndPoint.Parse("127.0.0.1:82")], Upstream = new UpstreamAddress(false, "::1", 83),
                },
                new ServiceSettings
                {
                    Name = "c", Listen = [IPEndPoint.Parse("[::1]:82")], Upstream = new UpstreamAddress(false, "fd00::1", 83),
                },
                new ServiceSettings
                {
                    Name = "d", Listen = [IPEndPoint.Parse("[::]:82")], Upstream = new UpstreamAddress(false, "10.0.0.9", 83),
                },
            ],
        };
        var redirects = RedirectPlan.Of(settings, ["a"], _ => [IPAddress.Parse("10.0.0.9"), IPAddress.Parse("fd00::9")], out var none);
        Assert.Empty(none);
        Assert.Equal(["10.0.0.9:81 127.0.0.1:80", "[fd00::9]:81 [fd00::1]:80"], redirects.Select(one => $"{one.Instance} {one.Listener}"));
        RedirectPlan.Of(settings, ["b"], _ => [], out var mistakes);
        Assert.Contains("no listener has an address of that family", Assert.Single(mistakes), StringComparison.Ordinal);
        Assert.Empty(RedirectPlan.Of(settings, ["c"], _ => [], out mistakes));
        Assert.Contains("their connections cannot be redirected", Assert.Single(mistakes), StringComparison.Ordinal);
        Assert.Equal("[::]:82", Assert.Single(RedirectPlan.Of(settings, ["d"], _ => [], out _)).Listener.ToString());
    }
}
