using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A replicant of a site that is to be repaired.</summary>
/// <param name="Key">The replicant.</param>
/// <param name="Rank">Its place in the order of dependencies: containers first, and then as they were made.</param>
/// <param name="Holder">A site that has a replica of it. It does not travel.</param>
internal sealed record RepairItem(ReplicantKey Key, long Rank, string Holder = "");

/// <summary>Asks for the replicants of a site for which the called one is the first of the asked sites with a replica.</summary>
/// <param name="Site">The site that is to be repaired.</param>
/// <param name="Service">Their service; empty for all.</param>
/// <param name="Asked">The sites that get this request.</param>
/// <param name="After">Where the page begins.</param>
internal sealed record RepairListRequest(string Site, string Service, string[] Asked, ulong After);

/// <summary>Asks for the repair of one site's replica.</summary>
internal sealed record SiteRepairRequest(ReplicantKey Key, string Site, RepairMode Mode);

/// <summary>Asks the site that a person has named as right to run <c>repair</c>, with or without <c>--recreate</c>.</summary>
internal sealed record SourceRepairRequest(ReplicantKey Key, bool Recreates);

/// <summary>The status and the body with which a site's API has responded.</summary>
internal sealed record SourceRepairResult(int Status, ReadOnlyMemory<byte> Body);

/// <summary>
/// Lets any site have another one repaired. Only a site with a right replica can start a repair, so the work is done there, by
/// <see cref="HeldRepairs"/>.
/// </summary>
internal sealed class RepairCalls(ReplicationContext context, HeldRepairs held)
{
    /// <summary>Most sites that are asked for the replicants of one site.</summary>
    public const int AskedMax = 256;

    public static readonly AgentEndpoint Endpoint = new("cheops.repairs", Bounds.GroupEntrySizeMax) { UnknownPath = new(400) };

    // A page has only what its caller may repair.
    public static readonly AgentCall<RepairListRequest, List<RepairItem>> List = Declare<RepairListRequest, List<RepairItem>>(
        "/list",
        new(
            static (writer, request) => writer.Text(request.Site).Text(request.Service).Texts(request.Asked).Number((long)request.After),
            static (ref reader) => new(
                reader.Text(Bounds.SiteNameLengthMax), reader.Text(Bounds.ServiceNameLengthMax),
                reader.Texts(AskedMax, Bounds.SiteNameLengthMax), (ulong)reader.Number())),
        new(WritePage, ReadPage),
        CallRights.JudgedByServer);

    public static readonly AgentCall<SiteRepairRequest, SiteRepairResult> Repair = Declare<SiteRepairRequest, SiteRepairResult>(
        "/mend",
        new(
            static (writer, request) => request.Key.Write(writer).Text(request.Site).Byte((byte)request.Mode),
            static (ref reader) =>
                new SiteRepairRequest(ReplicantKey.Read(ref reader), reader.Text(Bounds.SiteNameLengthMax), (RepairMode)reader.Byte())
                    is var request && Enum.IsDefined(request.Mode) ? request : null),
        new(static (writer, result) => writer.Byte((byte)result.State).Text(Excerpts.Of(result.Detail)).Text(result.Source), ReadResult),
        static (caller, request) => caller.RequireWriter(request.Key.Service));

    public static readonly AgentCall<SourceRepairRequest, SourceRepairResult> From = Declare<SourceRepairRequest, SourceRepairResult>(
        "/from",
        new(
            static (writer, request) => request.Key.Write(writer).Byte(request.Recreates ? (byte)1 : (byte)0),
            static (ref reader) => ReplicantKey.Read(ref reader) is var key && reader.Byte() is <= 2 and var flag
                ? new(key, flag != 0)
                : null),
        new(
            static (writer, result) => writer.Small(result.Status).Bytes(result.Body.Span),
            static (ref reader) => reader.Small() is >= 200 and < 600 and var status
                ? new(status, reader.Bytes(Bounds.ComparedSizeMax))
                : null),
        static (caller, request) => caller.RequireWriter(request.Key.Service));

