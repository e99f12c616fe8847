using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What large documents may cost an agent, in counted bytes.</summary>
[InSimulatedTime]
public sealed class DocumentBudgetTests
{
    private const long Third = DocumentBudget.DocumentBudgetSize / 3;
    private const string Json = "Content-Type: application/json\r\n";

    // Two such documents fit into the budget, and three do not.
    private static readonly string Values = $"[{string.Join(',', Enumerable.Repeat('0', 100_000))}]";

    private readonly FakeTimeProvider _time = SimulatedTime.NewClock();

    [Fact]
    public async Task Work_waits_in_its_order_and_small_documents_pass()
    {
        var budget = new DocumentBudget(_time);
        Work[] all = [new(budget, 2 * Third), new(budget, 2 * Third), new(budget, Third), new(budget, DocumentShare.DocumentCostFree)];
        await SimulatedTime.IdleAsync();
        Assert.Equal([true, false, false, true], all.Select(work => work.IsCovered));

        await all[0].EndAsync();
        Assert.All(all, work => Assert.True(work.IsCovered));
        foreach (var work in all) await work.EndAsync();
        Assert.Equal((0L, 3 * Third), (budget.Held, budget.Peak));
    }

    [Fact]
    public async Task A_document_that_is_larger_than_the_budget_has_it_alone()
    {
        var budget = new DocumentBudget(_time);
        Work[] all = [new(budget, Third), new(budget, 10 * Third), new(budget, Third)];
        await all[0].EndAsync();
        Assert.Equal((true, false), (all[1].IsCovered, all[2].IsCovered));
        await all[1].EndAsync();
        await all[2].EndAsync();
        Assert.Equal((0L, 10 * Third), (budget.Held, budget.Peak));
    }

    [Fact]
    public async Task Holders_that_all_need_more_go_on_one_after_the_other_while_no_time_passes()
    {
        var (budget, begin) = (new DocumentBudget(_time), new TaskCompletionSource());
        Task[] all = [GrowAsync(), GrowAsync(), GrowAsync()];
        begin.SetResult();
        await SimulatedTime.IdleAsync();
        Assert.All(all, work => Assert.True(work.IsCompletedSuccessfully));
        Assert.Equal((0L, 5 * Third), (budget.Held, budget.Peak));

        async Task GrowAsync()
        {
            using var share = budget.Open();
            await DocumentShare.CoverAsync(Third);
            await begin.Task;
            await DocumentShare.CoverAsync(3 * Third);
        }
    }

    [Fact]
    public async Task A_holder_that_waits_for_other_work_lets_one_more_in_after_each_stall()
    {
        var budget = new DocumentBudget(_time);
        Work[] all = [new(budget, 3 * Third), new(budget, 3 * Third), new(budget, 3 * Third)];
        await SimulatedTime.PassAsync(_time, DocumentBudget.DocumentStallMs * 3 / 2, 50);
        Assert.Equal([true, true, false], all.Select(work => work.IsCovered));
        foreach (var work in all) await work.EndAsync();
        Assert.Equal(0, budget.Held);
    }

    [Fact]
    public async Task Only_work_that_is_on_a_thread_counts_as_computing()
    {
        var (budget, resume) = (new DocumentBudget(_time), new TaskCompletionSource());
        var (share, seen) = ((DocumentShare?)null, new List<bool>());
        var work = WorkAsync();
        seen.Add(share!.IsComputing);
        resume.SetResult();
        await work;
        Assert.Equal([true, false, true], seen);

        async Task WorkAsync()
        {
            using var own = share = budget.Open();
            seen.Add(own.IsComputing);
            await resume.Task;
            seen.Add(own.IsComputing);
        }
    }

    [Fact]
    public Task Large_documents_at_once_all_succeed_within_the_budget() => CreateLargeAsync("&");

    [Theory]
    [Trait("Tier", "full")]
    [InlineData("&&")]
    [InlineData("&~")]
    public Task So_they_do_with_the_other_operators(string joint) => CreateLargeAsync(joint);

    private static async Task CreateLargeAsync(string joint)
    {
        await using var shops = await RestorableShops.StartAsync();
        var scope = $"Scope: Site1 {joint} Site2\r\n{Json}";
        await shops.ChangeAsync("POST", "/v1/names", """{"name":"first"}""", $"Site1 {joint} Site2");
        var creates = Enumerable.Range(0, 5).Select(number =>
            shops.Sites["Site1"].AskAsync("shop", "POST", "/v1/names", scope, $$"""{"name":"n{{number}}","values":{{Values}}}"""));
        Assert.All(await shops.Sites.WithTimeAsync(Task.WhenAll(creates)), response => Assert.Equal(201, RestorableShops.Status(response)));
        await shops.Sites.UntilAsync("Site2 has them", () => shops["Site2"].Held.Count == 6);
        await AssertKeptToAsync(shops, "Site1", "Site2");
    }

