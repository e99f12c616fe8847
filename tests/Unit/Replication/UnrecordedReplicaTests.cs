using static Cheops.Tests.Unit.Replication.RestorableShops;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A following site has made its replica under an id of its own, and its group has not recorded that yet.</summary>
[InSimulatedTime]
public sealed class UnrecordedReplicaTests
{
    private const string AtSite3 = "/v1/numbers/300";

    [Fact]
    public async Task A_read_by_the_meta_id_waits_for_that_record_and_gets_no_404()
    {
        await using var shops = await StartAsync();
        var (_, release) = shops.Hold("Site3", "POST");
        var path = $"/v1/numbers/{IdIn(await shops.ChangeAsync("POST", "/v1/numbers", """{"n":1}""", All))}";
        shops.Sites.Groups!.CutOff("Site3", isCut: true);
        release();
        await shops.Sites.PassAsync(500);
        Assert.Equal(503, Status(await shops.AskAsync("Site3", "GET", path)));

        var read = shops.Sites["Site3"].AskAsync("shop", "GET", path, "", "");
        await shops.Sites.PassAsync(100);
        shops.Sites.Groups.CutOff("Site3", isCut: false);
        var response = await shops.Sites.WithTimeAsync(read);
        Assert.Equal((200, path), (Status(response), $"/v1/numbers/{IdIn(response)}"));
    }

    [Fact]
    public async Task A_change_by_that_id_does_not_reach_one_site_alone()
    {
        await using var shops = await StartAsync();
        var (asked, release) = shops.Hold("Site3", "POST");
        await shops.ChangeAsync("POST", "/v1/numbers", """{"n":1}""", All);
        Assert.True(asked.IsCompleted);
        shops.Sites.Groups!.CutOff("Site3", isCut: true);
        release();
        await shops.Sites.PassAsync(500);

        var refused = await shops.AskAsync("Site3", "PATCH", AtSite3, """{"n":2}""");
        Assert.Equal((503, "1"), (Status(refused), shops["Site3"].ValueOf(AtSite3, "n")));
        Assert.Equal(200, Status(await shops.AskAsync("Site3", "GET", AtSite3)));

        shops.Sites.Groups.CutOff("Site3", isCut: false);
        await shops.Sites.PassAsync(10_000);
        await shops.ChangeAsync("PATCH", AtSite3, """{"n":2}""", at: "Site3");
        Assert.Equal(("2", "2"), (shops["Site1"].ValueOf("/v1/numbers/100", "n"), shops["Site3"].ValueOf(AtSite3, "n")));
    }
}
