using System.Text.Json;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>Retention policies of InfluxDB, by <c>influx</c>. A change sets the duration, and the action writes a point.</summary>
internal sealed class SeriesDay : Day
{
    private const string Policies = "SHOW RETENTION POLICIES";

    public override bool AcceptsAnyChange => true;

    public override bool MayRepeatReplicants => true;

    public override bool HasUniqueNames => true;

    public override Task PrepareAsync(Caller[] sites) => Task.WhenAll(sites.Select(site => QueryAsync(site, $"CREATE DATABASE {Place}")));

    public override Task ClearAsync(Caller site) => QueryAsync(site, $"DROP DATABASE {Place}");

    public override async Task<string> CreateAsync(Caller caller, Thing thing)
    {
        await InfluxAsync(caller, $"CREATE RETENTION POLICY {thing.Name} ON {Place} DURATION {DurationOf(thing)} REPLICATION 1");
        return thing.Name;
    }

    public override async Task<Thing> ReadAsync(Caller caller, string path)
    {
        var points = RowsIn(await InfluxAsync(caller, PointsOf(path))).Length;
        return ThingOf(RowsIn(await InfluxAsync(caller, Policies)).Single(policy => policy[0].GetString() == path), points);
    }

    public override async Task<string> ChangeAsync(Caller caller, string path, Thing changed)
    {
        await InfluxAsync(caller, $"ALTER RETENTION POLICY {path} ON {Place} DURATION {DurationOf(changed)}");
        return path;
    }

    public override async Task<string> ActAsync(Caller caller, string path)
    {
        await InfluxAsync(caller, $"INSERT INTO {path} sales amount=1 {DateTimeOffset.UtcNow.ToUnixTimeSeconds()}000000000");
        return path;
    }

    public override Task DeleteAsync(Caller caller, string path) => InfluxAsync(caller, $"DROP RETENTION POLICY {path} ON {Place}");

    public override async IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller)
    {
        foreach (var policy in RowsIn(await InfluxAsync(caller, Policies)).Where(IsOwn)) yield return ($"{policy[0]}", $"{policy[0]}");
    }

    public override async Task<List<Thing>> HeldAsync(Caller site)
    {
        var held = new List<Thing>();
        foreach (var policy in RowsIn(await QueryAsync(site, Policies)).Where(IsOwn))
            held.Add(ThingOf(policy, RowsIn(await QueryAsync(site, PointsOf($"{policy[0]}"))).Length));
        return held;
    }

    private static bool IsOwn(JsonElement policy) => policy[0].GetString() != "autogen";

    private static string PointsOf(string policy) => $"SELECT * FROM {policy}.sales";

    private static string DurationOf(Thing thing) => thing.Value == "red" ? "2h" : "3h";

    private static Thing ThingOf(JsonElement policy, int points) =>
        new($"{policy[0]}", policy[1].GetString() == "2h0m0s" ? "red" : "blue", points);

    private static JsonElement[] RowsIn(string output) =>
        JsonElement.Parse(output).GetProperty("results")[0].TryGetProperty("series", out var series)
            ? [.. series[0].GetProperty("values").EnumerateArray()]
            : [];

    private async Task<string> QueryAsync(Caller site, string statement) =>
        (await site.SendAsync("POST", $"/query?db={Place}&q={Uri.EscapeDataString(statement)}")).Body;

    // After a failed INSERT, influx prints the error and exits with 0.
    private async Task<string> InfluxAsync(Caller caller, string statement)
    {
        var output = await caller.RunClientAsync(address =>
            ["influx", "-host", address.Host, "-port", $"{address.Port}", "-database", Place, "-format", "json", "-execute", statement]);
        return output.Contains("ERR:", StringComparison.Ordinal) ? throw caller.Failure() : output;
    }
}
