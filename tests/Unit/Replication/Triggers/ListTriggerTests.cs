using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Triggers;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication.Triggers;

/// <summary>Lists of Site2's shop, which has more replicas than the sweep reads in a minute, under ids of its own.</summary>
public sealed class ListTriggerTests : CommandedSites
{
    private const int Count = 130;
    private const int RoundMs = Bounds.SamplePauseMs + 1_000;

    private readonly ListingShop _shop;
    private readonly List<string> _triggers = [];
    private readonly Dictionary<string, string> _names = [];
    private int _firstTriggers;

    public ListTriggerTests()
        : base(new SimulatedSites(Names))
    {
        _shop = new(5_000, Sites.Time);
        Sites["Site1"].Services["shop"] = new ListingShop(1, Sites.Time).RespondAsync;
        Sites["Site2"].Services["shop"] = _shop.RespondAsync;
    }

    private TimeSpan RoundTime => Sites["Site2"].Replication!.Vitals.Read().Sweep.RoundTime;

    private string[] Findings =>
        [.. Sites["Site2"].Replication!.Vitals.Read().Findings.Select(one => $"{_names[one.Path.Split('/')[^1]]} {one.Fields}".TrimEnd())];

    [Theory]
    [InlineData("&", "", 1)]
    [InlineData("&~", "link", 6)]
    [InlineData("&&", "total", 6)]
    [InlineData("&", "offset", 6)]
    public async Task A_list_with_the_watched_fields_has_only_the_changed_replica_read(string by, string paging, int pages)
    {
        _shop.Paging = paging;
        await CreateAsync(by);
        Assert.Equal(0, _firstTriggers);
        await PatchAsync("n3");
        _shop.Named("n4")["views"] = 12;
        _shop.Named("n129")["price"] = 9;
        await RoundsAsync(1);

        Assert.Equal(["n129"], _triggers);
        Assert.Equal(pages, _shop.ListRequests);
        Assert.Equal(TimeSpan.FromMinutes(1), RoundTime);
        await Sites.PassAsync(7_000);
        Assert.Equal(["n129 price"], Findings);
    }

    [Fact]
    public async Task A_revision_stands_in_for_the_fields()
    {
        _shop.Lists = static item => new JsonObject { ["id"] = (int)item["id"]!, ["version"] = (int)item["version"]! };
        await CreateAsync();
        _shop.Named("n7")["price"] = 9;
        _shop.Named("n7")["version"] = 2;
        await RoundsAsync(2);
        Assert.Equal(["n7"], _triggers);
        Assert.Equal(TimeSpan.FromMinutes(1), RoundTime);
    }

    [Fact]
    public async Task A_list_in_another_form_triggers_only_when_it_changes()
    {
        _shop.Lists = static item => new JsonObject { ["id"] = (int)item["id"]!, ["price"] = $"{item["price"]} EUR" };
        await CreateAsync();
        await RoundsAsync(2);
        Assert.Empty(_triggers);
        Assert.InRange(_shop.Reads, 1, 3 * ReplicaSweep.BatchSize);
        Assert.Equal(TimeSpan.FromMinutes(3), RoundTime);

        _shop.Named("n7")["price"] = 9;
        await RoundsAsync(1);
        Assert.Equal(["n7"], _triggers);
    }

    [Fact]
    public async Task A_list_whose_revisions_change_by_themselves_is_given_up()
    {
        var clock = 0;
        _shop.Lists = item => new JsonObject { ["id"] = (int)item["id"]!, ["version"] = ++clock };
        await CreateAsync();
        await RoundsAsync(8);
        Assert.InRange(_shop.ListRequests, 1, 3);
        Assert.InRange(_triggers.Count, 1, 3 * 60);
        Assert.Equal(TimeSpan.FromMinutes(3), RoundTime);
    }

    [Fact]
    public async Task A_replica_that_a_list_lacks_is_read_once_and_only_that_read_decides()
    {
        await CreateAsync();
        _shop.Lists = static item => (string?)item["name"] == "n1" ? null : item.DeepClone();
        _shop.Items.Remove(_shop.Named("n2")["id"]!.ToString());
        await RoundsAsync(3);
        Assert.Equal(["n1", "n2"], _triggers.Order(StringComparer.Ordinal));
        Assert.Equal(["n2"], Findings);
    }

