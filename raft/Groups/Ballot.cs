namespace Cheops.Raft.Groups;

/// <summary>Counts a candidate's votes. An election waits for every voter, also for a silent one whose vote is not needed.</summary>
internal sealed class Ballot(int voters)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _won = new();
    private long _term;
    private int _votes;

    /// <summary>Completes when a majority has voted for this site in a term.</summary>
    public async Task WonAsync(long term)
    {
        Task won;
        lock (_gate)
        {
            if (term > _term) (_term, _votes, _won) = (term, 1, new(TaskCreationOptions.RunContinuationsAsynchronously));
            won = _won.Task;
        }

        await won;
    }

    /// <summary>Counts the vote of another site.</summary>
    public void Count(long term)
    {
        lock (_gate)
        {
            if (term == _term && ++_votes > voters / 2) _won.TrySetResult();
        }
    }
}
