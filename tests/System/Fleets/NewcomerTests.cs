using Cheops.Agent.Membership.State;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

[Trait("Tier", "full")]
public sealed class NewcomerTests : Chain
{
    [Fact]
    public async Task ANewSiteMergesWithASleeperThatItHasNeverHeard()
    {
        await Office.EndAsync();
        await Open(Office).StartAsync();
        var sleeper = await JoinAsync(Open(NewSite("shop-1", await RunAsync(Office, "invite", "shop-1"))));
        await ExpectAsync(201, sleeper, "POST", "/v1/items", "office &~ shop-1", """{"name":"milk"}""");
        await UntilAsync("the office has the change", () => At(Office).Things.Count == 1);
        await sleeper.EndAsync();

        var newcomer = await JoinAsync(Open(NewSite("shop-2", await RunAsync(Office, "invite", "shop-2"))));
        await ExpectAsync(201, newcomer, "POST", "/v1/items", "each(here &~ everywhere)", """{"name":"tea"}""");
        await sleeper.StartAsync();
        await UntilAsync("the sleeper gets it", () => At(sleeper).Things.ContainsKey("/v1/items/tea"));
    }

    [Fact]
    public async Task ASiteThatHasJoinedAndNeverRunGetsAChangeWithItsUsersToken()
    {
        await Office.EndAsync();
        await Open(Office).StartAsync();
        var boxed = Open(NewSite("shop-1"));
        At(boxed).Tokens = new() { ["secret"] = "ann" };
        await RunAsync(boxed, "join", await RunAsync(Office, "invite", "shop-1"));

        await ExpectAsync(201, Office, "POST", "/v1/items", "each(here &~ everywhere)", """{"name":"tea"}""", "secret");
        await boxed.StartAsync();
        await UntilAsync("the box gets it", () => At(boxed).Things.ContainsKey("/v1/items/tea"));
        Assert.Equal(["POST /v1/items ann"], At(boxed).Writes);
    }

    [Fact]
    public async Task ASiteThatHasJoinedAndNeverRunGetsItsUsersTokenWithoutTheSiteWhereTheChangeEntered()
    {
        await Office.EndAsync();
        await Open(Office).StartAsync();
        var other = await JoinAsync(Open(NewSite("shop-2", await RunAsync(Office, "invite", "shop-2"))));
        var boxed = Open(NewSite("shop-1"));
        At(boxed).Tokens = new() { ["secret"] = "ann" };
        await RunAsync(boxed, "join", await RunAsync(Office, "invite", "shop-1"));

        await ExpectAsync(201, Office, "POST", "/v1/items", "each(here &~ everywhere)", """{"name":"tea"}""", "secret");
        await UntilAsync("the other shop has it", () => At(other).Things.ContainsKey("/v1/items/tea"));
        await Office.EndAsync();
        await boxed.StartAsync();
        await UntilAsync("the box gets it", () => At(boxed).Things.ContainsKey("/v1/items/tea"));
        Assert.Equal(["POST /v1/items ann"], At(boxed).Writes);
    }

    [Fact]
    public async Task ASiteThatIsSwitchedOffAsSoonAsItHasJoinedHasToldItsKey()
    {
        var box = NewSite("shop-1");
        await box.StartAsync();
        await RunAsync(box, "join", await RunAsync(Office, "invite", "shop-1"));
        await box.KillAsync();

        var members = MemberState.Read(await File.ReadAllTextAsync(Path.Combine(Office.Directory, "data", "members")));
        Assert.NotEmpty(members!.Other("shop-1")!.Facts.ForGroups.SealingKey);
    }

    [Fact]
    public async Task TwentySitesThatStartTogetherAllJoin()
    {
        var line = await InviteShopsAsync(count: 20);
        var shops = Enumerable.Range(1, 20).Select(number => NewSite($"shop-{number}", line)).ToList();
        await Task.WhenAll(shops.Select(shop => shop.StartAsync()));

        foreach (var shop in shops) await Office.SeesAsync(shop.Name, "up");
        foreach (var members in shops.Select(MembersOf))
            Assert.All(members.Certificates.Values, one => Assert.True(one.AreFor(members.Own)));
    }

    [Fact]
    public async Task ASiteThatHasStoredTheWelcomeOfAnotherJoinsAgain()
    {
        var line = await InviteShopsAsync();
        var (first, second) = (await JoinAsync("shop-1", line), await JoinAsync("shop-2", line));
        await second.EndAsync();
        var mistaken = MembersOf(second) with { Certificates = MembersOf(first).Certificates };
        await File.WriteAllTextAsync(Path.Combine(second.Directory, "data", "members"), mistaken.Write());

        await JoinAsync(second);
        await second.SeesAsync(first.Name, "up");
    }

    private static MemberState MembersOf(Site site) => MemberState.Read(File.ReadAllText(Path.Combine(site.Directory, "data", "members")))!;

    private static Site Open(Site site)
    {
        site.Settings.Remove("CHEOPS_ALLOW");
        return site;
    }
}
