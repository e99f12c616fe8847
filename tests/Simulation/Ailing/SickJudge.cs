using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Recovering;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Ailing;

/// <summary>An alert that a site's status has shown at a moment.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Site">Whose status.</param>
/// <param name="Named">The site that it is about.</param>
/// <param name="Topic">Its topic, such as <c>disk</c>.</param>
internal sealed record SeenAlert(long AtMs, string Site, string Named, string Topic);

/// <summary>A group at a moment.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Term">The highest term of its members.</param>
/// <param name="IsLed">Whether a site with replicas leads it.</param>
/// <param name="IsAwake">Whether all members are awake.</param>
internal sealed record SeenGroup(long AtMs, long Term, bool IsLed, bool IsAwake);

/// <summary>What has happened in a world with one group, in which only its sicknesses have gone wrong, one at a time.</summary>
internal sealed record SickHistory(IReadOnlyList<Spell> Spells, IReadOnlyList<Account> Accounts, IReadOnlyList<Posting> Postings)
{
    /// <summary>When a site's service has first executed an action.</summary>
    public IReadOnlyDictionary<(string Site, int Request), long> AddedAtMs { get; init; } = new Dictionary<(string, int), long>();

    public List<SeenAlert> Alerts { get; } = [];

    public List<SeenGroup> Group { get; } = [];
}

/// <summary>Holds that a sick site harms no other, is named, and returns by itself. No person has acted during the history.</summary>
internal sealed class SickJudge(SickHistory history, Allowances allowances)
{
    public const string GoesOn = "a healthy site's request ends well within 10 s", Spreads = "a change reaches the healthy sites";
    public const string Named = "the sick site is named", OnlySick = "only a sick site is called sick";
    public const string NoElection = "a slow disk causes no election", Returns = "a healed site returns by itself";

    /// <summary>How long after its healing a site counts as healthy.</summary>
    public const int ReturnMs = 20_000;

    /// <summary>How long a change may take to the other healthy sites, and a status to name the site that has not executed it.</summary>
    public const int SpreadMs = 20_000;

    /// <summary>How long after the healing an alert may stay. That of failed writes ends with the first change after the return.</summary>
    public const int AlertMs = ReturnMs + 5_000;

    private const int ResponseMs = 10_000, SlowResponseMs = 20_000, RaceMs = 1_000;

    /// <summary>Whether it can leave an accepted change in doubt or failed, which holds up that replica until a person comes.</summary>
    public static bool MayNeedPerson(bool isDisk, Ailment ailment) => isDisk ? ailment == Ailment.Failing : ailment != Ailment.Slow;

    public IEnumerable<Violation> Judge() =>
    [
        .. history.Postings.SelectMany(Responses), .. history.Postings.SelectMany(Arrivals),
        .. history.Spells.SelectMany(Names), .. FalseNames(), .. history.Spells.SelectMany(Elections),
    ];

    private Account AccountOf(Posting posting) => history.Accounts.First(account => account.Name == posting.Account);

    private bool MayBeClosed(Posting posting, long byMs) =>
        history.Postings.Any(one => one.Account == posting.Account && one.Booking == Booking.Close && one != posting && one.AtMs <= byMs);

    // A change that a deletion overtakes is refused with "has just been deleted".
    private bool IsClosedDuring(Posting posting) => history.Postings.Any(one => one.Account == posting.Account && one != posting
        && one is { Booking: Booking.Close, Status: 200 } && one.AtMs <= posting.AnsweredAtMs && one.AnsweredAtMs >= posting.AtMs);

    // What a sickness has left to a person holds up only the replicas that were there.
    private bool IsHealthy(string site, Posting posting, long untilMs)
    {
        var openedMs = history.Postings.First(one => one.Account == posting.Account).AtMs;
        return !history.Spells.Any(spell => spell.Site == site && spell.FromMs <= untilMs
            && (MayNeedPerson(spell.IsDisk, spell.Ailment) ? openedMs : posting.AtMs) < spell.UntilMs + ReturnMs);
    }

    private string PromiseOf(string site, Posting posting, string otherwise) =>
        history.Spells.Any(spell => spell.Site == site && spell.UntilMs < posting.AtMs) ? Returns : otherwise;

    private string Describe(Posting posting) =>
        $"{posting.Account}: {posting.Number} ({posting.Booking}, {AccountOf(posting).Operator}) at {posting.Site}";

    private IEnumerable<Violation> Responses(Posting posting)
    {
        var tookMs = posting.AnsweredAtMs - posting.AtMs;
        if (!IsHealthy(posting.Site, posting, posting.AtMs + Math.Min(tookMs, ResponseMs)) && !NeedsNothingSick(posting)) yield break;
        var isWell = posting.Status is >= 200 and < 300
            || (posting.Status is 404 or 409 && MayBeClosed(posting, posting.AnsweredAtMs))
            || (posting.Status == 503 && tookMs <= RaceMs && IsClosedDuring(posting))
            || (posting is { Booking: Booking.ReadFirst, IsAgentsError: false } && SpellsDuring(posting).Any(IsFailingService));
        if (isWell && (tookMs <= ResponseMs || IsBehindSlowDisk(posting, tookMs))) yield break;
        yield return new(PromiseOf(posting.Site, posting, GoesOn), $"{Describe(posting)} has got {posting.Status} after {tookMs} ms");

        static bool IsFailingService(Spell spell) => spell is { IsDisk: false, Ailment: Ailment.Failing };
    }

