using Cheops.Agent.Api;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A replicant of a site that is to be repaired, and a site that has a replica of it.</summary>
/// <param name="Key">The replicant.</param>
/// <param name="Holder">That site.</param>
/// <param name="Rank">Its place in the order of needs: containers first, and then as they were made.</param>
internal sealed record RepairItem(ReplicantKey Key, string Holder, long Rank);

/// <summary>
/// Lets any site have another one repaired. Only a site with a right replica can start a repair, so the work is done there.
/// </summary>
/// <remarks>A site is served only if all sites of the replicant allow it to write: it could make the same changes as a client.</remarks>
internal sealed class RepairCalls(ReplicationContext context, GroupRegistry groups, ResourceIndex index, VerdictRepairer repairer)
{
    public const string LinkService = "cheops.repairs";

    /// <summary>Most replicants in one response.</summary>
    internal const int PageSize = 20_000;

    /// <summary>Most sites that are asked for the replicants of one site.</summary>
    public const int AskedMax = 256;

    public const string ListPath = "/list", RepairPath = "/mend", FromPath = "/from";

    private readonly AgentClient _client =
        context.ClientOf(LinkService, new(Bounds.ComparedSizeMax, Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs));

    /// <summary>The replicants of a site that one of some sites is to see to: the first of them that has a replica.</summary>
    /// <exception cref="IOException">The holder cannot be asked.</exception>
    public async Task<List<RepairItem>> ListAsync(string holder, string site, string service, string[] asked)
    {
        var all = new List<RepairItem>();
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

    /// <summary>Has a site's replica repaired, at a holder or else at the site that the holder names as right.</summary>
    public async Task<SiteRepairResult> RepairAsync(
        string holder, ReplicantKey key, string site, RepairMode mode, CancellationToken cancellation)
    {
        var result = await RepairAtAsync(holder, key, site, mode, cancellation);
        return result.Source.Length > 0 ? await RepairAtAsync(result.Source, key, site, mode, cancellation) : result;
    }

    /// <summary>Has a site run <c>repair</c>, and returns its API's status and body.</summary>
    /// <exception cref="IOException">The site cannot be asked.</exception>
    public async Task<(int Status, ReadOnlyMemory<byte> Body)> RepairFromAsync(string source, ReplicantKey key, bool recreates)
    {
        var reader = new EntryReader(await CallAsync(source, FromPath, key.Write(new()).Byte(recreates ? (byte)1 : (byte)0)));
        var (status, body) = (reader.Small(), reader.Bytes(Bounds.ComparedSizeMax));
        return reader.IsWhole && status is >= 200 and < 600 ? (status, body) : throw Malformed(source);
    }

    /// <summary>The other side of these calls.</summary>
    /// <param name="repairFromHere">Runs <c>repair</c> for another site's operator, with or without <c>--recreate</c>.</param>
    public IAgentService ServiceWith(Func<ReplicantKey, bool, Task<ApiAnswer>> repairFromHere) => new Service(this, repairFromHere);

    private sealed class Service(RepairCalls calls, Func<ReplicantKey, bool, Task<ApiAnswer>> repairFromHere)
        : AgentService(LinkService, Bounds.GroupEntrySizeMax)
    {
        protected override Task<AgentResponse> HandleAsync(AgentRequest request) => calls.HandleAsync(request, repairFromHere);
    }

    private async Task<AgentResponse> HandleAsync(AgentRequest request, Func<ReplicantKey, bool, Task<ApiAnswer>> repairFromHere)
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
            var answer = await repairFromHere(key, flag != 0);
            return AgentResponse.Binary(new EntryWriter().Small(answer.Status).Bytes(answer.Body.Span).Written);
        }

        var result = await RepairAtAsync(context.Site, key, site, (RepairMode)flag, context.Closing);
        return AgentResponse.Binary(
            new EntryWriter().Byte((byte)result.State).Text(Excerpts.Of(result.Detail)).Text(result.Source).Written);
    }

    private static (ReplicantKey Key, string Site, byte Flag)? Parse(string target, ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var (key, site) = (ReplicantKey.Read(ref reader), target == RepairPath ? reader.Text(Bounds.SiteNameLengthMax) : "");
        var flag = reader.Byte();
        return reader.IsWhole && target is RepairPath or FromPath && Enum.IsDefined((RepairMode)flag) ? (key, site, flag) : null;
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

        var nearest = new PriorityQueue<RepairItem, ulong>();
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

    private static List<RepairItem> ReadPage(string holder, ReadOnlyMemory<byte> page)
    {
        var reader = new EntryReader(page);
        var items = new List<RepairItem>();
        for (var left = reader.Count(PageSize); left > 0; left--) items.Add(new(ReplicantKey.Read(ref reader), holder, reader.Number()));
        return reader.IsWhole ? items : throw Malformed(holder);
    }

    private async Task<SiteRepairResult> RepairAtAsync(
        string holder, ReplicantKey key, string site, RepairMode mode, CancellationToken cancellation)
    {
        try
        {
            if (holder != context.Site)
                return ReadResult(holder, await CallAsync(holder, RepairPath, key.Write(new()).Text(site).Byte((byte)mode)));
            using var deadline = context.DeadlineIn(Bounds.OperationWaitMaxMs, cancellation);
            return await repairer.RepairAsync(key, site, mode, deadline.Token);
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException)
        {
            return new(RepairState.Postponed, e is IOException ? e.Message : $"{holder} has not finished the repair in time");
        }
    }

    private static SiteRepairResult ReadResult(string holder, ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var result = new SiteRepairResult((RepairState)reader.Byte(), reader.Text(Bounds.ResponseExcerptSizeMax))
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
