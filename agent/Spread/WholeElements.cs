using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Spread.Watching;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto;

namespace Cheops.Agent.Spread;

/// <summary>
/// Adds to the elements of one list or watch what the other sites have of them. For several elements these are asked at once. Who does
/// not answer is missing, and not asked again for a while, so that it holds up one element and not each.
/// </summary>
internal sealed class WholeElements : IAsyncDisposable
{
    private const int WarningsMax = 8;

    private readonly SiteClient _siteClient;
    private readonly PlannedRequest _request;
    private readonly IReplicantIndex _replicants;
    private readonly SharedElements _shared;
    private readonly WholeReads? _reads;
    private readonly Dictionary<string, Silence> _silent = [];
    private readonly Dictionary<string, string> _warnings = [];
    private readonly List<Task> _asking = [];

    // The rules, for a client that judges something divided by what one share has made.
    private IStatusRules? _judge;

    private WholeElements(
        SiteClient siteClient, PlannedRequest request, IReplicantIndex replicants, SharedElements shared, WholeReads? reads) =>
        (_siteClient, _request, _replicants, _shared, _reads) = (siteClient, request, replicants, shared, reads);

    /// <summary>What is known of the sites.</summary>
    public ImmutableArray<SiteStatus> Known { get; set; }

    /// <summary>The sites' lists, where they may stand in for questions.</summary>
    public HeldLists? Held { get; set; }

    private long NowMs => _request.Exchange.Deadlines.NowMs;

