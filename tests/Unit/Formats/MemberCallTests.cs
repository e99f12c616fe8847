using Cheops.Agent.Mesh;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Membership;
using static Cheops.Tests.Unit.Formats.Wire;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The calls between invited sites. The bytes of a site's entry are pinned with the file <c>members</c>.</summary>
[InSimulatedTime]
public sealed class MemberCallTests
{
    private readonly LinkTap _tap = new("cheops.members");
    private readonly Transcript _golden = new();

    [Fact]
    public async Task Members_send_each_other_news_certificates_and_farewells()
    {
        await using (var sites = Tapped("Site1", "Site2"))
        {
            await sites.StartAsync();
            await SimulatedTime.IdleAsync();
            _tap.Take();
            await sites["Site2"].RenewAsync();
            _golden.AddSet("certificates are renewed", _tap.Take("/certificates"));
            await sites["Site2"].RenewKeyAsync();
            _golden.AddSet("keys are renewed", _tap.Take("/succession", "/succeeded"));
        }

        await using (var sites = Tapped("Site1", "Site2"))
        {
            await sites["Site2"].LeaveAsync(evenIfAlone: false);
            _golden.AddSet("a site leaves", _tap.Take("/leave"));
        }

        foreach (var isOld in (bool[])[false, true])
        {
            await using var sites = Tapped("Site1", "Site2", "Site3");
            _tap.Instead = path => isOld && path == "/news" ? SimulatedSites.Answer(403, "") : null;
            await sites["Site1"].RemoveAsync("Site3", "");
            _golden.AddSet(
                isOld ? "a site is removed, and the other agent does not know /news" : "a site is removed",
                _tap.Take().Where(call => call.StartsWith("Site1 to Site2", StringComparison.Ordinal)));
        }

        _golden.Check("calls-members");
    }

    [Fact]
    public async Task A_member_asks_whether_it_is_reached_and_has_another_one_invite_for_it()
    {
        await using (var sites = Tapped("Site1", "Site2"))
        {
            sites.Of("Site1").Probes = () => ["127.0.0.1:7001"];
            await sites.StartAsync();
            await sites.UntilAsync("Site2 asks", () => _tap.Has("/reach"));
            _golden.AddSet("the addresses are probed", _tap.Take("/reach"));
        }

        await using (var sites = Tapped("Site1", "Site2"))
        {
            sites.Of("Site2").HideFromOthers();
            await sites["Site2"].InviteAsync("Site3", TimeSpan.FromHours(1), []);
            _golden.AddSet("a site that is not reached invites", _tap.Take("/invite"));
        }

        _golden.Check("calls-members-unreached");
    }

    [Fact]
    public async Task A_member_responds_with_403_to_what_it_does_not_understand_and_with_401_to_a_stranger()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        async Task CallAsync(string title, string path, byte[] body) => _golden.Add(title, $"> POST {path}", await LinkTap.SendAsync(
            sites.Of("Site2"), "Site1", new StreamOpening { Service = "cheops.members" }, $"POST {path}", body));

        byte[] noSites = [.. Int(0), .. Int(0)];
        byte[] News(byte flags) => [1, .. Long(7), flags, .. Bytes([]), .. Bytes([]), .. Bytes([]), .. Bytes([]), .. noSites];
        await CallAsync("news", "/news", [.. News(0), .. Long(0)]);
        await CallAsync("news without a time", "/news", News(0));
        await CallAsync("news that ask to compare", "/news", [.. News(1), .. Long(0)]);
        await CallAsync("an empty catalog", "/catalog", noSites);
        await CallAsync("an invitation for a name that is taken", "/invite", [.. Text("Site2"), .. Long(60_000), 0]);
        await CallAsync("an invitation without a life", "/invite", [.. Text("Site3"), .. Long(0), 0]);
        foreach (var path in (string[])["/news", "/catalog", "/certificates", "/succession", "/succeeded", "/invite", "/other"])
            await CallAsync("malformed", path, [1]);
        await CallAsync("an oversized body", "/catalog", new byte[(8 * 1024 * 1024) + 1]);
        sites.Of("Site1").Unproven.Add("Site2");
        await CallAsync("over a link that proves no name", "/news", News(0));
        _golden.Check("calls-members-responses");
    }

    private FewMembers Tapped(params string[] names)
    {
        var sites = new FewMembers(names);
        foreach (var name in names) sites.Of(name).Between = (to, opening, channel) => _tap.Between(name, to, opening, channel);
        return sites;
    }
}
