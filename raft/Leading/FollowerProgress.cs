using Cheops.Proto;

namespace Cheops.Raft.Leading;

/// <summary>What a leader knows of one follower's log, and which entries it may send next. Pure.</summary>
/// <remarks>
/// Appends leave without waiting for each other, and may be lost or overtake each other. After one has failed, no more leave until all
/// are settled. The sending then resumes at the earliest failure.
/// </remarks>
internal sealed class FollowerProgress(long next)
{
    private long _resumeAt = long.MaxValue;
    private long _stepBack = 1;
    private int _inFlight;

    /// <summary>The first index that was not sent.</summary>
    public long Next { get; private set; } = next;

    /// <summary>The last index that the follower is known to hold durably; 0 when none is known.</summary>
    public long Match { get; private set; }

    /// <summary>The last <see cref="Match"/> that was known. It is for people, and no commit may count on it.</summary>
    public long LastMatch { get; private set; }

    public int BytesInFlight { get; private set; }

    /// <summary>Whether no entries are sent until the follower has responded to a heartbeat.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Whether another append may leave, where <paramref name="window"/> of them may be in flight.</summary>
    public bool HasRoom(int window) =>
        !IsPaused && _resumeAt == long.MaxValue && _inFlight < window && BytesInFlight < Bounds.GroupPipelineSizeMax;

    /// <summary>An append is being made from <see cref="Next"/> on.</summary>
    public void Begin() => _inFlight++;

    /// <summary>It leaves, with the entries up to an index.</summary>
    public void Sent(long last, int bytes) => (Next, BytesInFlight) = (last + 1, BytesInFlight + bytes);

    public void Taken(long last, int bytes)
    {
        (Match, Next, _stepBack) = (Math.Max(Match, last), Math.Max(Next, last + 1), 1);
        LastMatch = Match;
        Settle(bytes);
    }

    /// <summary>The follower lacks the entry before <paramref name="first"/>.</summary>
    /// <param name="first">The append's first index.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="lastThere">Where the follower's log ends.</param>
    /// <param name="firstHere">Where the leader's log begins.</param>
    public void Rejected(long first, int bytes, long lastThere, long firstHere)
    {
        if (first <= Match + 1) Match = 0;
        var from = lastThere + 1;
        if (from >= first)
        {
            // The logs differ. The steps back double, but the whole log is tried before a snapshot is.
            from = Math.Max(first - _stepBack, Math.Min(firstHere, first - 1));
            _stepBack = Math.Min(2 * _stepBack, first);
        }

        _resumeAt = Math.Min(_resumeAt, from);
        Settle(bytes);
    }

    /// <summary>The append was refused, or has no response. The follower may have lost its data.</summary>
    public void Lost(long first, int bytes)
    {
        (Match, IsPaused, _resumeAt) = (0, true, Math.Min(_resumeAt, first));
        Settle(bytes);
    }

    /// <summary>The follower has responded to a heartbeat that named the index <paramref name="expected"/>.</summary>
    public void Heard(long expected, long lastThere)
    {
        IsPaused = false;
        if (lastThere >= expected) return;

        // Its data were put back to a backup.
        (Match, _resumeAt) = (0, Math.Min(_resumeAt, lastThere + 1));
        ResumeIfSettled();
    }

    private void Settle(int bytes)
    {
        (_inFlight, BytesInFlight) = (_inFlight - 1, BytesInFlight - bytes);
        ResumeIfSettled();
    }

    private void ResumeIfSettled()
    {
        if (_inFlight == 0 && _resumeAt != long.MaxValue) (Next, _resumeAt) = (Math.Max(_resumeAt, Match + 1), long.MaxValue);
    }
}
