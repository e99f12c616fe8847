using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Shares;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Adds to the elements of one list or watch what the other sites have of them. For several elements these are asked at once. Who does
/// not answer is missing, and not asked again for a while, so that it holds up one element and not each.
/// </summary>
/// <remarks>The sites' lists stand in for questions only if no change was open when the request began.</remarks>
internal sealed class AggregateElements : IAsyncDisposable
{
    /// <summary>
    /// How long a site that did not answer for its share of one element is not asked for those of others in the same list or watch.
    /// </summary>
    private const int SilentShareTimeMs = 10_000;

    private const int WarningsMax = 8;

    private readonly SiteClient _siteClient;
    private readonly PlannedRequest _request;
    private readonly IReplicantIndex _replicants;
    private readonly SharedElements _shared;
    private readonly AggregateReads? _reads;
    private readonly Dictionary<string, Silence> _silent = [];
    private readonly Dictionary<string, string> _warnings = [];
    private readonly List<Task> _asking = [];

    // The rules, for a client that judges something divided by what one share has made.
    private IStatusRules? _judge;

    private AggregateElements(
        SiteClient siteClient, PlannedRequest request, IReplicantIndex replicants, SharedElements shared, AggregateReads? reads) =>
        (_siteClient, _request, _replicants, _shared, _reads) = (siteClient, request, replicants, shared, reads);

    /// <summary>What is known of the sites.</summary>
    public ImmutableArray<SiteStatus> Known { get; set; }

    /// <summary>The sites' lists, where they may stand in for questions.</summary>
    public HeldLists? Held { get; set; }

    private long NowMs => _request.Exchange.Deadlines.NowMs;

    /// <summary>For a request; null where nothing of what it lists is an aggregate.</summary>
    /// <param name="request">The request for the list or watch.</param>
    /// <param name="replicants">Knows what is divided.</param>
    /// <param name="shared">Knows which elements are.</param>
    /// <param name="asked">Sites that were asked for the list: who is missing from it is not asked again at once, nor named again.</param>
    /// <param name="reads">Null where replicas are shown as they are.</param>
    public static AggregateElements? For(
        SiteClient siteClient, PlannedRequest request, ImmutableArray<SiteStatus> known, IReplicantIndex replicants, SharedElements shared,
        SiteObservations? asked = null, AggregateReads? reads = null)
    {
        if (RestStatus.RulesOf(request.Profile, request.Profile.Paths.Match(request.Exchange.Path).Resource) is null) reads = null;
        if (reads is null && (!replicants.HasDivided(request.Service) || !MayBeDivided(request))) return null;
        var aggregate = new AggregateElements(siteClient, request, replicants, shared, reads) { Known = known };
        var head = request.Exchange.Request;
        if (reads is not null && request.Profile.Rules.Status is { } rules && replicants.HasDivided(request.Service)
            && head.TryGet("user-agent"u8, out var line) && rules.JudgesByOwned(head.Value(line)))
        {
            aggregate._judge = rules;
        }

        foreach (var missing in asked?.Missing ?? []) aggregate.NoteSilence(asked!, missing);
        return aggregate;
    }

    /// <summary>What a request lists, the same for a list and for the watch that goes on from it. The service must have watches.</summary>
    public static string SelectionOf(in PlannedRequest request) =>
        request.Service + new WatchQuery(Encoding.UTF8.GetString(request.Exchange.Target), request.Profile.Lists).Selection;

    /// <summary>Whether a request is about something of a kind that can be divided.</summary>
    public static bool MayBeDivided(in PlannedRequest request)
    {
        var path = request.Exchange.Path;
        if (request.Profile.Paths.Match(path).Resource is not { } resource) return false;
        if (resource.ListsOf is null) return !resource.Divisible.IsEmpty;

        // A list of what is in all places has the last name of the lists of each.
        var kind = Encoding.ASCII.GetString(path[path.LastIndexOf((byte)'/')..]);
        return request.Profile.Resources.Values.Any(
            one => !one.Divisible.IsEmpty && one.Collection.Text.EndsWith(kind, StringComparison.Ordinal));
    }

    /// <summary>Begins to make the aggregate of a list's element; null where it is shown as it is.</summary>
    public async ValueTask<Task<ReadOnlyMemory<byte>>?> AskAsync(IListed of, ReadOnlyMemory<byte> element)
    {
        if (await FindAsync(of, element) is not { } aggregate) return null;
        var (columns, needsParts) = ((of as SiteList)?.Columns, await aggregate.NeedsPartsAsync(_siteClient.Documents, element));
        if (needsParts && Held is { } held && aggregate is { IsKnown: true, Division: null })
            await AddHeldPartsAsync(aggregate, held, of.Site, columns);
        var others = needsParts ? aggregate.Sites.RemoveAll(aggregate.Parts.ContainsKey) : [];
        var combined = OfAsync(aggregate, of.Site, element.ToArray(), others, columns);
        lock (_asking)
        {
            _asking.RemoveAll(static one => one.IsCompleted);
            _asking.Add(combined);
        }

        return combined;
    }

