using System.Collections.Immutable;

namespace Cheops.Agent.Fleets.State;

/// <summary>Why a site does not begin the newest edition, whatever its wave. It then counts as a site that is down.</summary>
internal enum Excuse
{
    None,
    Pinned,
    OutsideWindow,

    /// <summary>Its agent is too old for the edition, or for the fleet's labels.</summary>
    NeedsUpgrade,
}

/// <summary>One matching site, as the author knows it for the newest edition.</summary>
internal sealed record WaveSite(string Name, int Wave, FollowState State, string Detail = "")
{
    public Excuse Excuse { get; init; }

    /// <summary>The edition that it has reported last.</summary>
    public EditionName Edition { get; init; }

    /// <inheritdoc cref="ReportMarks.Broken"/>
    public bool IsBroken { get; init; }

    /// <summary>Whether it would begin the newest edition if it were up and had its turn.</summary>
    public bool MayBegin => State == FollowState.NotHeard && Excuse == Excuse.None;

    public bool IsReady => State is FollowState.Ready or FollowState.Differs;
}

/// <summary>The rules by which an edition passes its waves.</summary>
internal static class Rollout
{
    /// <summary>How long a wave waits for a site that works, or that is reachable and has not begun.</summary>
    public const int PatienceMs = 600_000;

    /// <summary>After so many replacements in a row, an edition keeps its turn.</summary>
    public const int ReplacementsMax = 2;

    /// <summary>The head of a new edition.</summary>
    /// <param name="head">The head so far.</param>
    /// <param name="edition">The edition.</param>
    /// <param name="halt">Why a person must agree before its first wave.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="nowUnixMs">The time.</param>
    /// <param name="standsStill">Whether the former edition has nobody to wait for.</param>
    public static Head Begin(Head head, EditionName edition, Halt halt, IReadOnlyList<WaveSite> sites, long nowUnixMs, bool standsStill)
    {
        // It still has the thief's resources, unless the write was their deletion.
        if (head.Halt == Halt.Stolen) return head with { Newest = edition };
        var replacements = IsUnderWay(head, standsStill) ? Math.Min(head.Replacements + 1, ReplacementsMax) : 0;
        head = Anew(head) with { Newest = edition, Halt = halt, Replacements = replacements };
        return halt == Halt.None ? Pass(head, sites, nowUnixMs) : head;
    }

    /// <summary>Whether later writes wait for the newest edition, so that the last wave gets any edition at all.</summary>
    public static bool KeepsTurn(Head head, bool standsStill) => head.Replacements >= ReplacementsMax && IsUnderWay(head, standsStill);

    /// <summary>Ends the open wave, and opens the next one that has sites. After the last, the edition is stable.</summary>
    public static Head Pass(Head head, IReadOnlyList<WaveSite> sites, long nowUnixMs) =>
        sites.Where(site => site.Wave > head.Wave).MinBy(static site => site.Wave) is { } next
            ? head with { Wave = next.Wave, OpenedUnixMs = nowUnixMs, Halt = Halt.None }
            : Anew(head) with { Stable = head.Newest, OpenedUnixMs = 0 };

    /// <summary>Passes the open wave on a person's word.</summary>
    public static Head Proceed(Head head, IReadOnlyList<WaveSite> sites, long nowUnixMs) =>
        Pass(head with { Forgiven = head.Wave }, sites, nowUnixMs);

    /// <summary>Whether the open wave is judged by reports. A pause and the other halts wait for a person.</summary>
    public static bool IsJudged(Head head) => !head.IsStable && !head.Settings.IsPaused && head.Halt is Halt.None or Halt.Failures;

    /// <summary>The head with the halt that the reports call for.</summary>
    public static Head WithHalt(Head head, IReadOnlyList<WaveSite> sites) =>
        head with { Halt = FailedWave(head, sites) is null ? Halt.None : Halt.Failures };

    /// <summary>
    /// The first wave with too many failures; null for none. One that has passed counts once a workload of it has broken.
    /// </summary>
    public static int? FailedWave(Head head, IReadOnlyList<WaveSite> sites) => sites.GroupBy(static site => site.Wave)
        .Where(wave => wave.Key == head.Wave
            || (wave.Key < head.Wave && wave.Key > head.Forgiven
                && wave.Any(static site => site is { IsBroken: true, State: FollowState.Failed })))
        .Where(static wave => AreTooMany(wave.Key, wave.Count(static site => site.State == FollowState.Failed), wave.Count()))
        .Min(static wave => (int?)wave.Key);

    /// <summary>Whether the open wave passes after its soak, unless a site is awaited that has not begun.</summary>
    public static bool MayPass(Head head, IReadOnlyList<WaveSite> sites)
    {
        var wave = sites.Where(site => site.Wave == head.Wave).ToList();
        var (ready, failed) = (wave.Count(static site => site.IsReady), wave.Count(static site => site.State == FollowState.Failed));
        return head.Halt == Halt.None && (wave.Count == 0
            || (!wave.Exists(static site => site.State == FollowState.Working) && ready > 0
                && !AreTooMany(head.Wave, failed, ready + failed)));
    }

    /// <summary>The sites of the open wave that are awaited if they are reachable.</summary>
    public static List<string> Unheard(Head head, IReadOnlyList<WaveSite> sites, long nowUnixMs) =>
        nowUnixMs - head.OpenedUnixMs >= PatienceMs
            ? []
            : [.. sites.Where(site => site.Wave == head.Wave && site.MayBegin).Select(static site => site.Name)];

    /// <summary>The sites that may work under <see cref="FleetSettings.AtOnce"/>; null when the head is to stay as it is.</summary>
    /// <param name="head">The head.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="willBegin">Whether a site is reachable, and has not let an earlier turn pass.</param>
    /// <remarks>Each head travels to all sites, so half of the places are given out at a time.</remarks>
    public static ImmutableArray<long>? Admit(Head head, IReadOnlyList<WaveSite> sites, Predicate<string> willBegin)
    {
        var atOnce = head.Settings.AtOnce;
        var asking = sites.Where(site => site.Wave <= head.Wave && site.MayBegin && willBegin(site.Name))
            .OrderBy(static site => site.Wave).Select(static site => Entry.NameOf(site.Name))
            .ToLookup(name => head.Admitted.Contains(name));
        var free = atOnce - asking[true].Count() - sites.Count(static site => site.State == FollowState.Working);
        return asking[false].Any() && 2 * free >= atOnce ? [.. asking[true], .. asking[false].Take(free)] : null;
    }

    private static Head Anew(Head head) => head with { Wave = 0, Halt = Halt.None, Admitted = [], Replacements = 0, Forgiven = 0 };

    private static bool IsUnderWay(Head head, bool standsStill) =>
        head is { IsStable: false, Halt: Halt.None, Settings.IsPaused: false } && !standsStill;

    private static bool AreTooMany(int wave, int failed, int of) => 10 * failed > of && (wave != Head.LastWave || failed >= 3);
}
