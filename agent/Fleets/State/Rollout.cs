namespace Cheops.Agent.Fleets.State;

/// <summary>One matching site, as the author knows it for the newest edition.</summary>
internal sealed record WaveSite(string Name, int Wave, FollowState State, string Detail = "");

/// <summary>The rules by which an edition passes its waves.</summary>
internal static class Rollout
{
    /// <summary>How long a wave waits for a site that works, or that is reachable and has not begun.</summary>
    public const int PatienceMs = 600_000;

    /// <summary>The head of a new edition.</summary>
    public static Head Begin(Head head, EditionName edition, bool deletesMost, IReadOnlyList<WaveSite> sites, long nowUnixMs)
    {
        // It still has the thief's resources, unless the write was their deletion.
        if (head.Halt == Halt.Stolen) return head with { Newest = edition };
        head = head with { Newest = edition, Wave = 0, Halt = Halt.None };
        return deletesMost ? head with { Halt = Halt.Deletions } : Pass(head, sites, nowUnixMs);
    }

    /// <summary>Ends the open wave, and opens the next one that has sites. After the last, the edition is stable.</summary>
    public static Head Pass(Head head, IReadOnlyList<WaveSite> sites, long nowUnixMs) =>
        sites.Where(site => site.Wave > head.Wave).MinBy(static site => site.Wave) is { } next
            ? head with { Wave = next.Wave, OpenedUnixMs = nowUnixMs, Halt = Halt.None }
            : head with { Stable = head.Newest, Wave = 0, OpenedUnixMs = 0, Halt = Halt.None };

    /// <summary>Whether the open wave is judged by reports. The other halts wait for a person.</summary>
    public static bool IsJudged(Head head) => !head.IsStable && head.Halt is Halt.None or Halt.Failures;

    /// <summary>The head with the halt that the reports call for.</summary>
    public static Head WithHalt(Head head, IReadOnlyList<WaveSite> sites)
    {
        var (wave, failed) = (Count(head, sites, static _ => true), Count(head, sites, static state => state == FollowState.Failed));
        return head with { Halt = AreTooMany(head, failed, wave) ? Halt.Failures : Halt.None };
    }

    /// <summary>Whether the open wave passes, unless a site is awaited that has not begun.</summary>
    public static bool MayPass(Head head, IReadOnlyList<WaveSite> sites)
    {
        if (Count(head, sites, static _ => true) == 0) return true;
        var ready = Count(head, sites, static state => state is FollowState.Ready or FollowState.Differs);
        var failed = Count(head, sites, static state => state == FollowState.Failed);
        return head.Halt == Halt.None && Count(head, sites, static state => state == FollowState.Working) == 0
            && ready > 0 && !AreTooMany(head, failed, ready + failed);
    }

    /// <summary>The sites of the open wave that are awaited if they are reachable.</summary>
    public static List<string> Unheard(Head head, IReadOnlyList<WaveSite> sites, long nowUnixMs) =>
        nowUnixMs - head.OpenedUnixMs >= PatienceMs
            ? []
            : [.. sites.Where(site => site.Wave == head.Wave && site.State == FollowState.NotHeard).Select(static site => site.Name)];

    private static int Count(Head head, IReadOnlyList<WaveSite> sites, Predicate<FollowState> counts) =>
        sites.Count(site => site.Wave == head.Wave && counts(site.State));

    private static bool AreTooMany(Head head, int failed, int of) => 10 * failed > of && (head.Wave != Head.LastWave || failed >= 3);
}
