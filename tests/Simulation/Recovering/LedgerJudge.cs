using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>Judges one account of any operator, by what its clients were told.</summary>
internal sealed class LedgerJudge(Account account, IEnumerable<Posting> all, AccountAtRest found, Allowances allowances)
{
    public const string Kept = "nothing acknowledged is lost", Once = "nothing is executed twice", Refused = "what is refused is nowhere";
    public const string Equal = "replicas are equal", Placed = "replicas are at their sites", StaysOwn = "an own value stays at its site";
    public const string RightOrTold = "right at rest, or told", NoFalseAlarm = "no false alarm", OneCopy = "no read of && is stale";
    public const string Replicated = "a change stays at one site only with a warning", GoesOn = "goes on";

    private readonly List<Posting> _postings = [.. all.Where(posting => posting.Account == account.Name)];

    private IEnumerable<HeldAccount> Replicas => found.Held.Where(held => found.Sites.Contains(held.Site));

    private IEnumerable<Posting> Closings => _postings.Where(one => one is { Booking: Booking.Close, Told: not Told.Refused });

    /// <summary>What holds before a person has repaired anything: no site is wrong without a word.</summary>
    public IEnumerable<Violation> JudgeUnrepaired() =>
    [
        .. Always(),
        .. found.Alarms.Count > 0 ? [] : Wrongs(found.InConflicts).Select(wrong => wrong with { Promise = RightOrTold }),
    ];

    /// <summary>What holds once all is repaired.</summary>
    public IEnumerable<Violation> Judge()
    {
        List<Violation> wrongs = [.. Always(), .. Wrongs(told: [])];
        return wrongs.Count > 0 ? wrongs : Broken(NoFalseAlarm, found.Alarms);
    }

    private IEnumerable<Violation> Always() =>
    [
        .. Broken(Once, Repeats()), .. Broken(OneCopy, StaleReads()),
        .. Broken(Replicated, _postings.Where(one => one.IsSilentlyLocal).Select(one => $"{one.Number} at {one.Site}")),
        .. Broken(GoesOn, _postings.Where(one => one is { IsAfterRepair: true, Told: not Told.Accepted })
            .Select(one => $"{one.Number} was not accepted at {one.Site} when all was repaired")),
    ];

    private IEnumerable<Violation> Broken(string promise, IEnumerable<string> details) =>
        details.Select(detail => new Violation(promise, $"{account.Name}: {detail}"));

    // A conflict tells of an action that not all sites have run.
    private List<Violation> Wrongs(IEnumerable<int> told) => Broken(Placed, WrongPlaces()).ToList() is [_, ..] misplaced ? misplaced :
    [
        .. Broken(Kept, Losses()), .. Broken(Refused, RefusedEntries()), .. Broken(StaysOwn, WrongOwn()),
        .. Broken(Equal, Differences(told.Select(Account.EntryOf))),
    ];

    private IEnumerable<string> Repeats() =>
        from held in found.Held
        from posting in _postings
        where posting.Booking == Booking.Add && held.Fields.GetValueOrDefault(Account.EntryOf(posting.Number)) > 1
        select $"{posting.Number} was added {held.Fields[Account.EntryOf(posting.Number)]} times at {held.Site}";

    private IEnumerable<string> WrongPlaces()
    {
        var opening = _postings.Find(posting => posting.Booking == Booking.Open);
        var mustBeGone = opening is null or { Told: Told.Refused } || Closings.Any(IsSure);
        if (found.Held.Count == 0 && (mustBeGone || !IsSure(opening!) || Closings.Any())) yield break;
        foreach (var site in found.Sites.Union(found.Held.Select(held => held.Site)))
        {
            var (count, right) = (found.Held.Count(held => held.Site == site), !mustBeGone && found.Sites.Contains(site) ? 1 : 0);
            if (count != right) yield return $"{site} has {count} replicas, and should have {right}";
        }
    }

