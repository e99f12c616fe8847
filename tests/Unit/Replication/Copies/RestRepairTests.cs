using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>Checks and repairs in front of a service without a profile, which adds values of its own to each resource.</summary>
public sealed class RestRepairTests : CommandedSites
{
    private const string Products = "/v1/products";

    private readonly Shop _first = new(10), _second = new(20), _third = new(30);
    private string _path = "";

    public RestRepairTests() : base(new SimulatedSites(Names))
    {
        foreach (var (site, shop) in Names.Zip([_first, _second, _third])) Sites[site].Services["shop"] = shop.AnswerAsync;
    }

    private async Task CreateAsync(string fields = "", string note = "")
    {
        var body = $$"""{"name":"tea","price":7,"note":"{{note}}"}""";
        var made = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "POST", Products, Both + Json + fields, body));
        _path = $"{Products}/{JsonNode.Parse(made.Content)!["id"]}";
        await QuietAsync();
    }

    [Theory]
    [InlineData("PUT", 0)]
    [InlineData("PATCH", 0)]
    [InlineData("PUT", 400_000)]
    public async Task What_a_site_has_changed_or_gained_is_found_and_repaired_there_alone(string method, int size)
    {
        await CreateAsync(note: new string('x', size));
        Assert.Equal("", await CheckAsync());
        (_second.Takes, _second.Only["price"], _second.Only["sale"]) = (method, 9, true);
        Assert.Equal("Site2 differs price, sale", await CheckAsync());

        await SucceedsAsync(RepairAsync(_path));
        Assert.Equal(("7", null, 0), (_second.Only["price"]!.ToString(), _second.Only["sale"], _first.Changes));
        Assert.Equal("", await CheckAsync());
        await SucceedsAsync(AddAsync(_path, "Site3"));
        Assert.Equal(size, _third.Only["note"]!.ToString().Length);
    }

    [Theory]
    [InlineData("""{"id":"top","price":7}""", "top")]
    [InlineData("""{"name":"top","price":7}""", null)]
    public async Task A_copy_keeps_an_id_only_if_the_client_has_chosen_it(string body, string? copied)
    {
        var posted = new Dictionary<string, JsonObject>();
        foreach (var site in Names)
        {
            Sites[site].Services["shop"] = asked =>
            {
                var isPost = asked.FirstLine.StartsWith("POST", StringComparison.Ordinal);
                if (isPost) posted[site] = JsonNode.Parse(asked.Content)!.AsObject();
                var shown = posted.GetValueOrDefault(site)?.DeepClone();
                shown?["id"] = "top";
                return Task.FromResult<string?>(SimulatedSites.Answer(shown is null ? 404 : isPost ? 201 : 200, $"{shown}", Json));
            };
        }

        await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "POST", Products, Both + Json, body));
        await QuietAsync();
        await SucceedsAsync(AddAsync($"{Products}/top", "Site3"));
        Assert.Equal(copied, (string?)posted["Site3"]["id"]);
    }

    [Fact]
    public async Task A_change_that_the_service_accepts_and_ignores_is_not_reported_as_made()
    {
        await CreateAsync();
        (_second.Ignores, _second.Only["price"]) = (true, 9);
        await FailsAsync(RepairAsync(_path), "Site2 is not repaired: the replica differs in price, which the agent cannot write");
        await QuietAsync();
    }

    [Fact]
    public async Task A_replica_that_is_still_shown_after_its_deletion_is_recreated_however_late_its_site_reads_the_log()
    {
        await CreateAsync();
        (_second.Ignores, Sites.Groups!.Network.Delays["Site2"]) = (true, TimeSpan.FromMilliseconds(400));
        for (var copies = 1; copies <= 6; copies++)
        {
            _second.Things.Values.Last()["price"] = 9;
            await SucceedsAsync(RepairAsync(_path, "stuck=recreate"));
            Assert.Equal((copies + 1, "7"), (_second.Things.Count, _second.Things.Values.Last()["price"]!.ToString()));
            await QuietAsync();
        }
    }

    [Fact]
    public async Task A_repair_reverts_no_change_that_comes_after_its_read()
    {
        await CreateAsync();
        _second.Only["price"] = 9;
        _second.AtRead = () => _first.Only["price"] = 8;
        await FailsAsync(RepairAsync(_path), "the replica has changed at Site1 since it was read (price)");
        Assert.Equal(("8", "9"), (_first.Only["price"]!.ToString(), _second.Only["price"]!.ToString()));
    }

    [Fact]
    public async Task A_site_that_is_not_reached_fails_the_repair()
    {
        await CreateAsync();
        Sites.Down.Add("Site2");
        await FailsAsync(RepairAsync(_path), "Site2 was not compared", 503);
    }

    [Fact]
    public async Task A_replicant_is_forgotten_once_it_is_gone_everywhere()
    {
        await CreateAsync();
        _first.Things.Clear();
        Assert.Equal("Site1 missing not found", await CheckAsync());
        await FailsAsync(RepairAsync(_path), "run the command at Site2", 404);
        _second.Things.Clear();
        Assert.Equal("", await CheckAsync());
        Assert.Equal((0, 0), (await ReplicantsAtAsync("Site1"), await ReplicantsAtAsync("Site2")));
    }

    [Fact]
    public async Task A_replicant_that_may_only_be_hidden_from_the_agent_is_not_forgotten()
    {
        await CreateAsync("Authorization: Token t\r\n");
        _first.HidesFromStrangers = _second.HidesFromStrangers = true;
        Assert.Contains("Site2 missing", await CheckAsync(), StringComparison.Ordinal);
        Assert.Equal(1, await ReplicantsAtAsync("Site1"));
    }

    [Fact]
    public async Task The_last_replica_is_not_deleted_with_its_site()
    {
        await CreateAsync();
        _first.Things.Clear();
        await FailsAsync(
            CommandAsync($"{Uri.EscapeDataString(_path)}/sites", "remove=Site2&replica=delete"), "Site2 has the only remaining replica");
        Assert.Single(_second.Things);
    }

    private sealed class Shop(int next)
    {
        private readonly Lock _gate = new();

        public Dictionary<string, JsonObject> Things { get; } = [];

        public JsonObject Only => Things.Values.Single();

        public string Takes { get; set; } = "PUT";

        public bool Ignores { get; set; }

        public bool HidesFromStrangers { get; set; }

        public Action? AtRead { get; set; }

        public int Changes { get; private set; }

        public Task<string?> AnswerAsync(Asked asked)
        {
            lock (_gate)
            {
                var (status, body) = Answer(asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1], asked);
                return Task.FromResult<string?>(SimulatedSites.Answer(status, body.ToJsonString(), Json));
            }
        }

        private (int, JsonObject) Answer(string method, string path, Asked asked)
        {
            var sent = asked.Content.Length > 0 ? JsonNode.Parse(asked.Content)!.AsObject() : [];
            if (method == "POST") Things[path = string.Create(CultureInfo.InvariantCulture, $"{Products}/{++next}")] = sent;
            if (!Things.TryGetValue(path, out var thing) || (HidesFromStrangers && asked.Field("Authorization") is null)) return (404, []);
            if (method == "GET") AtRead?.Invoke();
            if (method is "PUT" or "PATCH")
            {
                if (method != Takes) return (405, []);
                Changes++;
                if (method == "PUT" && !Ignores) thing.Clear();
                foreach (var (name, value) in Ignores ? [] : sent) thing[name] = value?.DeepClone();
            }

            var shown = thing.DeepClone().AsObject();
            (shown["id"], shown["html_url"], shown["views_count"]) = (next, $"http://shop{next}/products/{next}", next);
            shown["number"] = next;
            (shown["listed_at"], shown["owner"]) = ($"2026-01-01T00:00:{next}Z", Parse($"{{'id':{next},'login':'boss'}}"));
            return (method == "POST" ? 201 : 200, shown);
        }
    }
}
