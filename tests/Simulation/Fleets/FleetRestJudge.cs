using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>What one site has and tells of the fleet.</summary>
/// <param name="Wave">Its wave by its own labels; null outside the fleet.</param>
/// <param name="Values">What its service has in the default tenant.</param>
internal sealed record ShopAtRest(string Site, int? Wave, IReadOnlyList<(string Item, string Value)> Values)
{
    /// <summary>The author and the number of the newest edition, as it knows them.</summary>
    public (string Author, long Edition) Head { get; init; }

    /// <summary>Its own state; null if it tells none.</summary>
    public string? State { get; init; }

    /// <summary>The number of the edition that it has begun last.</summary>
    public long Edition { get; init; }

    /// <summary>Whether its items have other notes than the author's draft.</summary>
    public bool DiffersInNotes { get; init; }

    /// <summary>Each lost write that it lists. A deletion has no value.</summary>
    public IReadOnlyList<(string Item, string? Value)> Conflicts { get; init; } = [];
}

/// <summary>What an author tells of its fleet.</summary>
/// <param name="Waves">The number of sites in each wave, and whether it has been opened.</param>
/// <param name="NotReady">The state of each site that it names.</param>
internal sealed record AuthorAtRest(
    string Site, string State, IReadOnlyDictionary<int, (int Sites, bool IsOpened)> Waves, IReadOnlyDictionary<string, string> NotReady);

/// <summary>Judges a fleet in which nothing is left to happen without a person.</summary>
/// <param name="history">What has happened.</param>
/// <param name="authors">The sites that call themselves the author.</param>
/// <param name="sites">All members.</param>
internal sealed class FleetRestJudge(FleetHistory history, IReadOnlyList<AuthorAtRest> authors, IReadOnlyList<ShopAtRest> sites)
{
    public const string Rests = "comes to rest";
    public const string Truth = "the status is true";
    public const string Kept = "nothing acknowledged is lost";
    public const string Mends = "drift is repaired";

    /// <summary>The sites that list the conflicts.</summary>
    public IReadOnlyCollection<string> Admins { get; init; } = [];

    /// <summary>Whether sites repair drift by themselves.</summary>
    public bool RepairsDrift { get; init; }

    /// <summary>The newest edition of the only author.</summary>
    public EditionValues Newest =>
        history.All<Signed>().LastOrDefault(head => authors is [var only] && head.Author == only.Site)?.Newest ?? EditionValues.None;

    /// <summary>Judges the sites, and what they and the author tell of them.</summary>
    public IEnumerable<Violation> JudgeSites()
    {
        if (authors is not [var author]) return [new(Rests, $"the fleet has {authors.Count} authors")];
        if (author.State is not ("stable" or "halted" or "standing still")) return [new(Rests, $"the fleet is {author.State}")];
        var counted = string.Join(' ', sites.Where(site => site.Site != author.Site).Select(site => site.Wave).OfType<int>().Order());
        var told = string.Join(' ', author.Waves.SelectMany(wave => Enumerable.Repeat(wave.Key, wave.Value.Sites)).Order());
        return counted != told
            ? [new(Truth, $"the author has sites in the waves {told}, and they are in {counted}")]
            : [.. sites.SelectMany(site => Judge(author, site))];
    }

    /// <summary>Judges a fleet whose troubles a person has mended.</summary>
    public IEnumerable<Violation> JudgeAllReady() =>
    [
        .. authors.Where(author => author.State != "stable").Select(author => new Violation(Rests, $"the fleet stays {author.State}")),
        .. sites.Where(site => site.State is not (null or "ready")).Select(site => new Violation(Rests, $"{site.Site} stays {site.State}")),
    ];

    /// <summary>Judges the acknowledged writes that were asked after a place.</summary>
    public IEnumerable<Violation> JudgeWrites(int after = -1) =>
        from asked in history.All<Asked>()
        where asked.At > after && !asked.IsOfOtherTenant && history.IsAcknowledged(asked.Id)
        let write = history.ExecutionOf(asked.Id)
        where write is null || !(IsKept(write) || IsLostWithDisk(write))
        select new Violation(Kept, $"{write?.Item ?? asked.Item}: {asked.Id} is not in edition {Newest.Number}, and is no conflict");

    private IEnumerable<Violation> Judge(AuthorAtRest author, ShopAtRest site)
    {
        if (site.Head != (author.Site, Newest.Number))
            yield return new(Rests, $"{site.Site} knows {site.Head}, and {author.Site} has signed edition {Newest.Number}");
        if (site.Wave is null && site.Site != author.Site)
        {
            if (site.State is not null) yield return new(Truth, $"{site.Site} is outside the fleet, and calls itself {site.State}");
            yield break;
        }

        if (site.State is null or "working") yield return new(Rests, $"{site.Site} is {site.State ?? "not following"}");
        var wrong = site.Site == author.Site ? null : WhyMisreported(author, site);
        if ((wrong ?? WhyUntrue(site)) is { } lie) yield return new(Truth, lie);
        if (RepairsDrift && site.State == "differs" && site.Edition == Newest.Number && Drifted(site).FirstOrDefault() is { } item)
            yield return new(Mends, $"{item}: {site.Site} still differs");
    }

