using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Items;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>The ways in which a request to several sites as one place is carried out.</summary>
internal enum ReadWay
{
    /// <summary>This site's list, with the replicas marked, for another agent that joins lists.</summary>
    MarkedList,

    /// <summary>By this site alone, for a user that belongs to it, such as a controller.</summary>
    OwnSite,

    /// <summary>The sites' lists as one.</summary>
    List,

    /// <summary>One site's list, unless a search by name finds nothing in it.</summary>
    Search,

    /// <summary>The sites' watches as one.</summary>
    Watch,

    /// <summary>A watch that cannot be joined.</summary>
    RefusedWatch,

    /// <summary>One resource, at the site that has it.</summary>
    Item,

    /// <summary>A read with another method than GET, whose responses are not joined.</summary>
    Unjoined,

    /// <summary>A POST that changes nothing.</summary>
    PostSearch,

    /// <summary>The API versions that all sites serve.</summary>
    Discovery,

    /// <summary>What every site has by nature, from the nearest.</summary>
    Nearest,

    /// <summary>A new resource.</summary>
    Create,

    /// <summary>A new resource for which another site's agent has chosen this site.</summary>
    CreateHere,

    /// <summary>The deletion of a collection at all sites.</summary>
    DeleteCollection,
}

/// <summary>What <see cref="ReadClassifier"/> needs to know of a request.</summary>
internal readonly ref struct ReadRequest
{
    public required ServiceProfile Profile { get; init; }

    public required HttpMethod Method { get; init; }

    public required ReadOnlySpan<byte> Target { get; init; }

    /// <summary>Whether its method is LIST.</summary>
    public bool IsListMethod { get; init; }

    /// <summary>The path of the item or collection that the request is about, if that is not its own; else null.</summary>
    public byte[]? About { get; init; }

    /// <summary>Whether it only reads, by its method or by the profile.</summary>
    public bool IsRead { get; init; }

    public bool IsUpgrade { get; init; }

    /// <inheritdoc cref="RequestPlanner.HasQueryInBody"/>
    public bool HasQueryInBody { get; init; }

    /// <summary>Whether another site's agent has sent it.</summary>
    public bool IsFromSite { get; init; }

    /// <summary>Whether that agent joins the response with other sites' lists.</summary>
    public bool IsForJoining { get; init; }

    /// <summary>Whether it has no scope, and its user belongs to this site.</summary>
    public bool IsOfOwnUser { get; init; }

    public ReadOnlySpan<byte> Path => TargetParts.PathOf(Target);

    public static ReadRequest Of(in PlannedRequest request) => new()
    {
        Profile = request.Profile,
        Method = request.Exchange.Request.Method,
        Target = request.Exchange.Target,
        About = request.Exchange.About ?? request.Exchange.StandsFor,
        IsListMethod = RequestPlanner.IsList(request.Exchange.Request),
        IsRead = RequestPlanner.IsRead(request.Exchange, request.Profile),
        IsUpgrade = request.Exchange.Request.IsUpgrade,
        HasQueryInBody = RequestPlanner.HasQueryInBody(request.Exchange.Request),
        IsFromSite = request.Exchange.Origin.Link is not null,
        IsForJoining = request.ForJoining,
        IsOfOwnUser = request.Workflow is null && request.Profile.IsOfSite(request.User?.Name),
    };
}

/// <summary>The way of a request, with what was parsed to find it.</summary>
/// <param name="OfSeveral">The way where an alternative of the scope has several sites.</param>
/// <param name="OfOne">The way where it has one.</param>
internal readonly record struct ReadClass(ReadWay OfSeveral, ReadWay OfOne)
{
    public ReadClass(ReadWay way)
        : this(way, way)
    {
    }

    public bool IsRead { get; init; }

    /// <summary>The query of a list or a watch; else null.</summary>
    public ListQuery? Query { get; init; }

    /// <summary>The path of the resource below which a change acts, where that decides on the site; else null.</summary>
    public byte[]? Parent { get; init; }

    /// <summary>Whether a list's path may as well be one resource's, since no profile tells.</summary>
    public bool MayBeItem { get; init; }

    public ReadWay WayAt(int siteCount) => siteCount > 1 ? OfSeveral : OfOne;
}

