using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// The calls around a site that is refilled: it asks for the common values of its own fields, and is asked whether a new copy has got its
/// own values. No own value travels. Agents of 0.2.0 and earlier refuse both.
/// </summary>
internal sealed class RestoreCalls(DifferenceParts parts, OwnFieldKeeper keeper) : AgentServer(Endpoint, parts.Context.Mesh)
{
    private const int Most = Bounds.TableValueSizeMax;

    // Another status than the one with which an agent refuses a service that it lacks.
    private const int NotYet = 425;

    private static readonly AgentEndpoint Endpoint = new("cheops.restores", Bounds.GroupEntrySizeMax);

    private static readonly AgentCall<RestoreRequest, string[]> Common =
        Declare<string[]>("/common", new(static (writer, values) => writer.Texts(values), static (ref reader) => reader.Texts(Most, Most)));

    // The status is all that these say. Released agents judge a request before they refuse its path, as for Other.
    private static readonly AgentCall<RestoreRequest, NoContent>
        Kept = Declare("/kept", Codec.None), Known = Declare("/known", Codec.None), Other = Declare("/", Codec.None, servesAnyPath: true);

    private readonly ReplicationContext _context = parts.Context;

    private sealed record RestoreRequest(Operation User, OperationId CreatedBy, int Moves, string[] Paths);

    /// <summary>Some fields with the common values that another site has now. They are as they were if no site will ever say.</summary>
    /// <returns>Null when a later attempt may succeed.</returns>
    public async Task<List<OwnField>?> WithCommonAsync(ReplicantRecord record, List<OwnField> fields)
    {
        var paths = fields.Select(static field => field.Path).ToArray();
        var mayPass = false;
        foreach (var site in record.LocalIds.Keys.Where(site => site != _context.Site))
        {
            var result = await SendAsync(site, Common, record, paths);
            mayPass |= result.Status is 0 or NotYet;
            if (result.Value is { } values && values.Length == paths.Length)
                return [.. fields.Select((field, at) => field.WithCommon(values[at].Length > 0 ? values[at] : null))];
        }

        return mayPass ? null : fields;
    }

    /// <summary>Whether the other sites know none of this site's own fields of a backup any more, as after a reset.</summary>
    /// <returns>Null when a later attempt may tell.</returns>
    public async Task<bool?> AreEndedAsync(ReplicantRecord record, List<OwnField> fields)
    {
        var statuses = new List<int>();
        foreach (var site in record.LocalIds.Keys.Where(site => site != _context.Site))
            statuses.Add((await SendAsync(site, Known, record, [.. DifferenceParts.NamesOf(fields)])).Response?.Status ?? NotYet);
        if (statuses.Distinct().ToList() is [NotYet]) return null;
        return statuses.Contains(410) && !statuses.Contains(200);
    }

    /// <summary>Has another site write its own values again, and says whether its replica has them now.</summary>
    public async Task<bool> HasOwnValuesAsync(ReplicantRecord record, string site) =>
        (await SendAsync(site, Kept, record, [])).Outcome == CallOutcome.Succeeded;

    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
    [
        Common.HandledBy(HandleCommonAsync),
        Kept.HandledBy(HandleKeptAsync),
        Known.HandledBy(HandleKnown),
        Other.HandledBy((site, request) => new AgentResponse(SharedWith(site, request) is null ? NotYet : 404)),
    ];

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) => error is IOException ? new(NotYet) : null;

    private static AgentCall<RestoreRequest, T> Declare<T>(string path, Codec<T> response, bool servesAnyPath = false)
        where T : class => new(Endpoint, path)
        {
            ServesAnyPath = servesAnyPath,
            Request = new(
                static (writer, request) =>
                    OperationCodec.Write(writer, request.User).Id(request.CreatedBy).Small(request.Moves).Texts(request.Paths),
                static (ref reader) =>
                    OperationCodec.Read(ref reader) is { } user ? new(user, reader.Id(), reader.Small(), reader.Texts(Most, Most)) : null),
            Response = response,
            Right = static (caller, request) =>
                caller.WhyNotWriter(request.User.Replicant.Service) is null ? null : AgentResponse.Forbidden,
            Discloses = static request => request.User.Replicant.Service,
            Limits = new(2 * Most, Bounds.SlowProbeTimeMaxMs),
            TimeoutCoversLink = true,
            OnlyIfUp = true,
        };

    private ReplicantRecord? SharedWith(string site, RestoreRequest request) =>
        parts.Index.Find(request.User.Replicant) is { } record && record.CreatedBy == request.CreatedBy
        && parts.Groups.SitesOf(record.Group).Contains(site) && record.LocalIds.ContainsKey(_context.Site)
            ? record
            : null;

    private async Task<CallReply<NoContent>> HandleKeptAsync(string site, RestoreRequest request)
    {
        if (SharedWith(site, request) is not { } record) return new AgentResponse(NotYet);
        await keeper.RestoreAsync(record);
        return parts.Table.Find(record) is { Fields.Count: > 0, IsOverwritten: false } ? NoContent.Value : new AgentResponse(409);
    }

    private CallReply<NoContent> HandleKnown(string site, RestoreRequest request)
    {
        if (SharedWith(site, request) is not { } record) return new AgentResponse(NotYet);
        var isKnown = parts.Table.Find(record)?.Names.GetValueOrDefault(site)?.Any(request.Paths.Contains) == true;
        return isKnown ? NoContent.Value : new AgentResponse(410);
    }

    private async Task<CallReply<string[]>> HandleCommonAsync(string site, RestoreRequest request)
    {
        if (SharedWith(site, request) is not { } record || record.Moves != request.Moves) return new AgentResponse(NotYet);
        if (parts.Groups.Find(record.Group) is not { IsReady: true } group || group.BacklogOf(record.Key).OpenAt(_context.Site) > 0)
            return new AgentResponse(NotYet);
        using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
        var read = await parts.Documents.ReadAsync(record, _context.Decode(request.User).SentBy(site));
        if (read.Document is not { } replica) return new AgentResponse(read.IsTransient && !read.IsGoneOrUnauthorized ? NotYet : 409);
        var common = parts.CommonOf(record, replica);
        return Array.ConvertAll(request.Paths, path => FieldValues.At(common, path) ?? "");
    }

    private Task<CallResult<T>> SendAsync<T>(string site, AgentCall<RestoreRequest, T> call, ReplicantRecord record, string[] paths)
        where T : class
    {
        var request = new RestoreRequest(parts.Documents.AsOperator(record), record.CreatedBy, record.Moves, paths);
        return _context.Agents.SendAsync(site, call.With(request), _context.Closing);
    }
}
