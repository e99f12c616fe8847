using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>Describes fleets for people.</summary>
internal static class FleetInfos
{
    /// <summary>Most sites that a description names.</summary>
    private const int NamedMax = 20;

    /// <summary>A fleet as this site knows it. Only its author knows the waves.</summary>
    public static FleetInfo Of(FleetParts parts, Fleet fleet)
    {
        // The draft is read before the head. In the other order, an edition that is signed meanwhile would be missed in both.
        var author = fleet.Author;
        var hasUnsigned = author is { HasUnsigned: true };
        var info = Here(parts, fleet);
        if (author is not { Head: var head }) return info;

        var sites = author.Waves.Sites(head);
        info.Waves =
            [.. sites.GroupBy(static site => site.Wave).OrderBy(static wave => wave.Key).Select(wave => WaveOf(head, wave.Key, [.. wave]))];
        info.Sites =
        [
            .. sites.Where(site => site.State != FollowState.Ready && (site.State != FollowState.NotHeard || IsOpened(head, site.Wave)))
                .OrderByDescending(static site => site.State).ThenBy(static site => site.Wave).Take(NamedMax)
                .Select(static site => new FleetSiteInfo { Site = site.Name, State = WordFor(site.State), Detail = site.Detail }),
        ];
        if (author.WhyHeld is { } held) (info.State, info.Reason) = (FleetInfo.Held, held);
        else if (hasUnsigned) (info.State, info.Reason) = (FleetInfo.Writing, "");
        else if (head is { IsStable: false, Halt: Halt.None } && author.Waves.StandsStill && author.Chore.IsIdle)
            (info.State, info.Reason) =
                (FleetInfo.Still, $"too few sites of {NameOf(head.Wave)} are ready, and none is working. {Advice(head)}");
        return info;
    }

    /// <summary>What the head says, and how far this site is.</summary>
    /// <remarks>Scripts run these commands and keep their output, so a service's text comes only to one who asks for it.</remarks>
    public static FleetInfo Here(FleetParts parts, Fleet fleet, bool withQuotes = false)
    {
        var (head, progress) = (fleet.Head, fleet.Follower.Progress);
        var isStopped = head.Author == parts.Site && fleet.Author is null;
        return new()
        {
            Name = head.Name,
            Service = head.Service,
            Labels = head.Labels.ToString(),
            Author = head.Author,
            Edition = head.Newest.Number,
            Stable = head.Stable.Number,
            State = isStopped ? FleetInfo.Held
                : head.IsStable ? FleetInfo.IsStable
                : head.Halt == Halt.None ? FleetInfo.Rolling
                : FleetInfo.Halted,
            Reason = isStopped ? fleet.WhyNoAuthor : WhyHalted(head),
            Conflicts = fleet.LostWrites.All.Length,
            Here = progress.State == FollowState.NotHeard && !fleet.IsFollowedHere && !isStopped ? null : new()
            {
                Site = parts.Site,
                State = progress.State == FollowState.NotHeard ? "waiting" : WordFor(progress.State),
                Edition = progress.Edition.Number,
                Detail = withQuotes ? progress.Detail : Quotes.Withheld(progress.Detail),
            },
        };
    }

    private static string WhyHalted(Head head) => head.Halt switch
    {
        Halt.None => "",
        Halt.Failures =>
            $"too many sites of {NameOf(head.Wave)} have failed. Fix the cause with another write, or roll back. {Advice(head)}",
        Halt.Deletions => $"the edition deletes most of the fleet's resources. {Advice(head)}",
        Halt.Stolen =>
            $"a stolen site has written the fleet. Review and correct its resources at {head.Author}. {Advice(head)}",
        _ => $"{head.Author} has taken the fleet before the edition was stable. Any write starts a new edition. {Advice(head)}",
    };

    private static string Advice(Head head) => $"To continue with this edition, run 'cheops fleets proceed {head.Name}'";

    private static string NameOf(int wave) => wave == Head.LastWave ? "the last wave" : $"wave {wave}";

    private static bool IsOpened(Head head, int wave) => head.IsStable || wave <= head.Wave;

    private static WaveInfo WaveOf(Head head, int wave, List<WaveSite> sites) => new()
    {
        Wave = wave == Head.LastWave ? "last" : $"{wave}",
        State = !IsOpened(head, wave) ? "waiting" : wave != head.Wave ? "passed" : head.Halt == Halt.None ? "open" : "halted",
        Sites = sites.Count,
        Ready = sites.Count(static site => site.State == FollowState.Ready),
        Working = sites.Count(static site => site.State == FollowState.Working),
        Failed = sites.Count(static site => site.State == FollowState.Failed),
        Differs = sites.Count(static site => site.State == FollowState.Differs),
        NotHeard = sites.Count(static site => site.State == FollowState.NotHeard),
    };

    private static string WordFor(FollowState state) => state switch
    {
        FollowState.Working => "working",
        FollowState.Ready => "ready",
        FollowState.Differs => "differs",
        FollowState.Failed => "failed",
        _ => "not heard",
    };
}