    [Fact]
    public async Task Reads_of_a_divided_resource_count_the_documents_of_all_its_sites()
    {
        await using var shops = await RestorableShops.StartAsync();
        await shops.ChangeAsync("POST", "/v1/herds", """{"name":"a","heads":4}""", "Site1 % Site2");
        shops["Site1"].Bulk = shops["Site2"].Bulk = $"\"values\":{Values}";
        var read = await shops.AskAsync("Site1", "GET", "/v1/herds/a", scope: "Site1 % Site2");
        Assert.Equal(4, (int)JsonNode.Parse(read.Content)!["heads"]!);
        Assert.True(shops.Sites["Site1"].Replication!.Documents.Peak > 2 * CostOfValues());
        await AssertKeptToAsync(shops, "Site1");
    }

    [Fact]
    public async Task A_mergeable_body_that_the_service_refuses_is_never_made_into_fields()
    {
        await using var shops = await RestorableShops.StartAsync();
        shops.Sites["Site1"].Services["shop"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(401, "{}"));

        // Its fields' paths would take 40 MB.
        var members = string.Join(',', Enumerable.Range(0, 5_000).Select(number => $"\"{number}\":0"));
        var body = $$$"""{"name":"a","{{{new string('k', 4_000)}}}":{{{{members}}}}}""";
        await shops.AskAsync("Site1", "POST", "/v1/names", """{"name":"a"}""", "Site1 &~ Site2");
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(401, RestorableShops.Status(await shops.AskAsync("Site1", "POST", "/v1/names", body, "Site1 &~ Site2")));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, body.Length, 20_000_000);
    }

    [Fact]
    public void A_text_whose_paths_would_be_far_larger_than_itself_is_no_document()
    {
        var inner = new JsonObject(Enumerable.Range(0, 100).Select(number => KeyValuePair.Create($"{number}", (JsonNode?)0)));
        var document = new JsonObject { [new string('k', 1_000)] = inner };
        Assert.Equal(100, new FieldSet(document, [], pathsLengthMax: 200_000).All.Count);
        Assert.Throws<InvalidOperationException>(() => new FieldSet(document, [], pathsLengthMax: 50_000));
    }

    [Theory]
    [InlineData("Site1 & Site2", Bounds.ContentSizeMax + 1, 413)]
    [InlineData("Site1 && Site2", Bounds.ContentSizeMax + 1, 413)]
    [InlineData("Site1 &~ Site2", Bounds.ContentSizeMax + 1, 413)]
    [InlineData("Site2 & Site3", Bounds.ContentSizeMax + 1, 413)]
    [InlineData("Site1 % Site2", Bounds.BodyMemorySizeMax + 1, 422)]
    public async Task A_declared_size_past_a_limit_is_refused_before_the_body(string scope, long size, int status)
    {
        await using var shops = await RestorableShops.StartAsync();
        foreach (var expect in (string[])["", "Expect: 100-continue\r\n"])
        {
            // No byte of the body is ever sent.
            var headers = $"Scope: {scope}\r\n{Json}Content-Length: {size}\r\n{expect}";
            var response = await shops.Sites.WithTimeAsync(shops.Sites["Site1"].AskAsync("shop", "POST", "/v1/herds", headers));
            Assert.True(RestorableShops.Status(response) == status, response.Head + response.Body);
        }
    }

    private static long CostOfValues() => DocumentShare.CostOf(Encoding.ASCII.GetBytes(Values));

    private static async Task AssertKeptToAsync(RestorableShops shops, params string[] sites)
    {
        await shops.Sites.PassAsync(1_000);
        foreach (var budget in sites.Select(site => shops.Sites[site].Replication!.Documents))
        {
            Assert.InRange(budget.Peak, CostOfValues(), DocumentBudget.DocumentBudgetSize);
            Assert.Equal(0, budget.Held);
        }
    }

    private sealed class Work
    {
        private readonly TaskCompletionSource _end = new();

        public Work(DocumentBudget budget, long cost) => _ = RunAsync(budget, cost);

        public bool IsCovered { get; private set; }

        public async Task EndAsync()
        {
            _end.TrySetResult();
            await SimulatedTime.IdleAsync();
        }

        private async Task RunAsync(DocumentBudget budget, long cost)
        {
            using var share = budget.Open();
            await DocumentShare.CoverAsync(cost);
            IsCovered = true;
            await _end.Task;
        }
    }
}
