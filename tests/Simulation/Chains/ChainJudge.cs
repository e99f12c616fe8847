using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Fleets;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>Holds each head, each write at a service and each look at a site against the promises to a chain.</summary>
internal sealed class ChainJudge(ChainFacts facts)
{
    public const string OwnValues = "a site gets its own values, or nothing";
    public const string NoLeak = "no override enters a content";
    public const string Targets = "an edition that drops an override's target halts";
    public const string Gates = "no site begins what it may not";
    public const string Few = "no more sites work at once than are set";
    public const string Tells = "a crashed workload is reported in time";
    public const string Soaks = "no wave passes before its soak";
    public const string Turn = "an edition keeps its turn after two replacements";
    public const string Keeps = "no site deletes what is to be kept";
    public const string HeldBack = "a refusal holds its release back";
    public const string Migrates = "a sync hook runs once, before later writes";

    private const int ReportMs = 15_000, AutoSoakMs = 60_000;

    private FleetHistory History => facts.History;

    public IEnumerable<Violation> Judge() =>
    [
        .. History.All<Leaked>().Select(leak => new Violation(NoLeak, $"{leak.Item}: edition {leak.Edition} has a site's own value")),
        .. History.All<Stocked>().Where(write => write.IsOfAgent).SelectMany(OfWrite),
        .. History.All<Began>().Where(began => !MayBegin(began))
            .Select(began => new Violation(Gates, $"{began.Site} has begun edition {began.Edition.Number} at {began.Ms} ms")),
        .. History.All<ChainHead>().SelectMany(OfHead),
        .. History.All<Sight>().Where(sight => sight.State == Sight.Working).SelectMany(OfWork),
        .. History.All<Sight>().Where(sight => facts.Plan.Waves.ContainsKey(sight.Site)).GroupBy(sight => sight.Site).SelectMany(OfPods),
    ];

    private IEnumerable<Violation> OfWrite(Stocked write)
    {
        var what = $"{write.Item}: {write.Site} {(write.After is null ? "deletes it" : $"writes {write.After}")} at {write.Ms} ms";
        if (Goods.Is(Goods.Hook, write.Item))
        {
            if (write.Before is null && facts.RunsOf(write.Site, write.Item, write.At).Exists(run => !facts.Fails(run))
                && !HasComeBack(write.At))
            {
                yield return new(Migrates, $"{what}, and has run it before");
            }
        }
        else if (write.After is null)
        {
            if (!IsMeant(write)) yield return new(Keeps, what);
        }
        else if (!IsCommonAtAuthor(write))
        {
            foreach (var (promise, detail) in OfValue(write)) yield return new(promise, what + detail);
        }
    }

    private bool IsCommonAtAuthor(Stocked write) => write.After!.Store == Goods.Common && facts.HasLed(write.Site, write.At);

    // A take that has not heard of the deletion brings the fleet back, and sites have forgotten it by then.
    private bool HasComeBack(int at) => History.All<ChainHead>(at).SkipWhile(head => !head.IsDeleted).Any(head => head.Removes is null);

    private bool IsMeant(Stocked deletion) => facts.IsMended(deletion.At)
        || History.All<Commanded>(deletion.At).Any(one => (one.Verb, one.Detail) == (Commanded.Unstock, deletion.Item))
        || History.All<ChainHead>(deletion.At).Any(head => head is { IsDeleted: true, Removes: true }
            && facts.PlaceOf(deletion.Before!.Value) is var written && (written < head.At || HasComeBack(deletion.At)));

