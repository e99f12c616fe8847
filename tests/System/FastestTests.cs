using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

public sealed class FastestTests
{
    [Fact]
    public async Task Reads_leave_a_slow_site_and_come_back_when_it_has_recovered()
    {
        var (first, second) = (600, 150);
        await using var one = new RestService(call => RespondAsync(call, first));
        await using var two = new RestService(call => RespondAsync(call, second));
        await using var mesh = await Mesh.StartAsync(
            2, site => site.Services.Add(new FrontedService("shop", (site.Name == "Site1" ? one : two).Url, 18001)));

        await GoesToAsync("Site2");
        var explained = (await mesh[1].CheopsAsync("scope", "explain", "fastest(everywhere)")).Succeeded().Output;
        Assert.Matches(@"speed    Site2: \S+, from .*\nspeed    Site1: \S+, from ", explained);
        first = 0;
        await GoesToAsync("Site1");

        Task GoesToAsync(string site) => Wait.UntilAsync($"{site} responds", async () =>
        {
            var answer = await Client.GetAsync(mesh[1].Of("shop"), "/@fastest(everywhere)/v1/items/tea");
            Assert.Equal(200, answer.Status);
            return answer.Site == site;
        }, more: mesh.Logs);
    }

    private static async Task RespondAsync(RestCall call, int ms)
    {
        await Task.Delay(ms);
        await call.AnswerJsonAsync(200, "{}");
    }
}
