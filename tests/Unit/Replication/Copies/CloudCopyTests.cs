using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>A copy of an OpenStack resource is whole and accepted, or the command fails.</summary>
public sealed class CloudCopyTests : CommandedSites
{
    private const string Flavor = "/v2.1/flavors/small";
    private const string ImageId = "abababab-abab-4bab-8bab-abababababab";
    private const string Image = $"/v2/images/{ImageId}";
    private const string Key = "/v2.1/os-keypairs/key";

    private readonly StrictCloud _first = new('1'), _second = new('2'), _third = new('3');

    public CloudCopyTests() : base(new SimulatedSites(BuiltInProfiles.Find("openstack")!, new MemoryBodyStore(), Names))
    {
        foreach (var (site, cloud) in Names.Zip([_first, _second, _third]))
        {
            foreach (var service in (string[])["glance", "nova", "neutron", "cinder"]) Sites[site].Services[service] = cloud.AnswerAsync;
        }

        _first.Things[Flavor] = Parse("{'id':'small','name':'s','ram':96,'swap':'','OS-FLV-DISABLED:disabled':false}");
        _first.PartsOf(Flavor)["hw:cpu policy"] = "shared";
        _first.Things[Image] = Parse($"{{'id':'{ImageId}','name':'debian','visibility':'shared','status':'deactivated','checksum':'abc'}}");
        (_first.PartsOf(Image)["p1"], _first.PartsOf(Image)["p2"]) = ("accepted", "pending");
    }

    [Fact]
    public async Task A_flavor_comes_with_its_extra_specs_to_a_second_site_and_to_a_third()
    {
        await SucceedsAsync(AddAsync(Flavor, "Site2"));
        await SucceedsAsync(AddAsync(Flavor, "Site3"));
        foreach (var cloud in (StrictCloud[])[_second, _third])
        {
            Assert.Equal("""{"id":"small","name":"s","ram":96}""", cloud.Things[Flavor].ToJsonString());
            Assert.Equal("""{"hw:cpu policy":"shared"}""", cloud.PartsOf(Flavor).ToJsonString());
        }

        Assert.Equal("", await CheckAsync());
        _second.PartsOf(Flavor)["more"] = "1";
        Assert.Equal("Site2 differs extra_specs", await CheckAsync());
        await SucceedsAsync(RepairAsync(Flavor));
        Assert.Single(_second.PartsOf(Flavor));
    }

    [Fact]
    public async Task An_image_comes_with_its_data_its_members_and_its_state_and_is_repaired_by_a_JSON_Patch()
    {
        await SucceedsAsync(AddAsync(Image, "Site2"));
        Assert.True(JsonNode.DeepEquals(_first.Things[Image], _second.Things[Image]), _second.Things[Image].ToJsonString());
        Assert.Equal("""{"p1":"accepted","p2":"pending"}""", _second.PartsOf(Image).ToJsonString());

        (_second.Things[Image]["status"], _second.Things[Image]["own"], _second.Things[Image]["name"]) = ("active", "x", "other");
        Assert.Equal("Site2 differs name, own, status", await CheckAsync());
        await SucceedsAsync(RepairAsync(Image));
        Assert.True(JsonNode.DeepEquals(_first.Things[Image], _second.Things[Image]), _second.Things[Image].ToJsonString());
    }

