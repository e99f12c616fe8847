using Cheops.Agent.Membership.State;

namespace Cheops.Agent.Membership;

/// <summary>
/// Talks with one newcomer of 0.3.0 or earlier at a time. All such holders of an invitation wait on the same subjects, and would take a
/// response that is meant for another. So those that come meanwhile are told to retry, which is true for whoever hears it.
/// </summary>
/// <remarks>A newcomer whose request takes longer than <see cref="GraceMs"/> after another's greeting can still take its welcome.</remarks>
internal sealed class SharedReplies(string site, TimeProvider time)
{
    /// <summary>How long after a greeting the requests of all who have heard it are awaited.</summary>
    internal const int GraceMs = 1_000;

    /// <summary>After how long a newcomer that has only greeted counts as gone, as one with a wrong clock is.</summary>
    internal const int TurnMs = 5_000;

    private readonly Lock _gate = new();
    private Turn? _turn;

    private ReadOnlyMemory<byte> NotNow => JoinTalk.Postpone(site, "other sites are joining with the same invitation");

    /// <summary>The response to a request, if no other newcomer can take it for its own.</summary>
    public async Task<ReadOnlyMemory<byte>> HandleAsync(string what, Func<Task<ReadOnlyMemory<byte>>> respond)
    {
        // Who asks for its welcome again only compares it, and stores nothing.
        if (what is not (JoinTalk.Greet or JoinTalk.Exchange)) return await respond();
        if (Take(isGreeting: what == JoinTalk.Greet) is not { } turn) return NotNow;
        if (what == JoinTalk.Greet) return await respond();
        try
        {
            var response = await respond();
            var left = TimeSpan.FromMilliseconds(GraceMs) - time.GetElapsedTime(turn.BegunAt);
            if (left > TimeSpan.Zero) await Task.Delay(left, time);
            lock (_gate) return turn.Entering == 1 ? response : NotNow;
        }
        finally
        {
            lock (_gate) _turn = null;
        }
    }

    private Turn? Take(bool isGreeting)
    {
        lock (_gate)
        {
            var isFree = _turn is null || (_turn.Entering == 0 && time.GetElapsedTime(_turn.BegunAt).TotalMilliseconds >= TurnMs);
            if (isGreeting) return isFree ? _turn = new(time.GetTimestamp()) : null;
            _turn ??= new(time.GetTimestamp());
            return ++_turn.Entering == 1 ? _turn : null;
        }
    }

    private sealed class Turn(long begunAt)
    {
        public long BegunAt => begunAt;

        /// <summary>How many newcomers have sent their entries.</summary>
        public int Entering { get; set; }
    }
}
