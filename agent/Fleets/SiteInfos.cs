using System.Collections.Immutable;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;

namespace Cheops.Agent.Fleets;

/// <summary>Describes an author's sites for people: by wave, by edition, and those that need attention.</summary>
/// <param name="head">The fleet.</param>
/// <param name="sites">Its sites.</param>
/// <param name="awake">Those that are up.</param>
/// <param name="history">The notes of its editions.</param>
/// <param name="isWhole">Whether all sites and all editions are named.</param>
internal sealed class SiteInfos(Head head, List<WaveSite> sites, HashSet<string> awake, ImmutableArray<EditionNote> history, bool isWhole)
{
    /// <summary>Most sites that a summary describes, and most that it names for an edition.</summary>
    private const int DescribedMax = 20, NamedMax = 5;

    public static string WordFor(FollowState state) => state switch
    {
        FollowState.Working => "working",
        FollowState.Ready => "ready",
        FollowState.Differs => "differs",
        FollowState.Failed => "failed",
        _ => "not heard",
    };

    public void AddTo(FleetInfo info)
    {
        var shown = sites.ConvertAll(Shown);
        info.Waves =
            [.. shown.GroupBy(static site => site.Wave).OrderBy(static wave => wave.Key).Select(wave => WaveOf(wave.Key, [.. wave]))];
        info.Sites = isWhole ? [.. shown.Select(Describe)] :
        [
            .. shown.Where(NeedsAttention).OrderByDescending(static site => site.State).ThenBy(static site => site.Wave)
                .Take(DescribedMax).Select(Describe),
        ];
        if (head.IsDeleted) return;

        var byEdition = sites.ToLookup(static site => site.Edition);
        var names = byEdition.Select(static some => some.Key).Concat(new[] { head.Newest, head.Stable }.Where(static name => !name.IsNone))
            .Concat(isWhole ? history.Select(static note => note.Name) : []).Distinct();
        info.Editions =
        [
            .. names.OrderByDescending(static name => (name.Epoch.Count, name.Epoch.Tie, name.Stamp))
                .Select(name => EditionOf(name, [.. byEdition[name]])),
        ];
    }

    // These do not count for or against the newest edition, but a person must look at them.
    private WaveSite Shown(WaveSite site) => site switch
    {
        { State: not FollowState.NotHeard } => site,
        { Excuse: Excuse.NeedsUpgrade } => site with
        {
            State = FollowState.Failed,
            Detail = "its agent cannot follow overrides, a window, a limit of sites, or labels with 'not' or 'in'. Upgrade it",
        },
        { IsBroken: true } => site with { State = FollowState.Failed },
        { Excuse: Excuse.Pinned, Edition.IsNone: true } => site with
        {
            State = FollowState.Differs,
            Detail = $"it is pinned without an edition. Run 'cheops fleets unpin {head.Name} {site.Name}'",
        },
        _ => site,
    };

    private bool NeedsAttention(WaveSite site) => site.Excuse == Excuse.Pinned
        || (site.State != FollowState.Ready && (site.State != FollowState.NotHeard || IsOpened(site.Wave)));

    private bool IsOpened(int wave) => head.IsStable || wave <= head.Wave;

    private FleetSiteInfo Describe(WaveSite site) => new()
    {
        Site = site.Name,
        State = WordFor(site.State),
        Edition = site.Edition.Number,
        Detail = site.Detail,
        Down = !awake.Contains(site.Name),
        Waits = site.Excuse == Excuse.Pinned ? FleetSiteInfo.Pinned
            : site.State != FollowState.NotHeard || head.IsDeleted ? null
            : site.Excuse == Excuse.OutsideWindow ? FleetSiteInfo.OutsideWindow
            : head.EditionFor(site.Wave) != head.Newest ? "wave"
            : head is { IsStable: false, Settings.AtOnce: > 0 } && !head.Admitted.Contains(Entry.NameOf(site.Name)) ? "turn"
            : null,
    };

    private WaveInfo WaveOf(int wave, List<WaveSite> some) => new()
    {
        Wave = wave == Head.LastWave ? "last" : $"{wave}",
        State = !IsOpened(wave) ? "waiting" : wave != head.Wave ? "passed" : head.Halt != Halt.None ? "halted"
            : head.Settings.IsPaused ? "paused" : "open",
        Sites = some.Count,
        Ready = some.Count(static site => site.State == FollowState.Ready),
        Working = some.Count(static site => site.State == FollowState.Working),
        Failed = some.Count(static site => site.State == FollowState.Failed),
        Differs = some.Count(static site => site.State == FollowState.Differs),
        NotHeard = some.Count(static site => site.State == FollowState.NotHeard),
        Down = some.Count(site => site.State == FollowState.NotHeard && !awake.Contains(site.Name)),
    };

    private EditionInfo EditionOf(EditionName name, List<WaveSite> some)
    {
        var note = history.FirstOrDefault(one => one.Name == name);
        return new()
        {
            Edition = name.Number,
            State = name.IsNone ? "none" : name == head.Stable ? "stable" : name == head.Newest ? "newest"
                : note is null ? "earlier" : note.WasStable ? "was stable" : "replaced",
            Time = DateTimeOffset.FromUnixTimeSeconds(Math.Clamp(name.Stamp, 0, DateTimeOffset.MaxValue.ToUnixTimeSeconds())),
            Users = note?.Users ?? "",
            Charts = note?.Charts ?? "",
            Changes = note?.Changes ?? 0,
            Sites = some.Count,
            Down = some.Count(site => !awake.Contains(site.Name)),
            Names = [.. some.Select(static site => site.Name).Take(isWhole ? int.MaxValue : NamedMax)],
        };
    }
}