    private IEnumerable<(string Promise, string Detail)> OfValue(Stocked write)
    {
        var (site, item, value) = (write.Site, write.Item, write.After!.Value);

        // After a take, fields have users of different sites, and each user's fields are written on their own.
        var isShare = write.Before is not null && History.All<ChainHead>(write.At).DistinctBy(head => head.Author).Count() > 1;
        var (keepsValue, keepsStore) = (isShare && write.Before!.Value == value, isShare && write.Before!.Store == write.After.Store);
        var allowed = (from head in History.All<ChainHead>(write.At)
                       from edition in new[] { head.Newest, head.Stable }
                       where edition.ValueOf(item) is { } common && (common == value || keepsValue)
                       where head.Author == site || head.Allows(site, facts.WaveOf(site), edition)
                       select edition).Distinct().ToList();
        var editions = allowed.FindAll(edition => edition.GoodsAt(site, facts.LabelsOf(site, write.At), item) is { } own
            && (own.Store == write.After.Store || keepsStore));
        if (editions.Count == 0) yield return (allowed.Count == 0 ? Gates : OwnValues, "");

        if (editions.Count == 0 || IsOfNewResource(write) || write.Before!.Value == value || facts.HasLed(site, write.At)) yield break;
        foreach (var wrong in OfOrder(write, editions)) yield return wrong;
    }

    // A resource comes at the place of its create, in its last state. So does one that was deleted and created again.
    private bool IsOfNewResource(Stocked write) => write.Before is null || History.All<Stocked>(write.At).Any(create =>
        create is { IsOfAgent: false, Before: null } && create.Item == write.Item && create.At > facts.PlaceOf(write.Before.Value));

    private IEnumerable<(string Promise, string Detail)> OfOrder(Stocked write, List<ChainEdition> editions)
    {
        var (site, item, value) = (write.Site, write.Item, write.After!.Value);
        if (Goods.Is(Goods.Chart, item) && editions.TrueForAll(edition => edition.Items.Any(other => Goods.Is(Goods.Chart, other.Key)
            && facts.PlaceOf(other.Value.Value) < facts.PlaceOf(value) && facts.Refuses(site, edition, other.Key, write.At))))
        {
            yield return (HeldBack, "");
        }

        if (facts.HookBefore(value, write.At) is { } hook
            && !facts.RunsOf(site, hook, write.At).Exists(run => run.Ms + Cluster.WorkMs <= write.Ms && !facts.Fails(run)))
        {
            yield return (Migrates, $", before {hook} has succeeded there");
        }
    }

    // The first edition after a deletion is that of a new box.
    private bool MayBegin(Began began)
    {
        var heads = History.All<ChainHead>(began.At)
            .Where(head => head.Id.CompareTo(began.Heads.From) >= 0 && head.Id.CompareTo(began.Heads.To) <= 0).ToList();
        var isNew = began.Minutes is [] || heads.DistinctBy(head => head.Removes).Count() > 1;
        return heads.Exists(head => head.Author == began.Site
            || (head.Allows(began.Site, facts.WaveOf(began.Site), began.Edition) && (isNew || began.Minutes.Any(head.IsOpenAt))));
    }

    // A crash may take a head that was signed, so its number comes again.
    private ChainHead? Before(ChainHead head) =>
        History.All<ChainHead>(head.At).LastOrDefault(one => one.Id == head.Id with { Number = head.Id.Number - 1 });

    private IEnumerable<Violation> OfHead(ChainHead head) => Before(head) is not { } before || head.IsDeleted ? []
        : head.Newest != before.Newest ? OfEdition(before, head)
        : OfWave(before, head);

    private IEnumerable<Violation> OfEdition(ChainHead before, ChainHead head)
    {
        if (ReplacementsUpTo(head) > 2 && !MayReturn(before, head))
            yield return new(Turn, $"edition {head.Newest.Number} replaces edition {before.Newest.Number} at {head.Ms} ms");
        var dropped = head.Newest.Overrides.Intersect(before.Stable.Overrides)
            .FirstOrDefault(one => before.Stable.ValueOf(one.Item) is not null && head.Newest.ValueOf(one.Item) is null);
        if (dropped is not null && !head.IsHalted) yield return new(Targets, $"{dropped.Item}: edition {head.Newest.Number} drops it");
    }

