using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Profiles;

/// <summary>The profile <c>vault</c>, with the real server and its command.</summary>
[Collection(WithVault.Name)]
[Trait("Needs", "everyday")]
public sealed class VaultProfileTests(VaultServers servers) : BuiltInProfileTests(servers, "vault")
{
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task ASecretLivesAndEndsAtBothSites(string by)
    {
        await StartAsync();
        await MountedAsync();
        var (scope, secret, path) = ($"Site1 {by} Site2", $"secret/{Name}/app/db", $"/v1/secret/data/{Name}/app/db");
        var early = await Sites.SendAsync(1, scope, "POST", $"/v1/secret/metadata/{Name}/app/db", """{"cas_required":true}""");
        Assert.Contains("write it with this scope first", early.Json.GetProperty("errors")[0].GetString(), StringComparison.Ordinal);
        await VaultAsync(scope, "put", "-cas=0", secret, "user=ann", "id=7");
        await VaultAsync(scope, "put", $"secret/{Name}/app", "above=it");
        await VaultAsync(null, "patch", secret, "user=bob");
        await ShowsAsync(path, """{"id":"7","user":"bob"}""");

        // A deletion only hides the version, so the secret is still one at both sites.
        await VaultAsync(null, "delete", secret);
        await ShowsAsync(path, "nothing");
        await VaultAsync(null, "undelete", "-versions=2", secret);
        await ShowsAsync(path, """{"id":"7","user":"bob"}""");

        // A repair writes no wrapper, and leaves Site2 with other numbers of versions.
        await AllIsWellAsync();
        await DirectAsync(2, "PUT", path, new { data = new { id = "8", user = "bob" } });
        await IsRepairedAsync("data.id", path);
        await VaultAsync(null, "put", "-cas=2", secret, "user=eve");
        await ShowsAsync(path, """{"user":"eve"}""");
        await SendAsync(1, null, "PUT", $"/v1/secret/destroy/{Name}/app/db", """{"versions":[1]}""");
        await Wait.UntilAsync("Site2 has declined the numbers", async () =>
            (await Sites.Mesh[1].CheopsAsync(by == "&" ? "operations" : "conflicts")).Output.Contains("422", StringComparison.Ordinal));
        var versions = (await DirectAsync(2, "GET", $"/v1/secret/metadata/{Name}/app/db")).Json.GetProperty("data").GetProperty("versions");
        Assert.False(versions.GetProperty("1").GetProperty("destroyed").GetBoolean());

        await DirectAsync(2, "PUT", $"/v1/secret/data/{Name}/own", new { data = new { a = "1" } });
        Assert.Equal("Keys ---- app app/ own", string.Join(' ', (await VaultAsync(scope, "list", $"secret/{Name}")).Split('\n')).Trim());
        Assert.Contains("\"own\"", (await SendAsync(1, scope, "LIST", $"/v1/secret/metadata/{Name}/")).Body, StringComparison.Ordinal);

        await SendAsync(1, null, "DELETE", $"/v1/secret/metadata/{Name}/app");
        await BothShowAsync($"/v1/secret/metadata/{Name}/app", static _ => "its metadata", "nothing");
        await ShowsAsync(path, """{"user":"eve"}""");

        // A secret of one site is copied when a POST names both.
        await SendAsync(2, scope, "POST", $"/v1/secret/data/{Name}/own", new { data = new { a = "2" } });
        await ShowsAsync($"/v1/secret/data/{Name}/own", """{"a":"2"}""");
    }

    [Fact]
    public async Task KeysThatWereChangedApartMerge()
    {
        await StartAsync();
        await MountedAsync();
        var path = $"/v1/secret/data/{Name}/db";
        await SendAsync(1, "Site1 &~ Site2", "PUT", path, new { data = new { user = "ann", password = "one" } });
        await ShowsAsync(path, """{"password":"one","user":"ann"}""");
        await ApartAsync(
            () => SendAsync(1, null, "PUT", path, new { data = new { user = "bob", password = "one" }, options = new { cas = 1 } }),
            () => SendAsync(2, null, "PUT", path, new { data = new { user = "ann", password = "two" }, options = new { cas = 1 } }));
        await ShowsAsync(path, """{"password":"two","user":"bob"}""");
        Assert.Equal("no conflicts\n", (await Sites.Mesh[1].CheopsAsync("conflicts")).Output);
    }

    [Theory]
    [InlineData(true, """{"port":"1","user":"ann"}""")]
    [InlineData(false, "nothing")]
    public async Task TheLaterOfADeletedVersionAndANewKeyWinsWholeWithAConflict(bool isDeletedFirst, string secret)
    {
        await StartAsync();
        await MountedAsync();
        var path = $"/v1/secret/data/{Name}/db";
        await SendAsync(1, "Site1 &~ Site2", "PUT", path, new { data = new { old = "key" } });
        await SendAsync(1, null, "DELETE", path);
        await SendAsync(1, null, "PUT", path, new { data = new { user = "ann" } });
        await ShowsAsync(path, """{"user":"ann"}""");
        await ApartAsync(() => ChangeAsync(1, isDeletedFirst), () => ChangeAsync(2, !isDeletedFirst));
        await Wait.UntilAsync("the conflict is shown", async () =>
            (await Sites.Mesh[1].CheopsAsync("conflicts")).Output.Contains("port", StringComparison.Ordinal));
        await ShowsAsync(path, secret);

        Task ChangeAsync(int site, bool deletes) => deletes
            ? SendAsync(site, null, "DELETE", path)
            : SendAsync(site, null, "PUT", path, new { data = new { user = "ann", port = "1" } });
    }

