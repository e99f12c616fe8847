using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Judges what <c>mode</c>, <c>only</c> and <c>deep</c> promise of one item. <see cref="MergeJudge"/> judges its values.</summary>
/// <remarks>
/// At rest all sites list the same operator: the last one that was told as done, or one whose command had no clear end. From the response
/// to <c>mode '&amp;&amp;'</c> until the next <c>mode</c>, no read lacks an acknowledged increment. An own value is never overwritten,
/// never written elsewhere, and never part of <c>&amp;&amp;</c>. The container of an item that <c>deep</c> has created is a replicant at
/// all its sites.
/// </remarks>
internal sealed class MixedJudge(MergeHistory history, Item item, IReadOnlyList<ItemAtRest> sites)
{
    public const string OneOperator = "one operator, as told";
    public const string OneCopy = "one copy from the response on";
    public const string NoDrift = "equal replicas pass as equal";
    public const string StaysOwn = "an own value stays at its site";
    public const string Needs = "needs come along";

    /// <summary>What the refusal of <c>mode</c> says of replicas that differ.</summary>
    public const string Differs = "differs from the one at";

    private const string Strong = "&&";

    // The create counts as the first command.
    private readonly List<ModeChange> _modes =
        [new(item.Name, item.Operator, 0) { Status = 200, AnsweredAtMs = 0 }, .. history.Modes.Where(mode => mode.Item == item.Name)];

    private readonly List<ItemWrite> _writes = history.Writes.FindAll(write => write.Item == item.Name);

    private IEnumerable<ItemRequest> Requests => history.Requests.Where(request => request.Item == item.Name);

    private IEnumerable<ItemRequest> OwnChanges =>
        Requests.Where(request => request.OnlyAt is not null && _writes.Exists(write => write.Request == request.Id));

    /// <summary>What a world has exercised, for people.</summary>
    public static string Counts(MergeHistory history, MergeScenario plan) =>
        $"{history.Modes.Count(mode => mode.Status == 200)} of {history.Modes.Count} modes done, "
        + $"{history.Requests.Count(request => request is { OnlyAt: not null, IsAcknowledged: true })} with only, "
        + $"{plan.Items.Count(one => one.Container is not null && IsCreated(history, one))} with deep";

    /// <summary>The promises that are broken.</summary>
    /// <param name="items">All items of the world.</param>
    public IEnumerable<Violation> Judge(IEnumerable<Item> items) =>
    [
        .. Broken(OneOperator, WrongOperators()), .. Broken(OneCopy, StaleReads()), .. Broken(NoDrift, FalseDifferences()),
        .. Broken(StaysOwn, WrongOwnValues()), .. Broken(Needs, MissingNeeds(items)),
    ];

    private static bool IsCreated(MergeHistory history, Item one) => history.Writes.Exists(write => write.Item == one.Name
        && write.Effect == Effect.Create && history.Requests.Exists(request => request.Id == write.Request && request.IsAcknowledged));

    private static bool IsRefused(ModeChange mode) => mode.Status is >= 400 and < 500;

    private IEnumerable<Violation> Broken(string promise, IEnumerable<string> details) =>
        details.Select(detail => new Violation(promise, $"{item.Name}: {detail}"));

    private IEnumerable<string> WrongOperators()
    {
        var listed = sites.Select(site => site.Operator).OfType<string>().Distinct().ToList();
        if (listed.Count > 1) yield return string.Join(", ", sites.Select(site => $"{site.Site} lists {site.Operator}"));

        // A need gets the operator of the first create that brings it along.
        if (item.IsNeed && _modes.Count(mode => mode.Status == 200) == 1) yield break;
        var possible = _modes
            .Where(mode => !IsRefused(mode) && !_modes.Exists(later => later.Status == 200 && later.AtMs > mode.AnsweredAtMs))
            .Select(mode => mode.Operator).ToList();
        foreach (var symbol in listed.Except(possible))
            yield return $"it has {symbol}, and people were told {string.Join(" or ", possible)}";
    }

    // Whether the item surely had && all the time.
    private bool IsStrong(long fromMs, long untilMs) => _modes.Exists(mode => mode is { Operator: Strong, Status: 200 }
        && mode.AnsweredAtMs <= fromMs
        && _modes.TrueForAll(other =>
            other.Operator == Strong || IsRefused(other) || other.AnsweredAtMs < mode.AtMs || other.AtMs > untilMs));

    private IEnumerable<string> StaleReads()
    {
        // A PUT from a stale read sets the count back, as without Cheops.
        if (_writes.Exists(write => write.Effect == Effect.Change && write.Changed.Contains(MergeHistory.Count))) yield break;
        var increments = Requests.Where(request => request.IsAcknowledged
            && _writes.Exists(write => write.Request == request.Id && write.Effect == Effect.Action)).ToList();
        foreach (var read in history.Reads.Where(read => read.Item == item.Name && IsStrong(read.AtMs, read.AnsweredAtMs)))
        {
            var known = increments.Count(request => request.AnsweredAtMs < read.AtMs);
            if (read.Count < known) yield return $"{read.Site} showed {read.Count} at {read.AtMs} ms, after {known} increments";
        }
    }

    // Nobody changes a replica past its agent in these worlds.
    private IEnumerable<string> FalseDifferences() =>
        from mode in _modes
        where mode.Told.Contains(Differs, StringComparison.Ordinal)
        select $"{mode.Operator} was refused at {mode.AnsweredAtMs} ms: {mode.Told}";

    private IEnumerable<string> WrongOwnValues()
    {
        foreach (var only in OwnChanges)
        {
            if (_writes.Find(write => write.Own == only.Id && write.Site != only.OnlyAt) is { } spread)
                yield return $"{spread.Request} has brought {only.Id} of {only.OnlyAt} to {spread.Site}";
            if (sites.First(site => site.Site == only.OnlyAt) is not { Replica.Count: > 0 } owner) continue;
            if (owner.Own != only.Id) yield return $"{owner.Site} has {owner.Own} in the place of its own {only.Id}";
            if (owner.Operator == Strong) yield return $"it has &&, though {owner.Site} has {only.Id} as its own";
        }

        var common = sites.Where(site => site.Replica.Count > 0 && OwnChanges.All(only => only.OnlyAt != site.Site)).ToList();
        if (common.DistinctBy(site => site.Own).Count() > 1)
            yield return $"the common value is {string.Join(" and ", common.Select(site => $"{site.Own} at {site.Site}"))}";
    }

    private IEnumerable<string> MissingNeeds(IEnumerable<Item> items) =>
        from content in items
        where content.Container == item.Name && IsCreated(history, content)
        from site in sites
        where site is { IsListed: false } or { Replica.Count: 0 }
        select $"{content.Name} was created with deep, and {site.Site} has no replica of what it needs";
}
