using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles.Observed;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>
/// PowerDNS's EXTEND and PRUNE, which add and remove one record of a set. Debian's server lacks them, so this one follows
/// <c>pdns/ws-auth.cc</c> of version 5.1.
/// </summary>
public sealed class RecordSetTests : CommandedSites
{
    private const string Zones = "/api/v1/servers/localhost/zones", Zone = $"{Zones}/example.org.";

    private static readonly string Profile = Encoding.UTF8.GetString(BuiltInProfiles.Json("powerdns").Span)
        .Replace("\"powerdns\": {", "\"shop\": {", StringComparison.Ordinal);

    private readonly Dictionary<string, DnsServer> _servers = [];

    public RecordSetTests()
        : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["shop"] = (_servers[name] = new(_servers.Count * 1000)).AnswerAsync;
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task Records_are_added_and_removed_at_all_sites_and_their_times_are_no_difference(string replication)
    {
        await CreateAsync(replication);
        await OrderAsync(1, "EXTEND www b");
        await OrderAsync(2, "PRUNE www a");
        await ExpectAsync("www=b", conflicts: 0);
        Assert.DoesNotContain("differs", await AskAsync(HttpMethod.Post, "replicants/check"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("EXTEND www b", "extend www c", "www=a,b,c", 0)]
    [InlineData("EXTEND www b", "PRUNE www a", "www=b", 0)]
    [InlineData("EXTEND new b", "EXTEND new c", "new=b,c www=a", 0)]
    [InlineData("EXTEND www b", "REPLACE ftp c", "ftp=c www=a,b", 0)]
    [InlineData("REPLACE ftp c", "EXTEND www b", "ftp=c www=a,b", 0)]
    [InlineData("EXTEND www b", "REPLACE www c", "www=c", 1)]
    [InlineData("REPLACE www c", "EXTEND www b", "www=b,c", 1)]
    public async Task Records_that_were_changed_apart_merge_or_are_a_conflict(string first, string second, string merged, int conflicts)
    {
        await CreateAsync("&~");
        Sites.Hears = static (one, other) => one == other;
        await OrderAsync(1, first);
        await OrderAsync(2, second);
        Sites.Hears = static (_, _) => true;
        await ExpectAsync(merged, conflicts);

        // A later value of another set takes nothing back.
        await OrderAsync(3, "REPLACE zzz z");
        await ExpectAsync($"{merged} zzz=z", conflicts);
    }

    [Fact]
    public void A_try_does_not_take_an_order_that_adds_a_record_for_the_one_that_sets_all()
    {
        var (server, profile) = (new DnsServer(0), BuiltInProfiles.Find("rest")!.Services["*"]);
        var orders = ObservedForm.OrdersOf([.. ((string[])["EXTEND www a", "EXTEND www b", "REPLACE www c"]).Select(Observe)]);
        Assert.Equal(("REPLACE", """["EXTEND"]"""), ((string?)orders!["set"], orders["edits"]!.ToJsonString()));

        Observation Observe(string order)
        {
            server.Patch(Parse(BodyOf(order)));
            return new()
            {
                Profile = profile,
                Method = "PATCH",
                Path = Zone,
                Query = [],
                Sent = Encoding.UTF8.GetBytes(BodyOf(order)),
                Here = new(200, Encoding.UTF8.GetBytes(server.Read())),
            };
        }
    }

    private static string BodyOf(string order) => order.Split(' ') is [var verb, var name, var content]
        ? $$"""{"rrsets":[{"name":"{{name}}","type":"TXT","ttl":9,"changetype":"{{verb}}","records":[{"content":"{{content}}"}]}]}"""
        : "";

    private async Task CreateAsync(string replication)
    {
        await SendAsync(1, "POST", Zones, $"Scope: {string.Join($" {replication} ", Names)}\r\n", """{"name":"example.org."}""");
        await OrderAsync(1, "REPLACE www a");
        await ExpectAsync("www=a", conflicts: 0);
    }

    private Task OrderAsync(int site, string order) => SendAsync(site, "PATCH", Zone, "", BodyOf(order));

    private async Task SendAsync(int site, string method, string path, string scope, string body)
    {
        var response = await Sites.WithTimeAsync(Sites[$"Site{site}"].AskAsync("shop", method, path, Json + scope, body));
        Assert.True(response.FirstLine[9] == '2', $"{response.FirstLine} {response.Content}");
        await Sites.PassAsync(500);
    }

    private async Task ExpectAsync(string sets, int conflicts)
    {
        await Sites.PassAsync(10_000);
        Assert.All(_servers.Values, server => Assert.Equal(sets, server.ToString()));
        Assert.Equal(conflicts, JsonNode.Parse(await AskAsync(HttpMethod.Get, "conflicts"))!["conflicts"]!.AsArray().Count);
    }

    private async Task<string> AskAsync(HttpMethod method, string path)
    {
        var asking = Sites["Site1"].Replication!.Api.AnswerAsync(new(method, $"/_cheops/v1/{path}", [], true));
        var response = await Sites.WithTimeAsync(asking.AsTask());
        Assert.Equal(200, response.Status);
        return Encoding.UTF8.GetString(response.Body.Span);
    }

    private sealed class DnsServer(int time)
    {
        private readonly SortedDictionary<string, SortedSet<string>> _sets = new(StringComparer.Ordinal);
        private bool _hasZone;

        public Task<string?> AnswerAsync(Asked asked)
        {
            var (method, isZone) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Contains(Zone, StringComparison.Ordinal));
            _hasZone |= method == "POST";
            if (method == "PATCH") Patch(JsonNode.Parse(asked.Content)!);
            return Task.FromResult<string?>(
                method == "POST" ? PairOfSites.Answer(201, Read())
                : !isZone ? PairOfSites.Answer(200, _hasZone ? $"[{Read()}]" : "[]")
                : !_hasZone ? PairOfSites.Answer(404, "{}")
                : PairOfSites.Answer(200, method == "GET" ? Read() : "{}"));
        }

        public void Patch(JsonNode body)
        {
            foreach (var order in body["rrsets"]!.AsArray())
            {
                var (name, verb) = ((string)order!["name"]!, ((string)order["changetype"]!).ToUpperInvariant());
                var sent = (order["records"]?.AsArray() ?? []).Select(static record => (string)record!["content"]!);
                var set = _sets[name] = verb is "EXTEND" or "PRUNE" ? _sets.GetValueOrDefault(name) ?? [] : [];
                if (verb == "PRUNE") set.ExceptWith(sent);
                else set.UnionWith(sent);
                if (set.Count == 0) _sets.Remove(name);
            }
        }

        public string Read() => System.Text.Json.JsonSerializer.Serialize(new
        {
            id = "example.org.",
            name = "example.org.",
            rrsets = _sets.Select(set => new
            {
                name = set.Key,
                type = "TXT",
                ttl = 9,
                records = set.Value.Select(content => new { content, modified_at = time }),
            }),
        });

        public override string ToString() => string.Join(' ', _sets.Select(static set => $"{set.Key}={string.Join(',', set.Value)}"));
    }
}
