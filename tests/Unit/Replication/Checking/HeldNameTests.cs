using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A service accepts a POST with an id that is taken. What a site had under that id outlives the replicant.</summary>
public abstract class TakenIds : CheckedShops
{
    protected const string Uuid = "0b8f7c52-6d1e-4a39-9c47-2f5e8a1d3b60";

    protected TakenIds(string kind)
        : base(kind)
    {
        foreach (var name in Names) Sites[name].Services["shop"] = asked => RespondAsync(name, asked);
    }

    /// <summary>The member of a request that has the id.</summary>
    protected string Member { get; set; } = "id";

    /// <summary>The status of a POST. Behind a 202, one with an id that is taken fails. Any other replaces the resource.</summary>
    protected int Status { get; set; } = 202;

    /// <summary>The site whose reads fail until its next POST.</summary>
    protected string Busy { get; set; } = "";

    [Theory]
    [InlineData("&", "Site1", "tea", 202)]
    [InlineData("&", "Site1", "tea", 201)]
    [InlineData("&&", "Site1", "tea", 202)]
    [InlineData("&~", "Site1", "tea", 202)]
    [InlineData("&", "Site2", "tea", 202)]
    [InlineData("&~", "Site2", "tea", 202)]
    [InlineData("&", "Site1", Uuid, 200)]
    [InlineData("&", "Site2", Uuid, 202)]
    [InlineData("&~", "Site2", Uuid, 202)]
    public async Task A_deletion_leaves_what_a_site_had(string by, string site, string id, int status)
    {
        (At(site).Items[id], Status) = (Parse($"{{'id':'{id}','price':7,'createdAt':'1999-03-01T08:00:00Z'}}"), status);
        var made = await PostAsync($"{{'id':'{id}','price':7}}", by);
        Assert.Equal(status, PairOfSites.StatusOf(made));
        if (by != "&~" || site == "Site1") Assert.Contains($"at {site}: ", made.Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(RoundMs);

        await SendAsync("DELETE", $"/items/{id}");
        await Sites.PassAsync(RoundMs);
        Assert.Equal(site == "Site1" ? "7 - -" : "- 7 -", Prices(id));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_free_name_gives_no_warning_also_the_second_time(string by)
    {
        Assert.Equal("", (await PostAsync("{'id':'tea','price':7}", by)).Warnings);
        await Sites.PassAsync(RoundMs);
        Assert.DoesNotContain("before", (await PostAsync("{'id':'tea','price':7}", by)).Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(RoundMs);
        await SendAsync("DELETE", Tea);
        await Sites.PassAsync(RoundMs);
        Assert.Equal("- - -", Prices());
    }

    [Fact]
    public async Task A_deletion_reaches_what_the_deciding_site_had_once_it_is_confirmed()
    {
        At("Site1").Items["tea"] = Parse("{'id':'tea','price':7}");
        await PostAsync("{'id':'tea','price':7}");
        await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/confirm"));
        await SendAsync("DELETE", Tea);
        Assert.Equal("- - -", Prices());
    }

    [Fact]
    public async Task A_name_that_cannot_be_read_counts_as_taken()
    {
        (At("Site1").Items["tea"], Busy) = (Parse("{'id':'tea','price':7}"), "Site1");
        Assert.Contains("could not be read", (await PostAsync("{'id':'tea','price':7}")).Warnings, StringComparison.Ordinal);
        await SendAsync("DELETE", Tea);
        Assert.Equal("7 - -", Prices());
    }

    [Theory]
    [InlineData("&", "12", "12")]
    [InlineData("&~", "12", "12")]
    [InlineData("&", Uuid, $"'{Uuid}'")]
    public async Task A_following_site_does_not_replace_another_resource(string by, string id, string written)
    {
        (At("Site2").Items[id], Status) = (Parse($"{{'id':{written},'price':3}}"), 200);
        var made = await PostAsync($"{{'id':{written},'price':7}}", by);
        if (by == "&") Assert.Contains("Site2", made.Warnings + made.Content, StringComparison.Ordinal);
        await Sites.PassAsync(RoundMs);
        Assert.Equal("3", Prices(id).Split(' ')[1]);
    }

    private protected Task<Asked> PostAsync(string body, string by = "&") =>
        SendAsync("POST", "/items", body, $"Scope: Site1 {by} Site2 {by} Site3\r\n");

    private Task<string?> RespondAsync(string site, Asked asked)
    {
        if (Busy == site && asked.FirstLine.StartsWith("GET", StringComparison.Ordinal))
            return Task.FromResult<string?>(PairOfSites.Answer(503, "{}"));
        if (Busy == site) Busy = "";
        if (!asked.FirstLine.StartsWith("POST /items ", StringComparison.Ordinal)) return At(site).RespondAsync(asked);
        var (item, items) = (JsonNode.Parse(asked.Content)!.AsObject(), At(site).Items);
        var id = (item[Member] ??= $"{site}-{items.Count}").ToString();
        lock (items)
        {
            if (Status != 202 || !items.ContainsKey(id)) items[id] = item;
        }

        return Task.FromResult<string?>(PairOfSites.Answer(Status, $$"""{"{{Member}}":{{item[Member]!.ToJsonString()}}}"""));
    }
}

/// <summary>The profile says that the client chooses the id.</summary>
public sealed class HeldNameTests() : TakenIds("""{ "collection": "/items", "id": "id", "idChosenBy": "client" }""")
{
    [Theory]
    [InlineData("tea", false)]
    [InlineData("chai", true)]
    public async Task A_change_of_the_id_itself_is_warned_of(string id, bool isWarned)
    {
        await PostAsync("{'id':'tea','price':7}");
        var changed = await SendAsync("PATCH", Tea, $"{{'id':'{id}','price':8}}");
        Assert.Equal(isWarned, changed.Warnings.Contains("renamedBy", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_name_that_was_free_for_an_earlier_create_is_read_again()
    {
        (At("Site2").Items["tea"], Status) = (Parse("{'id':'tea','price':3}"), 200);
        await SendAsync("POST", "/items", "{'id':'tea','price':7}", "Scope: Site1 & Site2\r\n");
        At("Site1").Items["tea"] = Parse("{'id':'tea','price':7}");
        await SendAsync("POST", "/items", "{'id':'tea','price':7}", "Scope: Site1 & Site3\r\n");
        await SendAsync("DELETE", Tea);
        Assert.Equal("7 3 -", Prices());
    }
}

/// <summary>No profile says so.</summary>
public sealed class UndescribedHeldNameTests() : TakenIds("""{ "collection": "/{path+}", "item": "/{path+}/{id}" }""")
{
    [Fact]
    public async Task A_name_counts_where_the_path_ends_in_it()
    {
        (At("Site1").Items["tea"], Member, Status) = (Parse("{'name':'tea','price':7}"), "name", 200);
        Assert.Contains("Site1 had tea before", (await PostAsync("{'name':'tea','price':7}")).Warnings, StringComparison.Ordinal);
        await SendAsync("DELETE", Tea);
        Assert.Equal("7 - -", Prices());
    }

    [Fact]
    public async Task A_namesake_does_not_count_where_the_service_chooses_the_id()
    {
        Status = 201;
        AtAll(shop => shop.Items["tea"] = Parse("{'id':'tea','name':'tea','price':3}"));
        Assert.Equal("", (await PostAsync("{'name':'tea','price':7}")).Warnings);
    }
}