    private IEnumerable<Violation> OfWave(ChainHead before, ChainHead head)
    {
        if (head.Wave == before.Wave || SoakMsOf(before) is not (> 0 and var soakMs)) yield break;

        var ready = History.All<Sight>(head.At).FirstOrDefault(sight => sight.IsReady && sight.Edition == head.Newest
            && sight.Site != head.Author && facts.WaveOf(sight.Site) == before.Wave);
        var isPassedByPerson = History.All<Commanded>(head.At).Any(one => one.Verb == "proceed" && head.Ms - one.Ms < ReportMs);
        var hasSites = facts.Plan.Waves.Any(site => site.Key != head.Author && site.Value == before.Wave);
        if (hasSites && !isPassedByPerson && !(head.Ms - ready?.Ms >= soakMs - (2 * Chain.LookMs)))
            yield return new(Soaks, $"wave {before.Wave} of edition {head.Newest.Number} soaks from {ready?.Ms} to {head.Ms} ms");
    }

    private static int SoakMsOf(ChainHead head) => head.SoakSeconds * 1000
        ?? (head.Wave != FleetScenario.LastWave
            && head.Newest.Items.Any(one => Goods.Is(Goods.Workload, one.Key) && one.Value.Value != head.Stable.ValueOf(one.Key))
                ? AutoSoakMs
                : 0);

    private int ReplacementsUpTo(ChainHead head) => Before(head) is not { } before ? 0
        : before.Newest == head.Newest ? ReplacementsUpTo(before)
        : before.IsRolling && !head.StoodStill ? 1 + ReplacementsUpTo(before)
        : 0;

    // No value comes twice, so only a deletion or an override can go back to what is stable.
    private bool MayReturn(ChainHead before, ChainHead head) => !head.Newest.Overrides.SequenceEqual(before.Newest.Overrides)
        || (History.All<ChainHead>().First(one => one.Newest == before.Newest).At is var signedAt
            && History.All<Commanded>(head.At).Any(one => one.Verb == Commanded.Unstock && one.At > signedAt
                && before.Newest.ValueOf(one.Detail) is not null && head.Stable.ValueOf(one.Detail) is null));

    // A site that the author misses may still work when its place is given away, and a new setting stops nobody.
    private IEnumerable<Violation> OfWork(Sight work)
    {
        var heads = History.All<ChainHead>(work.At).SkipWhile(head => head.Newest != work.Edition).ToList();
        if (heads is not [{ AtOnce: > 0 } first, ..] || heads.Exists(head => head.Stable == work.Edition || head.Epoch != first.Epoch)
            || facts.WasAsked("set", first.At, work.At) || facts.WasAsked("pin", first.At, work.At))
        {
            yield break;
        }

        var sites = History.All<Sight>(work.At + 1).GroupBy(sight => sight.Site).Where(sights => sights.Key != first.Author).ToList();
        var isCalm = first.Window is null
            && sites.TrueForAll(sights => sights.Where(one => one.At > first.At || one == sights.LastOrDefault(last => last.At < first.At))
                .All(sight => sight.IsCalm));

        // All sites are looked at in one moment, so one that has just finished may be noted after this one.
        var working = sites.Select(sights => History.All<Sight>().Last(one => one.Site == sights.Key && one.Ms <= work.Ms))
            .Count(sight => sight.State == Sight.Working && sight.Edition == work.Edition);
        if (isCalm && working > first.AtOnce)
            yield return new(Few, $"{working} sites work on edition {work.Edition.Number} at {work.Ms} ms");
    }

    private static IEnumerable<Violation> OfPods(IEnumerable<Sight> sights)
    {
        long? since = null;
        foreach (var sight in sights)
        {
            if (sight.Ms - since > ReportMs)
                return [new(Tells, $"{sight.Site} counts as ready without pods from {since} to {sight.Ms} ms")];
            since = sight is { HasCrashed: true, IsCalm: true, CountsAsReady: true, IsAuthor: false } ? since ?? sight.Ms : null;
        }

        return [];
    }
}
