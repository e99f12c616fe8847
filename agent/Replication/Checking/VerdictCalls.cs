using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A question about one replicant, with the key of a verdict or the paths of values where the call takes them.</summary>
internal sealed record VerdictRequest(ReplicantKey Key, byte[] VerdictKey, string[] Paths);

/// <summary>What shows whether a repair has brought a replica all that users wrote.</summary>
/// <param name="Marks">The marks of its note.</param>
/// <param name="FileDigest">The digest of its bytes, if it is a stored JSON file; else 0.</param>
internal sealed record CopyFacts(NoteMarks Marks, long FileDigest);

/// <summary>The calls by which the sites of a replicant come to a verdict. <see cref="VerdictService"/> serves them.</summary>
internal sealed class VerdictCalls(ReplicationContext context, LocalObserver observer)
{
    public const string LinkService = "cheops.verdicts";

    /// <summary>Most fields whose values are shown.</summary>
    public const int ValuesMax = 16;

    public static readonly AgentEndpoint Endpoint = new(LinkService, Bounds.GroupEntrySizeMax) { UnknownPath = new(400) };

    public static readonly AgentCall<VerdictRequest, SiteObservation> Observe = Declare<SiteObservation>(
        "/look",
        new(
            static (writer, request) => request.Key.Write(writer).Bytes(request.VerdictKey),
            static (ref reader) => new(ReplicantKey.Read(ref reader), reader.Bytes(OperationId.Size).ToArray(), [])),
        new(static observed => observed.Encode(), static body => SiteObservation.Decode("", body)));

    public static readonly AgentCall<VerdictRequest, NoContent> Judge = Declare("/judge", KeyOnly, Codec.None);

    public static readonly AgentCall<VerdictRequest, string> Cause = Declare<string>(
        "/cause",
        KeyOnly,
        new(static (writer, cause) => writer.Text(cause), static (ref reader) => reader.Text(Bounds.ResponseExcerptSizeMax / 2)));

    public static readonly AgentCall<VerdictRequest, string[]> Values = Declare<string[]>(
        "/values",
        new(
            static (writer, request) => request.Key.Write(writer).Texts(request.Paths),
            static (ref reader) => new(ReplicantKey.Read(ref reader), [], reader.Texts(ValuesMax, Bounds.TargetSizeMax))),
        new(
            static (writer, values) => writer.Texts(values),
            static (ref reader) => reader.Texts(ValuesMax, Bounds.ResponseExcerptSizeMax)));

    public static readonly AgentCall<VerdictRequest, CopyFacts> Copy = Declare<CopyFacts>(
        "/copy",
        KeyOnly,
        new(
            static (writer, facts) => writer.Small((int)facts.Marks).Number(facts.FileDigest),
            static (ref reader) => new((NoteMarks)reader.Small(), reader.Number())));

    private static Codec<VerdictRequest> KeyOnly =>
        new(static (writer, request) => request.Key.Write(writer), static (ref reader) => new(ReplicantKey.Read(ref reader), [], []));

    /// <summary>Has a site observe its replica, and hash its values under a verdict's key.</summary>
    public async Task<SiteObservation> ObserveAsync(string site, ReplicantKey key, byte[] verdictKey) =>
        await SendAsync(site, Observe, new(key, verdictKey, [])) is { } observed
            ? observed with { Site = site }
            : new(site, ObservedState.Unknown);

    /// <summary>Has a site come to a verdict of its own now. No site takes another's word for a finding on its replica.</summary>
    public Task JudgeAsync(string site, ReplicantKey key) => SendAsync(site, Judge, new(key, [], []));

    /// <summary>The broad writes that may have changed a site's replica; null when the site cannot tell.</summary>
    public async Task<string?> CauseAsync(string site, ReplicantKey key) =>
        site == context.Site ? observer.Writes.CauseOf(key) : await SendAsync(site, Cause, new(key, [], []));

    /// <summary>A site's values at some paths, as JSON text; empty for an absent one. Null when the site cannot tell.</summary>
    public async Task<string[]?> ValuesAsync(string site, ReplicantKey key, string[] paths)
    {
        var values = await (site == context.Site ? observer.ReadValuesAsync(key, paths) : SendAsync(site, Values, new(key, [], paths)));
        return values?.Length == paths.Length ? values : null;
    }

    /// <summary>Null when the site cannot tell.</summary>
    public async Task<CopyFacts?> CopyFactsAsync(string site, ReplicantRecord record) =>
        site == context.Site ? await observer.ReadCopyFactsAsync(record) : await SendAsync(site, Copy, new(record.Key, [], []));

    private static AgentCall<VerdictRequest, T> Declare<T>(string path, Codec<VerdictRequest> request, Codec<T> response)
        where T : class => new(Endpoint, path)
        {
            Request = request,
            Response = response,
            Right = static (caller, asked) =>
                caller.Mesh.WhyNotAmong(asked.Key.Service, caller.Site, [caller.Here]) is null ? null : AgentResponse.Forbidden,
            Discloses = static asked => asked.Key.Service,
            Limits = new(Bounds.ComparedSizeMax, Bounds.SlowProbeTimeMaxMs),
            TimeoutCoversLink = true,
            OnlyIfUp = true,
        };

    private async Task<T?> SendAsync<T>(string site, AgentCall<VerdictRequest, T> call, VerdictRequest request)
        where T : class => (await context.Agents.SendAsync(site, call.With(request), context.Closing)).Value;
}
