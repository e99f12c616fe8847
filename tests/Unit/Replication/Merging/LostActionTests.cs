using Cheops.Agent.Replication.Instance.Sending;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>The response to a request is lost at its own site, where a sensor changes a field of the replica.</summary>
public sealed class LostActionTests : MergingSites
{
    private const string Sale = $"{Item}/sell";

    public enum Sensor
    {
        None,

        /// <summary>It adds a field of its own once, while the request is in flight.</summary>
        Once,

        /// <summary>It has changed a user's field before the request, and does so once more.</summary>
        Slow,

        /// <summary>It begins to change a user's field with the request, and goes on.</summary>
        Fast,
    }

    [Theory]
    [InlineData(Sensor.Once, "POST", Sale, "{}")]
    [InlineData(Sensor.Slow, "POST", Sale, "{}")]
    [InlineData(Sensor.Fast, "POST", Sale, "{}")]
    [InlineData(Sensor.Once, "PATCH", Item, """{"add":-1}""")]
    [InlineData(Sensor.Slow, "PATCH", Item, """{"add":-1}""")]
    public async Task An_action_that_was_not_executed_is_executed_nowhere(Sensor sensor, string method, string path, string body)
    {
        await LoseAsync(sensor, method, path, body, isExecuted: false);
        Assert.All(Stores.Values, static store => Assert.Equal(5, (int)store.Documents[Item]["stock"]!));
        Assert.Single(await ConflictsAsync("Site2"));
    }

    [Theory]
    [InlineData(Sensor.None, "POST", Sale, "{}")]
    [InlineData(Sensor.Once, "POST", Sale, "{}")]
    [InlineData(Sensor.Fast, "POST", Sale, "{}")]
    [InlineData(Sensor.Slow, "PATCH", Item, """{"add":-1}""")]
    public async Task An_action_that_a_read_shows_is_executed_everywhere(Sensor sensor, string method, string path, string body)
    {
        await LoseAsync(sensor, method, path, body, isExecuted: true);
        Assert.All(Stores.Values, static store => Assert.Equal(4, (int)store.Documents[Item]["stock"]!));
        Assert.Empty(await ConflictsAsync("Site2"));
        Assert.Equal(4, (int)Stores["Site2"].Documents[Item]["celsius"]!);
    }

    [Fact]
    public async Task A_sensor_is_no_evidence_that_a_state_was_set()
    {
        Service = "shop";
        await LoseAsync(Sensor.Once, "POST", $"{Item}/start", "{}", isExecuted: false);
        Assert.All(Stores.Values, static store => Assert.Null(store.Documents[Item]["power"]));
    }

    private async Task LoseAsync(Sensor sensor, string method, string path, string body, bool isExecuted)
    {
        await SendAsync(1, "PUT", "{'stock':5,'celsius':4}");
        await LinkAsync();
        var (store, isLost) = (Stores["Site1"], false);
        if (sensor == Sensor.Slow) Measure("celsius");
        Sites["Site1"].Services[Service] = async asked =>
        {
            if (isLost && sensor == Sensor.Fast) Measure("celsius");
            if (isLost || !asked.FirstLine.StartsWith(method, StringComparison.Ordinal)) return await store.AnswerAsync(asked);

            isLost = true;
            if (isExecuted) await store.AnswerAsync(asked);
            if (sensor != Sensor.None) Measure(sensor == Sensor.Once ? "humidity" : "celsius");
            return null;
        };

        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, method, path, Json, body));
        Assert.InRange(PairOfSites.StatusOf(response), 500, 599);
        await Sites.PassAsync(2 * RequestsInFlight.AbandonedTimeMaxMs);

        void Measure(string field) => store.Documents[Item][field] = ((int?)store.Documents[Item][field] ?? 0) + 1;
    }
}
