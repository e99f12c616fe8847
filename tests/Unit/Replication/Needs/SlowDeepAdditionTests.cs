using System.Text.Json.Nodes;

namespace Cheops.Tests.Unit.Replication.Needs;

/// <summary><c>add-site --deep</c> is repeated while a copy of its first request is still under way.</summary>
public sealed class SlowDeepAdditionTests : ThreeClusters
{
    private const string Shop = "/api/v1/namespaces/shop";

    [Fact]
    public async Task A_copy_that_is_created_and_not_complete_is_not_taken_for_done()
    {
        await CreateAsync("Site1 & Site2", "/api/v1/namespaces", Named("shop"));
        await CreateAsync("Site1 & Site2", $"{Shop}/configmaps", Named("settings"));
        var held = new TaskCompletionSource();

        // The first reads after the create are the comparison that completes the copy.
        const string Settings = $"{Shop}/configmaps/settings";
        Three.BeforeRequest = request =>
            request is { IsRead: true, Path: Settings } && Three[Settings] is not null ? held.Task : Task.CompletedTask;
        Assert.Equal(202, (await TryAddSiteDeeplyAsync(Shop, "Site3")).Status);
        var records = Sites["Site1"].Replication!.Status.Records("", 10).Items;
        Assert.Contains("Site3", records.Single(record => record.Key.MetaId == "settings").LocalIds.Keys);

        var repeated = await TryAddSiteDeeplyAsync(Shop, "Site3");
        Assert.Equal(202, repeated.Status);
        Says("configmaps/settings: Site3 has no complete copy yet", JsonNode.Parse(repeated.Body.Span)!["problems"]![0]!.ToString());
        held.SetResult();
        await AddSiteDeeplyAsync(Shop, "Site3");
    }
}
