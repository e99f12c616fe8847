using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Fleets;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>One site of a chain at rest.</summary>
/// <param name="Sight">How far it is.</param>
/// <param name="Items">What its service has.</param>
/// <param name="Minute">Its local minute of the day.</param>
internal sealed record BoxAtRest(Sight Sight, IReadOnlyDictionary<string, Goods> Items, int Minute = 0);

/// <summary>Judges a chain in which nothing is left to happen without a person.</summary>
internal sealed class ChainRestJudge(ChainFacts facts, IReadOnlyList<BoxAtRest> boxes)
{
    public const string HasOwn = "each site has its own values, and the author none";
    public const string BlocksLittle = "a refusal blocks only its dependents";
    public const string Removed = "a removal reaches every site";

    /// <summary>The head that all sites have; null if they do not agree.</summary>
    public ChainHead? Head { get; } = facts.History.All<ChainHead>().LastOrDefault(head => boxes.All(box => box.Sight.Head == head.Id));

    // After a take, a site may keep a later edition, or have as its own what the fleet now brings.
    private bool WasTaken =>
        facts.History.All<ChainHead>().DistinctBy(head => head.Epoch).CountBy(head => head.Removes is null).Any(one => one.Value > 1);

    public IEnumerable<Violation> Judge()
    {
        if (Head is not { } head) return [new(FleetRestJudge.Rests, "the sites have different heads")];
        if (!head.IsDeleted && boxes.Count(box => box.Sight.IsAuthor) != 1)
            return [new(FleetRestJudge.Rests, "the fleet has no single author")];
        var members = boxes.Where(box => !head.IsDeleted && (box.Sight.IsAuthor || facts.Plan.Waves.ContainsKey(box.Sight.Site))).ToList();
        return
        [
            .. members.SelectMany(box => OfProgress(head, box)), .. members.SelectMany(box => OfItems(head, box)),
            .. boxes.SelectMany(box => OfRemoval(head, box)),
        ];
    }

    /// <summary>Judges a chain whose troubles a person has mended.</summary>
    public IEnumerable<Violation> JudgeAllReady() =>
        from box in boxes
        where facts.Plan.Waves.ContainsKey(box.Sight.Site)
        where Head is not { IsDeleted: false } || Head.Stable != Head.Newest
            || (box.Sight.Edition, box.Sight.State) != (Head.Newest, Sight.Ready)
        select new Violation(FleetRestJudge.Rests, $"{box.Sight.Site} stays {box.Sight.State} with edition {box.Sight.Edition.Number}");

    private IEnumerable<Violation> OfProgress(ChainHead head, BoxAtRest box)
    {
        var (sight, site) = (box.Sight, box.Sight.Site);
        var isHeld = head.Pinned.Contains(site) || !head.IsOpenAt(box.Minute);
        if (head.Newest == head.Stable && sight.Edition != head.Stable && !isHeld && !WasTaken)
            yield return new(FleetRestJudge.Rests, $"{site} has not begun the stable edition {head.Stable.Number}");

        // A site does not start the hook of an edition that is superseded.
        if (sight is { State: Sight.Working, HasCrashed: false } && (sight.Edition == head.Newest || sight.Edition == head.Stable))
            yield return new(FleetRestJudge.Rests, $"{site} still works on edition {sight.Edition.Number}");
        if (sight.IsAuthor) yield break;
        if (sight.CountsAsReady != sight.IsReady || sight is { IsReady: true, HasCrashed: true })
            yield return new(FleetRestJudge.Truth, $"{site} is {sight.State}, counts {sight.CountsAsReady}, crashed {sight.HasCrashed}");
    }

    private IEnumerable<Violation> OfItems(ChainHead head, BoxAtRest box)
    {
        var (sight, site) = (box.Sight, box.Sight.Site);
        var edition = sight.IsAuthor ? head.Newest : sight.Edition;
        var refused = edition.Items.Keys.Where(item => facts.Refuses(site, edition, item)).ToList();
        var isFailed = sight.State == Sight.Failed;
        if (!sight.IsReady && !(isFailed && MustApplyTheRest(head, sight))) yield break;
        if (isFailed && refused.Count == 0 && !sight.HasCrashed) yield return new(BlocksLittle, $"{site} has failed without a cause");
        foreach (var (item, common) in edition.Items.Where(one => !isFailed || !IsBlocked(one.Key)))
        {
            var had = box.Items.GetValueOrDefault(item);
            var wanted = sight.IsAuthor ? common : edition.GoodsAt(site, facts.LabelsOf(site), item);
            if (wanted is null || had != wanted)
                yield return new(isFailed ? BlocksLittle : HasOwn, $"{item}: {site} is {sight.State} with {had}, and is to have {wanted}");
            if (sight.IsReady && SkippedBefore(site, common.Value) is { } hook)
                yield return new(ChainJudge.Migrates, $"{item}: {site} is ready without {hook}");
        }

        bool IsBlocked(string item) => refused.Exists(one => one == item || (Goods.Is(Goods.Chart, one) && Goods.Is(Goods.Chart, item)));
    }

    private string? SkippedBefore(string site, string value) =>
        !facts.HasLed(site) && facts.HookBefore(value) is { } hook && facts.RunsOf(site, hook).TrueForAll(facts.Fails) ? hook : null;

    // A failed hook holds back all that was written after it.
    private bool MustApplyTheRest(ChainHead head, Sight sight) => (sight.Edition == head.Newest || sight.Edition == head.Stable)
        && !facts.Stocks.Any(stock => facts.RunsOf(sight.Site, stock.Hook).Exists(facts.Fails))
        && !(WasTaken && (facts.HasLed(sight.Site) || facts.History.All<ChainHead>().Any(one => one.IsDeleted)));

    // An admin site may have a client's create that no author has recorded.
    private IEnumerable<Violation> OfRemoval(ChainHead head, BoxAtRest box)
    {
        var (site, heads) = (box.Sight.Site, facts.History.All<ChainHead>().ToList());
        var deleter = heads.FindLast(one => one.IsDeleted)?.Author;
        return from item in box.Items
               where head.Removes == true && (site == deleter || facts.Plan.Waves.ContainsKey(site))
               where !head.Newest.Items.ContainsKey(item.Key)
                   && heads.Exists(one => one.Removes is null && one.Newest.ValueOf(item.Key) == item.Value.Value)
               select new Violation(Removed, $"{item.Key}: {site} still has it");
    }
}
