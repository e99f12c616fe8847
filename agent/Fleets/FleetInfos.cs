using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>How much a description of a fleet has. Agents send each other the numbers.</summary>
internal enum FleetView : byte
{
    /// <summary>The editions that sites have, and the sites that need attention.</summary>
    Summary,

    /// <summary>All sites, and all editions of the history.</summary>
    Whole,

    /// <summary>A summary for a client that polls. Neighbours are rarely asked which sites are up.</summary>
    Polled,
}

/// <summary>Describes fleets for people.</summary>
internal static class FleetInfos
{
    private const int PolledAgeMaxMs = 60_000;

    /// <summary>How long a description waits for neighbours. One that hangs must not keep a person from the rest.</summary>
    private const int PresenceWaitMs = 1_500;

    /// <summary>A fleet as this site knows it. Its author first asks which sites are up.</summary>
    public static async Task<FleetInfo> OfAsync(FleetParts parts, Fleet fleet, FleetView view)
    {
        if (fleet.Author is { Head: var head, Waves: var waves })
        {
            await waves.Presence.JoinRefreshAsync(head, waves.Sites(head), view == FleetView.Polled ? PolledAgeMaxMs : Presence.AgeMaxMs)
                .OrCancelled(TimeSpan.FromMilliseconds(PresenceWaitMs), parts.Time, parts.Closing).Ended();
        }

        return Of(parts, fleet, view);
    }

    /// <summary>A fleet as this site knows it. Only its author knows the waves.</summary>
    public static FleetInfo Of(FleetParts parts, Fleet fleet, FleetView view = FleetView.Summary)
    {
        // The draft is read before the head. In the other order, an edition that is signed meanwhile would be missed in both.
        var author = fleet.Author;
        var hasUnsigned = author is { HasUnsigned: true };
        var info = Here(parts, fleet);
        if (author is not { Head: var head }) return info;

        var sites = author.Waves.Sites(head);
        new SiteInfos(head, sites, author.Waves.Presence.Awake, fleet.History.Notes, view == FleetView.Whole).AddTo(info);
        info.SiteCount = sites.Count + (fleet.Matches(parts.Site) ? 1 : 0);
        if (head.IsDeleted)
        {
            if (sites.Count > 0) info.State = FleetInfo.Deleting;
            return info;
        }

        if (head.Halt is Halt.Failures && Rollout.FailedWave(head, sites) is { } failed) info.Reason = WhyHalted(head, failed);
        if (head.Halt is Halt.Targets or Halt.Deletions && author.Review.Dropped is [_, ..] dropped)
            info.Reason = WhyDropped(head, dropped);
        if (author.WhyHeld is { } held) (info.State, info.Reason) = (FleetInfo.Held, held);
        else if (hasUnsigned && !author.AwaitsRollout) (info.State, info.Reason) = (FleetInfo.Writing, "");
        else if (info.State == FleetInfo.Rolling) AddProgress(info, author, sites, hasUnsigned);
        return info;
    }

    /// <summary>What the head says, and how far this site is.</summary>
    /// <remarks>Scripts run these commands and keep their output, so a service's text comes only to one who asks for it.</remarks>
    public static FleetInfo Here(FleetParts parts, Fleet fleet, bool withQuotes = false)
    {
        var (head, progress) = (fleet.Head, fleet.Follower.Progress);
        var isStopped = head.Author == parts.Site && fleet.Author is null && !head.IsDeleted;
        var edition = fleet.Editions.Find(head.Newest.Root) ?? Edition.Empty;
        return new()
        {
            Name = head.Name,
            Service = head.Service,
            Labels = (head.IsDeleted ? head.End!.Selector : head.Selector).ToString(),
            Author = head.Author,
            Edition = head.Newest.Number,
            Stable = head.Stable.Number,
            State = isStopped ? FleetInfo.Held : StateOf(head, fleet),
            Reason = isStopped ? fleet.WhyNoAuthor : WhyHalted(head, head.Wave),
            Conflicts = fleet.LostWrites.All.Length,
            Settings = head.IsDeleted ? null : SettingCommands.Describe(head.Settings),
            Overrides = edition.Overrides.Length,
            Hooks = [.. edition.Entries.Where(static one => one is { IsSyncHook: true, Removed: not 0 }).Select(static one => one.Address)],
            Here = progress.State == FollowState.NotHeard && !fleet.IsFollowedHere && !isStopped && fleet.Author is null ? null : new()
            {
                Site = parts.Site,
                State = progress.State == FollowState.NotHeard ? "waiting" : SiteInfos.WordFor(progress.State),
                Edition = progress.Edition.Number,
                Detail = withQuotes ? progress.Detail : Quotes.Withheld(progress.Detail),
                Waits = progress.Edition == head.Newest || fleet.Author is not null ? null
                    : head.Settings.IsPinned(parts.Site) ? FleetSiteInfo.Pinned
                    : fleet.Follower.IsInWindow ? null : FleetSiteInfo.OutsideWindow,
            },
        };
    }

