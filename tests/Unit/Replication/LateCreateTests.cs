using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication;

/// <summary>An agent is killed while its slow service has a create, and repeats the create after its start.</summary>
public sealed class LateCreateTests()
    : CommandedSites(new SimulatedSites(ProfileReaderTests.Read(NumberedShop.Profile), new MemoryBodyStore(), Names))
{
    [Theory]
    [InlineData("&", true)]
    [InlineData("&", false)]
    [InlineData("&~", true)]
    [InlineData("&~", false)]
    public async Task A_second_resource_raises_an_incident(string by, bool isExecutedLate)
    {
        var (shop, first) = (new NumberedShop(300), new TaskCompletionSource<Asked>());
        Sites["Site1"].Services["items"] = new NumberedShop(100).AnswerAsync;
        Sites["Site2"].Services["items"] = new NumberedShop(200).AnswerAsync;
        Sites["Site3"].Services["items"] = async asked =>
        {
            if (!asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) || !first.TrySetResult(asked))
                return await shop.AnswerAsync(asked);
            await Task.Delay(TimeSpan.FromSeconds(3), Sites.Time);
            return null;
        };
        _ = Sites["Site1"].AskAsync("items", "POST", "/v1/items", $"{Json}Scope: Site1 {by} Site2 {by} Site3\r\n", """{"name":"tea"}""");
        await Sites.UntilAsync("the service has the request", () => first.Task.IsCompleted);
        await CrashAsync("Site3");
        await StartAsync("Site3");
        await Sites.UntilAsync("the create is repeated", () => shop.Ids("items").Length == 1);

        if (isExecutedLate) await shop.AnswerAsync(await first.Task);
        await Sites.PassAsync(6 * RequestsInFlight.AbandonedTimeMaxMs);
        var incidents = Sites["Site3"].Incidents.All;
        Assert.Equal(isExecutedLate, incidents.Any(static one => one.Summary.Contains("/v1/items/", StringComparison.Ordinal)));
    }
}
