using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary><c>cheops profile try</c> says "clean" only if that is true, also where each site has reported success.</summary>
public sealed class TryTests
{
    private const string Both = "Site1 & Site2";

    private const string Described = """
        { "profile": "keys", "services": { "keys": { "resources": { "keys": { "collection": "/keys", "id": "uid" } } } } }
        """;

    private const string Prelude = $$"""
        send() { curl -fsS --noproxy '*' -H 'Scope: {{Both}}' -H 'Content-Type: application/json' -X "$1" "$A$2" ${3:+-d "$3"}; }
        make() { send POST /keys "{\"name\":\"$1$$\"}" | grep -o '"uid":"[^"]*' | cut -d'"' -f4; }

        """;

    public enum Quirk
    {
        None,

        /// <summary>Each key has a secret, and is at its path too.</summary>
        SecondId,

        /// <summary>Site2 goes on listing what it has deleted.</summary>
        ListKeeps,

        /// <summary>Site2 makes a second key with each.</summary>
        Doubles,

        /// <summary>There is no list, and a deletion at Site1 takes all keys.</summary>
        Cascades,

        /// <summary>No site deletes anything.</summary>
        AllKeep,
    }

    [Fact]
    public async Task ACleanRunLeavesNoKeyThatWasRevokedByItsOtherId()
    {
        await using var sites = await Sites.StartAsync(Quirk.SecondId, null);
        for (var run = 1; run <= 3; run++)
        {
            Array.ForEach(sites.Stores, store => store.Clear());
            var tried = await sites.TryAsync("""u=$(make a); send PATCH /keys/$u '{"description":"all"}'; send DELETE /keys/$u""");
            Assert.True(tried.ExitCode != 0 || sites.Stores.All(store => store.Count == 0), tried.All);
            if (!tried.Output.Contains("has these lines now", StringComparison.Ordinal)) return;
            await sites.RestartWithLinesAsync();
        }

        Assert.Fail("the third run still has new lines");
    }

    [Theory]
    [InlineData(Quirk.None, "clean: 3 requests, and the profile needs no more")]
    [InlineData(Quirk.ListKeeps, "/keys has lost 1 element at Site1, but kept its size at Site2")]
    [InlineData(Quirk.Doubles, "/keys has gained 1 element at Site1, but gained 2 elements at Site2")]
    [InlineData(Quirk.Cascades, "is gone at Site1, but is left at Site2")]
    [InlineData(Quirk.AllKeep, "still readable after its DELETE")]
    public async Task WhatHappensBesideTheItemCounts(Quirk quirk, string said)
    {
        await using var sites = await Sites.StartAsync(quirk, Described);
        var tried = await sites.TryAsync("make a; send DELETE /keys/$(make b)");
        Assert.True(tried.ExitCode == (quirk == Quirk.None ? 0 : 1) && tried.Output.Contains(said, StringComparison.Ordinal), tried.All);
    }

    [Fact]
    public async Task NumbersThatNoSiteComparesAreNotCleanAndTheirFieldIsNamedOnce()
    {
        await using var sites = await Sites.StartAsync(Quirk.None, Described);
        var tried = await sites.TryAsync("""make a; send POST /keys '{"name":"b","key_ids":[7,8,9]}'""");
        var line = tried.Output.Split('\n').First(static one => one.Contains("may have a number", StringComparison.Ordinal));
        Assert.True(tried.ExitCode == 1 && line.Split("'key_ids[]' may have a number of /keys").Length == 2, tried.All);
    }

    [Fact]
    public async Task AWarningAloneIsNotClean()
    {
        await using var sites = await Sites.StartAsync(Quirk.None, Described);
        await sites.Mesh[2].EndAsync();
        await sites.Mesh[1].SeesAsync("Site2", "down");
        var tried = await sites.TryAsync("send GET /keys", "everywhere");
        Assert.Matches("\n- GET /keys: .*this list omits Site2", tried.Output);
        Assert.Equal(1, tried.ExitCode);
    }

