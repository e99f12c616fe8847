using System.Text;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Sealing;

/// <summary>What a service makes up reaches the other sites and tells replicas from other resources, and is in clear on no disk.</summary>
[InSimulatedTime]
public sealed class GeneratedSecretTests : IAsyncLifetime
{
    private const string Secret = "made-by-", Pair = "Site1 & Site2", AtSite1 = "/v1/keys/100", AtSite2 = "/v1/keys/200";
    private const int PeriodMs = 2_000;

    private static readonly string[] All = ["Site1", "Site2", "Site3"];

    private RestorableShops _shops = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _shops.DisposeAsync();

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_key_is_handed_on_sealed_and_is_unreadable_after_its_deletion(string op)
    {
        await StartAsync();
        var path = await CreateAsync($"Site1 {op} Site2");
        await HasAsync("secret", $"{Secret}Site1");
        await _shops.ChangeAsync("PATCH", path, """{"note":"changed"}""");
        await HasAsync("note", "changed");
        AssertNoneInClear();
        Assert.DoesNotContain(Secret, Thief.Read(_shops, "Site3", "Site3"), StringComparison.Ordinal);

        await _shops.ChangeAsync("DELETE", path);
        await _shops.Sites.UntilAsync("it is deleted", () => _shops["Site2"].Held.IsEmpty);
        await _shops.Sites.PassAsync(5 * PeriodMs);
        Assert.All(All, site => Assert.DoesNotContain(Secret, Thief.Read(_shops, site, All), StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_value_that_each_service_makes_for_itself_is_not_in_clear()
    {
        await StartAsync();
        await CreateAsync(Pair, "/v1/serials");
        await _shops.Sites.UntilAsync("Site2 has it", () => !_shops["Site2"].Held.IsEmpty);
        await _shops.Sites.PassAsync(PeriodMs);
        AssertNoneInClear();
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public async Task A_key_that_a_client_replaces_stays_the_replica(string op)
    {
        await StartAsync();
        var path = await CreateAsync($"Site1 {op} Site2");
        foreach (var turn in (string[])["first", "second", "third"])
        {
            await HasAsync("note", "new");
            _shops["Site2"].LosesNextResponse = turn == "second";
            await _shops.ChangeAsync("PUT", path, $$"""{"note":"new","secret":"{{Secret}}{{turn}}"}""");
            await HasAsync("secret", Secret + turn);
            await _shops.Sites.PassAsync(PeriodMs);
            foreach (var site in turn == "first" ? All : []) await _shops.StartAsync(site, await _shops.StopAsync(site));
        }

        AssertNoneInClear();
        Assert.All(All, site => Assert.DoesNotContain(_shops.Sites[site].Warnings, static line => line.Contains("missing")));
        await _shops.ChangeAsync("DELETE", path);
        await _shops.Sites.UntilAsync("it is deleted", () => _shops["Site1"].Held.IsEmpty && _shops["Site2"].Held.IsEmpty);
    }

    [Fact]
    public async Task A_sites_own_key_does_not_become_the_replica_by_a_change_that_has_its_value()
    {
        await StartAsync();
        var path = await CreateAsync("Site1 & Site2");
        await HasAsync("note", "new");
        var stranger = PutStranger();
        await _shops.ChangeAsync("PUT", path, $$"""{"note":"new","secret":"{{_shops["Site2"].ValueOf(AtSite2, "secret")}}"}""");
        await _shops.ChangeAsync("DELETE", path);
        await _shops.Sites.PassAsync(PeriodMs);
        Assert.Equal(stranger, _shops["Site2"].Held[AtSite2]);
    }

    [Fact]
    public async Task Another_key_for_a_mergeable_replicant_is_refused()
    {
        await StartAsync();
        var path = await CreateAsync("Site1 &~ Site2");
        var refused = await _shops.AskAsync("Site1", "PUT", path, """{"secret":"another"}""");
        Assert.Equal(409, RestorableShops.Status(refused));
        Assert.Contains("cannot merge a change of", refused.Body, StringComparison.Ordinal);

        await _shops.ChangeAsync("PUT", path, $$"""{"note":"changed","secret":"{{Secret}}Site1"}""");
        await HasAsync("note", "changed");
    }

    [Fact]
    public async Task A_waiting_key_outlives_sweeps_and_restarts()
    {
        await StartAsync();
        await _shops.ChangeAsync("POST", "/v1/names", """{"name":"tea"}""", Pair);
        var away = await _shops.StopAsync("Site2");
        await CreateAsync(Pair);
        await _shops.Sites.PassAsync(4 * PeriodMs);
        foreach (var site in (string[])["Site1", "Site3"]) await _shops.StartAsync(site, await _shops.StopAsync(site));
        await _shops.StartAsync("Site2", away);
        await HasAsync("secret", $"{Secret}Site1");
    }

    [Fact]
    public async Task A_snapshot_has_a_waiting_key_sealed()
    {
        await StartAsync();
        _shops["Site2"].BusyFor = "POST";
        await CreateAsync(Pair);
        var sender = (GroupRunner)_shops.Sites["Site1"].Machines.Values.Single();
        await foreach (var piece in sender.CaptureAsync())
            Assert.DoesNotContain(Secret, Encoding.Latin1.GetString(piece.Span), StringComparison.Ordinal);

        await _shops.Sites["Site2"].Machines.Values.Single().RestoreAsync(sender.AppliedIndex, sender.CaptureAsync());
        _shops["Site2"].BusyFor = "";
        await HasAsync("secret", $"{Secret}Site1");
    }

    [Fact]
    public async Task A_kept_replicas_record_of_an_earlier_agent_gets_a_digest()
    {
        await StartAsync();
        await CreateAsync(Pair);
        var record = RecordAt("Site1");
        var kept = record with { Identities = record.Identities.SetItem("Site1", $"{Secret}Site1").SetItem("Site2", $"{Secret}Site1") };
        _shops.Sites["Site1"].Replication!.Index.Kept.Add(kept);
        await _shops.StartAsync("Site1", await _shops.StopAsync("Site1"));
        await _shops.Sites.PassAsync(PeriodMs);
        Assert.Equal([record.Identities["Site1"]], _shops.Sites["Site1"].Replication!.Index.Kept.Find(record.Key)!.Identities.Values);
    }

    [Theory]
    [InlineData("&", false)]
    [InlineData("&", true)]
    [InlineData("&~", false)]
    public async Task Another_key_with_the_replicas_id_is_left_alone(string op, bool isRecordedInClear)
    {
        await StartAsync(isRecordedInClear ? GroupEntry.Sealing : GroupEntry.Newest);
        var path = await CreateAsync($"Site2 {op} Site1", at: "Site2");
        await _shops.Sites.UntilAsync("Site1 has it", () => !_shops["Site1"].Held.IsEmpty);
        Assert.Equal(!isRecordedInClear, IdentityDigests.AreIn(RecordAt("Site2").Identities["Site2"]));
        await _shops.ChangeAsync("PATCH", path, """{"note":"first"}""");
        await HasAsync("note", "first");

        var stranger = PutStranger();
        await _shops.ChangeAsync("DELETE", path);
        await _shops.Sites.PassAsync(PeriodMs);
        Assert.Equal(stranger, _shops["Site2"].Held[AtSite2]);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task An_identity_in_clear_is_replaced_at_all_members_once_they_are_upgraded(string op)
    {
        await StartAsync(GroupEntry.Sealing);
        var path = await CreateAsync($"Site1 {op} Site2");
        await HasAsync("secret", $"{Secret}Site1");
        await _shops.Sites.PassAsync(PeriodMs);

        // As an earlier agent has recorded it.
        var record = RecordAt("Site1");
        foreach (var group in _shops.Sites["Site1"].Replication!.Merging.Groups)
            await group.ConfirmAsync(record.Key, $"{Secret}Site1", isShared: true, CancellationToken.None);
        await _shops.Sites.PassAsync(PeriodMs);
        Assert.Contains(Secret, Thief.ReadClear(_shops, "Site2", withLogs: false), StringComparison.Ordinal);

        _shops.Sites.EntryVersion = GroupEntry.Newest;
        await _shops.Sites.UntilAsync("no table has it", () => All.All(site => !Thief.ReadClear(_shops, site, false).Contains(Secret)));
        await _shops.ChangeAsync("PATCH", path, """{"note":"changed"}""", at: "Site2");
        await _shops.Sites.UntilAsync("Site1 follows", () => _shops["Site1"].Held[AtSite1].Contains("changed", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_site_with_a_new_disk_knows_its_replica_by_the_other_sites(string op)
    {
        await StartAsync();
        var path = await CreateAsync($"Site1 {op} Site2");
        await HasAsync("secret", $"{Secret}Site1");
        await _shops.Sites.PassAsync(PeriodMs);
        var former = RecordAt("Site1").Identities["Site2"];
        await LoseDiskAsync();
        await _shops.Sites.UntilAsync("it has a new digest", () => RecordAt("Site1").Identities["Site2"] != former);

        await _shops.ChangeAsync("DELETE", path);
        await _shops.Sites.UntilAsync("it is deleted", () => _shops["Site2"].Held.IsEmpty);
        AssertNoneInClear();
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_site_with_a_new_disk_takes_no_other_key_for_its_replica(string op)
    {
        await StartAsync();
        var path = await CreateAsync($"Site1 {op} Site2");
        await HasAsync("secret", $"{Secret}Site1");
        await _shops.Sites.PassAsync(PeriodMs);
        var stranger = PutStranger();
        await LoseDiskAsync();
        await _shops.Sites.PassAsync(5 * PeriodMs);

        await _shops.RepairAsync("Site1", path);
        await _shops.RepairAsync("Site2", path);
        await _shops.ChangeAsync("PATCH", path, """{"note":"changed"}""");
        await _shops.Sites.PassAsync(5 * PeriodMs);
        Assert.Equal($"{Secret}Site1", _shops["Site1"].ValueOf(AtSite1, "secret"));
        await _shops.ChangeAsync("DELETE", path);
        await _shops.Sites.PassAsync(5 * PeriodMs);
        Assert.Equal(stranger, _shops["Site2"].Held[AtSite2]);
    }

    [Fact]
    public async Task A_header_that_chooses_a_tenant_is_locked_and_outlives_sweeps()
    {
        await StartAsync();
        var headers = $"Scope: {Pair}\r\nContent-Type: application/json\r\nX-Tenant-Key: {Secret}client\r\n";
        await _shops.Sites.WithTimeAsync(_shops.Sites["Site1"].AskAsync("shop", "POST", "/v1/names", headers, """{"name":"tea"}"""));
        await _shops.Sites.PassAsync(4 * PeriodMs);
        await _shops.StartAsync("Site1", await _shops.StopAsync("Site1"));

        AssertNoneInClear();
        var lines = _shops.Sites["Site1"].Replication!.Index.Store.Tenants.Of(RecordAt("Site1").Key);
        Assert.Contains($"{Secret}client", Encoding.ASCII.GetString(lines), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($$"""{"id":7,"key":"{{Secret}}service"}""", $"{Secret}service")]
    [InlineData("""{"token":"0b6f3c1e-52d7-4a9b-8c44-7e1d2f9a6b30"}""", "0b6f3c1e")]
    public async Task A_value_that_is_only_guessed_to_be_in_a_path_is_not_in_clear(string response, string secret)
    {
        await StartAsync();
        foreach (var site in All)
        {
            _shops.Sites[site].Services["shop"] = asked => Task.FromResult<string?>(asked.FirstLine.StartsWith('P')
                ? SimulatedSites.Answer(201, response, "Content-Type: application/json\r\n")
                : SimulatedSites.Answer(404, "{}"));
        }

        await _shops.ChangeAsync("POST", "/v1/numbers", "{}", Pair);
        await _shops.Sites.PassAsync(2 * PeriodMs);
        Assert.All(All, site => Assert.DoesNotContain(secret, Thief.ReadClear(_shops, site), StringComparison.Ordinal));
    }

    private async Task StartAsync(byte version = GroupEntry.Newest)
    {
        _shops = await RestorableShops.StartSealedAsync(TimeSpan.FromMilliseconds(PeriodMs), version);
        foreach (var site in All) _shops[site].NewSecret = () => Secret + site;
    }

    private async Task<string> CreateAsync(string scope, string collection = "/v1/keys", string at = "Site1") =>
        $"{collection}/{RestorableShops.IdIn(await _shops.ChangeAsync("POST", collection, """{"note":"new"}""", scope, at))}";

    private Task HasAsync(string member, string value) => _shops.Sites.UntilAsync(
        $"Site2 has {value}", () => _shops["Site2"].Held.ContainsKey(AtSite2) && _shops["Site2"].ValueOf(AtSite2, member) == value);

    private ReplicantRecord RecordAt(string site) => _shops.Sites[site].Replication!.Index.Store.FindAll(static _ => true).Single();

    private string PutStranger() =>
        (_shops["Site2"].Held = _shops["Site2"].Held.SetItem(AtSite2, """{"note":"new","id":200,"secret":"own"}"""))[AtSite2];

    private async Task LoseDiskAsync()
    {
        await _shops.StopAsync("Site2");
        _shops.ReplaceKey("Site2");
        (_shops.Sites["Site2"].MergeLog, _shops.Sites["Site2"].Incarnation) = (null, "new");
        await _shops.StartAsync("Site2", null);
    }

    private void AssertNoneInClear() =>
        Assert.All(All, site => Assert.DoesNotContain(Secret, Thief.ReadClear(_shops, site), StringComparison.Ordinal));
}