    /// <summary>The replicants of a site that one of some sites is to see to: the first of them that has a replica.</summary>
    /// <exception cref="IOException">The holder cannot be asked.</exception>
    public async Task<List<RepairItem>> ListAsync(string holder, string site, string service, string[] asked)
    {
        var all = new List<RepairItem>();
        for (var request = new RepairListRequest(site, service, asked, After: 0); ;)
        {
            var page = holder == context.Site ? held.List(context.Site, request) : await SendAsync(holder, List.With(request));
            all.AddRange(page.Select(item => item with { Holder = holder }));
            if (page.Count < HeldRepairs.PageSize) return all;
            request = request with { After = HeldRepairs.PlaceOf(page[^1].Key) + 1 };
        }
    }

    /// <summary>Has a site's replica repaired, at a holder or else at the site that the holder names as right.</summary>
    public async Task<SiteRepairResult> RepairAsync(
        string holder, ReplicantKey key, string site, RepairMode mode, CancellationToken cancellation)
    {
        var request = new SiteRepairRequest(key, site, mode);
        var result = await RepairAtAsync(holder, request, cancellation);
        return result.Source.Length > 0 ? await RepairAtAsync(result.Source, request, cancellation) : result;
    }

    /// <summary>Has a site run <c>repair</c>.</summary>
    /// <exception cref="IOException">The site cannot be asked.</exception>
    public Task<SourceRepairResult> RepairFromAsync(string source, ReplicantKey key, bool recreates) =>
        SendAsync(source, From.With(new(key, recreates)));

    private static AgentCall<TRequest, TResponse> Declare<TRequest, TResponse>(
        string path, Codec<TRequest> request, Codec<TResponse> response, Func<CallingSite, TRequest, AgentResponse?> right)
        where TRequest : class
        where TResponse : class => new(Endpoint, path)
        {
            Request = request,
            Response = response,
            Right = right,
            Feature = PeerFeature.Checks,
            Limits = new(Bounds.ComparedSizeMax, Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs),
            TimeoutCoversLink = true,
            OnlyIfUp = true,
        };

    private static EntryWriter WritePage(EntryWriter writer, List<RepairItem> page)
    {
        writer.Small(page.Count);
        foreach (var item in page) item.Key.Write(writer).Number(item.Rank);
        return writer;
    }

    private static List<RepairItem> ReadPage(ref EntryReader reader)
    {
        var page = new List<RepairItem>();
        for (var left = reader.Count(HeldRepairs.PageSize); left > 0; left--) page.Add(new(ReplicantKey.Read(ref reader), reader.Number()));
        return page;
    }

    private static SiteRepairResult? ReadResult(ref EntryReader reader)
    {
        var result = new SiteRepairResult((RepairState)reader.Byte(), reader.Text(Bounds.ResponseExcerptSizeMax))
        {
            Source = reader.Text(Bounds.SiteNameLengthMax),
        };
        return Enum.IsDefined(result.State) ? result : null;
    }

    private async Task<SiteRepairResult> RepairAtAsync(string holder, SiteRepairRequest request, CancellationToken cancellation)
    {
        try
        {
            return await (holder == context.Site ? held.RepairAsync(request, cancellation) : SendAsync(holder, Repair.With(request)));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return HeldRepairs.Interrupted(holder, e);
        }
    }

    private async Task<T> SendAsync<T>(string site, OutgoingCall<T> call)
        where T : class
    {
        await context.Mesh.ReachAllAsync([site]);
        var result = await context.Agents.SendAsync(site, call, context.Closing);
        return result switch
        {
            { Outcome: CallOutcome.Down } or { Error: TimeoutException } =>
                throw new CommandException(503, result.Reason) { IsTransient = true },
            { Outcome: CallOutcome.TooOld } => throw new CommandException(
                409, $"the version at {site} cannot repair other sites: upgrade {site}, or run 'cheops replicants repair' there"),
            { Outcome: CallOutcome.Refused } => throw new CommandException(
                result.Status is 403 or 404 ? result.Status : 502, $"{site} refuses: {Excerpts.Of(result.Response!)}"),
            _ => result.ValueOrThrow(),
        };
    }
}
