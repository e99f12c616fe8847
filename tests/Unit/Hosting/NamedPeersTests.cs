using System.Net;
using Cheops.Agent.Hosting;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Tests.Unit.Membership;
using Cheops.Tests.Unit.Mesh;

namespace Cheops.Tests.Unit.Hosting;

public sealed class NamedPeersTests : IDisposable
{
    private readonly DataDirectory _data = DataDirectory.Open(Directory.CreateTempSubdirectory("cheops-unit-").FullName);
    private readonly MeshNode _node = new SimulatedMesh(1, "Site1").Start("Site1");
    private readonly MemberState _withSite2 =
        Joining.Found("Site1", new IPEndPoint(IPAddress.Loopback, 7423)).Learn(Catalog.Empty.With(Known.Entry(0, "Site2")));
    private readonly List<string> _log = [];

    public void Dispose()
    {
        _node.Dispose();
        _data.Dispose();
        Directory.Delete(_data.Path, recursive: true);
    }

    private static AgentSettings SettingsOf(string peers = "Site2,Site3", string proof = "")
    {
        var variables = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site1",
            ["CHEOPS_SERVICES"] = "shop@127.0.0.1:8080=http://127.0.0.1:8081",
            ["CHEOPS_MESH_LISTEN"] = "127.0.0.1:7422",
            ["CHEOPS_PEERS"] = peers,
            ["CHEOPS_PROOF"] = proof,
        };
        Assert.True(SettingsReader.TryRead(variables, out var settings, out var mistakes), string.Join('\n', mistakes));
        return settings;
    }

    [Fact]
    public async Task Who_wants_proof_from_all_links_none_and_tells_why_until_it_is_wanted_no_more()
    {
        var named = new NamedPeers(SettingsOf(), _data, _log.Add);
        Assert.Equal(2, named.Taken.Length);
        for (var reloads = 0; reloads < 2; reloads++)
            await named.ChooseAsync(SettingsOf(proof: "required"), null, _node, _ => Task.CompletedTask);
        Assert.Empty(named.Taken);
        Assert.Single(_log, line => line.StartsWith("Site2 is not linked: CHEOPS_PROOF=required", StringComparison.Ordinal));
        var refused = await Assert.ThrowsAsync<LinkException>(async () => await _node.ReachAsync("Site2"));
        Assert.Equal(LinkError.SiteDown, refused.Error);
        Assert.Matches("CHEOPS_PROOF=required.*cheops invite", refused.Message);

        await named.ChooseAsync(SettingsOf(proof: "optional"), null, _node, _ => Task.CompletedTask);
        Assert.Equal(2, named.Taken.Length);
        Assert.DoesNotContain(_node.Sites, site => site.Reason.Length > 0);
    }

    [Fact]
    public async Task A_site_that_joins_gets_no_new_link_without_proof_and_is_unproven_until_its_old_one_has_ended()
    {
        var named = new NamedPeers(SettingsOf(), _data, _log.Add);
        await Assert.ThrowsAsync<IOException>(
            () => named.ChooseAsync(SettingsOf(), _withSite2, _node, _ => throw new IOException("refused")));
        Assert.True(named.IsUnproven("Site2"));
        await named.ChooseAsync(SettingsOf(), _withSite2, _node, peers =>
        {
            Assert.Equal(("Site3", false, true), (Assert.Single(peers).Site, named.Takes("Site2"), named.IsUnproven("Site2")));
            return Task.CompletedTask;
        });
        Assert.Equal((false, true), (named.IsUnproven("Site2"), named.IsUnproven("Site3")));
        Wording.AssertNames(Assert.Single(_log), "Site2", "CHEOPS_PEERS", "invited");
    }

    [Theory]
    [InlineData("member", "Site2", "invited")]
    [InlineData("member", "SITE2", "was proven once")]
    [InlineData("removed", "Site2", "was proven once")]
    [InlineData("left", "Site2", "was proven once")]
    public void A_name_that_was_proven_is_not_taken_at_a_start(string fate, string name, string told)
    {
        var state = fate == "removed"
            ? _withSite2.Learn(Catalog.Empty.Without(new RemovedKey(_withSite2.Other("Site2")!.Key, "Site2", "Site1", 1)))
            : _withSite2;
        if (fate == "left") ProvenNames.Keep(_data, state);
        else _data.Keep(KeptMembership.FileName, state.Write());
        Assert.Equal("Site3", Assert.Single(new NamedPeers(SettingsOf($"{name},Site3"), _data, _log.Add).Taken).Site);
        Assert.Contains(told, Assert.Single(_log), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Site2", null, 7423)]
    [InlineData("", 7423, 7423)]
    [InlineData("", null, 7422)]
    [InlineData("", 9000, 7422)]
    public void Invited_sites_keep_their_port_when_the_settings_name_nobody_any_more(string peers, int? before, int port) =>
        Assert.Equal(
            port, SiteMesh.MembersListen(SettingsOf(peers), before is { } known ? new IPEndPoint(IPAddress.Loopback, known) : null).Port);

    [Theory]
    [InlineData("127.0.0.1:7500", "127.0.0.1:7500")]
    [InlineData("203.0.113.77:7500", "0.0.0.0:7500")]
    public void An_address_that_no_setting_names_stays_only_while_the_machine_has_it(string before, string now)
    {
        var settings = SettingsOf("");
        settings = settings with { Mesh = settings.Mesh with { Listen = null } };
        Assert.Equal(now, SiteMesh.MembersListen(settings, IPEndPoint.Parse(before)).ToString());
    }
}