    /// <summary>For a request; null where nothing of what it lists is a whole.</summary>
    /// <param name="request">The request for the list or watch.</param>
    /// <param name="known">What is known of the sites.</param>
    /// <param name="replicants">Knows what is divided.</param>
    /// <param name="shared">Knows which elements are.</param>
    /// <param name="asked">Sites that were asked for the list: who is missing from it is not asked again at once, nor named again.</param>
    /// <param name="reads">Null where replicas are shown as they are.</param>
    public static WholeElements? For(
        SiteClient siteClient, PlannedRequest request, ImmutableArray<SiteStatus> known, IReplicantIndex replicants, SharedElements shared,
        AskedSites? asked = null, WholeReads? reads = null)
    {
        if (RestStatus.RulesOf(request.Profile, request.Profile.Paths.Match(request.Exchange.Path).Resource) is null) reads = null;
        if (reads is null && (!replicants.HasDivided(request.Service) || !MayBeDivided(request))) return null;
        var whole = new WholeElements(siteClient, request, replicants, shared, reads) { Known = known };
        var head = request.Exchange.Request;
        if (reads is not null && request.Profile.Rules.Status is { } rules && replicants.HasDivided(request.Service)
            && head.TryGet("user-agent"u8, out var line) && rules.JudgesByOwned(head.Value(line)))
        {
            whole._judge = rules;
        }

        foreach (var missing in asked?.Missing ?? []) whole.NoteSilence(asked!, missing);
        return whole;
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

    /// <summary>Begins to make the whole of a list's element; null where it is shown as it is.</summary>
    public async ValueTask<Task<ReadOnlyMemory<byte>>?> AskAsync(IListed of, ReadOnlyMemory<byte> element)
    {
        var (known, told) = (await _shared.FindAsync(of), _shared.ToldOf(of));
        var path = known is null && told is null ? null : _shared.PathOf(of, known?.MetaId ?? told!.MetaId);
        var owner = path is null && of.Site == _siteClient.Site && _judge is not null ? _judge.OwnerJudgedBy(element.Span) : null;
        if (owner is not null) known = await _shared.FindAsync(path = Encoding.ASCII.GetBytes(owner));

        // A site that tells of its replicants has summed what is divided.
        if (path is null || (WholeReads.DivisionOf(known) is null ? owner is not null : told is not null)
            || WholeReads.Find(_request, path, known, _replicants, _reads, told?.Sites) is not { } whole
            || (whole.Division is null && whole.Says(of.Site, "missing")))
        {
            return null;
        }

        whole.IsOfOwned = owner is not null;
        var (columns, needsParts) = ((of as SiteList)?.Columns, await whole.NeedsPartsAsync(_siteClient.Documents, element));
        foreach (var other in needsParts && Held is not null && whole is { IsKnown: true, Division: null } ? whole.Sites : [])
        {
            if (other != of.Site && !whole.Says(other, "missing") && await Held!.ReadAsync(other) is { } list
                && (list.Columns is null || columns?.Fits(list.Columns) == true) && Held.Find(other, path) is { } replica)
            {
                whole.Parts[other] = new WholePart(PartKind.Found, replica.ToArray());
            }
        }

        var others = needsParts ? whole.Sites.RemoveAll(whole.Parts.ContainsKey) : [];
        var combined = OfAsync(whole, of.Site, element.ToArray(), others, columns);
        lock (_asking)
        {
            _asking.RemoveAll(static one => one.IsCompleted);
            _asking.Add(combined);
        }

        return combined;
    }

    /// <summary>One site's element as the whole, with what <paramref name="others"/> say of theirs now.</summary>
    public async Task<ReadOnlyMemory<byte>> OfAsync(
        Whole whole, string site, ReadOnlyMemory<byte> element, ImmutableArray<string> others, TableColumns? columns = null)
    {
        var names = new List<string>();
        lock (_asking)
        {
            // Where this site knows nothing of the replicant, some response must tell how far its sites are.
            foreach (var other in others.Length == 1 && !whole.IsKnown ? others : others.Remove(site))
            {
                if (_silent.GetValueOrDefault(other) is not { } silence || silence.UntilMs <= NowMs) names.Add(other);
                else whole.Parts.TryAdd(other, new WholePart(silence.IsUp && IsUp(other) ? PartKind.Silent : PartKind.LeftOut));
            }
        }

        if (names.Count > 0)
        {
            var question = new Question(whole.Path) { Accept = AcceptedTypes.JsonOf(AcceptedTypes.Of(_request.Exchange.Request)) };
            var asked = await AskedSites.AskAsync(_siteClient, _request, names, Known, _ => question, mayBeNone: true);
            try
            {
                foreach (var missing in asked.Missing)
                {
                    NoteSilence(asked, missing);
                    var from = whole.Division is null ? "status in" : "sums of";
                    Warn(missing.Site, $"{missing.Site} is missing from the {from} this list: {asked.WhyMissing(missing)}");
                }

                await WholeResources.ReadPartsAsync(whole, asked, site);
            }
            finally
            {
                asked.Release();
            }
        }

        var shown = await whole.CombineAsync(_siteClient.Documents, element, site, _siteClient.Site, columns);
        foreach (var warning in whole.Warnings) Warn(warning, warning);
        if (whole.IsHeld && _request.Profile.Lists.Events is not null) _reads?.NoteHeld(SelectionOf(_request), whole.Path);
        return shown;
    }

    /// <summary>A site tells something: then it answers, too.</summary>
    public void Hears(string site)
    {
        lock (_asking) _silent.Remove(site);
    }

    /// <summary>The values of <c>Warning</c> fields that tell who did not answer so far, and what has failed.</summary>
    /// <param name="here">Who says it.</param>
    public string[] Warnings(string here)
    {
        lock (_asking) return [.. _warnings.Values.Select(text => WarningHeader.Of(here, text))];
    }

    /// <summary>Awaits whoever was asked in vain, since the client went away: until then the request is in use.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAll(_asking);

    private bool IsUp(string site) => Known.Named(site) is { IsSelf: true } or { State: SiteState.Up };

    private void NoteSilence(AskedSites asked, AskedSite missing)
    {
        lock (_asking) _silent[missing.Site] = new Silence(NowMs + Bounds.SilentShareTimeMs, asked.IsSilent(missing));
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
