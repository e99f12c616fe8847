using System.Collections.Concurrent;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Merging;

namespace Cheops.Tests.System.Replication;

/// <summary>What the disks of two executing sites and their witness give away.</summary>
public sealed class SealedDiskTests : ShopSites
{
    private const string Secret = "planted";

    private const string Profile = """
        { "profile": "shop", "services": { "shop": { "resources": {
            "items": { "collection": "/v1/items", "idChosenBy": "client", "createdBy": "PUT" },
            "notes": { "collection": "/v1/notes" },
            "orders": { "collection": "/v1/orders", "divisible": ["stock"] } } } } }
        """;

    private static readonly (string, string)[] Headers =
        [("api_key", $"{Secret}-1"), ("X-Access-Key", $"{Secret}-2"), ("Authorization", $"Bearer {Secret}-3")];

    [Fact]
    public async Task NoByteOfAnyDataDirectoryHasASecretUnderAnyOperator()
    {
        await StartShopsAsync();

        // The profile does not call the counter bookkeeping, so add-site would report it as a difference.
        for (var site = 1; site <= 3; site++) ShopOf(site).CountsVersions = false;
        string[] operators = ["&", "&&", "&~"];
        foreach (var (number, op) in operators.Index())
        {
            var (item, scope) = ($"/v1/items/item{number}", $"Site1 {op} Site2");
            await PlantAsync(201, "PUT", item, Body("created"), scope);
            await PlantAsync(200, "PATCH", item, Body("changed"));
            await PlantAsync(422, "PATCH", item, $$"""{"min":2,"max":1,"note":"{{Secret}}-refused"}""");
            await PlantAsync(201, "PUT", $"{item}-gone", Body("deleted"), scope);
            await PlantAsync(200, "DELETE", $"{item}-gone", null);
            await BothHaveAsync($"item{number}", $".*{Secret}-changed.*");
            await Wait.UntilAsync("Site1 knows that", async () => await SharedCut.ListAsync(Mesh[1], "operations") is []);
            if (op is "&" or "&~") await PlantAsync(200, "PATCH", item, $$"""{"own":"{{Secret}}-own"}""", "only(Site2)");
        }

        foreach (var op in (string[])["%", "+", ";"]) await PlantAsync(201, "POST", "/v1/orders", Body($"with{op}"), $"Site2 {op} Site1");

        // Other sites keep the state of what is not divided only if anybody may read it.
        var note = await Client.SendAsync(HttpMethod.Post, Mesh[1].Of("shop"), "/v1/notes", "Site2 + Site1", Body("whole"));
        Assert.Equal(201, note.Status);
        await Wait.UntilAsync("Site1 knows it", () => Directory.GetFiles(Mesh[1].Directory, "*", SearchOption.AllDirectories)
            .Any(static file => file.Contains("/known/", StringComparison.Ordinal)));
        await Wait.UntilAsync("Site1 has its share", () => ShopOf(1).Orders.Contains("with% stock=2", StringComparison.Ordinal));
        (await Mesh[1].CheopsAsync("replicants", "add-site", "/v1/items/item1", "Site3", "--wait")).Succeeded();

        // These wait for Site2, and have large bodies.
        await Mesh[2].EndAsync();
        var large = new string('x', 400_000);
        foreach (var number in (int[])[0, 2]) await PlantAsync(200, "PATCH", $"/v1/items/item{number}", Body(large));
        Assert.DoesNotContain(Secret, await Mesh[1].Api.GetStringAsync($"{Mesh[1].ApiUrl}/metrics"), StringComparison.Ordinal);
        var first = await AssertNothingInClearAsync();
        Assert.NotEmpty(Directory.GetFiles(Path.Combine(Mesh[1].Directory, "data", "contents")));
        Assert.Contains($"{Secret}-whole", first.OpenKnown(), StringComparison.Ordinal);
        Assert.Contains($"{Secret}-2", first.OpenLog(), StringComparison.Ordinal);

        await Mesh[2].StartAsync();
        foreach (var path in (string[])["/v1/items/item0", "/v1/items/item2"])
            await Wait.UntilAsync($"Site2 has {path}", () => ShopOf(2)[path] == $"note={Secret}-{large} own={Secret}-own stock=4");
        foreach (var site in Mesh.Sites)
            await Wait.UntilAsync($"{site.Name} has finished", async () => await SharedCut.ListAsync(site, "operations") is []);
        foreach (var site in Mesh.Sites)
        {
            site.Agent.Signal(Daemon.SigTerm);
            Assert.Equal(0, await site.Agent.WaitAsync());
        }

        await AssertNothingInClearAsync();
        foreach (var site in Mesh.Sites) Assert.Equal("", (await StolenDisk.OfAsync(site)).OpenLog());
    }

