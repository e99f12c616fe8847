using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Shares;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Items;

/// <summary>
/// Asks the sites of <c>&amp;</c> for the resource of one request, and gathers what <see cref="ReplicaChoice"/> decides by.
/// </summary>
internal sealed class ReplicaObserver
{
    private readonly SiteClient _siteClient;
    private readonly IReplicants _replicants;
    private readonly UserFinder _users;
    private readonly ImmutableArray<string> _sites;
    private readonly byte[] _item;
    private readonly bool _hasRules;
    private Replicant? _replicant;
    private string _first;

    public ReplicaObserver(
        SiteClient siteClient, IReplicants replicants, UserFinder users, ImmutableArray<SiteStatus> known, in PlannedRequest request,
            Plan plan)
    {
        (_siteClient, _replicants, _users, Known, Request) = (siteClient, replicants, users, known, request);
        var (exchange, head) = (request.Exchange, request.Exchange.Request);
        var match = request.Profile.Paths.Match(exchange.ResourcePath);
        _sites = ReplicaSites.Of(request.ReadAmong!, known);
        _item = exchange.ResourcePath[..^match.Action.Length].ToArray();
        _first = plan is SitePlan planned ? planned.Site : siteClient.Site;
        Facts = new ReplicaFacts
        {
            Here = siteClient.Site,
            Id = Encoding.UTF8.GetString(match.Id),
            Kind = match.Resource,
            IsRead = plan is SitePlan,
            ReadsItem = plan is SitePlan && !head.IsUpgrade && (match.Action.IsEmpty || exchange.About is not null),
            IsDeletion = head.Method == HttpMethod.Delete,
            OnlyShows = request.Profile.Apply?.OnlyShows(head) == true,
            Applies = request.Profile.Apply?.IsBy(head) == true,
        };
        _hasRules = Facts.ReadsItem && exchange.About is null && RestStatus.RulesOf(request.Profile, Facts.Kind) is not null
            && AcceptedTypes.MayBeJson(head);
    }

    public ReplicaFacts Facts { get; }

    /// <summary>What the mesh knows of the sites.</summary>
    public ImmutableArray<SiteStatus> Known { get; }

    /// <summary>The request; with its user, once other sites were asked.</summary>
    public PlannedRequest Request { get; private set; }

    /// <summary>The aggregate that the client is shown; null for none.</summary>
    public Aggregate? Aggregate { get; private set; }

    private string Here => _siteClient.Site;

    private Question AsJson => field ??=
        new Question(Request.Exchange.Target.ToArray()) { Accept = AcceptedTypes.JsonOf(Request.Exchange.Request) };