    [Fact]
    public async Task A_list_that_shows_only_its_first_page_is_not_followed_for_ever()
    {
        _shop.Paging = "same";
        await CreateAsync();
        await RoundsAsync(2);
        Assert.Equal(4, _shop.ListRequests);
        Assert.Empty(_triggers);
        Assert.Empty(Findings);
        Assert.Equal(TimeSpan.FromMinutes(3), RoundTime);
    }

    [Fact]
    public async Task The_few_replicas_that_no_list_shows_do_not_wait_for_the_sweep()
    {
        _shop.Lists = static item => (string?)item["name"] == "n1" ? null : item.DeepClone();
        await CreateAsync(count: Coverage.RemainderMax + 100);
        await Sites.PassAsync(300_000);
        Assert.Equal(["n1"], _triggers);
        Assert.Equal(TimeSpan.FromMinutes(5), RoundTime);
    }

    [Fact]
    public async Task Slow_lists_take_a_fiftieth_of_the_time()
    {
        _shop.Paging = "link";
        _shop.ListMs = 1_000;
        await CreateAsync();
        await Sites.PassAsync(500_000);
        Assert.InRange(_shop.ListRequests, 9, 10);
    }

    [Fact]
    public async Task A_refused_list_is_asked_for_ever_less_often()
    {
        _shop.ListStatus = 403;
        await CreateAsync();
        await RoundsAsync(8);
        Assert.InRange(_shop.ListRequests, 1, 2);
        Assert.Empty(_triggers);
    }

    [Fact]
    public async Task Each_tenant_has_its_own_list()
    {
        await CreateAsync(headersOf: static number => $"X-Tenant: t{number % 2}\r\n");
        _shop.Named("n6")["price"] = 9;
        _shop.Named("n7")["price"] = 9;
        await RoundsAsync(1);
        Assert.Equal(2, _shop.ListRequests);
        Assert.Equal(["n6", "n7"], _triggers.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(DriftMode.Off, Count)]
    [InlineData(DriftMode.Report, ListRounds.ReplicasMin)]
    public async Task Nothing_is_listed_where_drift_is_off_or_the_sweep_is_as_fast(DriftMode mode, int count)
    {
        Sites["Site2"].Drift = mode;
        await CreateAsync(count: count);
        await RoundsAsync(2);
        Assert.Equal(0, _shop.ListRequests);
    }

    private async Task PatchAsync(string name)
    {
        var path = $"/items/{_names.Single(one => one.Value == name).Key}";
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "PATCH", path, Json, """{"price":8}"""));
        Assert.Contains(" 200 ", response.FirstLine, StringComparison.Ordinal);
    }

    private Task RoundsAsync(int rounds) => Sites.PassAsync(rounds * RoundMs);

    // It ends half a minute after a round of lists, and the counts begin there.
    private async Task CreateAsync(string by = "&", int count = Count, Func<int, string>? headersOf = null)
    {
        var begun = Sites.Time.GetTimestamp();
        Sites["Site2"].ProtocolParts!.Context.Events.Subscribe<ReplicaChangeSeen>(seen => _triggers.Add(_names[seen.Key.MetaId]));
        for (var number = 0; number < count; number++)
        {
            var headers = $"Scope: Site1 {by} Site2\r\n{Json}{headersOf?.Invoke(number)}";
            var body = $$"""{"name":"n{{number}}","price":7}""";
            var created = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "POST", "/items", headers, body));
            _names[JsonNode.Parse(created.Content)!["id"]!.ToString()] = $"n{number}";
        }

        await Sites.PassAsync(150_000 - (int)Sites.Time.GetElapsedTime(begun).TotalMilliseconds);
        _firstTriggers = _triggers.Count;
        Assert.InRange(_firstTriggers, 0, 2 * 60);
        _triggers.Clear();
        _shop.Reads = _shop.ListRequests = 0;
    }
}