/// <summary>Says in which way a request to several sites as one place is carried out. Pure.</summary>
internal static class ReadClassifier
{
    public static ReadClass Of(in ReadRequest request)
    {
        if (request.IsForJoining) return new(ReadWay.MarkedList);
        if (request.IsOfOwnUser) return new(ReadWay.OwnSite);
        var kind = request.Profile.KindOf(request.About is { } about ? about : request.Path);
        return request.IsRead ? OfRead(request, kind) with { IsRead = true } : OfChange(request, kind);
    }

    private static ReadClass OfRead(in ReadRequest request, ReadKind kind) => kind switch
    {
        ReadKind.One => new(ReadWay.Item),
        ReadKind.OfEverySite when !IsSearchByGet(request) => OfEverySite(request),
        _ when request.HasQueryInBody => new(ReadWay.Unjoined),
        _ when request.IsListMethod && request.Profile.Lists.ListQuery.Length > 0 => OfList(request),
        _ when request.Method == HttpMethod.Get => OfList(request) with { MayBeItem = kind == ReadKind.Unknown },
        _ => new(ReadWay.Unjoined),
    };

    private static ReadClass OfList(in ReadRequest request)
    {
        var lists = request.Profile.Lists;
        var query = new ListQuery(Encoding.UTF8.GetString(request.Target), lists);
        if (query.IsWatch) return new(lists.Events is null || request.IsUpgrade ? ReadWay.RefusedWatch : ReadWay.Watch) { Query = query };

        // Only a joined list understands a version of several sites, also where the scope has one site by now.
        return new(ReadWay.List, request.Profile.NamesSeveral(request.Target) ? ReadWay.List : ReadWay.Search) { Query = query };
    }

    private static ReadClass OfChange(in ReadRequest request, ReadKind kind)
    {
        if (request.IsFromSite) return new(ReadWay.CreateHere);

        // By convention a path does not tell whether it is a collection; what any method but POST changes is one resource.
        if (kind == ReadKind.One || (kind == ReadKind.Unknown && request.Method != HttpMethod.Post)) return new(ReadWay.Item);
        if (kind == ReadKind.List && request.Method == HttpMethod.Delete) return new(ReadWay.DeleteCollection);
        if (kind != ReadKind.OfEverySite && ItemPaths.ParentOf(request.Profile, request.Path) is { } parent)
            return new(ReadWay.Item) { Parent = parent };
        if (!KeepsNothing(request)) return new(ReadWay.Create);
        return kind == ReadKind.OfEverySite ? OfEverySite(request) : new(ReadWay.Unjoined);
    }

    private static ReadClass OfEverySite(in ReadRequest request) => request.Method switch
    {
        HttpMethod.Post when KeepsNothing(request) => new(ReadWay.PostSearch, ReadWay.Nearest),
        HttpMethod.Get when request.Profile.IsDiscovery(request.Path) => new(ReadWay.Discovery, ReadWay.Nearest),
        _ => new(ReadWay.Nearest),
    };

    // A profile names a search for its POST, and the service may take a GET there too.
    private static bool IsSearchByGet(in ReadRequest request) =>
        request.Method == HttpMethod.Get
        && request.Profile.Paths.Match(request.Path) is { Kind: PathKind.Collection, Resource.Visibility: Visibility.None }
        && PostSearches.IsNamedLikeSearch(request.Path);

    private static bool KeepsNothing(in ReadRequest request) =>
        request.Profile.Paths.Match(request.Path).Resource?.Visibility == Visibility.None;
}
