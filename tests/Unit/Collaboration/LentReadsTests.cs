using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Workflows;
using Cheops.Tests.Twins;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>What was made with something of another site, and is changed later by people who know nothing of that.</summary>
[InSimulatedTime]
public sealed class LentReadsTests : IAsyncLifetime
{
    private const string Shops = """
        { "profile": "shops", "services": {
          "shop": { "correlate": { "send": { "x-id": "<hex>" } }, "resources": {
            "orders": { "collection": "/orders", "references": { "item": { "resource": "items/items", "dependency": "requirement" } } },
            "notes": { "collection": "/notes" } } },
          "items": { "correlate": { "send": { "x-id": "<hex>" } }, "resources": { "items": { "collection": "/items" },
            "boxes": { "collection": "/boxes" } } } } }
        """;

    private readonly SimulatedSites _sites = new(Shop(), new MemoryBodyStore(), "Site1", "Site2");

    private static Profile Shop()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Shops), out var profile, out var mistakes), string.Join('\n', mistakes));
        return profile;
    }

    public LentReadsTests()
    {
        _sites["Site2"].Services["items"] = asked =>
            Task.FromResult<string?>(Answer(asked.FirstLine.StartsWith("GET /items/7", StringComparison.Ordinal) ? 200 : 404, "of Site2"));
        _sites["Site1"].Services["items"] = asked => Task.FromResult<string?>(Answer(404, "not at Site1"));

        // Whatever is asked of the shop, it looks at the item that the request's query names, and answers with what it got.
        _sites["Site1"].Services["shop"] = async asked =>
        {
            var item = asked.FirstLine.Split(' ')[1].Split('?')[^1];
            var found = await _sites["Site1"].AskAsync("items", "GET", $"/{item}", $"x-id: {asked.Field("x-id") ?? "own"}\r\n");
            return Answer(asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) ? 201 : 200, found.Body,
                "Location: http://shop.test/orders/1\r\n");
        };
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _sites.DisposeAsync();

    private async Task<string> ShopAsync(string method, string target, string fields = "") =>
        (await _sites["Site1"].AskAsync("shop", method, target, fields)).Body;

    [Fact]
    public async Task What_an_order_was_made_with_is_found_again_for_it_and_for_clients_and_for_nothing_else()
    {
        Assert.Equal("not at Site1", await ShopAsync("PUT", "/orders/1?items/7"));
        Assert.Equal("of Site2", await ShopAsync("POST", "/orders?items/7", "Scope: items: Site2\r\n"));
        Assert.Equal("of Site2", await ShopAsync("PUT", "/orders/1?items/7"));
        Assert.Equal("of Site2", await ShopAsync("POST", "/orders/1/pay?items/7/picture"));

        Assert.Equal("not at Site1", await ShopAsync("PUT", "/orders/2?items/7"));
        Assert.Equal("not at Site1", await ShopAsync("PUT", "/orders/1?items/8"));
        Assert.Equal("not at Site1", await ShopAsync("PUT", "/orders/1?items/7", "Scope: items: Site1\r\n"));
        Assert.Equal("of Site2", (await _sites["Site1"].AskAsync("items", "GET", "/items/7")).Body);
        Assert.Equal("not at Site1", (await _sites["Site1"].AskAsync("items", "GET", "/items/70")).Body);
        Assert.Equal("not at Site1", (await _sites["Site1"].AskAsync("items", "DELETE", "/items/7")).Body);
    }

    [Fact]
    public async Task What_a_change_has_borrowed_is_found_again_too()
    {
        Assert.Equal("of Site2", await ShopAsync("PUT", "/orders/5?items/7", "Scope: items: Site2\r\n"));
        Assert.Equal("of Site2", await ShopAsync("PUT", "/orders/5?items/7"));
    }

    [Fact]
    public async Task A_site_that_is_away_changes_nothing_of_the_own_answer_and_what_is_deleted_is_forgotten()
    {
        await ShopAsync("POST", "/orders?items/7", "Scope: items: Site2\r\n");
        _sites.Down.Add("Site2");
        Assert.Equal("not at Site1", await ShopAsync("PUT", "/orders/1?items/7"));
        _sites.Down.Clear();
        Assert.Equal("of Site2", await ShopAsync("DELETE", "/orders/1?items/7"));
        Assert.Equal("not at Site1", await ShopAsync("PUT", "/orders/1?items/7"));
    }

    [Fact]
    public void The_book_is_read_as_it_was_written_and_forgets_the_oldest()
    {
        var book = new LoanBook(2);
        Assert.Equal("1\n", book.Write());
        Loan image = new("glance", "images", "7", "Site2"), volume = new("cinder", "volumes", "8", "Site3");
        book.Add("nova", "servers", "1", [image]);
        book.Add("nova", "servers", "2", [image, volume]);
        book.Add("nova", "servers", "3", [volume]);
        var read = LoanBook.Read(book.Write() + "something newer\n");
        Assert.Equal(book.Write(), read.Write());
        Assert.Empty(read.Of("nova", "servers", "1"));
        Assert.Equal<Loan>([image, volume], read.Of("nova", "servers", "2"));
        read.Remove("nova", "servers", "2");
        read.Remove("nova", "servers", "3");
        Assert.False(read.Any);
        Assert.False(LoanBook.Read("2\nnova\tservers\t1\tglance\timages\t7\tSite2\n").Any);
        Assert.False(LoanBook.Read("").Any);
    }
}