    private sealed class KeyStore(Quirk quirk, bool isSecond)
    {
        private readonly List<JsonObject> _keys = [];
        private readonly List<JsonObject> _deleted = [];

        public int Count => _keys.Count;

        public void Clear() => _keys.Clear();

        public async Task HandleAsync(RestCall call)
        {
            var body = await call.BodyAsync();
            (int Status, string Body) response;
            lock (_keys) response = call.Target.Split('?')[0] == "/keys" ? OfCollection(call.Method, body) : OfItem(call, body);
            await call.AnswerJsonAsync(response.Status, response.Body);
        }

        private (int, string) OfCollection(string method, string body)
        {
            if (method == "POST" && quirk == Quirk.Doubles && isSecond) Make("""{"name":"twin"}""");
            var listed = _keys.Concat(quirk == Quirk.ListKeeps && isSecond ? _deleted : []).Select(key => key.ToJsonString());
            return method == "POST" ? (201, Make(body))
                : quirk == Quirk.Cascades ? (405, "{}")
                : (200, $$"""{"results":[{{string.Join(',', listed)}}]}""");
        }

        private string Make(string body)
        {
            var key = JsonNode.Parse(body)!.AsObject();
            key["uid"] ??= $"{Guid.NewGuid()}";
            if (quirk == Quirk.SecondId) key["key"] = $"{Guid.NewGuid():N}{Guid.NewGuid():N}";
            _keys.Add(key);
            return key.ToJsonString();
        }

        private (int, string) OfItem(RestCall call, string body)
        {
            if (_keys.Find(one => call.Target == $"/keys/{one["uid"]}" || call.Target == $"/keys/{one["key"]}") is not { } key)
                return (404, "{}");
            if (call.Method == "PATCH") key["description"] = JsonNode.Parse(body)!["description"]?.DeepClone();
            if (call.Method != "DELETE") return (200, key.ToJsonString());
            if (quirk != Quirk.AllKeep) _keys.RemoveAll(one => one == key || (quirk == Quirk.Cascades && !isSecond));
            _deleted.Add(key);
            return (200, "{}");
        }
    }

    private sealed record Sites(Mesh Mesh, KeyStore[] Stores, RestService[] Services) : IAsyncDisposable
    {
        private string Saved => Path.Combine(Mesh[1].Directory, "tried.json");

        public static async Task<Sites> StartAsync(Quirk quirk, string? profile)
        {
            KeyStore[] stores = [new(quirk, isSecond: false), new(quirk, isSecond: true)];
            var (services, number) = (Array.ConvertAll(stores, store => new RestService(store.HandleAsync)), 0);
            var mesh = await Mesh.StartAsync(2, site =>
            {
                site.Services.Add(new FrontedService("keys", services[number++].Url, 18000));
                if (profile is not null)
                    File.WriteAllText(site.Settings["CHEOPS_PROFILES"] = Path.Combine(site.Directory, "tried.json"), profile);
            });
            return new(mesh, stores, services);
        }

        public Task<Ran> TryAsync(string script, string scope = Both) => Commands.RunAsync(
            [
                Places.Cheops, "profile", "try", "--scope", scope, "--save", Saved, "--",
                "env", $"A=http://{Mesh[1].Of("keys").Authority}", "bash", "-ec",
                Prelude.Replace(Both, scope, StringComparison.Ordinal) + script,
            ],
            Mesh[1].Environment(),
            3 * Wait.Long);

        public async Task RestartWithLinesAsync()
        {
            foreach (var site in Mesh.Sites)
            {
                await site.EndAsync();
                site.Settings["CHEOPS_PROFILES"] = Saved;
                await site.StartAsync();
            }

            await Mesh.LinkedAsync();
        }

        public async ValueTask DisposeAsync()
        {
            await Mesh.DisposeAsync();
            foreach (var service in Services) await service.DisposeAsync();
        }
    }
}
