using System.Text.Json;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System.Faults;

/// <summary>Site1 leads and is sick, while clients at all three sites change the same things. Simulated worlds judge the times.</summary>
[Collection(Busy.Name)]
public sealed class SickSiteTests
{
    // More than can be under way when a sickness begins.
    private const int Changes = 10;

    private static readonly string[] Keys = ["tea", "mate", "cocoa"];

    [Fact]
    public async Task ASickDiskOrServiceStopsNoOtherSiteAndLosesNothing()
    {
        using var disk = new HangingDisk();
        await disk.CompileAsync();
        await using var sites = await NumbersSites.StartAsync(3, 3, site =>
        {
            if (site.Name == "Site1") disk.PutInto(site);
        });
        var things = new Dictionary<string, string>();
        foreach (var key in Keys) things[key] = await sites.CreatedAsync(1, key);
        await sites.QuietAsync();
        await sites.LeadAsync(1);
        var thawed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var clients = new Appenders(sites, things);
        try
        {
            await GoOnAsync(sites, clients, 1, 2, 3);
            disk.Hang();
            await GoOnAsync(sites, clients, 2, 3);
            await NamedAsync(sites, "disk", isNamed: true);
            Assert.Matches("Site1 .*stalled", await sites.Mesh[2].FollowAdviceAsync("CheopsDiskUnwritable", "stalled"));

            disk.Heal();
            await NamedAsync(sites, "disk", isNamed: false);
            await GoOnAsync(sites, clients, 1, 2, 3);

            await sites.LeadAsync(1);
            sites.Of(1).Behaviour = (call, _) => call.AnswerAsync(call.Method == "HEAD" ? 404 : 500);
            await NamedAsync(sites, "operations", isNamed: true);
            await GoOnAsync(sites, clients, 2, 3);

            Hang(sites.Of(1), thawed.Task);
            await sites.CreateAsync(2, "late");
            await NamedAsync(sites, "services", isNamed: true);
            await GoOnAsync(sites, clients, 2, 3);
        }
        finally
        {
            disk.Heal();
            (sites.Of(1).Behaviour, sites.Of(1).BeforeRead) = (null, null);
            thawed.SetResult();
            await clients.DisposeAsync();
        }

        await ResolveDoubtsAsync(sites);
        foreach (var key in Keys) await AssertKeptAsync(sites, key, things[key], [.. clients.All.Where(one => one.Key == key)]);
    }

    private static void Hang(NumbersService service, Task thawed)
    {
        service.BeforeRead = () => thawed;
        service.Behaviour = async (call, execute) =>
        {
            await thawed;
            var (status, body) = execute();
            await call.AnswerJsonAsync(status, body);
        };
    }

    private static Task GoOnAsync(NumbersSites sites, Appenders clients, params int[] at)
    {
        var goals = at.SelectMany(site => Keys, (site, key) => (site, key, count: clients.AcknowledgedAt(site, key) + Changes)).ToList();
        return Wait.UntilAsync(
            $"each client of the sites {string.Join(", ", at)} makes {Changes} changes",
            () => goals.TrueForAll(goal => clients.AcknowledgedAt(goal.site, goal.key) >= goal.count),
            more: () => string.Join('\n', [.. clients.All.TakeLast(9).Select(one => $"{one.Site} {one.Answer?.Body}"), sites.Mesh.Logs()]));
    }

    private static async Task NamedAsync(NumbersSites sites, string topic, bool isNamed)
    {
        foreach (var site in sites.Mesh.Sites)
        {
            var status = "";
            await Wait.UntilAsync(
                $"{site.Name} has {(isNamed ? "an" : "no")} alert about the {topic} of Site1",
                async () =>
                {
                    status = await site.Api.GetStringAsync(new Uri($"{site.ApiUrl}/_cheops/v1/status"));
                    using var told = JsonDocument.Parse(status);
                    return isNamed == told.RootElement.GetProperty("alerts").EnumerateArray().Any(alert =>
                        alert.GetProperty("topic").GetString() == topic
                        && (alert.TryGetProperty("peer", out var peer) ? peer.GetString() : site.Name) == "Site1");
                },
                more: () => $"{status}\n{sites.Mesh.Logs()}");
        }
    }

    // As the alert advises: a person looks for each change in Site1's service.
    private static async Task ResolveDoubtsAsync(NumbersSites sites)
    {
        List<JsonElement> open = [];
        await Wait.UntilAsync(
            "no operation is open",
            async () =>
            {
                open = [.. (await sites.OperationsAsync(1)).Where(one => !IsGivenUp(one))];
                foreach (var operation in open.Where(one => StepAtSite1(one) == "in-doubt"))
                {
                    var token = operation.GetProperty("request").GetString()!.Split("token=")[^1];
                    var verb = sites.Of(1).Things.Any(thing => thing.Value.Split('+').Contains(token)) ? "done" : "retry";
                    await sites.Mesh[1].CheopsAsync("operations", verb, $"{operation.GetProperty("id")}", "--site", "Site1");
                }

                return open.Count == 0 && (await sites.OperationsAsync(2)).Concat(await sites.OperationsAsync(3)).All(IsGivenUp);
            },
            2 * Wait.Long,
            () => $"{string.Join('\n', open.Take(10))}\n{sites.Mesh.Logs()}");

        static string? StepAtSite1(JsonElement operation) =>
            operation.GetProperty("sites").TryGetProperty("Site1", out var at) ? at.GetProperty("step").GetString() : null;
    }

    private static bool IsGivenUp(JsonElement operation) =>
        operation.TryGetProperty("decision", out var decision) && decision.GetString() == "givenUp";

    private static async Task AssertKeptAsync(NumbersSites sites, string key, string metaId, List<Appended> asked)
    {
        var held = Enumerable.Range(1, 3).Select(site => sites.ThingAt(site, key).Value.Split('+')[1..]).ToArray();
        var refused = asked.Where(one => one.Answer?.Body.Contains("\"retrySafe\":true", StringComparison.Ordinal) == true);
        foreach (var tokens in held)
        {
            Assert.Distinct(tokens);
            Assert.Empty(asked.Where(one => one.Answer?.Status == 200).Select(one => one.Token).Except(tokens));
            Assert.Empty(refused.Select(one => one.Token).Intersect(tokens));
        }

        Assert.Equal(held[1], held[2]);

        // Site1 alone may have executed a change that was given up. Then its replica is not told as right.
        var alone = held[0].Except(held[1]).ToList();
        Assert.Equal(held[1], held[0].Except(alone));
        if (alone.Count == 0) return;
        var listed = (await sites.Mesh[1].CheopsAsync("replicants", $"/v1/things/{metaId}", "-o", "json")).Output;
        Assert.Matches("unverified|differs", listed);
    }
}
