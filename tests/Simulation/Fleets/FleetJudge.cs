using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Holds each write that a service has got, and each file that an agent has stored, against the promises of fleets.</summary>
internal sealed class FleetJudge(FleetHistory history, IReadOnlyCollection<string> admins)
{
    public const string Outside = "nothing reaches a site outside the fleet";
    public const string OfUsers = "only what users have written spreads";
    public const string AsUser = "each write is made as its user";
    public const string InWaves = "no site begins an edition before its wave";
    public const string Halts = "a failing edition reaches no later wave";
    public const string Forward = "no site goes back";
    public const string Once = "a create is executed once";
    public const string Refusals = "a refused write is not executed";
    public const string Deletions = "no site deletes what no user has deleted";

    public IEnumerable<Violation> Judge() =>
    [
        .. history.All<Written>().Where(write => write.Request.Length == 0).SelectMany(OfAgent),
        .. history.All<Asked>().SelectMany(OfClient),
        .. from edition in history.All<Signed>().Select(head => head.Newest).Distinct()
           from value in edition.Users
           let write = history.ExecutionOf(value.Key)
           where write is not null && write.User != value.Value
           select new Violation(AsUser, $"{write.Item}: edition {edition.Number} has {value.Key} of {write.User} as {value.Value}'s"),
        .. from stored in history.All<Stored>()
           where !admins.Contains(stored.Site) && !MayMatch(stored.Site, stored.At)
           select new Violation(Outside, $"{history.RequestOf(stored.Value)?.Item}: {stored.Site} has stored {stored.Value}"),
        .. from told in history.All<LeftoversTold>()
           where !history.HasLost(told.Site, -1, told.At)
           select new Violation(FleetRestJudge.Truth, $"{told.Site} says that it has lost its data"),
    ];

    private IEnumerable<Violation> OfClient(Asked asked)
    {
        var writes = history.All<Written>().Where(write => write.Request == asked.Id && !write.IsRefused).ToList();
        if (writes.Count(write => write.Before is null) > 1 || writes.DistinctBy(write => write.Site).Count() > 1)
            yield return new(Once, $"{asked.Item}: {asked.Id} is executed at {string.Join(", ", writes.Select(write => write.Site))}");
        if (writes.Count > 0 && history.AnswerTo(asked.Id) is { IsRetrySafe: true } answer)
            yield return new(Refusals, $"{asked.Item}: {asked.Id} has got {answer.Status}, and is executed at {writes[0].Site}");
        if (writes.Find(write => write.User != asked.User) is { } other)
            yield return new(AsUser, $"{asked.Item}: {asked.Id} of {asked.User} is executed as {other.User}");
        if (asked is { IsOfOtherTenant: true, IsDeletion: false } && history.IsAcknowledged(asked.Id))
            yield return new(OfUsers, $"{asked.Item}: {asked.Id} is acknowledged, although it is another tenant's");
    }

    private IEnumerable<Violation> OfAgent(Written write)
    {
        var what = $"{write.Item}: {write.Site} {(write.After is null ? $"deletes {write.Before}" : $"writes {write.After}")}";
        if (write.IsOfOtherTenant) yield return new(Outside, $"{what} in another tenant");
        if (!HasSigned(write) && !MayMatch(write.Site, write.At)) yield return new(Outside, what);
        if (write.IsDuplicate) yield return new(Once, $"{what} beside a resource of that name");
        var wrong = write.After is null ? OfDeletion(write) : OfValue(write);
        foreach (var (promise, detail) in wrong) yield return new(promise, $"{what}{detail}");
    }

    private IEnumerable<(string Promise, string Detail)> OfDeletion(Written deletion)
    {
        // A deletion with the fleet's scope is meant also where the author's service lacks the resource.
        var asked = history.All<Asked>(deletion.At).Where(one => ItemOf(one) == deletion.Item && !one.IsOfOtherTenant).ToList();
        var createdAt = history.RequestOf(deletion.Before)?.At ?? 0;
        var isMeant = asked.Exists(one => one.IsDeletion
            && history.AnswerTo(one.Id) is not ({ IsRetrySafe: true } or { Status: 403 })
            && (history.AnswerTo(one.Id) is not { } answer || answer.At > createdAt || HasRival(one, deletion)));
        if (!isMeant && !history.All<Repaired>(deletion.At).Any(repair => repair.Site == deletion.Site)) yield return (Deletions, "");
        if (!asked.Exists(one => !one.IsDeletion && one.User == deletion.User && history.ExecutionOf(one.Id) is not null)
            && !IsOfAnnotator(deletion))
        {
            yield return (AsUser, $" as {deletion.User}, who has not written it");
        }
    }

    private bool IsOfAnnotator(Written write) =>
        write.User == Tills.Annotator && history.All<Noted>(write.At).Any(noted => noted.Item == write.Item);

