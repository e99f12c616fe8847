using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>Moves the newest edition through its waves, by the sites' reports.</summary>
internal sealed class WaveKeeper(FleetParts parts, Fleet fleet, SmallFiles files)
{
    /// <summary>How rarely neighbours are asked who is up while the roll-out stands still, which may last for days.</summary>
    private const int StillAgeMaxMs = 300_000;

    // The sites that were admitted to an edition, and have not begun it in time.
    private (EditionName Edition, HashSet<string> Sites) _passedOver = (default, []);

    // Since when the open wave could pass. A start of the agent begins the soak anew.
    private volatile Soak? _soak;

    // The head with which the open wave was last found to stand still.
    private volatile Head? _still;

    private sealed record Soak(EditionName Edition, int Wave, long Since, long LengthMs);

    public ReportBook Reports { get; } = new(parts, fleet, files);

    public Presence Presence { get; } = new(parts);

    /// <summary>Whether time alone may move the open wave on.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>Whether the open wave has neither passed nor a site to wait for.</summary>
    public bool StandsStill => _still is { } head && ReferenceEquals(head, fleet.Author?.Head);

    /// <summary>What is left of the open wave's soak; null while it does not soak.</summary>
    public TimeSpan? SoakLeft =>
        _soak is { LengthMs: > 0 } soak ? TimeSpan.FromMilliseconds(soak.LengthMs) - parts.Time.GetElapsedTime(soak.Since) : null;

    /// <summary>The matching sites but the author, by their names. One without an instance reports nothing, and is left out.</summary>
    public List<WaveSite> Sites(Head head)
    {
        var excludesEarlier = !head.Selector.IsPlain || fleet.Editions.Find(head.Newest.Root)?.ExcludesEarlierAgents == true;
        return
        [
            .. from site in parts.Trust.Members.Order(StringComparer.Ordinal)
               let labels = parts.Labels.Of(site)
               where site != parts.Site && (head.IsDeleted ? IsEnding(site, head) : head.Matches(labels))
               let judged = Judge(new(site, Head.WaveOf(labels), FollowState.NotHeard), head, excludesEarlier)
               where judged.State != FollowState.NotHeard || !parts.Links.Lacks(site, head.Service)
               select judged,
        ];
    }

    /// <summary>Signs the heads that the reports call for.</summary>
    public async Task AdvanceAsync(Author author)
    {
        while (await NextAsync(author) is ({ } head, { } next))
        {
            using var turn = await fleet.TakeTurnAsync();
            if (fleet.Author != author) return;
            if (head != author.Head) continue;
            author.Publish(next);
            if (next.Halt == Halt.Failures)
                parts.Warn($"the fleet {head.Name} is halted: too many sites have failed to apply edition {head.Newest.Number}");
            else if (next.IsStable) parts.Tell($"edition {head.Newest.Number} of the fleet {head.Name} is stable");
        }
    }

    // An earlier agent keeps the resources of a deleted fleet, and says nothing more.
    private bool IsEnding(string site, Head head) => head.End!.Selector.Matches(parts.Labels.Of(site))
        && Reports.Of(site) is { Report.State: not FollowState.NotHeard } && !parts.Links.IsEarlier(site);

    private async Task<(Head Head, Head? Next)> NextAsync(Author author)
    {
        var head = author.Head;
        if (!Rollout.IsJudged(head))
        {
            (IsWaiting, _still, _soak) = (false, null, null);
            return (head, null);
        }

        var sites = Sites(head);
        if (Rollout.WithHalt(head, sites) is var halted && halted.Halt != head.Halt) return (head, halted);
        if (head is { Halt: Halt.None, Settings.AtOnce: > 0 } && await AdmitAsync(head, sites) is { } admitting) return (head, admitting);

        return (head, await PassesAsync(head, sites, author.Review) ? Rollout.Pass(head, sites, parts.NowUnixMs) : null);
    }

