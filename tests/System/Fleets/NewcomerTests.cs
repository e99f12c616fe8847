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
        await UntilAsync("the office has the change, and the site's entry", () => At(Office).Things.Count == 1 && HasEntryOf("shop-1"));
        await sleeper.EndAsync();

        var newcomer = await JoinAsync(Open(NewSite("shop-2", await RunAsync(Office, "invite", "shop-2"))));
        await ExpectAsync(201, newcomer, "POST", "/v1/items", "each(here &~ everywhere)", """{"name":"tea"}""");
        await sleeper.StartAsync();
        await UntilAsync("the sleeper gets it", () => At(sleeper).Things.ContainsKey("/v1/items/tea"));
    }

    // A site says what it can do a few seconds after it has joined.
    private bool HasEntryOf(string site) => MemberState.Read(File.ReadAllText(Path.Combine(Office.Directory, "data", "members")))
        ?.Other(site)?.Facts.ForGroups.EntryVersion > 0;

    private static Site Open(Site site)
    {
        site.Settings.Remove("CHEOPS_ALLOW");
        return site;
    }
}
