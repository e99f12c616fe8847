using System.Collections.Concurrent;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Upgrades;

/// <summary>A released agent at Site3, in a group in which Site2 has <c>CHEOPS_USERS</c>.</summary>
[Trait("Needs", "releases")]
[Trait("Needs", "nats-servers")]
public sealed class ReleasedUsersTests
{
    private const string Profile = """
        { "profile": "p", "services": { "shop": { "whoami": { "path": "/me", "field": "name" },
          "resources": { "resources": { "collection": "/{path+}", "item": "/{path+}/{id}" } } } } }
        """;

    private readonly ConcurrentQueue<string> _writes = new();

    public static TheoryData<string> Versions => [Releases.Second, Releases.Third];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task It_gets_and_sends_tokens_as_before_and_its_clients_get_no_stand_in(string release)
    {
        await using RestService first = Shop("Site1"), second = Shop("Site2"), third = Shop("Site3");
        await using var mesh = await Mesh.StartAsync(3, site =>
        {
            site.Services.Add(
                new FrontedService("shop", (site.Name switch { "Site1" => first, "Site2" => second, _ => third }).Url, 18080));
            if (site.Name == "Site2") site.Settings["CHEOPS_USERS"] = UsersFile.Write(site, "*:alice all Authorization: stand-in");
            if (site.Name == "Site3")
                (site.Program, site.Settings["CHEOPS_NATS_SERVER"]) = ([Releases.Executable(release)], Releases.NatsServer);
            else File.WriteAllText(site.Settings["CHEOPS_PROFILES"] = Path.Combine(site.Directory, "shop.json"), Profile);
        });

        foreach (var (site, id) in new[] { (1, "new"), (3, "old") })
        {
            var response = await Client.PostAsync(
                mesh[site].Of("shop"), $"/v1/{id}", $$"""{"id":"{{id}}"}""", "Site1 & Site2 & Site3",
                ("Authorization", "token"), ("Cheops-Named", "Site3;alice;change;0;"));
            Assert.Equal(201, response.Status);
        }

        await Wait.UntilAsync("each site has both", () => _writes.Count == 6, more: mesh.Logs);
        Assert.Equal(
            ["Site1 /v1/new token", "Site1 /v1/old token", "Site2 /v1/new stand-in", "Site2 /v1/old token", "Site3 /v1/new token",
                "Site3 /v1/old token"],
            _writes.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_line_without_a_role_serves_roles_with_0_3_0_on_either_side()
    {
        await using RestService first = Shop("Site1"), second = Shop("Site2"), third = Shop("Site3");
        await using var mesh = await Mesh.StartAsync(3, site =>
        {
            var (isOld, shop) = (site.Name == "Site3", site.Name switch { "Site1" => first, "Site2" => second, _ => third });
            string[] ofRole = isOld ? [] : ["*:alice role=db all Authorization: of-db"];
            site.Services.Add(new FrontedService("shop", shop.Url, 18080));
            site.Settings["CHEOPS_USERS"] = UsersFile.Write(site, ["*:alice all Authorization: of-all", .. ofRole]);
            File.WriteAllText(
                site.Settings["CHEOPS_PROFILES"] = Path.Combine(site.Directory, "shop.json"),
                isOld ? Profile : Profile.Replace("\"name\"", "\"name\", \"role\": \"role\"", StringComparison.Ordinal));
            if (isOld) (site.Program, site.Settings["CHEOPS_NATS_SERVER"]) = ([Releases.Executable(Releases.Fourth)], Releases.NatsServer);
        });

        const string All = "Site1 & Site2 & Site3";
        (int Site, string Id, string Scope)[] writes = [(1, "new", All), (3, "old", All), (1, "one", "Site3"), (1, "far", "Site2 & Site3")];
        foreach (var (site, id, scope) in writes)
        {
            var response = await Client.PostAsync(
                mesh[site].Of("shop"), $"/v1/{id}", $$"""{"id":"{{id}}"}""", scope, ("Authorization", "token"), ("Cheops-Role", "db;"));
            Assert.True(response.Status == 201, $"{id}: {response.Status} {response.Body}");
        }

        // The last one is handed to the nearer site, which passes the name on. Site3 drops the role then.
        await Wait.UntilAsync("each site has its writes", () => _writes.Count == 9, more: mesh.Logs);
        var handed = Assert.Single(_writes, static write => write is "Site2 /v1/far of-db" or "Site2 /v1/far of-all");
        Assert.Equal(
            ["Site1 /v1/new token", "Site1 /v1/old of-all", handed, "Site2 /v1/new of-db", "Site2 /v1/old of-all", "Site3 /v1/far of-all",
                "Site3 /v1/new of-all", "Site3 /v1/old token", "Site3 /v1/one of-all"],
            _writes.Order(StringComparer.Ordinal));
    }

    private RestService Shop(string site) => new(async call =>
    {
        var body = await call.BodyAsync();
        if (call.Method == "POST") _writes.Enqueue($"{site} {call.Target} {call.Head["Authorization"]}{call.Head["Cheops-Named"]}");
        if (call.Head["Cheops-Role"] is { Length: > 0 } role) _writes.Enqueue($"{site} has got the role {role}");
        await (call.Method == "POST" ? call.AnswerJsonAsync(201, body)
            : call.Target == "/me" ? call.AnswerJsonAsync(200, """{"name":"alice","role":"db"}""")
            : call.AnswerJsonAsync(404, "{}"));
    });
}
