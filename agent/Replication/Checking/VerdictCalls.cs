using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>The calls by which the sites of a replicant come to a verdict.</summary>
internal sealed class VerdictCalls(ReplicationContext context, LocalObserver observer)
{
    public const string LinkService = "cheops.verdicts";

    /// <summary>Most fields whose values are shown.</summary>
    public const int ValuesMax = 16;

    public const string ObservePath = "/look", JudgePath = "/judge", ValuesPath = "/values", CausePath = "/cause";

    private readonly AgentClient _client = context.ClientOf(LinkService, new(Bounds.ComparedSizeMax, Bounds.SlowProbeTimeMaxMs));

    /// <summary>Has a site observe its replica, and hash its values under a verdict's key.</summary>
    public async Task<SiteObservation> AskAsync(string site, ReplicantKey key, byte[] verdictKey) =>
        (await CallAsync(site, ObservePath, key.Write(new()).Bytes(verdictKey), key) is { } body
            ? SiteObservation.Decode(site, body)
            : null)
        ?? new(site, ObservedState.Unknown);

    /// <summary>Has a site come to a verdict of its own now. No site takes another's word for a finding on its replica.</summary>
    public Task TellAsync(string site, ReplicantKey key) => CallAsync(site, JudgePath, key.Write(new()), key);

    /// <summary>The broad writes that may have changed a site's replica; null when the site cannot tell.</summary>
    public async Task<string?> CauseAsync(string site, ReplicantKey key)
    {
        if (site == context.Site) return observer.Writes.CauseOf(key);
        if (await CallAsync(site, CausePath, key.Write(new()), key) is not { } body) return null;
        var reader = new EntryReader(body);
        var cause = reader.Text(Bounds.ResponseExcerptSizeMax / 2);
        return reader.IsWhole ? cause : null;
    }

    /// <summary>A site's values at some paths, as JSON text; empty for an absent one. Null when the site cannot tell.</summary>
    public async Task<string[]?> ValuesAsync(string site, ReplicantKey key, string[] paths)
    {
        if (site == context.Site) return await observer.ReadValuesAsync(key, paths);
        if (await CallAsync(site, ValuesPath, key.Write(new()).Texts(paths), key) is not { } body) return null;
        var reader = new EntryReader(body);
        var values = reader.Texts(ValuesMax, Bounds.ResponseExcerptSizeMax);
        return reader.IsWhole && values.Length == paths.Length ? values : null;
    }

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