    [Fact]
    public async Task ARepairDeletesTheVersionThatIsDeletedAtItsSource()
    {
        await StartAsync();
        await MountedAsync();
        var path = $"/v1/secret/data/{Name}/db";
        await SendAsync(1, Both, "PUT", path, new { data = new { user = "ann" } });
        await SendAsync(1, null, "DELETE", path);
        await ShowsAsync(path, "nothing");
        await DirectAsync(2, "PUT", $"/v1/secret/undelete/{Name}/db", new { versions = new[] { "1" } });
        (await ReplicantsAsync("repair", path, "--from", "Site1")).Succeeded();
        await ShowsAsync(path, "nothing");

        // A copy would be a live version without keys.
        await DirectAsync(2, "DELETE", $"/v1/secret/metadata/{Name}/db");
        Assert.Contains("its value is deleted", (await ReplicantsAsync("repair", path, "--from", "Site1")).All, StringComparison.Ordinal);
        await ShowsAsync(path, "nothing");
    }

    [Fact]
    public async Task AnUnchangedSecretAddsAVersionAtBothSitesAndNoMergeWritesAnEmptyOne()
    {
        await StartAsync();
        await MountedAsync();
        var (secret, path) = ($"secret/{Name}/db", $"/v1/secret/data/{Name}/db");
        await VaultAsync("Site1 &~ Site2", "put", secret, "user=ann");
        await VaultAsync(null, "delete", secret);
        await VaultAsync(null, "undelete", "-versions=1", secret);
        await ShowsAsync(path, """{"user":"ann"}""");
        await VaultAsync(null, "put", secret, "user=ann");
        await BothShowAsync(path, static read => $"{read.Json.GetProperty("data").GetProperty("metadata").GetProperty("version")}", "2");

        // Site2 refuses the number of Site1's version, and follows what it has done.
        await DirectAsync(2, "PUT", path, new { data = new { user = "ann" } });
        await VaultAsync(null, "delete", "-versions=2", secret);
        await ShowsAsync(path, "nothing");
    }

    [Fact]
    public async Task AUserIsDeletedAtBothSitesByTheNameThatVaultLists()
    {
        await StartAsync();
        await MountedAsync();
        foreach (var site in new[] { 1, 2 }) await DirectAsync(site, "POST", $"/v1/sys/auth/{Name}", new { type = "userpass" });
        await SendAsync(1, Both, "PUT", $"/v1/auth/{Name}/users/Max", new { password = "secret" });
        await BothShowAsync($"/v1/auth/{Name}/users/max", static _ => "the user", "the user");
        await SendAsync(1, null, "DELETE", $"/v1/auth/{Name}/users/max");
        await BothShowAsync($"/v1/auth/{Name}/users/max", static _ => "the user", "nothing");
    }

    [Fact]
    public async Task ATryFindsItsWrapperAndItsFurtherPaths()
    {
        var profile = await SecondTryIsCleanAsync($$"""
            export VAULT_ADDR=$A VAULT_TOKEN=root-secret VAULT_PROXY_ADDR=$http_proxy; v() { {{Program("vault")}} kv "$@" >/dev/null; }
            for try in $(seq 50); do curl -sf --noproxy '*' -o /dev/null -H "X-Vault-Token: $VAULT_TOKEN" $A/v1/secret/config &&
                break; sleep .2; done
            v put secret/$N/app/db user=ann; v put secret/$N/top a=b; v put -cas=1 secret/$N/app/db user=bob; v list secret/$N
            v destroy -versions=1 secret/$N/app/db; v delete secret/$N/app/db; v metadata delete secret/$N/top; true
            """);
        Assert.Contains("\"read\": { \"field\": \"data.data\"", profile, StringComparison.Ordinal);
        Assert.Contains("\"deletes\": \"DELETE\"", profile, StringComparison.Ordinal);
    }

    private Task ShowsAsync(string path, string secret) =>
        BothShowAsync(path, static read => read.Json.GetProperty("data").GetProperty("data").GetRawText(), secret);

    private Task MountedAsync() => BothShowAsync("/v1/secret/config", static _ => "mounted", "mounted");

    private async Task<string> VaultAsync(string? scope, string verb, params string[] arguments) => (await Sites.RunAsync(
    [
        $"VAULT_ADDR=http://{Sites.Agent(1).Authority}", "VAULT_TOKEN=root-secret", Program("vault"), "kv", verb,
        .. scope is null ? [] : new[] { $"-header=Scope={scope}" }, .. arguments,
    ])).Succeeded().Output;
}
