using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>Sites that share replicants, and then stop allowing each other to write.</summary>
public sealed class NarrowingTests : IAsyncDisposable
{
    private const string Allow = "CHEOPS_ALLOW";
    private const string Letters = "letters";

    // Patterns of the setting, its site and the value that is needed.
    private const string Reason = "CHEOPS_ALLOW .*Site1 .*Site2=write";

    private readonly List<NumbersService> _letters = [];

    public async ValueTask DisposeAsync()
    {
        foreach (var service in _letters) await service.DisposeAsync();
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task OfAPairTheNarrowingSiteGoesOnAloneAndTheOtherIsBehindAfterwards(int count)
    {
        await using var sites = await NumbersSites.StartAsync(count, 2, SetUp);
        var (id, own) = (await sites.CreatedAsync(1, "kept"), await sites.CreatedAsync(1, "own"));
        await sites.QuietAsync();
        await NarrowAsync(sites, 1, Allow, "Site2=read", 2);
        await LogsAsync(sites, 1, $"/v1/things/{id}");

        AssertRefused(await sites.PutAsync(2, id, "kept", "from2"), Reason);
        AssertRefused(await sites.CreateAsync(2, "new"), Reason);
        AssertRefused(await sites.CreateAsync(1, "new"), Reason);
        sites.AssertNowhere("new");
        var added = await sites.Mesh[1].CheopsAsync("replicants", "repair", $"/v1/things/{id}");
        added.Failed(1, "CHEOPS_ALLOW", "Site1", "Site2=write");

        var alone = await sites.PutAsync(1, id, "kept", "alone");
        Assert.True(alone.Status == 200, alone.Body);
        Assert.Matches("Site1.*CHEOPS_ALLOW", alone.Fields["Warning"]);
        Assert.Equal(["0"], sites.Of(2).ValuesOf("kept"));
        Assert.Contains("Site2=not-allowed", (await sites.GetAsync(1, id)).Fields["Cheops-Replicas"], StringComparison.Ordinal);
        Assert.Contains("(not allowed: ", (await sites.Mesh[1].CheopsAsync("replicants")).Output, StringComparison.Ordinal);
        Assert.Matches(Reason, (await sites.Mesh[2].CheopsAsync("groups")).Output);

        (await sites.Mesh[2].CheopsAsync("replicants", "remove-site", $"/v1/things/{own}", "Site2", "--keep-replica")).Succeeded();
        Assert.Equal(200, (await sites.PutAsync(2, $"{sites.ThingAt(2, "own").Id}", "own", "mine")).Status);

        sites.Mesh[1].Reload(Allow, null);
        await ShowsAsync(sites, 2, id, "Site2=behind");
        await ShowsAsync(sites, 1, own, "Site2=missing");
        Assert.Equal(200, (await sites.PutAsync(1, own, "own", "ones")).Status);
        (await sites.Mesh[1].CheopsAsync("replicants", "repair", $"/v1/things/{id}")).Succeeded();
        Assert.Equal(200, (await sites.PutAsync(2, id, "kept", "both")).Status);
        await sites.QuietAsync();
        Assert.Equal(["0", "alone", "both"], sites.Of(2).ValuesOf("kept"));
        Assert.Equal(["0", "mine"], sites.Of(2).ValuesOf("own"));

        string[] add = ["replicants", "add-site", $"/v1/things/{own}", "Site2"];
        Assert.Contains("--replace", (await sites.Mesh[1].CheopsAsync(add)).Error, StringComparison.Ordinal);
        (await sites.Mesh[1].CheopsAsync([.. add, "--replace"])).Succeeded();
        Assert.Equal(["0", "mine", "ones"], sites.Of(2).ValuesOf("own"));
    }

    [Fact]
    public async Task OfThreeTheBarredSiteIsLeftOutAndComesBackByItself()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, SetUp);
        var id = await sites.CreatedAsync(2, "kept");
        await sites.QuietAsync();
        await sites.LeadAsync(2);
        await NarrowAsync(sites, 1, Allow, "Site2=read,Site3=write", 2, 3);