    // The user of an item's name or note may create it, with another user's value.
    private bool IsOfMaker(Written write) => write.Before is null && (IsOfAnnotator(write) || history.All<Written>(write.At).Any(one =>
        one is { Before: null, IsRefused: false, IsOfOtherTenant: false, Request.Length: > 0 }
        && (one.Item, one.User) == (write.Item, write.User)));

    // With two authors, one may change the resource after the other has deleted it.
    private bool HasRival(Asked deletion, Written followed) =>
        history.ExecutionOf(followed.Before) is { } value && history.ExecutionOf(deletion.Id)?.Site != value.Site;

    private IEnumerable<(string Promise, string Detail)> OfValue(Written write)
    {
        if (history.ExecutionOf(write.After) is not { } original || original.Item != write.Item || original.At > write.At)
        {
            yield return (OfUsers, "");
            yield break;
        }

        if (write.User != original.User && !IsOfMaker(write)) yield return (AsUser, $" of {original.User} as {write.User}");
        if (!write.IsRefused && NewerAt(write, original) is { } newer) yield return (Forward, $" after {newer}");
        if (HasSigned(write)) yield break;

        var wave = WavesOf(write.Site, write.At).Min() ?? FleetScenario.LastWave;
        if (!history.All<Signed>(write.At).Any(head => head.Stable.Shows(write.Item, write.After)
            || (head.Newest.Shows(write.Item, write.After) && wave <= head.Wave)))
        {
            yield return (InWaves, $" in wave {wave}");
        }

        if (write.IsRefused && history.RequestOf(write.After) is { IsBad: true } && CanaryBefore(wave, original, write.At) is { } canary)
            yield return (Halts, $", which {canary} of an earlier wave refuses");
    }

    // A site of an earlier wave, which cannot have passed: its sites all refuse the value, and nobody has said 'proceed'.
    private string? CanaryBefore(int wave, Written original, int at) => history.All<Proceeded>(at).Any(one => one.At > original.At)
        ? null
        : history.All<Labelled>(at).Select(one => one.Site).FirstOrDefault(site => WavesOf(site, at) is [{ } only] && only < wave
            && history.All<Labelled>().First(one => one.Site == site).IsSettled && !admins.Contains(site)
            && !WavesOf(original.Site, at).Contains(only));

    // What the site has had of the item since it last lost its disk, if a value comes before that.
    private string? NewerAt(Written write, Written original)
    {
        if (history.All<Restored>(write.At).Any(restored => restored.Item == write.Item)) return null;
        var had = history.All<Written>(write.At).Where(one => one.Site == write.Site && one.Item == write.Item
            && one is { IsRefused: false, IsOfOtherTenant: false } && (one.Request.Length == 0 || history.IsAcknowledged(one.Request))
            && !history.HasLost(write.Site, one.At, write.At));
        foreach (var earlier in had)
        {
            var isGone = earlier.After is null;
            if (history.ExecutionOf(earlier.Request.Length > 0 ? earlier.Request : earlier.After ?? earlier.Before) is not { } newer)
                continue;
            var order = (EpochOf(original), original.At).CompareTo((EpochOf(newer), newer.At));
            if ((order < 0 || (order == 0 && isGone)) && !IsTakenBack(newer, write)) return isGone ? "its deletion" : earlier.After;
        }

        return null;
    }

    // An author that has taken the fleet, or was put back, goes on from an edition that may lack writes. The former one drops its draft.
    private bool IsTakenBack(Written newer, Written write) => history.All<Signed>(write.At).Any(head =>
        (head.Newest.Shows(write.Item, write.After) || (newer.Site == write.Site && !head.Newest.Shows(write.Item, newer.After)))
        && (head.Epoch.CompareTo(EpochOf(newer)) > 0 || history.HasLost(head.Author, newer.At, head.At)));

    // The write that founds a fleet comes before its first head.
    private (long, long) EpochOf(Written execution)
    {
        var heads = history.All<Signed>().Where(head => head.Author == execution.Site).ToList();
        var before = heads.FindLast(head => head.At < (history.AnswerTo(execution.Request)?.At ?? execution.At));
        return (before ?? heads.FirstOrDefault())?.Epoch ?? default;
    }

    // Where services choose ids, an id may have come to mean another item than the client thinks.
    private string ItemOf(Asked asked) => history.ExecutionOf(asked.Id)?.Item ?? asked.Item;

    private bool HasSigned(Written write) => history.All<Signed>(write.At).Any(head => head.Author == write.Site);

    private List<int?> WavesOf(string site, int before) =>
        [.. history.All<Labelled>(before).Where(one => one.Site == site).Select(one => one.Wave).Distinct()];

    private bool MayMatch(string site, int before)
    {
        var all = history.All<Labelled>(before).Where(one => one.Site == site).ToList();
        return all.Skip(all.FindLastIndex(one => one.IsSettled)).Any(one => one.Wave is not null);
    }
}