    [Fact]
    public async Task ALargeBodyThatAFinishedChangeHadTooOutlivesARestart()
    {
        await StartShopsAsync();
        var large = Body(new string('x', 400_000));

        // The failed change keeps the finished one in the part of the log that a start replays.
        await PlantAsync(201, "PUT", "/v1/items/odd", """{"size":1}""", "Site1 & Site2");
        await BothHaveAsync("odd", "size=1");
        await Client.SendAsync(HttpMethod.Patch, new Uri(Mesh[2].Services[0].Instance), "/v1/items/odd", null, """{"size":9}""");
        await PlantAsync(200, "PATCH", "/v1/items/odd", """{"size":2}""");
        await PlantAsync(201, "PUT", "/v1/items/tea", large, "Site1 & Site2");
        await Wait.UntilAsync("only the failed change is open", async () => await SharedCut.ListAsync(Mesh[1], "operations") is [_]);
        await Mesh[2].EndAsync();
        await PlantAsync(201, "PUT", "/v1/items/mate", large, "Site1 & Site2");

        await Mesh[1].EndAsync();
        await Mesh[1].StartAsync();
        await Mesh[2].StartAsync();
        await BothHaveAsync("mate", $".*{Secret}-xxxx.*");
    }

    [Fact]
    public async Task ASiteWithANewDiskGetsAWaitingRequestWithoutItsCredential()
    {
        await StartShopsAsync();
        await PlantAsync(201, "PUT", "/v1/items/tea", Body("created"), "Site1 & Site2");
        await BothHaveAsync("tea", $".*{Secret}-created.*");
        await Mesh[2].EndAsync();
        Directory.Delete(Path.Combine(Mesh[2].Directory, "data"), recursive: true);
        await PlantAsync(200, "PUT", "/v1/items/tea", Body("waiting"));

        var seen = new ConcurrentQueue<(string?, string?, string)>();
        ShopOf(2).Executed = call =>
        {
            seen.Enqueue((call.Head["X-Access-Key"], call.Head["Authorization"], call.Target));
            return Task.CompletedTask;
        };
        await Mesh[2].StartAsync();
        await BothHaveAsync("tea", $".*{Secret}-waiting.*");
        await Wait.UntilAsync("the service has noted it", () => !seen.IsEmpty);
        Assert.Equal(($"{Secret}-2", null, $"/v1/items/tea?key={Secret}-4"), Assert.Single(seen));
    }

    [Fact]
    public async Task TheKeyCanBeASystemdCredential()
    {
        await StartShopsAsync();
        Assert.True(File.Exists(Path.Combine(Mesh[1].Directory, "data", "sealing.key")), "a linked site has its key before any request");
        await PlantAsync(201, "PUT", "/v1/items/tea", Body("created"), "Site1 &~ Site2");
        await Mesh[2].EndAsync();
        await PlantAsync(200, "PATCH", "/v1/items/tea", Body("waiting"));
        await Mesh[1].EndAsync();

        var (key, credentials) = (Path.Combine(Mesh[1].Directory, "data", "sealing.key"), Places.NewDirectory());
        File.Copy(key, Path.Combine(credentials, "sealing.key"));
        Mesh[1].Surroundings["CREDENTIALS_DIRECTORY"] = credentials;
        foreach (var site in Mesh.Sites.Take(2)) await site.StartAsync();
        await BothHaveAsync("tea", $".*{Secret}-waiting.*");
        Assert.StartsWith("outside ", await File.ReadAllTextAsync(key), StringComparison.Ordinal);

        await Mesh[1].EndAsync();
        (await Mesh[1].CheopsAsync("agent")).Failed(1, "'sealing.key'");
    }

    [Fact]
    public async Task AfterARenewalTheOldKeyOpensNoByteAndWaitingChangesArrive()
    {
        var leaked = await StoreAndWaitAsync();
        var renewed = (await Mesh[1].CheopsAsync("mesh", "renew", "--new-key")).Succeeded();
        Assert.Matches("(?s)CHEOPS_MESH_KEY.*stored data are encrypted", renewed.Output);
        Assert.Empty((await StolenDisk.OfAsync(Mesh[1])).OpenedBy(leaked));

        await Mesh[1].KillAsync();
        await Mesh[1].StartAsync();
        await AllArrivesAsync();
    }

