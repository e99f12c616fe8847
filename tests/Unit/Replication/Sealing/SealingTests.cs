using System.Collections.Concurrent;
using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Sealing;

/// <summary>A disk gives away only the requests that are still needed, and those still reach their sites.</summary>
[InSimulatedTime]
public sealed class SealingTests : IAsyncLifetime
{
    private const string Pair = "Site1 & Site2", Tea = "/v1/names/tea";
    private const int PeriodMs = 2_000;

    private static readonly string[] All = ["Site1", "Site2", "Site3"];
    private static readonly string[] Places = ["body", "query", "header", "token"];

    private readonly ConcurrentQueue<Asked> _atSite2 = new();
    private RestorableShops _shops = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _shops.DisposeAsync();

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task Finished_requests_become_unreadable_with_all_keys(string op)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", $"Site1 {op} Site2");
        await SendAsync("PATCH", Tea, "second");
        await SendAsync("PATCH", Tea, "refused by 100", status: 400);
        Assert.All(Places, place => Assert.Contains($"{place}-second", Thief.Read(_shops, "Site2", "Site2"), StringComparison.Ordinal));

        await SweepsAsync();
        Assert.All(All, site => Assert.DoesNotMatch("(query|header|token)-|body-(first|refused)", Thief.Read(_shops, site, All)));
        await SendAsync("DELETE", Tea, "third");
        await SweepsAsync();
        Assert.All(All, site => Assert.DoesNotMatch("(body|query|header|token)-", Thief.Read(_shops, site, All)));
    }

    [Fact]
    public async Task That_takes_less_than_an_hour()
    {
        await StartAsync(KeySweep.Period);

        // The first sweep comes early, and the request follows it.
        await SimulatedTime.PassAsync(_shops.Sites.Time, (int)KeySweep.Period.TotalMilliseconds / 7, 1_000);
        await SendAsync("POST", "/v1/names", "first", Pair);
        Assert.Contains("token-first", Thief.Read(_shops, "Site3", All), StringComparison.Ordinal);

        await SimulatedTime.PassAsync(_shops.Sites.Time, 1_800_000, 1_000);
        Assert.All(All, site => Assert.DoesNotContain("-first", Thief.Read(_shops, site, All), StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_witness_reads_the_path_and_nothing_else()
    {
        await StartAsync();
        _shops["Site2"].BusyFor = "POST";
        await SendAsync("POST", "/v1/names", "first", Pair);
        await SweepsAsync();

        var read = Thief.Read(_shops, "Site3", "Site3");
        Assert.Contains("/v1/names", read, StringComparison.Ordinal);
        Assert.DoesNotContain("-first", read, StringComparison.Ordinal);
        Assert.Contains("body-first", Thief.Read(_shops, "Site3", "Site2"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Methods_paths_and_user_names_need_no_key()
    {
        await StartAsync();
        _shops.Sites.StartKubernetes("Site1", "a");
        _shops.Sites.StartKubernetes("Site2", "a");
        var origin = new Agent.Interception.ExchangeOrigin { Service = "kube", Scheme = "https", CertificateUser = new("annabel", []) };
        await _shops.Sites.WithTimeAsync(_shops.Sites["Site1"].AskAtAsync(
            origin, "POST", ConfigMaps.Path, $"Scope: {Pair}\r\n{PairOfSites.Json}", ConfigMaps.Object("web", "body-first")));
        await _shops.Sites.PassAsync(100);

        var read = Thief.Read(_shops, "Site3");
        Wording.AssertNames(read, "POST", ConfigMaps.Path, "annabel");
        Assert.DoesNotContain("body-first", read, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_current_values_of_a_merged_replicant_stay_readable_with_the_sites_key()
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", "Site1 &~ Site2");
        await SweepsAsync();
        Assert.Contains("body-first", Thief.Read(_shops, "Site2", "Site2"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_site_that_is_cut_off_keeps_an_unfinished_request_readable()
    {
        await StartAsync();
        _shops["Site2"].BusyFor = "POST";
        await SendAsync("POST", "/v1/names", "first", Pair);
        _shops.Sites.Groups!.CutOff("Site1", true);
        _shops["Site2"].BusyFor = "";
        await _shops.Sites.UntilAsync("the others have finished", () => OpenAt("Site2") is []);
        await SweepsAsync();

        Assert.Contains("token-first", Thief.Read(_shops, "Site1", "Site1"), StringComparison.Ordinal);
        Assert.DoesNotContain("-first", Thief.Read(_shops, "Site2", All), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_waiting_request_outlives_sweeps_and_restarts(string op)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", $"Site1 {op} Site2");
        var away = await _shops.StopAsync("Site2");
        await SendAsync("PATCH", Tea, "second");
        await SweepsAsync();
        foreach (var site in (string[])["Site1", "Site3"]) await _shops.StartAsync(site, await _shops.StopAsync(site));
        await SweepsAsync();

        await _shops.StartAsync("Site2", away);
        await ArrivesAsync("second", Places);
        Assert.All(All, site => Assert.Empty(_shops.Sites[site].Incidents.All));
    }

    [Fact]
    public async Task A_failed_request_can_be_retried_after_sweeps_and_a_restart()
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", Pair);
        _shops["Site2"].RefusesDeletions = true;
        await SendAsync("DELETE", Tea, "second");
        await _shops.Sites.UntilAsync("it fails", () => OpenAt("Site1") is [{ IsDiverged: true }]);
        await SweepsAsync();
        await _shops.StartAsync("Site2", await _shops.StopAsync("Site2"));
        await SweepsAsync();
        Assert.StartsWith(Proto.Quotes.Of("{}"), OpenAt("Site2")[0].ResultAt("Site2")!.Excerpt, StringComparison.Ordinal);

        _atSite2.Clear();
        _shops["Site2"].RefusesDeletions = false;
        Assert.Equal(200, (await _shops.CommandAsync("Site1", $"operations/{OpenAt("Site1")[0].Id}/retry", ("site", "Site2"))).Status);
        await ArrivesAsync("second", "query", "header", "token");
        await _shops.Sites.UntilAsync("it is deleted", () => _shops["Site2"].Held.IsEmpty);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_with_a_new_key_gets_a_waiting_request_and_no_credential(bool keepsData)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", Pair);
        var away = await _shops.StopAsync("Site2");
        await SendAsync("PUT", Tea, "second");
        _shops.ReplaceKey("Site2");
        await _shops.StartAsync("Site2", keepsData ? away : null);

        await ArrivesAsync("second", "body", "query", "header");
        Assert.DoesNotContain(_atSite2, static asked => asked.Head.Contains("token-second", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(401)]
    [InlineData(403)]
    public async Task A_request_that_needs_that_credential_waits_and_names_the_key_as_the_cause(int status)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", Pair);
        var away = await _shops.StopAsync("Site2");
        await SendAsync("PUT", Tea, "second");
        var id = OpenAt("Site1")[0].Id;
        _shops.ReplaceKey("Site2");
        _shops.Sites["Site2"].Services["shop"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(status, "{}"));
        await _shops.StartAsync("Site2", away);

        await _shops.Sites.UntilAsync("it waits", () =>
            GroupAt("Site2")?.WhyWaiting(id)?.Contains("new sealing key", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task It_says_whose_key_it_waits_for()
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", Pair);
        _shops["Site2"].BusyFor = "PATCH";
        await SendAsync("PATCH", Tea, "second");
        var (first, second) = (await _shops.StopAsync("Site1"), await _shops.StopAsync("Site2"));
        (_shops["Site2"].BusyFor, var id) = ("", OpenAt("Site3")[0].Id);
        _shops.ReplaceKey("Site2");
        _atSite2.Clear();
        await _shops.StartAsync("Site2", second);

        await _shops.Sites.UntilAsync("it waits", () =>
            GroupAt("Site2")?.WhyWaiting(id)?.EndsWith("waits for the request's key from Site1", StringComparison.Ordinal) == true);
        await _shops.StartAsync("Site1", first);
        await ArrivesAsync("second", "body");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task When_no_executing_site_has_the_key_the_witness_helps_or_the_request_fails(bool hasNewKeyToo)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", Pair);
        var second = await _shops.StopAsync("Site2");
        await SendAsync("PATCH", Tea, "second");
        await _shops.Sites.PassAsync(5_000);
        var first = await _shops.StopAsync("Site1");
        _shops.ReplaceKey("Site1");
        await _shops.StartAsync("Site1", first);
        await _shops.Sites.PassAsync(100);
        if (hasNewKeyToo) _shops.ReplaceKey("Site2");
        await _shops.StartAsync("Site2", second);

        if (!hasNewKeyToo)
        {
            await ArrivesAsync("second", Places);
            return;
        }

        await _shops.Sites.UntilAsync("it fails", () => OpenAt("Site1") is [{ IsDiverged: true }]);
        Assert.Contains("request's key", OpenAt("Site1")[0].ResultAt("Site2")!.Excerpt, StringComparison.Ordinal);
        Assert.Equal("body-first", _shops["Site2"].ValueOf(Tea, "value"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("older")]
    [InlineData("newer")]
    public async Task Records_that_the_keyring_does_not_open_come_from_the_other_sites_and_stay_there(string? keyring)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", "Site1 &~ Site2");
        await SweepsAsync();
        var (older, log) = (_shops.Sites["Site2"].StoredKeyring, _shops.Sites["Site2"].MergeLog!.Copy(new Random(1)));
        await SendAsync("PATCH", Tea, "second");
        await SweepsAsync();
        await SendAsync("PATCH", Tea, "again");
        await SweepsAsync();
        var data = await _shops.StopAsync("Site2");
        if (keyring == "newer") _shops.Sites["Site2"].MergeLog = log;
        else _shops.Sites["Site2"].StoredKeyring = keyring is null ? null : older;
        await _shops.StartAsync("Site2", data);
        await SweepsAsync();
        Assert.Matches("'keyring' .*lost.*'merge'", Assert.Single(_shops.Sites["Site2"].Incidents.All).Summary);

        _shops.Sites["Site2"].Warnings.Clear();
        await _shops.StartAsync("Site2", await _shops.StopAsync("Site2"));
        await SendAsync("PATCH", Tea, "third");
        await ArrivesAsync("third", "body");
        await _shops.ChangeAsync("PATCH", Tea, """{"value":"back"}""", at: "Site2");
        await _shops.Sites.UntilAsync("it comes back", () => _shops["Site1"].ValueOf(Tea, "value") == "back");
        Assert.DoesNotContain(_shops.Sites["Site2"].Warnings, static line => line.Contains("keyring", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Own_values_are_locked_and_their_loss_is_an_incident()
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", Pair);
        await _shops.ChangeAsync("PATCH", Tea, """{"value":"own-value"}""", "only(Site2)", at: "Site2");
        await SweepsAsync();
        await _shops.StartAsync("Site2", await _shops.StopAsync("Site2"));
        await SweepsAsync();
        Assert.Contains("own-value", Thief.Read(_shops, "Site2"), StringComparison.Ordinal);

        _shops.Sites["Site2"].StoredKeyring = null;
        Assert.DoesNotContain("own-value", Thief.Read(_shops, "Site2"), StringComparison.Ordinal);
        await _shops.StartAsync("Site2", await _shops.StopAsync("Site2"));
        Assert.Matches("'only' values of .*/tea cannot", Assert.Single(_shops.Sites["Site2"].Incidents.All).Summary);
        await _shops.Sites.UntilAsync("Site1 knows", () => _shops.Sites["Site1"].Replication!.Index.Differences.Count == 0);

        // The service still has the value, so only the advised repair lets the same request make it the site's own again.
        Assert.Contains(Wording.NoOwnField, (await OwnAsync()).Field("Warning"), StringComparison.Ordinal);
        Assert.Equal(200, (await _shops.RepairAsync("Site1", Tea)).Status);
        Assert.Null((await OwnAsync()).Field("Warning"));
        await _shops.ChangeAsync("PATCH", Tea, """{"value":"common"}""");
        Assert.Equal(("common", "own-value"), (_shops["Site1"].ValueOf(Tea, "value"), _shops["Site2"].ValueOf(Tea, "value")));

        Task<Asked> OwnAsync() => _shops.ChangeAsync("PATCH", Tea, """{"value":"own-value"}""", "only(Site2)", at: "Site2");
    }

    [Fact]
    public async Task Other_sites_learn_that_a_site_with_a_new_disk_has_no_own_values()
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", Pair);
        await _shops.ChangeAsync("PATCH", Tea, """{"value":"own-value"}""", "only(Site2)", at: "Site2");
        await SweepsAsync();
        Assert.Equal(1, _shops.Sites["Site1"].Replication!.Index.Differences.Count);

        await _shops.StopAsync("Site2");
        _shops.Sites["Site2"].Incarnation = "new";
        await _shops.StartAsync("Site2", null);
        await _shops.Sites.UntilAsync("Site1 knows", () => _shops.Sites["Site1"].Replication!.Index.Differences.Count == 0);
        Assert.Matches("own fields of .*/tea: value", Assert.Single(_shops.Sites["Site2"].Incidents.All).Summary);
    }

    [Fact]
    public async Task A_group_with_a_witness_of_an_earlier_release_goes_on_in_clear_and_says_so()
    {
        await StartAsync();
        _shops.Sites.Old.Add("Site3");
        await _shops.Sites.PassAsync(2_000);
        await SendAsync("POST", "/v1/names", "first", Pair);
        await ArrivesAsync("first", Places);
        Assert.Contains("body-first", Thief.Read(_shops, "Site3"), StringComparison.Ordinal);
        Assert.Equal(["Site3"], Assert.Single(_shops.Sites["Site1"].Replication!.Administration.DescribeGroups()).Unsealed);

        _shops.Sites.Old.Clear();
        await SendAsync("PATCH", Tea, "second");
        Assert.DoesNotContain("-second", Thief.Read(_shops, "Site3"), StringComparison.Ordinal);
        Assert.Empty(Assert.Single(_shops.Sites["Site1"].Replication!.Administration.DescribeGroups()).Unsealed);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task After_a_renewal_the_old_key_opens_nothing_that_is_stored_or_sent(string op)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", $"Site1 {op} Site2");
        using var leaked = new CredentialSeal(KeyHistory.Of(KeySet.Read(_shops.SealOf("Site2").Keys.Current.Export())));
        Assert.Contains("token-first", Thief.Read(_shops, "Site2", [leaked]), StringComparison.Ordinal);

        await RenewAsync("Site2");
        await SendAsync("PATCH", Tea, "second");
        await ArrivesAsync("second", Places);
        if (op == "&~") Assert.Throws<IOException>(() => Thief.Read(_shops, "Site2", [leaked], ofMerges: leaked));
        Assert.All(All, site => Assert.DoesNotMatch(op == "&~" ? "token-second" : "-second", Thief.Read(_shops, site, [leaked])));

        await OldKeyEndsAsync("Site2");
        await _shops.StartAsync("Site2", await _shops.StopAsync("Site2"));
        await SendAsync("PATCH", Tea, "third");
        await ArrivesAsync("third", Places);
        Assert.All(All, site => Assert.Empty(_shops.Sites[site].Incidents.All));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task The_old_keys_stay_while_a_change_waits_that_is_sealed_for_one(string op)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", $"Site1 {op} Site2");
        _shops["Site2"].BusyFor = "PATCH";
        await SendAsync("PATCH", Tea, "second");
        await RenewAsync("Site2");
        await RenewAsync("Site2");
        await SweepsAsync();
        await _shops.StartAsync("Site2", await _shops.StopAsync("Site2"));
        await SweepsAsync();
        Assert.Contains("until earlier changes are finished", _shops.Sites["Site2"].Renewal.Last(), StringComparison.Ordinal);

        _atSite2.Clear();
        _shops["Site2"].BusyFor = "";
        await ArrivesAsync("second", Places);
        await OldKeyEndsAsync("Site2");
    }

    [Fact]
    public async Task The_old_key_stays_while_files_cannot_be_encrypted_anew_and_the_reason_quotes_no_value()
    {
        await StartAsync();
        var site = _shops.Sites["Site2"];
        site.EncryptFilesAnew = static () => throw new FormatException("'hunter2' is malformed");
        _shops.SealOf("Site2").Renew(KeySet.Create());
        var obstacle = await _shops.Sites.WithTimeAsync(site.Replication!.Keys.SweepNowAsync());
        Assert.StartsWith($"System.FormatException: {Quotes.Placeholder}", Quotes.Withheld(obstacle!), StringComparison.Ordinal);
        await SweepsAsync();
        Assert.Single(_shops.SealOf("Site2").Keys.Former);

        site.EncryptFilesAnew = static () => { };
        await OldKeyEndsAsync("Site2");
    }

    [Fact]
    public async Task A_renewal_at_an_idle_site_replaces_the_secret_of_future_keys()
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", "Site1 & Site2");
        await SweepsAsync();
        var leaked = _shops.Sites["Site2"].StoredKeyring![..Cipher.KeySize];
        await SweepsAsync();
        Assert.Equal(leaked, _shops.Sites["Site2"].StoredKeyring![..Cipher.KeySize]);
        await RenewAsync("Site2");
        Assert.NotEqual(leaked, _shops.Sites["Site2"].StoredKeyring![..Cipher.KeySize]);
    }

    [Fact]
    public async Task The_old_key_stays_for_a_site_that_is_cut_off_and_still_seals_for_it()
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", "Site1 &~ Site2");
        _shops.Sites["Site1"].OutdatedKeys["Site2"] = _shops.SealOf("Site2").PublicKey;
        _shops.Sites.Down.Add("Site2");
        await SendAsync("PATCH", Tea, "second");
        var away = await _shops.StopAsync("Site1");
        _shops.Sites.Down.Remove("Site2");
        await RenewAsync("Site2");
        await SweepsAsync();
        Assert.EndsWith("up for a while: Site1", _shops.Sites["Site2"].Renewal.Last(), StringComparison.Ordinal);

        _shops.Sites["Site1"].OutdatedKeys.Clear();
        await _shops.StartAsync("Site1", away);
        await ArrivesAsync("second", Places);
        await OldKeyEndsAsync("Site2");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_change_that_comes_for_a_key_after_its_end_waits_and_says_why(string op)
    {
        await StartAsync();
        await SendAsync("POST", "/v1/names", "first", $"Site1 {op} Site2");
        var old = _shops.SealOf("Site2").PublicKey;
        await RenewAsync("Site2");
        await OldKeyEndsAsync("Site2");
        _shops.Sites["Site1"].OutdatedKeys["Site2"] = old;
        _shops.Sites["Site2"].Services["shop"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(401, "{}"));
        await SendAsync("PATCH", Tea, "second");

        var at = _shops.Sites["Site2"].Replication!;
        await _shops.Sites.UntilAsync("it waits", () => at.Protocol.Groups.Concat(at.Merging.Groups).Any(group =>
            group.Open(static _ => true)
                .Any(one => group.WhyWaiting(one.Id)?.Contains("new sealing key", StringComparison.Ordinal) == true)));
    }

    private async Task RenewAsync(string site)
    {
        _shops.SealOf(site).Renew(KeySet.Create());
        Assert.Null(await _shops.Sites.WithTimeAsync(_shops.Sites[site].Replication!.Keys.SweepNowAsync()));
    }

    private Task OldKeyEndsAsync(string site) => _shops.Sites.UntilAsync("the old key ends", () => _shops.SealOf(site).Keys.Former.IsEmpty);

    private async Task StartAsync(TimeSpan? period = null)
    {
        _shops = await RestorableShops.StartSealedAsync(period ?? TimeSpan.FromMilliseconds(PeriodMs));
        _shops.Sites["Site2"].Services["shop"] = asked =>
        {
            if (!asked.FirstLine.StartsWith("GET", StringComparison.Ordinal)) _atSite2.Enqueue(asked);
            return _shops["Site2"].AnswerAsync(asked);
        };
    }

    private async Task SendAsync(string method, string path, string mark, string scope = "", int status = 0)
    {
        var word = mark.Split(' ')[0];
        var headers = new StringBuilder($"Content-Type: application/json\r\nX-Access: header-{word}\r\nAuthorization: token-{word}\r\n");
        if (scope.Length > 0) headers.Append("Scope: ").Append(scope).Append("\r\n");
        var body = method == "DELETE" ? "" : $$"""{"name":"tea","value":"body-{{mark}}"}""";
        var response = await _shops.Sites.WithTimeAsync(
            _shops.Sites["Site1"].AskAsync("shop", method, $"{path}?key=query-{word}", headers.ToString(), body));
        Assert.True(status == 0 ? RestorableShops.Status(response) < 300 : RestorableShops.Status(response) == status, response.Body);
        await _shops.Sites.PassAsync(100);
    }

    private Task ArrivesAsync(string mark, params string[] places) => _shops.Sites.UntilAsync($"{mark} arrives", () =>
        _atSite2.Any(asked => places.All(place => (asked.Head + asked.Content).Contains($"{place}-{mark}", StringComparison.Ordinal))));

    private Task SweepsAsync() => _shops.Sites.PassAsync(5 * PeriodMs);

    private ISiteGroup? GroupAt(string site) => _shops.Sites[site].Replication!.Protocol.Groups.SingleOrDefault();

    private OperationView[] OpenAt(string site) => [.. GroupAt(site)?.Open(static _ => true) ?? []];
}
