using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Sites whose replicas were changed past the agents, or put back to a backup.</summary>
public sealed class DriftTests : TwoClusters
{
    private async Task<string> ListedAsync()
    {
        var api = Sites["Site1"].Replication!.Api;
        var answer = await Sites.WithTimeAsync(api.AnswerAsync(new ApiRequest(HttpMethod.Get, ReplicationPaths.Replicants, ImmutableDictionary<string, string>.Empty, MayChange: true)).AsTask());
        var replicas = JsonNode.Parse(answer.Body.Span)!["replicants"]![0]!["replicas"]!.AsObject();
        return string.Join("; ", replicas.Select(one => $"{one.Key} {one.Value!["state"]} {one.Value["detail"]}".TrimEnd()));
    }

    private void LaterThanLastLook() => Sites.Time.Advance(TimeSpan.FromMilliseconds(Bounds.ListProbeAgeMs + 1));

    // An upgrade ends the version by which it was made.
    [Fact]
    public async Task Are_found_in_another_version_of_the_API()
    {
        var made = MapCluster.InVersion("v1beta1");
        await StatusAsync("Site1", "POST", made, Both + Json, MapCluster.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Serves = "v1";
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site1"].Serves = "v1";
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site2"].Change("web", "drifted");
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());
        Assert.Contains("\"Site2\":{\"was\":\"different\"", (await TellOfAsync($"{made}/web", "repair")).Told, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);
        Clusters["Site2"].Remove("web");
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 missing it is gone", await ListedAsync());
        Assert.Contains("\"Site2\":{\"was\":\"missing\"", (await TellOfAsync($"{made}/web", "repair")).Told, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal(("both", "both"), Seen);
    }

    [Fact]
    public async Task Are_listed_as_they_are_until_they_are_the_same_again()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, MapCluster.Object("web", "both"));
        await QuietAsync();
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site2"].Change("web", "drifted");
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());
        Assert.Equal(200, (await TellAsync("repair")).Status);
        await QuietAsync();
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site2"].Remove("web");
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 missing it is gone", await ListedAsync());
    }

    [Fact]
    public async Task Are_noticed_without_a_person_when_an_application_is_put_back_to_a_backup()
    {
        foreach (var name in (string[])["old", "web", "new"]) await StatusAsync("Site1", "POST", Maps, Both + Json, MapCluster.Object(name, "both"));
        await StatusAsync("Site1", "PATCH", Web, Merge, """{"data":{"of":"later"}}""");
        await QuietAsync();
        Clusters["Site2"].Change("web", "both");
        Clusters["Site2"].Remove("new");
        Sites.Time.Advance(TimeSpan.FromMilliseconds(Bounds.SamplePauseMs));
        await Sites.UntilAsync("it is told", () => Sites["Site1"].Warnings.Any(warning => warning.Contains("of 3 compared with those at Site1: Site2: 1 missing, 1 different.", StringComparison.Ordinal)));
        Assert.DoesNotContain(Sites["Site2"].Warnings, warning => warning.Contains("compared", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(30, 60)]
    public async Task Cost_a_link_nothing_while_they_stay_as_they_are_and_are_still_noticed(int heartbeatS, int withinMinutes)
    {
        Sites.Heartbeat = TimeSpan.FromSeconds(heartbeatS);
        await StatusAsync("Site1", "POST", Maps, Both + Json, MapCluster.Object("web", "both"));
        await QuietAsync();
        await PassAsync(3);
        var calls = 0;
        Sites["Site1"].Opening = Sites["Site2"].Opening = (_, _) => calls++;
        await PassAsync(5);
        Assert.Equal(0, calls);

        Clusters["Site2"].Change("web", "earlier");
        await PassAsync(withinMinutes);
        Assert.Contains(Sites["Site1"].Warnings, warning => warning.Contains("1 different", StringComparison.Ordinal));

        async Task PassAsync(int minutes)
        {
            for (; minutes > 0; minutes--)
            {
                Sites.Time.Advance(TimeSpan.FromMilliseconds(Bounds.SamplePauseMs));
                await Sites.PassAsync(2_000);
            }
        }
    }
}