    [Fact]
    public async Task The_status_of_a_member_is_not_taken_for_that_of_the_image()
    {
        await SucceedsAsync(AddAsync(Image, "Site2"));
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync("glance", "PUT", $"{Image}/members/p2", Json, """{"status":"rejected"}"""));
        await QuietAsync();
        Assert.Equal("rejected", _second.PartsOf(Image)["p2"]!.ToString());
    }

    [Fact]
    public async Task A_key_pair_stays_its_users_and_another_key_of_its_name_is_not_taken_for_it()
    {
        const string Body = """{"keypair":{"name":"key","public_key":"ssh 1"}}""";
        await Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("nova", "POST", "/v2.1/os-keypairs", $"{Both}{Json}X-Auth-Token: demo\r\n", Body));
        await QuietAsync();
        _third.Things[$"{Key}/demo"] = Parse("{'name':'key','public_key':'ssh 2','user_id':'demo'}");
        await FailsAsync(AddAsync(Key, "Site3"), "Site3 has a different key of its own (keypair.public_key)");
        _third.Things.Clear();
        await SucceedsAsync(AddAsync(Key, "Site3"));
        Assert.Equal("ssh 1", _third.Things[$"{Key}/demo"]["public_key"]!.ToString());
        Assert.Equal("", await CheckAsync());
    }

    [Fact]
    public async Task The_rules_of_a_security_group_come_along_and_are_replicants()
    {
        var (id, rule) = (_first.NewId(), _first.NewId());
        var group = $"/v2.0/security-groups/{id}";
        _first.Things[group] = Parse($"{{'id':'{id}','name':'web','revision_number':4}}");
        _first.Things[$"/v2.0/security-group-rules/{rule}"] =
            Parse($"{{'id':'{rule}','security_group_id':'{id}','direction':'ingress','port_range_min':22}}");
        await SucceedsAsync(AddAsync(group, "Site2"));
        await SucceedsAsync(AddAsync(group, "Site3"));
        foreach (var cloud in (StrictCloud[])[_second, _third])
            Assert.Equal("22", Assert.Single(cloud.Rules)["port_range_min"]!.ToString());
        Assert.Equal("", await CheckAsync());

        await Sites.WithTimeAsync(Sites["Site1"].AskAsync("neutron", "DELETE", $"/v2.0/security-group-rules/{rule}"));
        await QuietAsync();
        Assert.Empty(_second.Rules.Concat(_third.Rules));
    }

    [Theory]
    [InlineData($"/v2.1/servers/{ImageId}", "{'name':'web','status':'ACTIVE'}", "a server's disk cannot be read")]
    [InlineData($"/v3/volumes/{ImageId}", "{'name':'data','status':'available'}", "a volume's data cannot be read")]
    [InlineData(Image, "{'name':'debian','status':'saving'}", "it is saving")]
    [InlineData(Flavor, "{'id':'small','OS-FLV-DISABLED:disabled':true}", "no request gives a copy")]
    public async Task What_cannot_be_copied_is_refused_and_becomes_no_replicant(string path, string thing, string reason)
    {
        _first.Things[path] = Parse(thing);
        await FailsAsync(AddAsync(path, "Site2"), reason);
        Assert.Empty(_second.Things);
        Assert.Equal(0, await ReplicantsAtAsync("Site1"));
    }

    [Fact]
    public async Task Data_that_are_not_shown_are_not_left_out()
    {
        _first.Refuses = $"GET {Image}/file";
        await FailsAsync(AddAsync(Image, "Site2"), "responded with 400 to /file");
        Assert.Empty(_second.Things);
    }

    [Fact]
    public async Task A_site_that_refuses_the_copy_does_not_become_one_of_its_sites()
    {
        _second.Refuses = _third.Refuses = "POST";
        await FailsAsync(AddAsync(Flavor, "Site2"), "Site2 has no complete copy: the service responded with 400: not here");
        Assert.Equal((0, 0), (await ReplicantsAtAsync("Site1"), await ReplicantsAtAsync("Site2")));

        _second.Refuses = null;
        await SucceedsAsync(AddAsync(Flavor, "Site2"));
        await FailsAsync(AddAsync(Flavor, "Site3"), "stays at Site1 & Site2");
        Assert.Equal(0, await ReplicantsAtAsync("Site3"));
        Assert.Equal("", await CheckAsync());
    }

    [Theory]
    [InlineData("Site2")]
    [InlineData("Site3")]
    public async Task A_copy_that_lacks_a_part_fails_the_command_until_it_is_repaired(string site)
    {
        if (site == "Site3") await SucceedsAsync(AddAsync(Flavor, "Site2"));
        var cloud = site == "Site2" ? _second : _third;
        cloud.Refuses = $"POST {Flavor}/os-extra_specs";
        await FailsAsync(AddAsync(Flavor, site), "the replica differs in extra_specs. The service responded with 400: not here");
        await FailsAsync(AddAsync(Flavor, site), $"'cheops replicants repair {Flavor}'");
        cloud.Refuses = null;
        await SucceedsAsync(RepairAsync(Flavor));
        await SucceedsAsync(AddAsync(Flavor, site));
        await QuietAsync();
    }

    [Fact]
    public async Task What_takes_no_change_is_recreated_only_when_the_operator_says_so()
    {
        await SucceedsAsync(AddAsync(Flavor, "Site2"));
        _second.Things[Flavor]["ram"] = 128;
        await FailsAsync(RepairAsync(Flavor), $"'cheops replicants repair {Flavor} --recreate'");
        Assert.Equal("128", _second.Things[Flavor]["ram"]!.ToString());
        await SucceedsAsync(RepairAsync(Flavor, "stuck=recreate"));
        Assert.Equal("96", _second.Things[Flavor]["ram"]!.ToString());
        Assert.Equal("", await CheckAsync());
        await QuietAsync();
    }
}
