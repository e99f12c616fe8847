using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reads;

/// <summary>How often other sites were asked for a path, and how often they were not, because too many paths were cached.</summary>
internal readonly record struct LocatorCounters(long Asked, long Shed);

/// <summary>
/// Finds a replicant that only other sites have, by asking those that hold any. Results are cached for a moment, negative ones too. While
/// the cache is full no site is asked, so that a flood of 404s stays at this site.
/// </summary>
/// <remarks>
/// Only sites that are up and announce replicas in their heartbeats are asked, nearest first. They know a replicant by its meta-id alone.
/// </remarks>
internal sealed class RemoteReplicantLocator(ReplicationContext context, GroupRegistry groups, ResourceIndex index)
    : AgentServer(Locate.Endpoint, context.Mesh)
{
    /// <summary>Most sites that are asked, nearest first, whether a path names a replicant of theirs.</summary>
    private const int RemoteSitesMax = 128;

    /// <summary>How long the other sites' responses about a path are cached.</summary>
    internal const int RemoteCacheKeepMs = 2_000;

    /// <summary>Most paths whose responses are cached. While the cache is full, no site is asked about another path.</summary>
    internal const int RemoteCachedMax = 256;

    /// <summary>
    /// How long a path means this site's own resource after that was deleted: a repeated DELETE must not delete a replicant of that name at
    /// other sites.
    /// </summary>
    private const int DeletedPathKeepMs = 600_000;

    public const string LinkService = "cheops.replicants";

    // The target is a slash, the service and the path.
    private static readonly AgentCall<ServicePath, Found> Locate = new(new(LinkService, requestSizeMax: 0), "/")
    {
        Method = "GET",
        ServesAnyPath = true,
        Request = new(
            static _ => default,
            static (_, target) => target.IndexOf('/', 1) is > 0 and var end ? new(target[1..end], target[end..]) : new("", ""),
            static request => $"/{request.Service}{request.Path}"),
        Response = new(static found => Encoding.ASCII.GetBytes($"{found.CreatedBy} {found.Moves} {found.Group}"), DecodeFound)
        {
            MediaType = AgentResponse.TextType,
        },

        // The service's profile says whether a read of the path needs more than read access.
        Right = CallRights.JudgedByServer,
        Limits = new(1024, Timeouts.RemoteMs),
    };

    private readonly Lock _gate = new();

    private readonly ExpiringMap<(string Service, string Path), Task<Found?>> _cache =
        new(RemoteCachedMax, TimeSpan.FromMilliseconds(RemoteCacheKeepMs), context.Time);

    private readonly ExpiringMap<(string Service, string Path), bool> _deletedHere =
        new(Bounds.DeletedPathsKeptMax, TimeSpan.FromMilliseconds(DeletedPathKeepMs), context.Time);

    private Holders _holders = new([], []);
    private LocatorCounters _counters;

    private sealed record Holders(ImmutableArray<SiteStatus> Mesh, ImmutableArray<string> Sites);

    private sealed record ServicePath(string Service, string Path);

    // The site does not travel: the caller knows it.
    private sealed record Found(OperationId CreatedBy, int Moves, GroupId Group, string Site = "");

    public LocatorCounters Counters
    {
        get
        {
            lock (_gate) return _counters;
        }
    }

    /// <summary>Whether any other site is up that holds replicas.</summary>
    public bool HasHolders => CurrentHolders().Length > 0;

    /// <summary>This site's own resource at a path is deleted, or may be. For a while the path means no other site's replicant.</summary>
    public void NoteDeleted(string service, ReadOnlySpan<byte> path) =>
        _deletedHere.Set((service, Encoding.ASCII.GetString(path)), true);

    /// <summary>Finds the nearest site that has the replicant whose meta-id is in a path.</summary>
    /// <param name="service">The service.</param>
    /// <param name="path">The request's path.</param>
    /// <param name="isRead">Whether the request only reads. A site of the replicant's own group reads its own replica only.</param>
    /// <returns>Null when no site has it, when different replicants have the name, or when no site was asked.</returns>
    public async Task<string?> FindAsync(string service, ReadOnlyMemory<byte> path, bool isRead)
    {
        if (Lookup((service, Encoding.ASCII.GetString(path.Span))) is not { } lookup || await lookup is not { } found) return null;
        return isRead && groups.Find(found.Group)?.Sites.Contains(context.Site) == true ? null : found.Site;
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Locate.HandledBy(HandleLocateAsync)];

    private static Found? DecodeFound(ReadOnlyMemory<byte> body) =>
        Encoding.ASCII.GetString(body.Span).Split(' ') is [var create, var moved, var group]
        && OperationId.TryParse(create, out var createdBy)
        && int.TryParse(moved, NumberStyles.None, CultureInfo.InvariantCulture, out var moves)
        && OperationId.TryParse(group, out var groupId)
            ? new(createdBy, moves, new GroupId(groupId.Value))
            : null;

    private async Task<CallReply<Found>> HandleLocateAsync(string site, ServicePath request)
    {
        var service = request.Service;
        var path = Encoding.ASCII.GetBytes(request.Path);
        var needed = context.Profiles.For(service).WhyNoRead(path) is null ? Access.Read : Access.Write;
        if (context.Mesh.GrantTo(site).Of(service) < needed) return AgentResponse.Forbidden;
        if (!index.MayName(service, path)) return AgentResponse.NotFound;
        if (!index.Expected.IsRecovered && await groups.WaitForRecoveryAsync(service, path, isRead: false) is not null)
            return AgentResponse.Unavailable;
        return index.FindByMetaId(service, path) is { Operator: not Operation.OfFleet } record
            ? new Found(record.CreatedBy, record.Moves, record.Group)
            : AgentResponse.NotFound;
    }

    // The mesh swaps its list of sites whole, so a race here only computes the same list twice.
    private ImmutableArray<string> CurrentHolders()
    {
        var (mesh, holders) = (context.Mesh.Sites, Volatile.Read(ref _holders));
        if (holders.Mesh == mesh) return holders.Sites;
        var sites = mesh.Where(site => site is { IsSelf: false, IsOccasional: false, HoldsReplicants: true, State: SiteState.Up });
        holders = new Holders(mesh, [.. sites.NearestFirst().Take(RemoteSitesMax).Select(site => site.Name)]);
        Volatile.Write(ref _holders, holders);
        return holders.Sites;
    }

    private Task<Found?>? Lookup((string Service, string Path) key)
    {
        lock (_gate)
        {
            if (_deletedHere.TryGet(key, out _)) return null;
            if (_cache.TryGet(key, out var lookup)) return lookup;
            if (_cache.IsFull)
            {
                _counters = _counters with { Shed = _counters.Shed + 1 };
                return null;
            }

            _counters = _counters with { Asked = _counters.Asked + 1 };
            _cache.Set(key, lookup = AskAllAsync(Locate.With(new(key.Service, key.Path))));
            return lookup;
        }
    }

    private async Task<Found?> AskAllAsync(OutgoingCall<Found> call)
    {
        await Scheduling.Yield();
        var found = (await Task.WhenAll(CurrentHolders().Select(site => AskAsync(site, call)))).OfType<Found>().ToArray();

        // During a move two groups know the replicant, and the new one counts.
        return found.DistinctBy(replicant => replicant.CreatedBy).Count() == 1 ? found.MaxBy(replicant => replicant.Moves) : null;
    }

    private async Task<Found?> AskAsync(string site, OutgoingCall<Found> call) =>
        (await context.Agents.SendAsync(site, call)).Value is { } found ? found with { Site = site } : null;
}