        var changed = await sites.PutAsync(1, id, "kept", "a-secret");
        Assert.True(changed.Status == 200, $"{changed.Body}\n{sites.Mesh.Logs()}");
        Assert.Matches(Reason, changed.Fields["Warning"]);
        AssertRefused(await sites.CreateAsync(3, "new"), Reason);
        AssertRefused(await sites.PutAsync(2, id, "kept", "from2"), Reason);
        await sites.QuietAsync(1, 3);
        await sites.AssertReplicatedAsync("kept", id, 1, 3);
        Assert.Equal(["0"], sites.Of(2).ValuesOf("kept"));
        Assert.False(await HoldsAsync(sites.Mesh[2], changed));

        sites.Mesh[1].Reload(Allow, null);
        await ShowsAsync(sites, 1, id, "Site2=behind");
        (await sites.Mesh[1].CheopsAsync("replicants", "repair", $"/v1/things/{id}")).Succeeded();
        Assert.Equal(["0", "a-secret"], sites.Of(2).ValuesOf("kept"));
    }

    [Theory]
    [InlineData(Allow)]
    [InlineData("CHEOPS_ALLOW_NUMBERS")]
    public async Task TheOthersGoOnWithoutASiteThatAllowsNoneOfThem(string variable)
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, SetUp);
        var id = await sites.CreatedAsync(1, "kept");
        await sites.QuietAsync();
        await NarrowAsync(sites, 1, variable, "Site2=read", 2, 3);
        Assert.Equal(200, (await sites.PutAsync(1, $"{sites.ThingAt(1, "kept").Id}", "kept", "alone")).Status);
        await Wait.UntilAsync("Site2 goes on", async () => (await sites.PutAsync(2, id, "kept", "1")).Status == 200, more: sites.Mesh.Logs);
        await sites.QuietAsync(2, 3);
        Assert.Equal(["0", "1"], sites.Of(3).ValuesOf("kept"));
        Assert.Equal(["0", "alone"], sites.Of(1).ValuesOf("kept"));
    }

    [Fact]
    public async Task OneServiceMovesAwayFromASiteAndTheOtherStays()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, SetUp);
        var id = await sites.CreatedAsync(1, "kept");
        await sites.QuietAsync();
        await NarrowAsync(sites, 1, "CHEOPS_ALLOW_NUMBERS", "Site2=read,Site3=write", 2, 3);
        AssertRefused(await sites.CreateAsync(3, "new"), "CHEOPS_ALLOW_NUMBERS .*Site1 .*Site2=write");
        var changed = await sites.PutAsync(1, id, "kept", "a-secret");
        Assert.Equal(200, changed.Status);
        var letter = await Client.PostAsync(sites.Mesh[2].Of(Letters), "/v1/things", """{"key":"letter","value":"0"}""", sites.Scope);
        Assert.Equal(201, letter.Status);
        await sites.QuietAsync();

        await sites.AssertReplicatedAsync("kept", id, 1, 3);
        Assert.Equal(["0"], sites.Of(2).ValuesOf("kept"));
        Assert.All(_letters, letters => Assert.Single(letters.Things, thing => thing.Key == "letter"));
        Assert.False(await HoldsAsync(sites.Mesh[2], changed));
        Assert.True(await HoldsAsync(sites.Mesh[3], changed));

        sites.Mesh[1].Reload("CHEOPS_ALLOW_NUMBERS", null);
        await Wait.UntilAsync("all may write", async () => (await sites.CreateAsync(3, "new")).Status == 201, more: sites.Mesh.Logs);
        (await sites.Mesh[1].CheopsAsync("replicants", "add-site", $"/v1/things/{id}", "Site2", "--replace")).Succeeded();
        Assert.Equal(200, (await sites.PutAsync(2, id, "kept", "back")).Status);
        Assert.Equal(["0", "a-secret", "back"], sites.Of(2).ValuesOf("kept"));
    }

    [Fact]
    public async Task TwoNarrowingsOfOneServiceEndInOneMove()
    {
        await using var sites = await NumbersSites.StartAsync(4, 4, SetUp);
        var id = await sites.CreatedAsync(1, "kept");
        await sites.QuietAsync();
        sites.Mesh[2].Reload("CHEOPS_ALLOW_NUMBERS", "Site1=write,Site3=write");
        await NarrowAsync(sites, 1, "CHEOPS_ALLOW_NUMBERS", "Site2=write,Site4=write", 1, 2);
        await Wait.UntilAsync("Site1 goes on", async () => (await sites.PutAsync(1, id, "kept", "1")).Status == 200, more: sites.Mesh.Logs);
        await sites.QuietAsync();
        Assert.Equal([["0", "1"], ["0"], ["0"]], Enumerable.Range(2, 3).Select(site => sites.Of(site).ValuesOf("kept").ToArray()));
    }

    [Fact]
    public async Task WithoutAMajorityThatIsLeftTheAdvisedOrderWorks()
    {
        await using var sites = await NumbersSites.StartAsync(4, 4, SetUp);
        var id = await sites.CreatedAsync(1, "kept");
        await sites.QuietAsync();
        await NarrowAsync(sites, 1, Allow, "Site2=write", 1);
        AssertRefused(await sites.PutAsync(1, id, "kept", "1"), "exclude them one at a time");
        foreach (var rules in (string?[])[null, "Site2=write,Site3=write", "Site2=write"])
        {
            sites.Mesh[1].Reload(Allow, rules);
            var applied = rules is null ? 4 : rules.Split(',').Length + 1;
            await Wait.UntilAsync($"{applied} sites follow", () => FollowAsync(applied), more: sites.Mesh.Logs);
        }

        async Task<bool> FollowAsync(int count) =>
            (await sites.PutAsync(1, id, "kept", $"{count}")).Fields.TryGetValue("Cheops-Replicas", out var states)
            && states.Split("applied").Length == count + 1 && !states.Contains("pending", StringComparison.Ordinal);
    }

    [Fact]
    public async Task AChangeThatANarrowingStopsBeforeItIsSentIsRefusedAndHoldsUpNoOther()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, SetUp);
        var id = await sites.CreatedAsync(1, "kept");
        await sites.QuietAsync();
        var reloaded = new Lazy<Task>(() => ReloadedAsync(sites, "Site2=write"));
        sites.Of(1).BeforeRead = async () =>
        {
            if ((await sites.OperationsAsync(1)).Count > 0) await reloaded.Value;
        };

        var stopped = await sites.PutAsync(1, id, "kept", "stopped");
        AssertRefused(stopped, "CHEOPS_ALLOW .*Site1 .*Site3=write");
        Assert.True(stopped.Json.GetProperty("retrySafe").GetBoolean());
        await Wait.UntilAsync("Site1 goes on", async () => (await sites.PutAsync(1, id, "kept", "1")).Status == 200, more: sites.Mesh.Logs);
        await sites.QuietAsync(1, 2);
        Assert.Equal([["0", "1"], ["0", "1"], ["0"]], Enumerable.Range(1, 3).Select(site => sites.Of(site).ValuesOf("kept").ToArray()));
    }

    [Fact]
    public async Task AChangeThatANarrowingStopsAfterItWasSentIsInDoubt()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, SetUp);
        var id = await sites.CreatedAsync(1, "kept");
        await sites.QuietAsync();
        sites.Of(1).Behaviour = async (call, _) =>
        {
            await ReloadedAsync(sites, "Site2=write");
            await call.AnswerJsonAsync(500, "{}");
        };

        var stopped = await sites.PutAsync(1, id, "kept", "stopped");
        Assert.Equal("operation-undecided", stopped.ErrorType);
        Assert.False(stopped.Json.GetProperty("retrySafe").GetBoolean());
    }

    [Fact]
    public async Task ASiteThatIsBarredWhileItExecutesAChangeDoesNotCallItUnexecuted()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, SetUp);
        await sites.CreatedAsync(3, "kept");
        await sites.QuietAsync();
        sites.Of(3).Behaviour = async (call, execute) =>
        {
            var (status, body) = execute();
            sites.Mesh[2].Reload(Allow, "Site1=write");
            await ReloadedAsync(sites, "Site2=write");
            await Wait.UntilAsync("it is refused", () => sites.Mesh.Logs().Contains("event=OperationFailed", StringComparison.Ordinal));
            await call.AnswerJsonAsync(status, body);
            foreach (var site in (int[])[1, 2]) sites.Mesh[site].Reload(Allow, null);
        };

        var created = await sites.CreateAsync(3, "alone");
        Assert.True(created.Status is 502 or 504, $"{created.Status}: {created.Body}");
        Assert.False(created.Json.GetProperty("retrySafe").GetBoolean());
    }

    [Fact]
    public async Task ARemovedSiteIsToldHowToMakeItsReplicaItsOwn()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, SetUp);
        var id = await sites.CreatedAsync(1, "kept");
        await sites.QuietAsync();
        (await sites.Mesh[1].CheopsAsync("sites", "remove", "Site3", "--force")).Succeeded();
        await Wait.UntilAsync(
            "Site3 knows",
            async () => (await sites.PutAsync(3, id, "kept", "1")).Body.Contains("Site3 --keep-replica", StringComparison.Ordinal),
            more: sites.Mesh.Logs);
        (await sites.Mesh[3].CheopsAsync("replicants", "remove-site", $"/v1/things/{id}", "Site3", "--keep-replica")).Succeeded();
        Assert.Equal(200, (await sites.PutAsync(3, $"{sites.ThingAt(3, "kept").Id}", "kept", "mine")).Status);
        Assert.Equal(["0"], sites.Of(1).ValuesOf("kept"));
    }

    [Fact]
    public async Task AWitnessThatNoLongerQualifiesIsReplaced()
    {
        await using var sites = await NumbersSites.StartAsync(4, 2, SetUp, late: 1);
        var id = await sites.CreatedAsync(1, "kept");
        await WitnessIsAsync(sites, "Site3");
        sites.Mesh[2].Reload("CHEOPS_ALLOW_LETTERS", "Site1=write,Site4=write");
        await WitnessIsAsync(sites, null);
        var changed = await sites.PutAsync(1, id, "kept", "a-secret");
        Assert.Equal(200, changed.Status);

        await sites.Mesh[4].StartAsync();
        await WitnessIsAsync(sites, "Site4");
        sites.Mesh[4].Reload(Allow, "Site1=write");
        await WitnessIsAsync(sites, null);
        Assert.Equal(200, (await sites.PutAsync(2, id, "kept", "2")).Status);
        Assert.False(await HoldsAsync(sites.Mesh[3], changed));

        sites.Mesh[2].Reload("CHEOPS_ALLOW_LETTERS", null);
        await WitnessIsAsync(sites, "Site3");
    }

    [Fact]
    public async Task APartnerThatAllShutOutIsRemovedAndItsReplicantsGetAnother()
    {
        await using var sites = await NumbersSites.StartAsync(3, 2, SetUp);
        var (before, after) = (await sites.CreatedAsync(1, "before"), await sites.CreatedAsync(1, "after"));
        await WitnessIsAsync(sites, "Site3");
        await sites.QuietAsync();
        await NarrowAsync(sites, 1, Allow, "Site2=none,Site3=write", 1);
        sites.Mesh[3].Reload(Allow, "Site2=none,Site1=write");
        await Wait.UntilAsync(
            "Site3 has narrowed",
            async () => (await sites.Mesh[3].CheopsAsync("sites")).Output.Contains("allowed here: none", StringComparison.Ordinal));

        await GiveToThirdAsync(before);
        (await sites.Mesh[1].CheopsAsync("sites", "remove", "Site2", "--force")).Succeeded();
        await GiveToThirdAsync(after);
        Assert.Equal(200, (await sites.PutAsync(1, after, "after", "1")).Status);
        await sites.QuietAsync(1, 3);
        Assert.Equal(("0", "1"), (sites.Of(2).ValuesOf("after")[^1], sites.Of(3).ValuesOf("after")[^1]));

        async Task GiveToThirdAsync(string id)
        {
            (await sites.Mesh[1].CheopsAsync("replicants", "remove-site", $"/v1/things/{id}", "Site2", "--keep-replica")).Succeeded();
            (await sites.Mesh[1].CheopsAsync("replicants", "add-site", $"/v1/things/{id}", "Site3")).Succeeded();
        }
    }

    [Fact]
    public async Task ANameThatNoSiteHasIsWarnedOf()
    {
        await using var sites = await NumbersSites.StartAsync(2, 2, SetUp);
        sites.Mesh[1].Reload(Allow, "site2=none,Site2=write,edge-*=read");
        await LogsAsync(sites, 1, "names site2, but no known site has such a name");
    }

    [Fact]
    public async Task ASiteThatOnlyReadsIsNoWitnessAndForwardsNoChange()
    {
        await using var sites = await NumbersSites.StartAsync(3, 2, site =>
        {
            if (site.Name == "Site2") site.Settings[Allow] = "Site1=write,Site3=read";
        });
        await sites.CreatedAsync(1, "kept");
        await WitnessIsAsync(sites, null);
        AssertRefused(await sites.CreateAsync(3, "new"), "CHEOPS_ALLOW .*Site2 .*Site3=write");
        sites.AssertNowhere("new");
    }

    [Fact]
    public async Task WhatWaitedAtTheNarrowingFailsThereAndSaysWhy()
    {
        await using var sites = await NumbersSites.StartAsync(3, 2, SetUp);
        var id = await sites.CreatedAsync(2, "kept");
        await sites.QuietAsync();
        await sites.Mesh[1].KillAsync();
        await sites.Mesh[2].SeesAsync("Site1", "down");
        await Wait.UntilAsync("Site2 goes on", async () => (await sites.PutAsync(2, id, "kept", "1")).Status == 200, more: sites.Mesh.Logs);
        var late = await sites.CreatedAsync(2, "late");

        sites.Mesh[1].Settings["CHEOPS_ALLOW_NUMBERS"] = "Site2=read";
        await sites.Mesh[1].StartAsync();
        await Wait.UntilAsync(
            "both have failed at Site1",
            async () => (await sites.OperationsAsync(2)).Count(one => IsRefusedAtSite1(one.GetProperty("sites"))) == 2,
            more: sites.Mesh.Logs);
        Assert.Equal(["0"], sites.Of(1).ValuesOf("kept"));
        Assert.DoesNotContain(sites.Of(1).Things, thing => thing.Key == "late");
        var listed = (await sites.Mesh[1].CheopsAsync("replicants", "--output", "json")).Succeeded().Output;
        Assert.Equal(id, Assert.Single(JsonElement.Parse(listed).GetProperty("replicants").EnumerateArray())
            .GetProperty("metaId").GetString());

        sites.Mesh[1].Reload("CHEOPS_ALLOW_NUMBERS", null);
        await ShowsAsync(sites, 1, id, "Site2=applied");
        foreach (var failed in await sites.OperationsAsync(2))
            await sites.Mesh[2].CheopsAsync("operations", "retry", failed.GetProperty("id").GetString()!, "--site", "Site1");
        await sites.QuietAsync(1, 2);
        await sites.AssertReplicatedAsync("kept", id, 1, 2);
        await sites.AssertReplicatedAsync("late", late, 1, 2);

        static bool IsRefusedAtSite1(JsonElement steps) =>
            steps.GetProperty("Site1") is var step && step.GetProperty("step").GetString() == "failed"
            && step.GetProperty("status").GetInt32() == 403;
    }

    [Fact]
    public async Task ARemovalThatTheMajorityDoesNotHonourChangesNothing()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, site =>
        {
            site.Reloads = true;
            if (site.Name != "Site3") site.Settings["CHEOPS_ADMINS"] = "Site1";
        });
        var id = await sites.CreatedAsync(3, "kept");
        var refused = await sites.Mesh[3].CheopsAsync("sites", "remove", "Site2", "--force");
        Assert.True(refused.ExitCode == 1 && refused.All.Contains("Site1, Site2", StringComparison.Ordinal), refused.All);
        Assert.Contains("CHEOPS_ADMINS", (await sites.Mesh[1].CheopsAsync("groups")).Output, StringComparison.Ordinal);
        Assert.Equal(200, (await sites.PutAsync(3, id, "kept", "1")).Status);
        await sites.QuietAsync();
        await sites.AssertReplicatedAsync("kept", id, 1, 2, 3);

        await NarrowAsync(sites, 3, Allow, "Site1=write", 1, 2);
        AssertRefused(await sites.PutAsync(3, id, "kept", "2"), "CHEOPS_ADMINS .*Site3");
        sites.Mesh[3].Reload(Allow, null);
        await Wait.UntilAsync("all go on", async () => (await sites.PutAsync(2, id, "kept", "3")).Status == 200, more: sites.Mesh.Logs);
        (await sites.Mesh[1].CheopsAsync("sites", "remove", "Site3", "--force")).Succeeded();
    }

    private void SetUp(Site site)
    {
        var service = new NumbersService(site.Address, 19001);
        _letters.Add(service);
        site.Services.Add(new FrontedService(Letters, service.Url, 18001));
        var profile = Path.Combine(site.Directory, "letters.json");
        File.WriteAllText(profile, NumbersSites.Profile.Replace("numbers", Letters, StringComparison.Ordinal));
        site.Settings["CHEOPS_PROFILES"] += $",{profile}";
        site.Reloads = true;
    }

    private static async Task NarrowAsync(NumbersSites sites, int at, string variable, string value, params int[] told)
    {
        sites.Mesh[at].Reload(variable, value);
        foreach (var site in told) await LogsAsync(sites, site, "stop replicating");
    }

    private static Task ReloadedAsync(NumbersSites sites, string rules)
    {
        sites.Mesh[1].Reload(Allow, rules);
        return LogsAsync(sites, 1, "event=Reloaded");
    }

    private static Task LogsAsync(NumbersSites sites, int site, string text) => Wait.UntilAsync(
        $"Site{site} logs {text}", () => sites.Mesh[site].Log.Contains(text, StringComparison.Ordinal), more: sites.Mesh.Logs);

    private static Task ShowsAsync(NumbersSites sites, int site, string id, string state) => Wait.UntilAsync(
        $"Site{site} shows {state}",
        async () => (await sites.GetAsync(site, id)).Fields["Cheops-Replicas"].Contains(state, StringComparison.Ordinal),
        more: sites.Mesh.Logs);

    private static Task WitnessIsAsync(NumbersSites sites, string? witness) => Wait.UntilAsync(
        $"the witness is {witness ?? "nobody"}",
        async () => (await sites.GroupAsync(1)).GetProperty("witness").GetString() == witness
            && (await sites.GroupAsync(2)).GetProperty("witness").GetString() == witness,
        more: sites.Mesh.Logs);

    private static void AssertRefused(Answer answer, string reason)
    {
        Assert.True(answer.Status == 403, $"{answer.Status}: {answer.Body}");
        Assert.Equal("not-allowed", answer.ErrorType);
        Assert.Matches(reason, answer.Json.GetProperty("detail").GetString());
    }

    private static async Task<bool> HoldsAsync(Site site, Answer change) =>
        (await StolenDisk.OfAsync(site)).HasOperation(change.Fields["Cheops-Operation"]);
}