    private bool IsBehindSlowDisk(Posting posting, long tookMs) => allowances.Excuse(
        Allowance.BehindSlowDisk, $"{posting.Number}",
        posting.Booking == Booking.ReadFirst && AccountOf(posting).Operator == "&&" && tookMs <= SlowResponseMs
        && SpellsDuring(posting).Any(spell => spell is { IsDisk: true, Ailment: Ailment.Slow }));

    // A read with ';' has other sites, so the sick site serves it too. One of && needs the group, and a restart ends any request.
    private bool NeedsNothingSick(Posting posting) => posting.Booking == Booking.ReadFirst && AccountOf(posting).Operator != "&&"
        && !SpellsDuring(posting).Any(one => one is { IsDisk: true, Ailment: Ailment.Failing } && one.UntilMs <= posting.AnsweredAtMs);

    private IEnumerable<Spell> SpellsDuring(Posting posting) =>
        history.Spells.Where(spell => spell.FromMs <= posting.AnsweredAtMs && posting.AtMs <= spell.UntilMs);

    private IEnumerable<Violation> Arrivals(Posting posting) =>
        from site in posting is { Booking: Booking.Add, Told: Told.Accepted } ? AccountOf(posting).Sites : []
        let byMs = posting.AnsweredAtMs + SpreadMs
        where IsHealthy(posting.Site, posting, byMs) && IsHealthy(site, posting, byMs) && !MayBeClosed(posting, byMs)
        where history.AddedAtMs.GetValueOrDefault((site, posting.Number), long.MaxValue) > byMs
        select new Violation(PromiseOf(site, posting, Spreads), $"{Describe(posting)} is not at {site} after {SpreadMs} ms");

    // Nothing probes a disk, so a sickness shows only when the site has something to write.
    private IEnumerable<Violation> Names(Spell spell)
    {
        var change = history.Postings.FirstOrDefault(one =>
            one is { Booking: Booking.Set or Booking.Put or Booking.Add, Told: Told.Accepted }
            && one.AtMs > spell.FromMs && AccountOf(one).Sites.Contains(spell.Site));
        if (spell.Ailment == Ailment.Slow || change is null || change.AnsweredAtMs + SpreadMs > spell.UntilMs) return [];
        return
            from site in AccountOf(change).Sites
            where !history.Alerts.Exists(alert => alert.Site == site && alert.Named == spell.Site
                && alert.AtMs >= spell.FromMs && alert.AtMs <= change.AnsweredAtMs + SpreadMs)
            select new Violation(Named, $"{spell}, and the status at {site} has not said so {SpreadMs} ms after {change.Number}");
    }

    private IEnumerable<Violation> FalseNames() =>
        from alert in history.Alerts
        where alert.Topic is "disk" or "services"
        let spells = history.Spells.Where(spell => spell.Site == alert.Named && spell.IsDisk == (alert.Topic == "disk")
            && spell.Ailment != Ailment.Slow && spell.FromMs <= alert.AtMs)
        where !spells.Any(spell => alert.AtMs < AlertEndOf(spell))
        group alert by (alert.Site, alert.Named, alert.Topic, Promise: spells.Any() ? Returns : OnlySick) into same
        select new Violation(
            same.Key.Promise, $"at {same.First().AtMs} ms, {same.Key.Site} has an alert about the {same.Key.Topic} of {same.Key.Named}");

    // Only a client's request ends the alert of a service's errors, and the first that surely comes is for the fresh accounts.
    private long AlertEndOf(Spell spell) => Math.Max(
        spell.UntilMs + AlertMs,
        spell is { IsDisk: false, Ailment: Ailment.Failing }
        && history.Postings.FirstOrDefault(static one => one.Account.StartsWith(SickRun.Fresh, StringComparison.Ordinal)) is { } fresh
            ? fresh.AtMs + AlertMs - ReturnMs
            : 0);

    // A group that wakes has an election in any case.
    private IEnumerable<Violation> Elections(Spell spell)
    {
        if (spell is not { IsDisk: true, Ailment: Ailment.Slow }) yield break;
        long? led = null;
        foreach (var seen in history.Group.Where(seen => seen.AtMs >= spell.FromMs && seen.AtMs <= spell.UntilMs))
        {
            if (seen.IsAwake && seen.Term > led)
            {
                yield return new(NoElection, $"{spell}, and at {seen.AtMs} ms the term has gone from {led} to {seen.Term}");
                yield break;
            }

            led = !seen.IsAwake ? null : seen.IsLed ? seen.Term : led;
        }
    }
}