    /// <summary>Whether a site's controller has made the resource that a site has. The response is used up.</summary>
    public static async Task<bool> IsOwnedAsync(ResourceProfile kind, AskedSite found)
    {
        try
        {
            return RequestMarks.AnyIn(kind, kind.StaysHere, (await AggregateResponses.KeepAsync(found)).Body);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Asks the site whose replica the client is shown.</summary>
    public async ValueTask<AskedSite> AskFirstAsync()
    {
        if (Facts.IsRead && _replicants.Index.MayName(Request.Service, _item))
        {
            // The index may read the disk: not on a thread that serves sockets.
            await Scheduling.Yield();
            _replicant = _replicants.Index.Find(Request.Service, _item);
        }

        _first = ShowingSite(_first);
        if (_hasRules && _replicant is not null) Aggregate = FindAggregate(_replicant, null);
        var first = new AskedSite(_first, await SendFirstAsync());
        if (_hasRules && first.HasReplica && _first != Here) Aggregate ??= FindAggregate(null, first.Replicas.Sites);
        return first;
    }

    /// <summary>The warning for a client that finds here what the other sites may lack; null for none.</summary>
    public ResponseNote? UnsentChangesAt(SiteObservation first)
    {
        if (!first.Has || first.Site != Here || Request.Exchange.About is not null) return null;
        if (Facts is not { ReadsItem: true, Kind: { } kind }) return null;
        var ownFields = _replicant is null ? null : _replicants.OwnFieldsOf(_replicant);
        return UnsentChanges.WarningFor(Request, Here, _sites, kind, ownFields) is { } text ? ResponseNote.Warning(Here, text) : null;
    }

    /// <summary>The replicant whose other replicas a read waits for, after a 404 at the first site; null for none.</summary>
    public Replicant? FindEnding() => Facts.IsRead ? _replicant ?? _replicants.FindDeleted(Request.Service, _item) : null;

    /// <summary>Asks the other sites after a 404 at the first. They get less time where the 404 most likely stands.</summary>
    public ValueTask<AskedSites> SearchAsync(bool isEnding) => AskAsync(_sites.Remove(_first), new Question(_item)
    {
        TimeMaxMs = Facts.MeansAnySite || isEnding ? Timeouts.ListHeadsMs : Timeouts.NameAskedMs,
        Accept = Facts.MayBeOwned ? AcceptedTypes.Json : "*/*",
    });

    /// <summary>Adds to the other sites' responses what the index and the body of the found resource show.</summary>
    public async ValueTask<ReplicaSearch> ExamineAsync(SiteObservation first, AskedSites others, Replicant? ending)
    {
        var search = new ReplicaSearch(first, others, ending);
        if (search.Found is not { } found)
            return ending is null ? search : search with { EndingStates = ReplicaStates.Parse(_replicants.Describe(ending)) };
        if (ReplicaChoice.DependsOnOwner(Facts, search)) return search with { IsOwned = await IsOwnedAsync(Facts.Kind!, others[found]) };
        if (!_hasRules || search.Replica is not { } replica) return search;
        Aggregate ??= FindAggregate(null, replica.Replicas.Sites);
        return search with { HasAggregate = Aggregate is not null };
    }

    /// <summary>Asks one site for the resource, in a form that can be aggregated.</summary>
    public async ValueTask<AskedSite> AskAgainAsync(string site) => new(site, await _siteClient.AskAsync(Request, site, AsJson));

    /// <summary>Asks the sites of the aggregate, but for the one that shows it.</summary>
    public ValueTask<AskedSites> AskForPartsAsync(string showing) => AskAsync(Aggregate!.Sites.Remove(showing), AsJson);

    /// <summary>Asks the other sites whether they have a resource of the same name.</summary>
    public ValueTask<AskedSites> AskForNamesakesAsync() =>
        AskAsync(_sites.Remove(_first), new Question(_item) { TimeMaxMs = Timeouts.NameAskedMs });

    // Where this site has no replica, lists and watches show that of the first site, and a read must agree with them.
    private string ShowingSite(string planned)
    {
        if (!_sites.Contains(planned) && _replicant is null) return Known.FirstThere(_sites) ?? _sites[0];
        return planned != Here && _hasRules ? Known.FirstThere(_sites.Remove(Here)) ?? planned : planned;
    }

    private ValueTask<Call> SendFirstAsync()
    {
        var head = Request.Exchange.Request;
        var mayAggregate = Aggregate is not null || (_hasRules && _first != Here);
        if (mayAggregate && !head.TryGet("if-match"u8, out _) && !head.TryGet("if-none-match"u8, out _))
            return _siteClient.AskAsync(Request, _first, AsJson);
        if (Facts.ReadsItem) return _siteClient.TryAsync(Request, _first);
        return _siteClient.AskAsync(Request, _first, new Question(_item) { Accept = "*/*" });
    }

    private Aggregate? FindAggregate(Replicant? known, IEnumerable<string>? members) =>
        AggregateReads.Find(Request, _item, known, _replicants.Index, new AggregateReads(Here, _replicants, _sites), members);

    // This site's service has judged the user's token itself. Other sites are told whose it is.
    private async ValueTask<AskedSites> AskAsync(ImmutableArray<string> sites, Question question)
    {
        var (user, problem) = Request.User is null
            ? await _users.FindAsync(Request.Exchange, Request.Profile, Request.ReadAmong!) : default;
        Request = Request with { User = user ?? Request.User };
        return await AskedSites.AskAsync(_siteClient, Request, problem is null ? sites : [], Known, _ => question, mayBeNone: true);
    }
}
