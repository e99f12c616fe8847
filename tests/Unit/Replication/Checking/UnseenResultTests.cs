
namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>With <c>&amp;~</c> no client waits for another site. What cannot be seen there at once still ends in an alert.</summary>
public sealed class UnseenResultTests() : CheckedShops("""
    {
      "collection": "/items", "item": "/items/{id}",
      "task": { "read": "/tasks/{task}", "status": "state", "succeeded": "done", "failed": "failed" }
    }
    """)
{
    [Theory]
    [InlineData("{'line':'b'}", true)]
    [InlineData("{'line':'a'}", false)]
    public async Task Concurrent_actions_that_change_no_field_are_a_conflict_unless_they_are_equal(string second, bool isConflict)
    {
        foreach (var site in Names) Serve(site, "POST", 200, "{}");
        await CreateAsync("&~");
        Sites.Down.Add("Site2");
        await Sites.PassAsync(5_000);
        await SendAsync("POST", $"{Tea}/append", "{'line':'a'}");
        await SendAsync("POST", $"{Tea}/append", second, site: "Site2");
        Sites.Down.Clear();
        await Sites.PassAsync(RoundMs);
        Assert.All(Names, site => Assert.Equal(isConflict, Sites[site].Replication!.Merging.ConflictCount > 0));
    }

    [Fact]
    public async Task A_task_that_is_open_at_another_site_and_fails_there_is_a_finding()
    {
        await CreateAsync("&~");
        Serve("Site2", "PATCH", 202, """{"task":7}""");
        await SendAsync("PATCH", Tea, "{'price':8}");
        await Sites.PassAsync(RoundMs);
        Assert.Equal("8 7 8", Prices());
        Assert.All(Names, site => Assert.EndsWith($"{Tea} price", FindingsAt(site), StringComparison.Ordinal));
    }

    private void Serve(string site, string method, int status, string body) => Sites[site].Services["shop"] = asked =>
        asked.FirstLine.StartsWith(method, StringComparison.Ordinal) ? Task.FromResult<string?>(PairOfSites.Answer(status, body))
        : asked.FirstLine.StartsWith("GET /tasks/", StringComparison.Ordinal) ? Task.FromResult<string?>(PairOfSites.Answer(403, "{}"))
        : At(site).RespondAsync(asked);
}
