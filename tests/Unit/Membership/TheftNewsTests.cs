namespace Cheops.Tests.Unit.Membership;

[InSimulatedTime]
public sealed class TheftNewsTests
{
    [Fact]
    public async Task A_site_that_returns_is_told_of_a_theft_before_any_comparison()
    {
        string[] sleepers = [.. Enumerable.Range(1, 5).Select(static at => $"Shop{at}")];
        await using var sites = new FewMembers(["Office", "Stolen", .. sleepers]);
        await sites.StartAsync();
        await sites.PassAsync(TimeSpan.FromSeconds(12));
        sites.Away.UnionWith([.. sleepers, "Stolen"]);
        await sites["Office"].ShutOutAsync(sites["Office"].ReviewTheft("Stolen", "")!, []);
        await sites.PassAsync(TimeSpan.FromSeconds(1.5));

        sites.Away.ExceptWith(sleepers);
        foreach (var sleeper in sleepers) sites["Office"].Notice(sleeper);
        await SimulatedTime.IdleAsync();
        Assert.All(sleepers, sleeper => Assert.Equal(["Stolen"], sites[sleeper].Gone));
    }
}
