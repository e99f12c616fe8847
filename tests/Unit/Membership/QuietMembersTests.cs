using Cheops.Agent.Membership;

namespace Cheops.Tests.Unit.Membership;

[InSimulatedTime]
public sealed class QuietMembersTests
{
    [Fact]
    public async Task Members_compare_only_when_their_digests_differ()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        await sites.StartAsync();
        await sites.PassAsync(TimeSpan.FromSeconds(30));
        var questions = 0;
        sites.Of("Site2").Loses = path =>
        {
            if (path == MemberCalls.NewsPath) questions++;
            return false;
        };
        await sites.PassAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(0, questions);

        // The time of Site2 stands still, so that it announces nothing else.
        sites.Of("Site2").Announce(digests => digests with { Catalog = 1 });
        sites.Of("Site1").Time.Advance(TimeSpan.FromSeconds(6));
        await SimulatedTime.IdleAsync();
        Assert.Equal(1, questions);
    }

    [Fact]
    public void A_clock_that_was_set_is_compared_again()
    {
        var clocks = new MemberClocks(static _ => { });
        clocks.Tick(1_000_000, TimeSpan.Zero);
        clocks.Note("Site2", 1_000_000, 1_000_000);
        clocks.Tick(1_600_000, TimeSpan.FromMinutes(10));
        Assert.True(clocks.IsCompared("Site2"));
        clocks.Tick(1_700_000, TimeSpan.FromMinutes(10));
        Assert.False(clocks.IsCompared("Site2"));
    }
}
