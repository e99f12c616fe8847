using System.Text;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Profiles;

/// <summary>The profile <c>rabbitmq</c>, with the real server and rabbitmqadmin.</summary>
[Collection(WithBroker.Name)]
[Trait("Needs", "everyday")]
public sealed class RabbitMqProfileTests(BrokerServers servers) : BuiltInProfileTests(servers, "rabbitmq")
{
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task AVirtualHostIsSetUpAtBothSites(string by)
    {
        await StartAsync();
        var prefix = $"--path-prefix=/@Site1{by}Site2";
        await AdminAsync(prefix, "declare", "vhost", $"name={Name}");
        await AdminAsync(prefix, "declare", "user", $"name={Name}", "password=first", "tags=management");
        await AdminAsync(prefix, "declare", "permission", $"vhost={Name}", $"user={Name}", "configure=.*", "write=.*", "read=.*");
        await AdminAsync(prefix, "-V", Name, "declare", "queue", "name=q");
        await AdminAsync(prefix, "-V", Name, "declare", "exchange", "name=x", "type=topic");
        for (var time = 0; time < 2; time++)
            await AdminAsync(prefix, "-V", Name, "declare", "binding", "source=x", "destination=q", "routing_key=a.#");
        await BothShowAsync($"/api/bindings/{Name}/e/x/q/q", static read => read.Json.GetArrayLength() == 1 ? "bound" : "", "bound");
        await AllIsWellAsync();

        await DirectAsync(2, "PUT", $"/api/queues/{Name}/own", new { });
        Assert.Equal("name own q", string.Join(' ', (await AdminAsync(prefix, "-V", Name, "-f", "tsv", "list", "queues", "name"))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal)));
        var page = (await SendAsync(1, "everywhere", "GET", $"/api/queues/{Name}?page=1&page_size=1")).Json;
        Assert.Equal((2, 2), (page.GetProperty("total_count").GetInt32(), page.GetProperty("page_count").GetInt32()));

        // An export is one site's, and does not pass for that of both.
        var export = await Sites.SendAsync(1, "everywhere", "GET", "/api/definitions", null);
        Assert.True(export.Status == 422 || export.Fields.ContainsKey("Warning"), $"{export.Status} without a warning");

        // No read shows the password, and the copy has it all the same.
        await DirectAsync(2, "DELETE", $"/api/users/{Name}");
        (await ReplicantsAsync("repair", $"/api/users/{Name}")).Succeeded();
        Assert.True(await SignsInAsync(2, "first"));

        await AdminAsync("delete", "vhost", $"name={Name}");
        await BothShowAsync($"/api/vhosts/{Name}", static _ => "it", "nothing");
    }

    [Fact]
    public async Task ABindingThatWentWithItsQueueIsMadeAgainAtBothSites()
    {
        await StartAsync();
        const string Prefix = "--path-prefix=/@Site1&~Site2";
        for (var time = 0; time < 2; time++)
        {
            await AdminAsync(Prefix, "declare", "queue", $"name={Name}");
            await AdminAsync(Prefix, "declare", "binding", "source=amq.topic", $"destination={Name}", "routing_key=a/b c");
            await BothShowAsync($"/api/queues/%2F/{Name}/bindings", static read => $"{read.Json.GetArrayLength()}", "2");
            await AdminAsync("delete", "queue", $"name={Name}");
            await BothShowAsync($"/api/queues/%2F/{Name}", static _ => "it", "nothing");
        }
    }

    [Fact]
    public async Task APasswordAndTagsThatWereChangedApartMerge()
    {
        await StartAsync();
        var path = $"/api/users/{Name}";
        await SendAsync(1, "Site1 &~ Site2", "PUT", path, new { password = "first", tags = "management" });
        await BothShowAsync(path, Tags, "[\"management\"]");
        await ApartAsync(
            () => SendAsync(1, null, "PUT", path, new { password = "first", tags = "monitoring" }),
            () => SendAsync(2, null, "PUT", path, new { password = "second", tags = "management" }));
        await Wait.UntilAsync("both take the password", async () => await SignsInAsync(1, "second")
            && await SignsInAsync(2, "second"), more: Sites.Mesh.Logs);
        await AllIsWellAsync();

        static string Tags(Answer user) => user.Json.GetProperty("tags").GetRawText();
    }

    [Fact]
    public async Task ATryFindsItsOwnFields()
    {
        var profile = await SecondTryIsCleanAsync("""
            c() { curl -s -o /dev/null -u admin:admin-secret -H 'Content-Type: application/json' -X $1 $A/api/$2 -d "$3"; }
            c PUT vhosts/$N '{}'; c PUT users/$N '{"password":"x","tags":"management"}'; c PUT exchanges/$N/x '{"type":"topic"}'
            c PUT policies/$N/p '{"pattern":"^q","definition":{"max-length":5}}'; c DELETE vhosts/$N
            """);
        Assert.Contains("\"collection\": \"/api/exchanges/{vhost}\"", profile, StringComparison.Ordinal);
        Assert.Contains("\"bookkeeping\": [\"password_hash\"]", profile, StringComparison.Ordinal);
    }

    private async Task<bool> SignsInAsync(int site, string password) => (await Client.GetAsync(
        Sites.Direct(site), "/api/whoami", null,
        ("Authorization", "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Name}:{password}"))))).Status == 200;

    private async Task<string> AdminAsync(params string[] arguments) => (await Sites.RunAsync(
        ["rabbitmqadmin", "-H", Sites.Agent(1).Host, "-P", $"{Sites.Agent(1).Port}", "-u", "admin", "-p", "admin-secret", .. arguments]))
        .Succeeded().Output;
}