    /// <summary>The warning for a write that waits for the rolling edition.</summary>
    public static string WhyWritesWait(Head head) =>
        $"new writes wait until edition {head.Newest.Number} is stable, since it has replaced two others. To stop that edition, "
        + $"run 'cheops fleets pause {head.Name}'";

    private static string StateOf(Head head, Fleet fleet) =>
        head.IsDeleted ? fleet.Ending.IsDue ? FleetInfo.Deleting : FleetInfo.Deleted
        : head.IsStable ? FleetInfo.IsStable
        : head.Halt != Halt.None ? FleetInfo.Halted
        : head.Settings.IsPaused ? FleetInfo.Paused
        : FleetInfo.Rolling;

    // A wave whose sites wait for their window moves on by itself.
    private static void AddProgress(FleetInfo info, Author author, List<WaveSite> sites, bool hasUnsigned)
    {
        var head = author.Head;
        var wave = sites.FindAll(site => site.Wave == head.Wave);
        if (!author.Waves.StandsStill)
        {
            info.SoakSeconds = author.Waves.SoakLeft is { } left ? Math.Max(0, (long)Math.Ceiling(left.TotalSeconds)) : null;
            if (hasUnsigned) info.Reason = WhyWritesWait(head);
        }
        else if (author.Waves.Presence.Awake.Overlaps(
            wave.Where(static site => site.Excuse == Excuse.OutsideWindow).Select(static site => site.Name)))
        {
            (info.State, info.Reason) =
                (FleetInfo.Scheduled, $"{NameOf(head.Wave)} goes on when a site's window opens ({head.Settings.Window})");
        }
        else
        {
            var why = Rollout.MayPass(head, sites)
                ? $"{NameOf(head.Wave)} cannot soak, since its ready sites are down"
                : $"too few sites of {NameOf(head.Wave)} are ready, and none is working";
            (info.State, info.Reason) = (FleetInfo.Still, $"{why}. {Advice(head)}");
        }
    }

    private static string WhyDropped(Head head, List<Override> dropped) =>
        $"the edition {(head.Halt == Halt.Deletions ? "deletes most of the fleet's resources, and " : "")}drops or renames the target "
        + $"of the override of {Printable.Line(dropped[0].Key.ToString())}{(dropped.Count > 1 ? $" (and {dropped.Count - 1} more)" : "")}. "
        + $"Correct the overrides with 'cheops fleets override {head.Name}'. {Advice(head)}";

    private static string WhyHalted(Head head, int failedWave) => head.Halt switch
    {
        Halt.None =>
            head is { Settings.IsPaused: true, IsStable: false } ? $"the fleet is paused. Run 'cheops fleets resume {head.Name}'" : "",
        Halt.Failures =>
            $"too many sites of {NameOf(failedWave)} have failed. Fix the cause with another write, or roll back. {Advice(head)}",
        Halt.Deletions => $"the edition deletes most of the fleet's resources. {Advice(head)}",
        Halt.Targets => $"the edition drops or renames the target of an override. {Advice(head)}",
        Halt.Stolen =>
            $"a stolen site has written the fleet. Review and correct its resources, overrides and settings at {head.Author}. "
                + Advice(head),
        _ => $"{head.Author} has taken the fleet before the edition was stable. Any write starts a new edition. {Advice(head)}",
    };

    private static string Advice(Head head) => $"To continue with this edition, run 'cheops fleets proceed {head.Name}'";

    private static string NameOf(int wave) => wave == Head.LastWave ? "the last wave" : $"wave {wave}";
}
