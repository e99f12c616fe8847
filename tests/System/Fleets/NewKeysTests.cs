using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary><c>cheops mesh renew --new-key</c> at several sites.</summary>
[Trait("Tier", "full")]
public sealed class NewKeysTests : Chain
{
    private static readonly string[] Renew = ["mesh", "renew", "--new-key"];

    [Fact]
    public async Task SitesThatRenewAtOnceStayLinked()
    {
        var line = await InviteShopsAsync();
        Site[] all = [Office, await JoinAsync("shop-1", line), await JoinAsync("shop-2", line)];
        await Mesh.Of(all).LinkedAsync();
        await Task.WhenAll(all.Select(site => RunAsync(site, Renew)));

        // No link of the former keys outlasts a start.
        await Task.WhenAll(all.Select(static site => site.EndAsync()));
        await Task.WhenAll(all.Select(static site => site.StartAsync()));
        await Mesh.Of(all).LinkedAsync();
    }

    [Fact]
    public async Task ASiteThatWasOffWhileItsNeighboursRenewedJoinsAgainAndLosesNoChange()
    {
        var spare = await JoinAsync(NewSite("spare", await RunAsync(Office, "invite", "spare")));
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        await Mesh.Of([Office, spare, shop]).LinkedAsync();
        await ExpectAsync(201, Office, "POST", "/v1/items", "office &~ spare", """{"name":"tea","price":1}""");
        await UntilAsync("spare has it", () => At(spare)["/v1/items/tea", "price"] == "1");
        await ExpectAsync(200, spare, "PATCH", "/v1/items/tea", null, """{"price":0}""");
        await spare.EndAsync();
        foreach (var site in (Site[])[Office, shop])
            Assert.Matches("(?s)spare.*cheops invite SITE --again", await RunAsync(site, Renew));

        await spare.StartAsync();
        await ExpectAsync(200, spare, "PATCH", "/v1/items/tea", null, """{"price":2}""");
        await UntilAsync("it says what to do", () => spare.Log.Contains("cheops invite spare --again", StringComparison.Ordinal));
        await RunAsync(spare, "join", await RunAsync(Office, "invite", "spare", "--again"));
        await Mesh.Of([Office, spare, shop]).LinkedAsync();
        await UntilAsync("its change arrives", () => At(Office)["/v1/items/tea", "price"] == "2");
    }
}
