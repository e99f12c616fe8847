using Cheops.Raft.Leading;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A leader finds where a follower stands, and never takes it for further than it is.</summary>
public sealed class FollowerProgressTests
{
    private const int Last = 200;

    [Fact]
    public void A_follower_gets_the_whole_log_although_appends_are_lost_and_overtake_each_other()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var chance = new Random(seed);
            var (progress, inFlight) = (new FollowerProgress(100), new List<(long First, long Last)>());
            long alike = chance.Next(100), lastThere = alike + chance.Next(150);
            for (var step = 0; progress.Match < Last; step++)
            {
                Assert.True(step < 20_000 && progress.Match <= alike, $"seed {seed}: {progress.Match} of {alike} at step {step}");
                if (progress.IsPaused) progress.Heard(progress.Match, lastThere);
                if (progress.Next <= Last && progress.HasRoom(8) && chance.Next(3) > 0)
                {
                    inFlight.Add((progress.Next, Math.Min(Last, progress.Next + chance.Next(5))));
                    progress.Begin();
                    progress.Sent(inFlight[^1].Last, 10);
                }
                else if (inFlight.Count > 0)
                {
                    var append = inFlight[chance.Next(5) == 0 ? chance.Next(inFlight.Count) : 0];
                    inFlight.Remove(append);
                    var fate = chance.Next(20);
                    var isTaken = fate > 0 && append.First - 1 <= alike;
                    if (isTaken && append.Last > alike) lastThere = alike = append.Last;
                    if (fate < 2) progress.Lost(append.First, 10);
                    else if (isTaken) progress.Taken(append.Last, 10);
                    else progress.Rejected(append.First, 10, lastThere, firstHere: 1);
                }
            }
        }
    }

    [Fact]
    public void A_long_tail_of_another_term_costs_few_round_trips_and_the_log_comes_before_a_snapshot()
    {
        var (progress, tried) = (new FollowerProgress(1000), new List<long>());
        while (progress.Next >= 900)
        {
            tried.Add(progress.Next);
            progress.Begin();
            progress.Sent(1000, 10);
            progress.Rejected(tried[^1], 10, lastThere: 2000, firstHere: 900);
        }

        Assert.Equal([1000, 999, 997, 993, 985, 969, 937, 900], tried);
    }

    [Fact]
    public void What_a_restored_follower_has_acknowledged_counts_no_more_and_is_sent_again()
    {
        var progress = new FollowerProgress(1);
        progress.Begin();
        progress.Sent(50, 10);
        progress.Taken(50, 10);
        progress.Heard(expected: 50, lastThere: 20);
        Assert.Equal((0, 21), (progress.Match, progress.Next));
    }
}