    private async Task<bool> PassesAsync(Head head, List<WaveSite> sites, EditionReview review)
    {
        var wave = sites.FindAll(site => site.Wave == head.Wave);
        var isAwaited = wave.Exists(static site => site.State == FollowState.Working) || await IsAnyAwaitedAsync(head, wave);
        var isReady = !isAwaited && Rollout.MayPass(head, sites);
        var soakMs = isReady && wave.Count > 0 ? head.Settings.SoakMs(head.Wave, () => review.WorkloadsDiffer) : 0;

        // A site that is down cannot say that its workloads have failed. So the wave soaks only while a ready one is up.
        var isSeen = soakMs == 0
            || (await AwakeAsync(head, wave)).Overlaps(wave.Where(static site => site.IsReady).Select(static site => site.Name));
        NoteSoak(head, isReady && isSeen, soakMs);
        (IsWaiting, _still) = (isAwaited || soakMs > 0 || head.Settings.GatesSites, isAwaited || _soak is not null ? null : head);

        // A wave awaits a window only while such a site is up.
        if (StandsStill && head.Settings.Window is not null) await AwakeAsync(head, wave);
        return _soak is not null && !(SoakLeft > TimeSpan.Zero);
    }

    private Task<HashSet<string>> AwakeAsync(Head head, IEnumerable<WaveSite> sites) =>
        Presence.RefreshAsync(head, sites, StandsStill ? StillAgeMaxMs : Presence.AgeMaxMs);

    private void NoteSoak(Head head, bool soaks, long lengthMs) => _soak = !soaks ? null
        : _soak is { } soak && (soak.Edition, soak.Wave) == (head.Newest, head.Wave) ? soak with { LengthMs = lengthMs }
        : new(head.Newest, head.Wave, parts.Time.GetTimestamp(), lengthMs);

    // A site that waits for its turn is awaited however long that takes.
    private async Task<bool> IsAnyAwaitedAsync(Head head, List<WaveSite> wave)
    {
        var unheard = head.Settings.AtOnce > 0
            ? [.. wave.Where(static site => site.MayBegin).Select(static site => site.Name).Except(_passedOver.Sites)]
            : Rollout.Unheard(head, wave, parts.NowUnixMs);
        return head.Halt == Halt.None && unheard.Count > 0 && (await AwakeAsync(head, wave)).Overlaps(unheard);
    }

    private async Task<Head?> AdmitAsync(Head head, List<WaveSite> sites)
    {
        if (_passedOver.Edition != head.Newest) _passedOver = (head.Newest, []);
        var asking = sites.FindAll(site => site.Wave <= head.Wave && site.MayBegin);
        if (parts.NowUnixMs - head.OpenedUnixMs >= Rollout.PatienceMs)
            _passedOver.Sites.UnionWith(asking.Select(static site => site.Name).Where(site => head.Admitted.Contains(Entry.NameOf(site))));

        var awake = await AwakeAsync(head, sites.Where(site => asking.Exists(one => one.Wave == site.Wave)));
        return Rollout.Admit(head, sites, site => awake.Contains(site) && !_passedOver.Sites.Contains(site)) is { } admitted
            ? head with { Admitted = admitted, OpenedUnixMs = parts.NowUnixMs }
            : null;
    }

    private WaveSite Judge(WaveSite site, Head head, bool excludesEarlier)
    {
        var received = Reports.Of(site.Name);
        var marks = received?.Report.Marks ?? ReportMarks.None;
        site = site with
        {
            Edition = received?.Report.Edition ?? default,
            IsBroken = marks.HasFlag(ReportMarks.Broken),
            Excuse = excludesEarlier && parts.Links.IsEarlier(site.Name) ? Excuse.NeedsUpgrade
                : head.Settings.IsPinned(site.Name) ? Excuse.Pinned
                : head.Settings.Window is not null && marks.HasFlag(ReportMarks.OutsideWindow) ? Excuse.OutsideWindow
                : Excuse.None,
        };

        // Its last report may be from before the labels changed, when it still followed.
        if (received is not var (_, report, since) || site.Excuse == Excuse.NeedsUpgrade) return site;
        var detail = Printable.Line(report.Detail);
        if (report.Edition != head.Newest || head.IsDeleted)
        {
            var kept = $"the site keeps edition {report.Edition.Number} of a former author until the next edition";
            return report.Edition.IsAfter(head.Newest) && !head.Newest.IsNone ? site with { State = FollowState.Differs, Detail = kept }
                : site.IsBroken ? site with { Detail = detail }
                : site;
        }

        return report.State == FollowState.Working && parts.NowUnixMs - since >= Rollout.PatienceMs
            ? site with { State = FollowState.Failed, Detail = $"not ready after {Rollout.PatienceMs / 60_000} minutes: {detail}" }
            : site with { State = report.State, Detail = detail };
    }
}
