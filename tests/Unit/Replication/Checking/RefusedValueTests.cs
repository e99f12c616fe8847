using Cheops.Agent.Api;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Settings;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>Site2 repairs its own drift. It refuses a developer's price, and then loses its replica.</summary>
public sealed class RefusedValueTests : CheckedShops
{
    private const string Dev = "X-Role: dev\r\n";

    /// <summary>The replica is lost while the site still retries the change.</summary>
    private const string Early = "early";

    /// <summary>The same, while its agent is off.</summary>
    private const string Restart = "restart";

    private const int Lasting = Proto.Bounds.FollowRefusedMs + Proto.Bounds.FollowPauseMaxMs + 5_000;

    // A skip must outlast the key of its request.
    public RefusedValueTests() => Sites.KeySweepPeriod = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData("&", "")]
    [InlineData("&", Early)]
    [InlineData("&", Restart)]
    [InlineData("&~", Restart)]
    [InlineData("&", "skip")]
    [InlineData("&", "retry")]
    [InlineData("&~", "")]
    [InlineData("&~", Early)]
    [InlineData("&~", "skip")]
    [InlineData("&~", "retry")]
    public async Task No_automatic_repair_brings_a_value_that_the_site_has_refused(string by, string decision)
    {
        var refused = await RefusePriceAsync(by, decision is Early or Restart ? 2_000 : Lasting);
        if (decision == "skip") await DecideAsync(refused, decision);
        await SendAsync("PATCH", Tea, "{'note':'black'}");
        At("Site2").Items.Clear();
        if (decision == Restart)
        {
            Sites["Site2"].RecoversJournal = true;
            await CrashAsync("Site2");
            await StartAsync("Site2");
        }

        if (decision == "retry") await DecideAsync(refused, decision);
        await LetRepairAsync();
        Assert.Equal("0 - 0", Prices());

        await SucceedsAsync(RepairAsync(Tea));
        Assert.Equal("0 0 0", Prices());
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task A_merged_replica_is_refilled_once_the_value_is_replaced_or_a_person_has_brought_it(bool isReplaced, bool isSkipped)
    {
        var refused = await RefusePriceAsync("&~", Lasting);
        if (isSkipped) await DecideAsync(refused, "skip");
        await (isReplaced ? SendAsync("PATCH", Tea, "{'price':1}") : SucceedsAsync(RepairAsync(Tea)));
        await Sites.PassAsync(2_000);
        At("Site2").Items.Clear();
        await LetRepairAsync();
        Assert.Equal(isReplaced ? "1 1 1" : "0 0 0", Prices());
    }

    [Fact]
    public async Task A_skip_of_a_merged_value_outlasts_a_handover()
    {
        await DecideAsync(await RefusePriceAsync("&~", Lasting), "skip");
        await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/mode", "operator=%26"));
        At("Site2").Items.Clear();
        await LetRepairAsync();
        Assert.Equal("0 - 0", Prices());
    }

    private async Task<string> RefusePriceAsync(string by, int forMs)
    {
        Sites["Site2"].Drift = DriftMode.Repair;
        Sites["Site2"].Services["shop"] = asked => asked.Field("X-Role") == "dev" && At("Site2").Items.Count > 0 && asked.Content.Length > 0
            ? Task.FromResult<string?>(SimulatedSites.Answer(403, "{}"))
            : At("Site2").RespondAsync(asked);
        await CreateAsync(by);
        var operation = (await SendAsync("PATCH", Tea, "{'price':0}", Dev)).Field("Cheops-Operation")!;
        await Sites.PassAsync(forMs);
        Assert.Equal("0 7 0", Prices());
        return operation;
    }

    private async Task DecideAsync(string operation, string decision)
    {
        await Sites.SayAsync("Site2", $"{ReplicationPaths.Operations}/{operation}/{decision}");
        await Sites.PassAsync(Lasting);
    }

    private async Task LetRepairAsync()
    {
        await CommandAsync("check", site: "Site2");
        await Sites.PassAsync(Lasting + RoundMs + (2 * ReconcileRules.RepairPauseMs));
    }
}
