using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>The calls by which the sites of a replicant come to a verdict.</summary>
internal sealed class LookCalls(ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaLooks looks)
    : AgentService(LinkService, Bounds.GroupEntrySizeMax)
{
    public const string LinkService = "cheops.verdicts";

    /// <summary>Most fields whose values are shown.</summary>
    public const int ValuesMax = 16;

    private const string LookPath = "/look", JudgePath = "/judge", ValuesPath = "/values", CausePath = "/cause";

    private readonly AgentClient _client = context.ClientOf(LinkService, new(Bounds.ComparedSizeMax, Bounds.SlowProbeTimeMaxMs));

    /// <summary>Comes to this site's own verdict. It is set later, since the judge needs these calls.</summary>
    public Func<ReplicantKey, Task> Judge { get; set; } = static _ => Task.CompletedTask;

    /// <summary>Has a site look at its replica, and hash its values under a verdict's key.</summary>
    public async Task<SiteLook> AskAsync(string site, ReplicantKey key, byte[] verdictKey) =>
        (await CallAsync(site, LookPath, key.Write(new()).Bytes(verdictKey), key) is { } body ? SiteLook.Decode(site, body) : null)
        ?? new(site, LookState.Unknown);

    /// <summary>Has a site come to a verdict of its own now. No site takes another's word for a finding on its replica.</summary>
    public Task TellAsync(string site, ReplicantKey key) => CallAsync(site, JudgePath, key.Write(new()), key);

    /// <summary>The broad writes that may have changed a site's replica; null when the site cannot tell.</summary>
    public async Task<string?> CauseAsync(string site, ReplicantKey key)
    {
        if (site == context.Site) return looks.Writes.CauseOf(key);
        if (await CallAsync(site, CausePath, key.Write(new()), key) is not { } body) return null;
        var reader = new EntryReader(body);
        var cause = reader.Text(Bounds.ResponseExcerptSizeMax / 2);
        return reader.IsWhole ? cause : null;
    }

    /// <summary>A site's values at some paths, as JSON text; empty for an absent one. Null when the site cannot tell.</summary>
    public async Task<string[]?> ValuesAsync(string site, ReplicantKey key, string[] paths)
    {
        if (site == context.Site) return await ReadValuesAsync(key, paths);
        if (await CallAsync(site, ValuesPath, key.Write(new()).Texts(paths), key) is not { } body) return null;
        var reader = new EntryReader(body);
        var values = reader.Texts(ValuesMax, Bounds.ResponseExcerptSizeMax);
        return reader.IsWhole && values.Length == paths.Length ? values : null;
    }

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (Parse(request) is not var (key, verdictKey, paths)) return new(400);
        if (context.Mesh.WhyNotAmong(key.Service, request.Site, [context.Site]) is not null) return new(403);
        if (index.Find(key) is not { } record || !groups.SitesOf(record.Group).Contains(request.Site))
            return request.Target == LookPath ? AgentResponse.Binary(new SiteLook(context.Site, LookState.Unrecorded).Encode()) : new(404);

        switch (request.Target)
        {
            case LookPath:
                return AgentResponse.Binary((await LookForAsync(request.Site, record, verdictKey)).Encode());
            case CausePath:
                return AgentResponse.Binary(new EntryWriter().Text(looks.Writes.CauseOf(key)).Written);
            case JudgePath:
                await Judge(key).IgnoringErrors();
                return new(200);
            default:
                return await ReadValuesAsync(key, paths) is { } values
                    ? AgentResponse.Binary(new EntryWriter().Texts(values).Written)
                    : new(404);
        }
    }

    private static (ReplicantKey Key, byte[] VerdictKey, string[] Paths)? Parse(AgentRequest request)
    {
        var reader = new EntryReader(request.Body.GetValueOrDefault());
        var key = ReplicantKey.Read(ref reader);
        var verdictKey = request.Target == LookPath ? reader.Bytes(OperationId.Size).ToArray() : [];
        var paths = request.Target == ValuesPath ? reader.Texts(ValuesMax, Bounds.TargetSizeMax) : [];
        return reader.IsWhole && request.Target is LookPath or JudgePath or ValuesPath or CausePath ? (key, verdictKey, paths) : null;
    }

    // This site may have executed an operation of which the asking site has not heard yet.
    private async Task<SiteLook> LookForAsync(string asker, ReplicantRecord record, byte[] verdictKey)
    {
        using var documents = context.Documents.Open();
        return await looks.LookAsync(record.Key, isForVerdict: true) is { } look
            && groups.Find(record.Group)?.BacklogOf(record.Key).OpenAt(asker) == 0
                ? looks.Describe(look, verdictKey)
                : new(context.Site, LookState.Busy);
    }

    private async Task<string[]?> ReadValuesAsync(ReplicantKey key, string[] paths) =>
        await looks.LookAsync(key, isForVerdict: false) is { Fields: { } fields }
            ? Array.ConvertAll(paths, path => Excerpts.Of(fields[path]?.Shown ?? ""))
            : null;

    // Null unless the site responds with 200.
    private async Task<ReadOnlyMemory<byte>?> CallAsync(string site, string path, EntryWriter request, ReplicantKey key)
    {
        if (!context.IsUp(site) || context.Mesh.WhyNotAmong(key.Service, site, [context.Site]) is not null) return null;
        try
        {
            var response = await _client.PostInTimeAsync(site, path, request.Written, context.Time, context.Closing);
            return response.Status == 200 ? response.Body : Absent.Bytes;
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return null;
        }
    }
}
