using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A change waits at a site that refuses its user's token, until a later change of that user brings a newer one.</summary>
[InSimulatedTime]
public sealed class NewerTokenTests : IDisposable
{
    private const string Networks = "/v2.0/networks";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task The_newer_token_carries_the_earlier_change_too(string symbol)
    {
        using var seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await using var sites = new SimulatedSites(BuiltInProfiles.Find("openstack")!, new MemoryBodyStore(), "Site1", "Site2");
        var (near, far) = (new Neutron("1", refused: ""), new Neutron("2", refused: "expired"));
        (sites["Site1"].Services["neutron"], sites["Site2"].Services["neutron"]) = (near.RespondAsync, far.RespondAsync);
        sites["Site2"].Credentials = new Keystone(sites.Time.GetUtcNow());
        await sites.ReplicateAsync(1, seal);
        var created = await AskAsync("POST", Networks, "fresh", """{"network":{"name":"a","description":"a"}}""");
        var path = $"{Networks}/{JsonNode.Parse(created.Content)!["network"]!["id"]}";
        await sites.UntilAsync("Site2 has the network", () => far.Text == "a a");

        await AskAsync("PUT", path, "expired", """{"network":{"name":"b"}}""");
        await sites.PassAsync(5000);
        Assert.Equal("a a", far.Text);

        await AskAsync("PUT", path, "fresh", """{"network":{"description":"c"}}""");
        await sites.UntilAsync("Site2 has both changes", () => far.Text == "b c");

        Task<Asked> AskAsync(string method, string target, string token, string body) => sites.WithTimeAsync(sites["Site1"].AskAsync(
            "neutron", method, target, $"Scope: Site1 {symbol} Site2\r\nX-Auth-Token: {token}\r\n{Neutron.Json}", body));
    }

    /// <summary>A service with one network at most.</summary>
    private sealed class Neutron(string digit, string refused)
    {
        public const string Json = "Content-Type: application/json\r\n";

        private readonly string _id = $"0f8fad5b-d9cb-469f-a165-70867728950{digit}";
        private JsonObject? _network;

        public string Text => $"{_network?["name"]} {_network?["description"]}";

        public Task<string?> RespondAsync(Asked asked) => Task.FromResult<string?>(Respond(asked));

        private string Respond(Asked asked)
        {
            var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ', '?')[1]);
            if (asked.Field("X-Auth-Token") == refused) return SimulatedSites.Answer(401, "{}", Json);
            if (method == "POST") _network = new JsonObject { ["id"] = _id };
            else if (_network is null || path != $"{Networks}/{_id}") return SimulatedSites.Answer(404, "{}", Json);
            if (method != "GET")
            {
                foreach (var (name, value) in JsonNode.Parse(asked.Content)!["network"]!.AsObject()) _network[name] = value?.DeepClone();
            }

            return SimulatedSites.Answer(method == "POST" ? 201 : 200, $$"""{"network":{{_network.ToJsonString()}}}""", Json);
        }
    }

    private sealed class Keystone(DateTimeOffset now) : IServiceCredentials
    {
        public bool Has(string service) => true;

        public string WhyNone(string service) => "none";

        public bool KnowsUsers(string service) => true;

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation) =>
            new("X-Auth-Token: own\r\n"u8.ToArray());

        public ValueTask<ReadOnlyMemory<byte>> GetForAsync(string service, string project, CancellationToken cancellation) =>
            GetAsync(service, default, cancellation);

        public ValueTask<UserToken?> FindUserAsync(string service, string token, CancellationToken cancellation)
        {
            var expiry = now.AddDays(token == "expired" ? -1 : 1);
            return new(new UserToken("u", "p", expiry, expiry.AddMinutes(30), IsRestricted: false));
        }
    }
}
