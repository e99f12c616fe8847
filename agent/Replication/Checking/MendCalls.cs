using Cheops.Agent.Api;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A replicant of a site that is to be mended, and a site that has a replica of it.</summary>
/// <param name="Key">The replicant.</param>
/// <param name="Holder">That site.</param>
/// <param name="Rank">Its place in the order of needs: containers first, and then as they were made.</param>
internal sealed record MendItem(ReplicantKey Key, string Holder, long Rank);

/// <summary>
/// Lets any site have another one mended. Only a site with a right replica can start a repair, so the work is done there.
/// </summary>
/// <remarks>A site is served only if all sites of the replicant allow it to write: it could make the same changes as a client.</remarks>
internal sealed class MendCalls(ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaMender mender)
    : AgentService(LinkService, Bounds.GroupEntrySizeMax)
{
    public const string LinkService = "cheops.repairs";

    /// <summary>Most replicants in one response.</summary>
    internal const int PageSize = 20_000;

    /// <summary>Most sites that are asked for the replicants of one site.</summary>
    public const int AskedMax = 256;

    private const string ListPath = "/list", MendPath = "/mend", FromPath = "/from";

    private readonly AgentClient _client =
        context.ClientOf(LinkService, new(Bounds.ComparedSizeMax, Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs));

    /// <summary>
    /// Runs <c>repair</c> here for another site's operator, with or without <c>--recreate</c>. It gives the API's response.
    /// </summary>
    public Func<ReplicantKey, bool, Task<ApiAnswer>>? Repair { get; set; }

    /// <summary>The replicants of a site that one of some sites is to see to: the first of them that has a replica.</summary>
    /// <exception cref="IOException">The holder cannot be asked.</exception>
    public async Task<List<MendItem>> ListAsync(string holder, string site, string service, string[] asked)
    {
        var all = new List<MendItem>();
        for (var (after, isLast) = (0UL, false); !isLast;)
        {
            var request = new EntryWriter().Text(site).Text(service).Texts(asked).Number((long)after);
            var page = ReadPage(
                holder, holder == context.Site ? List(context.Site, request.Written) : await CallAsync(holder, ListPath, request));
            all.AddRange(page);
            isLast = page.Count < PageSize;
            if (!isLast) after = PlaceOf(page[^1].Key) + 1;
        }

        return all;
    }

    /// <summary>Has a site's replica mended, at a holder or else at the site that the holder names as right.</summary>
    public async Task<MendResult> MendAsync(string holder, ReplicantKey key, string site, MendMode mode, CancellationToken cancellation)
    {
        var result = await MendAtAsync(holder, key, site, mode, cancellation);
        return result.Source.Length > 0 ? await MendAtAsync(result.Source, key, site, mode, cancellation) : result;
    }

    /// <summary>Has a site run <c>repair</c>, and returns its API's status and body.</summary>
    /// <exception cref="IOException">The site cannot be asked.</exception>
    public async Task<(int Status, ReadOnlyMemory<byte> Body)> RepairFromAsync(string source, ReplicantKey key, bool recreates)
    {
        var reader = new EntryReader(await CallAsync(source, FromPath, key.Write(new()).Byte(recreates ? (byte)1 : (byte)0)));
        var (status, body) = (reader.Small(), reader.Bytes(Bounds.ComparedSizeMax));
        return reader.IsWhole && status is >= 200 and < 600 ? (status, body) : throw Malformed(source);
    }

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var body = request.Body.GetValueOrDefault();
        if (request.Target == ListPath) return List(request.Site, body) is { IsEmpty: false } page ? AgentResponse.Binary(page) : new(400);
        if (Parse(request.Target, body) is not var (key, site, flag)) return new(400);

        // The caller is judged first, or the status would tell any site which replicants exist.
        if (context.Mesh.WhyNotWriter(key.Service, request.Site, [context.Site]) is { } barred) return AgentResponse.Text(403, barred);
        if (index.Find(key) is not { } record) return AgentResponse.Text(404, $"{context.Site} knows no replicant {key}");
        if (WhyNotAllowed(request.Site, record) is { } reason) return AgentResponse.Text(403, reason);
        if (request.Target == FromPath)
        {
            var answer = await Repair!(key, flag != 0);
            return AgentResponse.Binary(new EntryWriter().Small(answer.Status).Bytes(answer.Body.Span).Written);
        }

        var result = await MendAtAsync(context.Site, key, site, (MendMode)flag, context.Closing);
        return AgentResponse.Binary(
            new EntryWriter().Byte((byte)result.State).Text(Excerpts.Of(result.Detail)).Text(result.Source).Written);
    }

    private static (ReplicantKey Key, string Site, byte Flag)? Parse(string target, ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var (key, site) = (ReplicantKey.Read(ref reader), target == MendPath ? reader.Text(Bounds.SiteNameLengthMax) : "");
        var flag = reader.Byte();
        return reader.IsWhole && target is MendPath or FromPath && Enum.IsDefined((MendMode)flag) ? (key, site, flag) : null;
    }

    private string? WhyNotAllowed(string asker, ReplicantRecord record) => asker == context.Site
        ? null
        : context.Mesh.WhyNotWriter(record.Key.Service, asker, groups.SitesOf(record.Group).Remove(asker));

    // Empty for a malformed request.
    private ReadOnlyMemory<byte> List(string asker, ReadOnlyMemory<byte> request)
    {
        var reader = new EntryReader(request);
        var (site, service) = (reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.ServiceNameLengthMax));
        var (asked, after) = (reader.Texts(AskedMax, Bounds.SiteNameLengthMax).ToHashSet(), (ulong)reader.Number());
        if (!reader.IsWhole) return default;

        var nearest = new PriorityQueue<MendItem, ulong>();
        index.Visit(record =>
        {
            var holder = record.LocalIds.Keys.FirstOrDefault(one => one != site && asked.Contains(one)) ?? site;
            if (holder != context.Site || record.IsTerminating || (service.Length > 0 && record.Key.Service != service)
                || PlaceOf(record.Key) < after || groups.SitesOf(record.Group) is var sites && (sites.Length < 2 || !sites.Contains(site))
                || WhyNotAllowed(asker, record) is not null) return true;
            nearest.Enqueue(
                new(record.Key, holder, context.ResourceOf(record).IsContainer() ? 0 : record.CreatedUnixMs), ~PlaceOf(record.Key));
            if (nearest.Count > PageSize) nearest.Dequeue();
            return true;
        });
        var writer = new EntryWriter().Small(nearest.Count);
        foreach (var (item, _) in nearest.UnorderedItems.OrderByDescending(static one => one.Priority))
            item.Key.Write(writer).Number(item.Rank);
        return writer.Written;
    }

    private static ulong PlaceOf(ReplicantKey key) => (ulong)Digests.Of(key.Write(new()).Written.Span) >> 1;

    private static List<MendItem> ReadPage(string holder, ReadOnlyMemory<byte> page)
    {
        var reader = new EntryReader(page);
        var items = new List<MendItem>();
        for (var left = reader.Count(PageSize); left > 0; left--) items.Add(new(ReplicantKey.Read(ref reader), holder, reader.Number()));
        return reader.IsWhole ? items : throw Malformed(holder);
    }

    private async Task<MendResult> MendAtAsync(string holder, ReplicantKey key, string site, MendMode mode, CancellationToken cancellation)
    {
        try
        {
            if (holder != context.Site)
                return ReadResult(holder, await CallAsync(holder, MendPath, key.Write(new()).Text(site).Byte((byte)mode)));
            using var deadline = context.DeadlineIn(Bounds.OperationWaitMaxMs, cancellation);
            return await mender.MendAsync(key, site, mode, deadline.Token);
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException)
        {
            return new(MendState.Postponed, e is IOException ? e.Message : $"{holder} has not finished the repair in time");
        }
    }

    private static MendResult ReadResult(string holder, ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var result = new MendResult((MendState)reader.Byte(), reader.Text(Bounds.ResponseExcerptSizeMax))
        {
            Source = reader.Text(Bounds.SiteNameLengthMax),
        };
        return reader.IsWhole && Enum.IsDefined(result.State) ? result : throw Malformed(holder);
    }

    private async Task<ReadOnlyMemory<byte>> CallAsync(string site, string path, EntryWriter request)
    {
        await context.Mesh.ReachAllAsync([site]);
        if (context.Mesh.Sites.Named(site) is not { State: SiteState.Up } known)
            throw new CommandException(503, $"{site} is down") { IsTransient = true };
        if (!known.Has(PeerFeature.Checks))
            throw new CommandException(
                409, $"the version at {site} cannot repair other sites: upgrade {site}, or run 'cheops replicants repair' there");
        try
        {
            var response = await _client.PostInTimeAsync(site, path, request.Written, context.Time, context.Closing);
            return response.Status == 200 ? response.Body
                : throw new CommandException(
                    response.Status is 403 or 404 ? response.Status : 502, $"{site} refuses: {Excerpts.Of(response)}");
        }
        catch (TimeoutException)
        {
            throw new CommandException(503, $"{site} has not responded in time") { IsTransient = true };
        }
    }

    private static IOException Malformed(string site) => new($"the response of {site} cannot be read: is its agent newer than this one?");
}
