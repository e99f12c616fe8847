using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Admin;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Proto;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>What add-site, repair and check say when their work outlasts a request's time limit, and what they do without one.</summary>
public sealed class LongCommandTests : CommandedSites
{
    private const string Image = "/v2/images/a";
    private const string Data = "0123456789";
    private const string Profile = """
        { "profile": "p", "services": { "shop": { "resources": { "images": {
            "collection": "/v2/images", "id": "id", "idChosenBy": "client",
            "operations": { "upload": { "method": "PUT", "action": "/file" } } } } } } }
        """;

    private readonly Dictionary<string, Images> _at = [];

    public LongCommandTests()
        : base(new SimulatedSites(ReadProfile(), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["shop"] = (_at[name] = new Images(Sites.Time)).AnswerAsync;
        _at["Site1"].Items[Image] = """{"id":"a","name":"debian"}""";
        _at["Site1"].Items[$"{Image}/file"] = Data;
    }

    [Fact]
    public async Task A_read_that_outlasts_the_limit_names_wait_and_succeeds_with_it()
    {
        _at["Site1"].DownloadMs = 55_000;
        await FailsAsync(AddAsync(Image, "Site2"), "with --wait", 503);
        Assert.Empty(_at["Site2"].Items);

        var adding = await BeginAsync($"{Escaped}/sites", "add=Site2");
        await FollowAsync(adding, "reading");
        Assert.Equal((200, true), Outcome(await FollowAsync(adding)));
        Assert.Equal(Data, _at["Site2"].Items[$"{Image}/file"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_copy_is_done_only_when_the_service_there_has_the_data(string former)
    {
        if (former.Length > 0) await SucceedsAsync(AddAsync(Image, "Site3"));
        if (former == "&~") await SucceedsAsync(CommandAsync($"{Escaped}/mode", "operator=%26~"));
        _at["Site2"].Held = new();
        await FailsAsync(AddAsync(Image, "Site2"), "\"moved\":false", 202);

        var adding = await BeginAsync($"{Escaped}/sites", "add=Site2");
        Assert.Equal(adding, await BeginAsync($"{Escaped}/sites", "add=Site2"));
        await Sites.PassAsync(Bounds.OperationWaitMaxMs + 5_000);
        Assert.Equal("Site2", (await FollowAsync(adding, "waiting"))["sites"]![0]!.ToString());
        _at["Site2"].Held!.SetResult();
        Assert.Equal((200, true), Outcome(await FollowAsync(adding)));
        Assert.Equal(Data, _at["Site2"].Items[$"{Image}/file"]);
    }

    [Theory]
    [InlineData(false, 413, "responded with 413.*run 'cheops operations retry [0-9a-f]+ --site Site2'")]
    [InlineData(true, 413, "responded with 413.*run 'cheops operations retry [0-9a-f]+ --site Site2'")]
    [InlineData(false, 0, "is in doubt at Site2. Check the service there. Run 'cheops operations done ")]
    public async Task A_late_failure_at_the_other_site_is_final(bool isUnderWay, int status, string reason)
    {
        (_at["Site2"].Held, _at["Site2"].UploadStatus) = (new(), status);
        if (isUnderWay) await FailsAsync(AddAsync(Image, "Site2"), "\"moved\":false", 202);
        var adding = await BeginAsync($"{Escaped}/sites", "add=Site2");
        await Sites.PassAsync(Bounds.OperationWaitMaxMs + 5_000);
        _at["Site2"].Held!.SetResult();
        var result = await FollowAsync(adding);
        Assert.Equal((409, true), Outcome(result));
        Assert.Matches(reason, ResponseOf(result)["detail"]!.ToString());
        Assert.Equal(Confidential.Hidden, (await ReadAsync(adding, mayChange: false))["response"]!.ToString());
    }

    [Fact]
    public async Task A_site_that_is_away_is_no_final_result()
    {
        Sites.Down.Add("Site2");
        Assert.Equal((503, false), Outcome(await FollowAsync(await BeginAsync($"{Escaped}/sites", "add=Site2"))));
        Assert.Equal((422, true), Outcome(await FollowAsync(await BeginAsync($"{Escaped}/sites", "add=Site9"))));
    }

    [Fact]
    public async Task A_repair_waits_for_a_site_that_is_away_and_only_its_client_sees_why()
    {
        await SucceedsAsync(AddAsync(Image, "Site2,Site3"));
        Sites.Down.Add("Site3");
        var repairing = await BeginAsync($"{Escaped}/repair");
        Assert.Equal("Site3 is down", (await FollowAsync(repairing, "waiting"))["reason"]!.ToString());
        var listed = (await ReadAsync(LongCommands.Path, mayChange: false))["commands"]!.AsArray().Single()!;
        Assert.Equal($"repair {Image} {Confidential.Hidden}", $"{listed["command"]} {listed["subject"]} {listed["reason"]}");
        Sites.Down.Clear();
        Assert.Equal((503, false), Outcome(await FollowAsync(repairing)));
        Assert.Equal((200, true), Outcome(await FollowAsync(await BeginAsync($"{Escaped}/repair"))));
    }

    [Theory]
    [InlineData(true, 200)]
    [InlineData(false, 409)]
    public async Task A_repair_waits_for_earlier_operations_unless_its_client_has_gone(bool isFollowed, int status)
    {
        _at["Site2"].Held = new();
        await FailsAsync(AddAsync(Image, "Site2"), "\"moved\":false", 202);
        var repairing = await BeginAsync($"{Escaped}/repair");
        await FollowAsync(repairing, "waiting");
        if (!isFollowed) await Sites.PassAsync(CommandProgress.CommandAbandonedMs + 1_000);
        _at["Site2"].Held!.SetResult();
        Assert.Equal(status, Outcome(await FollowAsync(repairing)).Status);
    }

    [Fact]
    public async Task An_unlimited_check_waits_for_the_data_at_both_sites()
    {
        await SucceedsAsync(AddAsync(Image, "Site2"));
        _at["Site2"].Items[$"{Image}/file"] = "changed";
        _at["Site2"].DownloadMs = Bounds.SlowProbeTimeMaxMs + 10_000;
        Assert.StartsWith("Site2 unknown", await CheckAsync(), StringComparison.Ordinal);
        _at["Site1"].DownloadMs = 40_000;
        var response = ResponseOf(await FollowAsync(await BeginAsync("check")));
        Assert.Equal("differs", response["replicants"]![0]!["sites"]!["Site2"]!["state"]!.ToString());
    }

    [Fact]
    public async Task An_unlimited_check_has_no_page_size()
    {
        const int Count = CheckCommand.CheckBatchSize + 3;
        await CreateAsync(Count);
        var all = ResponseOf(await FollowAsync(await BeginAsync("check")));
        Assert.Equal((false, Count), (all["more"]!.GetValue<bool>(), all["replicants"]!.AsArray().Count));
    }

    [Fact]
    public async Task An_unlimited_check_outlasts_the_time_limit_and_stops_without_its_client()
    {
        const int Count = 3 * ReplicaChecks.ConcurrentChecksMax;
        await CreateAsync(Count);
        _at["Site1"].DownloadMs = 25_000;
        var limited = JsonNode.Parse((await CommandAsync("check")).Told)!;
        Assert.Equal((true, 2 * Count / 3), (limited["more"]!.GetValue<bool>(), limited["replicants"]!.AsArray().Count));

        var checking = await BeginAsync("check");
        Assert.Equal(Count, (await FollowAsync(checking, "checking"))["itemsTotal"]!.GetValue<int>());
        var all = ResponseOf(await FollowAsync(checking));
        Assert.Equal((false, Count), (all["more"]!.GetValue<bool>(), all["replicants"]!.AsArray().Count));

        var abandoned = await BeginAsync("check");
        await Sites.PassAsync(26_000);
        Assert.Equal((200, false), Outcome(await ReadAsync(abandoned)));
    }

    private static string Escaped => Uri.EscapeDataString(Image);

    private static Profile ReadProfile() =>
        ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out _) ? profile! : throw new InvalidDataException();

    private static (int Status, bool IsFinal) Outcome(JsonNode ended) =>
        (ended["status"]!.GetValue<int>(), ended["final"]!.GetValue<bool>());

    private static JsonNode ResponseOf(JsonNode ended) => JsonNode.Parse(ended["response"]!.ToString())!;

    private async Task CreateAsync(int count)
    {
        foreach (var numbers in Enumerable.Range(0, count).Chunk(100))
        {
            await Sites.WithTimeAsync(Task.WhenAll(numbers.Select(number =>
                Sites["Site1"].AskAsync("shop", "POST", "/v2/images", Json + Both, $$"""{"id":"i{{number}}"}"""))));
        }

        await QuietAsync();
    }

    private async Task<string> BeginAsync(string command, string query = "")
    {
        var (status, told) = await CommandAsync(command, $"{query}&async=1&unlimited=1");
        Assert.True(status == 202, told);
        return JsonNode.Parse(told)!["progress"]!.ToString();
    }

    private async Task<JsonNode> ReadAsync(string path, bool mayChange = true)
    {
        var request = new ApiRequest(HttpMethod.Get, path, ImmutableDictionary<string, string>.Empty.Add("follow", "500"), mayChange);
        return JsonNode.Parse((await Sites.WithTimeAsync(Sites["Site1"].LongCommands!.AnswerAsync(request).AsTask())).Body.Span)!;
    }

    // Until a phase, or until the end.
    private async Task<JsonNode> FollowAsync(string path, string? phase = null)
    {
        for (var looks = 0; ; looks++)
        {
            var now = await ReadAsync(path);
            if (now["phase"]?.ToString() == phase) return now;
            Assert.True(now["status"] is null && looks < 1_000, now.ToJsonString());
        }
    }

    private sealed class Images(TimeProvider time)
    {
        public ConcurrentDictionary<string, string> Items { get; } = new();

        public int DownloadMs { get; set; }

        /// <summary>What uploads wait for; null for nothing.</summary>
        public TaskCompletionSource? Held { get; set; }

        /// <summary>Zero breaks the connection off.</summary>
        public int UploadStatus { get; set; } = 204;

        public async Task<string?> AnswerAsync(Asked asked)
        {
            var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?')[0]);
            if (method == "POST") return SimulatedSites.Answer(201, Items[$"{path}/{Parse(asked.Content)["id"]}"] = asked.Content, Json);
            if (!path.EndsWith("/file", StringComparison.Ordinal))
                return SimulatedSites.Answer(Items.TryGetValue(path, out var item) ? 200 : 404, item ?? "{}", Json);
            if (method == "GET")
            {
                await Task.Delay(TimeSpan.FromMilliseconds(DownloadMs), time);
                return SimulatedSites.Answer(Items.TryGetValue(path, out var data) ? 200 : 404, data ?? "");
            }

            await (Held?.Task ?? Task.CompletedTask);
            if (UploadStatus == 204) Items[path] = asked.Content;
            return UploadStatus == 0 ? null : SimulatedSites.Answer(UploadStatus, "");
        }
    }
}
