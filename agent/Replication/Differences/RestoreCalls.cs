using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// The calls around a site that is refilled: it asks for the common values of its own fields, and is asked whether a new copy has got its
/// own values. No own value travels. Agents of 0.2.0 and earlier refuse both.
/// </summary>
internal sealed class RestoreCalls(DifferenceParts parts, OwnFieldKeeper keeper) : AgentService(LinkService, Bounds.GroupEntrySizeMax)
{
    public const string LinkService = "cheops.restores";

    private const string CommonPath = "/common", KeptPath = "/kept", KnownPath = "/known";
    private const int Most = Bounds.TableValueSizeMax;

    // Another status than the one with which an agent refuses a service that it lacks.
    private const int NotYet = 425;

    private readonly ReplicationContext _context = parts.Context;
    private readonly AgentClient _client = parts.Context.ClientOf(LinkService, new(2 * Most, Bounds.SlowProbeTimeMaxMs));

    /// <summary>Some fields with the common values that another site has now. They are as they were if no site will ever say.</summary>
    /// <returns>Null when a later attempt may succeed.</returns>
    public async Task<List<OwnField>?> WithCommonAsync(ReplicantRecord record, List<OwnField> fields)
    {
        var (mayPass, paths) = (false, fields.ConvertAll(static field => field.Path));
        foreach (var site in record.LocalIds.Keys.Where(site => site != _context.Site))
        {
            var response = await AskAsync(site, CommonPath, record, paths);
            mayPass |= response is null or { Status: NotYet };
            if (response is not { Status: 200 }) continue;
            var reader = new EntryReader(response.Body);
            if (reader.Texts(paths.Count, Most) is var values && reader.IsWhole && values.Length == paths.Count)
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
            statuses.Add((await AskAsync(site, KnownPath, record, [.. DifferenceParts.NamesOf(fields)]))?.Status ?? NotYet);
        if (statuses.Distinct().ToList() is [NotYet]) return null;
        return statuses.Contains(410) && !statuses.Contains(200);
    }

    /// <summary>Has another site write its own values again, and says whether its replica has them now.</summary>
    public async Task<bool> HasOwnValuesAsync(ReplicantRecord record, string site) =>
        await AskAsync(site, KeptPath, record, []) is { Status: 200 };

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (request.Body is not { } body || Read(body) is not var (user, createdBy, moves, paths)) return new(400);
        if (_context.Mesh.WhyNotWriter(user.Replicant.Service, request.Site, [_context.Site]) is not null) return new(403);
        if (parts.Index.Find(user.Replicant) is not { } record || record.CreatedBy != createdBy
            || !parts.Groups.SitesOf(record.Group).Contains(request.Site) || !record.LocalIds.ContainsKey(_context.Site))
        {
            return new(NotYet);
        }

        try
        {
            return request.Target switch
            {
                KeptPath => new(await SettleAsync(record) ? 200 : 409),
                KnownPath => new(parts.Table.Find(record)?.Names.GetValueOrDefault(request.Site)?.Any(paths.Contains) == true ? 200 : 410),
                CommonPath => record.Moves == moves ? await CommonAsync(record, user.SentBy(request.Site), paths) : new(NotYet),
                _ => new(404),
            };
        }
        catch (IOException)
        {
            return new(NotYet);
        }
    }

    private async Task<bool> SettleAsync(ReplicantRecord record)
    {
        await keeper.RestoreAsync(record);
        return parts.Table.Find(record) is { Fields.Count: > 0, IsOverwritten: false };
    }

    private async Task<AgentResponse> CommonAsync(ReplicantRecord record, DecodedOperation user, string[] paths)
    {
        if (parts.Groups.Find(record.Group) is not { IsReady: true } group || group.BacklogOf(record.Key).OpenAt(_context.Site) > 0)
            return new(NotYet);
        using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
        var read = await parts.Documents.ReadAsync(record, user);
        if (read.Document is not { } replica) return new(read.IsTransient && !read.IsGoneOrUnauthorized ? NotYet : 409);
        var common = parts.CommonOf(record, replica);
        return AgentResponse.Binary(new EntryWriter().Texts(Array.ConvertAll(paths, path => FieldValues.At(common, path) ?? "")).Written);
    }

    // Null when the site does not answer.
    private async Task<BufferedResponse?> AskAsync(string site, string path, ReplicantRecord record, List<string> paths)
    {
        if (_context.Mesh.Sites.Named(site) is not { State: SiteState.Up }
            || _context.Mesh.WhyNotAmong(record.Key.Service, site, [_context.Site]) is not null)
        {
            return null;
        }

        try
        {
            var user = new ProposedEntry(parts.Documents.AsOperator(record)).Encode();
            var body = new EntryWriter().Bytes(user.Span).Id(record.CreatedBy).Small(record.Moves).Texts(paths).Written;
            return await _client.PostInTimeAsync(site, path, body, _context.Time, _context.Closing);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return null;
        }
    }

    private (DecodedOperation User, OperationId CreatedBy, int Moves, string[] Paths)? Read(ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var (entry, createdBy, moves) = (reader.Bytes(Bounds.GroupEntrySizeMax), reader.Id(), reader.Small());
        var paths = reader.Texts(Most, Most);
        return reader.IsWhole && GroupEntry.Decode(entry) is ProposedEntry proposed
            ? (_context.Decode(proposed.Operation), createdBy, moves, paths)
            : null;
    }
}