    /// <summary>One site's element as the aggregate, with what <paramref name="others"/> say of theirs now.</summary>
    public async Task<ReadOnlyMemory<byte>> OfAsync(
        Aggregate aggregate, string site, ReadOnlyMemory<byte> element, ImmutableArray<string> others, TableColumns? columns = null)
    {
        var names = new List<string>();
        lock (_asking)
        {
            // Where this site knows nothing of the replicant, some response must tell how far its sites are.
            foreach (var other in others.Length == 1 && !aggregate.IsKnown ? others : others.Remove(site))
            {
                if (_silent.GetValueOrDefault(other) is not { } silence || silence.UntilMs <= NowMs) names.Add(other);
                else aggregate.Parts.TryAdd(other, new AggregatePart(silence.IsUp && IsUp(other) ? PartKind.Silent : PartKind.LeftOut));
            }
        }

        if (names.Count > 0)
        {
            var question = new Question(aggregate.Path) { Accept = AcceptedTypes.JsonOf(_request.Exchange.Request) };
            using var asked = await AskedSites.AskAsync(_siteClient, _request, names, Known, _ => question, mayBeNone: true);
            foreach (var missing in asked.Missing)
            {
                NoteSilence(asked, missing);
                var what = aggregate.Division is null ? "statuses" : "totals";
                Warn(missing.Site, $"the {what} in this list omit {asked.NameWithReason(missing)}");
            }

            await AggregateResponses.ReadPartsAsync(aggregate, asked, site);
        }

        var shown = await aggregate.CombineAsync(_siteClient.Documents, element, site, _siteClient.Site, columns);
        foreach (var warning in aggregate.Warnings) Warn(warning, warning);
        if (aggregate.IsHeld && _request.Profile.Lists.Events is not null) _reads?.NoteHeld(SelectionOf(_request), aggregate.Path);
        return shown;
    }

    /// <summary>Notes an event of a site, which shows that it responds again.</summary>
    public void Hears(string site)
    {
        lock (_asking) _silent.Remove(site);
    }

    /// <summary>The values of <c>Warning</c> fields that tell who did not answer so far, and what has failed.</summary>
    public string[] Warnings(string here)
    {
        lock (_asking) return [.. _warnings.Values.Select(text => WarningHeader.Of(here, text))];
    }

    /// <summary>Awaits the questions that are open after the client went away, since they use its request.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAll(_asking);

    private async ValueTask<Aggregate?> FindAsync(IListed of, ReadOnlyMemory<byte> element)
    {
        var (known, told) = (await _shared.FindAsync(of), _shared.ToldOf(of));
        var path = (known?.MetaId ?? told?.MetaId) is { } metaId ? _shared.PathOf(of, metaId) : null;
        if (path is null) return _judge is null || of.Site != _siteClient.Site ? null : await FindOwnerAsync(element, told);

        // A site that marks its replicas has summed what is divided.
        if (told is not null && AggregateReads.DivisionOf(known) is not null) return null;
        var aggregate = AggregateReads.Find(_request, path, known, _replicants, _reads, told?.Sites);
        return aggregate is { Division: null } && aggregate.LacksReplica(of.Site) ? null : aggregate;
    }

    // The divided resource whose share here has made the element.
    private async ValueTask<Aggregate?> FindOwnerAsync(ReadOnlyMemory<byte> element, Replicas? told)
    {
        if (told is not null || _judge!.OwnerJudgedBy(element.Span) is not { } owner) return null;
        var path = Encoding.ASCII.GetBytes(owner);
        var known = await _shared.FindAsync(path);
        var aggregate = AggregateReads.DivisionOf(known) is null ? null : AggregateReads.Find(_request, path, known, _replicants, _reads);
        aggregate?.IsOfOwned = true;
        return aggregate;
    }

    private static async ValueTask AddHeldPartsAsync(Aggregate aggregate, HeldLists held, string showing, TableColumns? columns)
    {
        foreach (var other in aggregate.Sites)
        {
            if (other == showing || aggregate.LacksReplica(other) || await held.ReadAsync(other) is not { } list) continue;
            if ((list.Columns is null || columns?.Fits(list.Columns) == true) && held.Find(other, aggregate.Path) is { } replica)
                aggregate.Parts[other] = new AggregatePart(PartKind.Found, replica.ToArray());
        }
    }

    private bool IsUp(string site) => Known.Named(site) is { IsSelf: true } or { State: SiteState.Up };

    private void NoteSilence(SiteObservations asked, SiteObservation missing)
    {
        lock (_asking) _silent[missing.Site] = new Silence(NowMs + SilentShareTimeMs, asked.IsSilent(missing));
    }

    private void Warn(string key, string text)
    {
        lock (_asking)
        {
            if (_warnings.Count < WarningsMax) _warnings.TryAdd(key, text);
        }
    }

    private sealed class Silence(long untilMs, bool isUp)
    {
        public long UntilMs => untilMs;

        public bool IsUp => isUp;
    }
}