    private IEnumerable<string> Losses()
    {
        foreach (var field in Account.Fields.Add(Account.Fixed))
        {
            var isDivided = field == Account.Seats && account.Operator == "%";
            var values = Replicas.Select(held => (Where: held.Site, Value: held.Fields.GetValueOrDefault(field))).ToList();
            if (isDivided && values.Count > 0) values = [("all sites together", values.Sum(one => one.Value))];
            var last = WritesOf(field).LastOrDefault(one => one.Told == Told.Accepted);
            foreach (var (where, value) in values.Where(one => !MayShow(field, one.Value)))
                yield return $"{field} is {value} at {where}, after {last?.Number}";
        }

        foreach (var posting in _postings.Where(posting => posting.Booking == Booking.Add))
        {
            foreach (var held in Replicas.Where(held => !held.Fields.ContainsKey(Account.EntryOf(posting.Number)) && IsSure(posting)))
                yield return $"the entry of {posting.Number} is not at {held.Site}";
        }
    }

    // A request without a response may take effect at any time.
    private bool MayShow(string field, long value) => WritesOf(field).FirstOrDefault(write => write.Number == value) is { } shown
        && (shown.Told == Told.Nothing
            || (shown.Told == Told.Accepted && !WritesOf(field).Any(later => Follows(later, shown) && IsSure(later))));

    private static bool Follows(Posting later, Posting earlier) => later != earlier && later.AtMs >= earlier.AnsweredAtMs;

    private IEnumerable<Posting> WritesOf(string field) =>
        _postings.Where(one => one.Booking is Booking.Open or Booking.Put || (one.Booking == Booking.Set && one.Field == field));

    // Only &~ acknowledges what no other site has, and only &~ has conflicts.
    private bool IsSure(Posting posting) => posting.Told == Told.Accepted && !(account.Operator == "&~"
        && (found.InConflicts.Contains(posting.Number)
            || allowances.Excuse(Allowance.LostWithDisk, $"{posting.Number}", found.OnlyOnLostMachine.Contains(posting.Number))));

    private IEnumerable<string> RefusedEntries() =>
        from posting in _postings
        from held in Replicas
        where posting is { Booking: Booking.Add, Told: Told.Refused } && held.Fields.ContainsKey(Account.EntryOf(posting.Number))
        select $"{held.Site} has the entry of {posting.Number}";

    private IEnumerable<string> WrongOwn()
    {
        var only = _postings.Find(posting => posting.Booking == Booking.SetOwn);
        if (only is { Told: Told.Accepted } && account.Operator == "&&") yield return $"{only.Number} has let one site of && differ";
        foreach (var held in Replicas)
        {
            var (own, isOwner) = (held.Fields.GetValueOrDefault(Account.Own), only?.Site == held.Site && only.Told != Told.Refused);
            var isRight = isOwner ? own == only!.Number || (own == 0 && only.Told == Told.Nothing) : own == 0;
            if (!isRight) yield return $"{held.Site} has {own} as its own, after {only?.Number} at {only?.Site}";
        }
    }

    private IEnumerable<string> Differences(IEnumerable<string> told) =>
        from field in Replicas.SelectMany(held => held.Fields.Keys).Except(told)
        where field != Account.Own && (field != Account.Seats || account.Operator != "%")
        where Replicas.DistinctBy(held => held.Fields.GetValueOrDefault(field)).Count() > 1
        select $"{field} is {string.Join(", ", Replicas.Select(held => $"{held.Fields.GetValueOrDefault(field)} at {held.Site}"))}";

    private IEnumerable<string> StaleReads() =>
        from read in _postings
        where account.Operator == "&&" && read is { Booking: Booking.Read, Told: Told.Accepted }
        let before = WritesOf(read.Field).Where(write => write.Told == Told.Accepted && write.AnsweredAtMs < read.AtMs).ToList()
        where read.Seen is { } seen
            ? before.Exists(write => write.Number == seen && before.Exists(later => Follows(later, write)))
            : before.Count > 0 && !Closings.Any(closing => closing.AtMs <= read.AnsweredAtMs) && !FollowsBypass(read)
        select $"{read.Number} has read {(object?)read.Seen ?? "nothing"} in {read.Field} at {read.Site}, after {before[^1].Number}";

    private bool FollowsBypass(Posting read) => allowances.Excuse(
        Allowance.ReadAfterBypass, $"{read.Number}", found.BypassedAtMs.TryGetValue(read.Site, out var atMs) && atMs <= read.AnsweredAtMs);
}