    [Fact]
    public async Task ThePrintedStepsRenewAKeyThatIsACredential()
    {
        var leaked = await StoreAndWaitAsync();
        var (credentials, tools) = (Places.NewDirectory(), Places.NewDirectory());
        var credential = Path.Combine(credentials, "sealing.key");
        await File.WriteAllBytesAsync(credential, leaked);
        await Mesh[1].EndAsync();
        Mesh[1].Surroundings["CREDENTIALS_DIRECTORY"] = credentials;
        await Mesh[1].StartAsync();

        // The steps are run without a TPM and without systemd, and the command is repeated before the restart.
        var printed = (await Mesh[1].CheopsAsync("mesh", "renew", "--new-key")).Succeeded().Output;
        var steps = string.Join('\n', printed.Split('\n').Where(static line => line.StartsWith("  ", StringComparison.Ordinal)));
        var stubs = $"systemd-creds() {{ cp \"$4\" {credential}; }}; systemctl() {{ touch {tools}/$1; }}; sync() {{ :; }}";
        (await Commands.RunAsync(["bash", "-c", $"{stubs}\n{steps}"])).Succeeded();
        Assert.True(File.Exists(Path.Combine(tools, "restart")));
        var again = (await Mesh[1].CheopsAsync("mesh", "renew", "--new-key")).Succeeded().Output;
        File.Delete(again.Split(' ').First(static word => word.StartsWith("/dev/shm/", StringComparison.Ordinal)));
        await Mesh[1].EndAsync();
        await Mesh[1].StartAsync();

        await Wait.UntilAsync("it is done", () => Mesh[1].Log.Contains("the new sealing key", StringComparison.Ordinal), more: Mesh.Logs);
        var disk = await StolenDisk.OfAsync(Mesh[1]);
        Assert.Empty(disk.OpenedBy(leaked));
        Assert.DoesNotContain("sealing.key", disk.OpenedBy(await File.ReadAllBytesAsync(credential)));
        await AllArrivesAsync();
    }

    // Returns the key of Site1, which has files of each kind, and changes that wait for Site2.
    private async Task<byte[]> StoreAndWaitAsync()
    {
        await StartShopsAsync();
        await PlantAsync(201, "PUT", "/v1/items/tea", Body("created"), "Site1 &~ Site2");
        await PlantAsync(201, "PUT", "/v1/items/rum", Body("created"), "Site1 & Site2");
        await SendAsync(1, "POST", "/v1/notes", Body("whole"), "Site2 + Site1");
        await BothHaveAsync("rum", ".*created.*");
        await Wait.UntilAsync("Site1 knows it", async () => (await StolenDisk.OfAsync(Mesh[1])).OpenKnown().Length > 0);
        await Mesh[2].EndAsync();
        foreach (var item in (string[])["tea", "rum"]) await PlantAsync(200, "PATCH", $"/v1/items/{item}", Body("waiting"));
        var disk = await StolenDisk.OfAsync(Mesh[1]);
        Assert.Equal(["keyring", "known", "merge", "sealing.key"], disk.OpenedBy(disk.Key));
        return disk.Key;
    }

    private async Task AllArrivesAsync()
    {
        await Mesh[2].StartAsync();
        foreach (var item in (string[])["tea", "rum"]) await BothHaveAsync(item, $".*{Secret}-waiting.*");
        Assert.Contains($"{Secret}-whole", (await StolenDisk.OfAsync(Mesh[1])).OpenKnown(KeyOfSite1()), StringComparison.Ordinal);
        Assert.DoesNotContain("CheopsIncident", await Mesh[1].AlertsAsync());

        byte[]? KeyOfSite1() => Mesh[1].Surroundings.TryGetValue("CREDENTIALS_DIRECTORY", out var directory)
            ? File.ReadAllBytes(Path.Combine(directory, "sealing.key"))
            : null;
    }

    private static string Body(string word) => $$"""{"stock":4,"note":"{{Secret}}-{{word}}"}""";

    private Task StartShopsAsync() => StartAsync(3, site =>
    {
        File.WriteAllText(site.Settings["CHEOPS_PROFILES"] = Path.Combine(site.Directory, "shop.json"), Profile);
    });

    private async Task PlantAsync(int status, string method, string path, string? body, string? scope = null)
    {
        var answer = await Client.SendAsync(new HttpMethod(method), Mesh[1].Of("shop"), $"{path}?key={Secret}-4", scope, body, Headers);
        Assert.True(answer.Status == status, $"{method} {path} with '{scope}': {answer.Status} {answer.Body}");
    }

    // Returns the disk of Site1.
    private async Task<StolenDisk> AssertNothingInClearAsync()
    {
        var disks = await Task.WhenAll(Mesh.Sites.Select(StolenDisk.OfAsync));
        Assert.All(disks, static disk => Assert.NotEmpty(disk.FilesWith("/v1/items/item0")));
        Assert.All(disks, static disk => Assert.Empty(disk.FilesWith(Secret)));
        Assert.DoesNotContain(Secret, Mesh.Logs(), StringComparison.Ordinal);
        return disks[0];
    }
}