    private string? WhyMisreported(AuthorAtRest author, ShopAtRest site)
    {
        var isOpened = author.Waves[site.Wave!.Value].IsOpened;
        var told = author.NotReady.GetValueOrDefault(site.Site, isOpened ? "ready" : "not heard");
        return told switch
        {
            "ready" when site.State != "ready" => $"the author calls {site.Site} ready, which calls itself {site.State}",
            "ready" when site.DiffersInNotes => $"the author calls {site.Site} ready, which has other notes",
            "ready" => Differences(site, Newest).Select(item => $"{item}: the author calls {site.Site} ready").FirstOrDefault(),
            "not heard" when author.State == "stable" && Newest.Number > 0 => $"the author has not heard {site.Site}, which is up",
            "not heard" => null,

            // A site keeps a former author's later edition.
            "differs" when site.State is not null && HasLostEdition(site) => null,
            _ => told == site.State ? null : $"the author calls {site.Site} {told}, which calls itself {site.State}",
        };
    }

    private bool HasLostEdition(ShopAtRest site) => history.All<Signed>().Any(head => head.Newest.Number == site.Edition
        && !ReferenceEquals(head.Newest, Newest) && (head.Author != authors[0].Site || history.HasLost(head.Author, head.At)));

    // An author follows its draft, which is the newest edition at rest. Numbers come again after a take.
    private string? WhyUntrue(ShopAtRest site)
    {
        var editions = site.Site == authors[0].Site ? [Newest] : EditionsOf(site).DefaultIfEmpty(EditionValues.None).ToList();
        var isEqual = editions.Exists(edition => !Differences(site, edition).Any());
        return site.State switch
        {
            "ready" when !isEqual =>
                $"{Differences(site, editions[^1]).First()}: {site.Site} calls itself ready for edition {site.Edition}",
            "differs" or "failed" when !site.DiffersInNotes && editions.TrueForAll(edition => edition.Values.Count == site.Values.Count
                && site.Values.All(one => edition.Shows(one.Item, one.Value))) =>
                $"{site.Site} calls itself {site.State}, and has edition {site.Edition}",
            _ => null,
        };
    }

    private IEnumerable<EditionValues> EditionsOf(ShopAtRest site) =>
        history.All<Signed>().Select(head => head.Newest).Where(edition => edition.Number == site.Edition);

    private IEnumerable<string> Differences(ShopAtRest site, EditionValues edition) =>
        edition.Values.Where(one => site.Values.Count(had => had.Item == one.Key) != 1 || !site.Values.Contains((one.Key, one.Value)))
            .Select(one => one.Key)
            .Concat(site.Values.Where(one => !edition.Values.ContainsKey(one.Item) && !IsOwn(site.Site, one.Value))
                .Select(one => one.Item));

    // A create without an acknowledgement may stay as the site's own. So may what a lost disk has recorded, if the site has said so since.
    private bool IsOwn(string site, string value) => (history.ExecutionOf(value)?.Site == site && !history.IsAcknowledged(value))
        || history.All<LeftoversTold>().Any(told => told.Site == site && history.HasLost(site, history.RequestOf(value)?.At ?? 0, told.At));

    private IEnumerable<string> Drifted(ShopAtRest site) =>
        Newest.Values.Keys.Where(item => !site.Values.Any(one => one.Item == item && history.RequestOf(one.Value) is not null));

    private bool IsKept(Written write) => Newest.Shows(write.Item, write.After)
        || sites.Any(site => site.Conflicts.Contains((write.Item, write.After)))
        || IsDeletionOfUnsharedResource(write) || SuccessorsOf(write).Any(IsKept);

    // Two founders may each create a resource of one name. Deleting one that no other site has had does not concern the other.
    // A site that has signed the other, as after a take, knows only one resource of that name.
    private bool IsDeletionOfUnsharedResource(Written write) => write.After is null
        && !history.All<Signed>(write.At).Any(head => head.Author == write.Site
            && head.Newest.Values.TryGetValue(write.Item, out var value) && history.ExecutionOf(value)?.Site != write.Site)
        && history.All<Written>(write.At).Where(one => one.Site == write.Site && one.Item == write.Item && one.After is not null)
            .ToList() is [{ Before: null }, ..] earlier
        && earlier.TrueForAll(one => one.Request.Length > 0 && !Newest.Shows(one.Item, one.After)
            && !history.All<Stored>().Any(stored => stored.Value == one.After && stored.Site != write.Site)
            && !history.All<Written>().Any(other => other.After == one.After && other.Site != write.Site));

    // The later writes of an author that has had this one. A deletion counts also where that author's service lacks the resource.
    private IEnumerable<Written> SuccessorsOf(Written write)
    {
        var executed = history.All<Written>().Where(later => later is { IsRefused: false, IsOfOtherTenant: false, Request.Length: > 0 }
            && later.Item == write.Item && later.At > write.At
            && (later.Site == write.Site || history.All<Signed>(later.At)
                .Any(head => head.Author == later.Site && head.Newest.Shows(write.Item, write.After))));
        var meant = history.All<Asked>().Where(asked => asked is { IsDeletion: true, IsOfOtherTenant: false } && asked.Item == write.Item
            && history.AnswerTo(asked.Id) is null or { IsRetrySafe: false, Status: 404 or >= 500 } && history.ExecutionOf(asked.Id) is null
            && (history.AnswerTo(asked.Id)?.At ?? int.MaxValue) > write.At && write.After is not null);
        return executed.Concat(meant.Select(asked => write with { After = null, At = Math.Max(asked.At, write.At + 1) }));
    }

    // No admin site that has kept its disk has ever had it.
    private bool IsLostWithDisk(Written write) => history.HasLost(write.Site, write.At) && !(write.After is null
        ? history.All<Written>().Any(one =>
            one.Item == write.Item && one.Before == write.Before && one.After is null && Keeps(one.Site, one.At))
        : history.All<Stored>().Any(stored => stored.Value == write.After && Keeps(stored.Site, stored.At)));

    private bool Keeps(string site, int since) => Admins.Contains(site) && !history.HasLost(site, since);
}
