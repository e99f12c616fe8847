using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Probing;

/// <summary>What a representation says of a resource.</summary>
internal enum Comparison
{
    /// <summary>It is the whole resource, as a service shows it.</summary>
    Whole,

    /// <summary>It has only some fields, as a client sends them. Other fields are not compared.</summary>
    GivenFields,
}

/// <summary>A comparison with all that one site has of a resource.</summary>
/// <param name="Described">
/// Supplies the replicant and the user. Its body is what an agent of an earlier release compares, with <paramref name="OfOldAgents"/>.
/// </param>
/// <param name="OfOldAgents">What that body says.</param>
/// <param name="Content">The content, with meta-ids; null to ask only whether the resource is there.</param>
internal sealed record ContentProbe(DecodedOperation Described, Comparison OfOldAgents, ResourceContent? Content)
{
    /// <summary>Whether a person waits, who would rather have a late result than none.</summary>
    public bool IsPatient { get; init; }

    /// <summary>Whether that person waits however long the sites take to read the data.</summary>
    public bool IsUnlimited { get; init; }
}

/// <summary>
/// Compares a representation with what sites have under a replicant's name, and changes nothing. Each site reads and compares for
/// itself, as the same user, and responds with the names of the fields that differ. No value travels back.
/// </summary>
internal sealed class ReplicaProbe(ReplicationContext context, ReplicaComparer comparer)
    : AgentService(LinkService, Bounds.GroupEntrySizeMax + Bounds.ComparedSizeMax)
{
    /// <summary>How long another site may read data to compare them, for a command with <c>--wait</c>.</summary>
    private const int UnlimitedProbeTimeMaxMs = 6 * 3_600_000;

    public const string LinkService = "cheops.looks";

    private const string WholePath = "/whole";
    private const string GivenFieldsPath = "/said";
    private const string ContentPath = "/content";

    // No entry has version 0, so agents of earlier releases refuse a request that begins with it.
    private const byte ContentMark = 0;

    private static readonly byte[] NoFields = "{}"u8.ToArray();

    private readonly AgentClient _client = context.ClientOf(LinkService, new(4 * Bounds.ResponseExcerptSizeMax, Timeouts.ProbeMs));

    private readonly AgentClient _patientClient =
        context.ClientOf(LinkService, new(4 * Bounds.ResponseExcerptSizeMax, Bounds.SlowProbeTimeMaxMs));

    private readonly AgentClient _unlimitedClient =
        context.ClientOf(LinkService, new(4 * Bounds.ResponseExcerptSizeMax, UnlimitedProbeTimeMaxMs));

    /// <summary>Asks the sites concurrently. This site may be among them.</summary>
    /// <param name="described">An operation whose body is the representation, with meta-ids, and whose user the sites read as.</param>
    /// <param name="comparison">What the representation says.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="isPatient">As <see cref="ContentProbe.IsPatient"/>.</param>
    public async Task<ImmutableArray<ReplicaObservation>> ObserveAsync(
        DecodedOperation described, Comparison comparison, IEnumerable<string> sites, bool isPatient = false) =>
    [
        .. await Task.WhenAll(sites.Select(site =>
            site == context.Site ? comparer.CompareAsync(described, comparison) : AskAsync(site, described, comparison, isPatient))),
    ];

    /// <summary>Whether each of the other sites has a replica that equals this site's whole representation.</summary>
    public async Task<bool> AreAllEqualAsync(DecodedOperation described, IEnumerable<string> sites) =>
        described.ExceededLimit() is null
        && (await ObserveAsync(described, Comparison.Whole, sites.Where(site => site != context.Site)))
            .All(observation => observation is { Condition: ReplicaCondition.Same, IsReplica: true });

    /// <inheritdoc cref="ReplicaComparer.WouldShow"/>
    public bool WouldShow(ReplicantRecord record, DecodedOperation reader, ServiceReply reply) => comparer.WouldShow(record, reader, reply);

    /// <inheritdoc cref="ReplicaComparer.IsOpenToAll"/>
    public bool IsOpenToAll(ReplicantRecord? record) => comparer.IsOpenToAll(record);

    /// <summary>
    /// Whether a 404 for an operation's user shows that the replica here is gone. A stranger may get one too, but sees no other replica.
    /// </summary>
    public async Task<bool> IsNoStrangerAsync(DecodedOperation operation, ReplicantRecord record)
    {
        if (operation.User.Length > 0 || operation.IsSiteOperation || IsOpenToAll(record)) return true;
        var others = record.LocalIds.Keys.Where(site => site != context.Site);
        return (await ObserveAsync(operation.WithBody(NoFields) with { Replicant = record.Key }, Comparison.GivenFields, others))
            .Any(static seen => seen is { Condition: ReplicaCondition.Same or ReplicaCondition.Differs, IsReplica: true });
    }

    /// <summary>Asks the sites concurrently to compare in both directions, parts and data included. This site may be among them.</summary>
    public async Task<ImmutableArray<ReplicaObservation>> ObserveAsync(ContentProbe probe, IEnumerable<string> sites)
    {
        var (head, content) = (probe.Described.WithBody(default), probe.Content?.Encode() ?? []);
        var request = new EntryWriter().Byte(ContentMark).Bytes(new ProposedEntry(head).Encode().Span).Bytes(content).Written;
        var isLarge = content.Length > Bounds.BodyMemorySizeMax || probe.Content is { HasData: true };
        var client = isLarge && probe.IsUnlimited ? _unlimitedClient
            : isLarge || probe.IsPatient || probe.IsUnlimited ? _patientClient
            : _client;
        return [.. await Task.WhenAll(sites.Select(site => site == context.Site ? comparer.CompareAsync(head, probe.Content) : Ask(site)))];

        async Task<ReplicaObservation> Ask(string site) =>
            await AskAsync(site, head.Replicant.Service, client, ContentPath, request)
            ?? await AskOldAgentAsync(site, probe) with { IsOfOldAgent = true };
    }

    // Of what is too large for such an agent, it can say only whether it is there.
    private async Task<ReplicaObservation> AskOldAgentAsync(string site, ContentProbe probe)
    {
        if (probe.Described.ExceededLimit() is null) return await AskAsync(site, probe.Described, probe.OfOldAgents, probe.IsPatient);
        var seen = await AskAsync(site, probe.Described.WithBody(NoFields), Comparison.GivenFields, probe.IsPatient);
        return seen.Condition == ReplicaCondition.Same ? Unknown(site, $"the resource is too large for the agent of {site}: "
            + $"upgrade {site}") : seen;
    }

    private async Task<ReplicaObservation> AskAsync(string site, DecodedOperation described, Comparison comparison, bool isPatient) =>
        await AskAsync(
            site,
            described.Replicant.Service,
            isPatient ? _patientClient : _client,
            comparison == Comparison.Whole ? WholePath : GivenFieldsPath,
            new ProposedEntry(described).Encode())
        ?? NotTold(site, 400);

    // Null when the site's agent does not understand the request.
    private async Task<ReplicaObservation?> AskAsync(
        string site, string service, AgentClient client, string path, ReadOnlyMemory<byte> request)
    {
        if (context.Mesh.Sites.FirstOrDefault(other => other.Name == site) is not { State: SiteState.Up })
            return Unknown(site, $"{site} is down");

        // The question carries this site's content.
        if (context.Mesh.WhyNotAmong(service, site, [context.Site]) is { } refusal) return Unknown(site, refusal);
        try
        {
            var response = await client.PostInTimeAsync(site, path, request, context.Time, context.Closing);
            if (response.Status == 400) return null;
            return (response.Status == 200 ? Decode(site, response.Body, path == ContentPath) : null) ?? NotTold(site, response.Status);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return Unknown(site, $"{site} does not respond: {e.Message}");
        }
    }

    private static ReplicaObservation Unknown(string site, string reason) => new(site, ReplicaCondition.Unknown, Detail: reason);

    private static ReplicaObservation NotTold(string site, int status) =>
        Unknown(site, $"the agent of {site} responds {status}, and may need an upgrade");

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var isContent = request.Target == ContentPath;
        if (request.Body is not { } body || (isContent ? Split(body) : (body, default)) is not var (entry, content)) return new(400);
        if (GroupEntry.Decode(entry) is not ProposedEntry { Operation: { Replicant.MetaId.Length: > 0 } sent }) return new(400);
        var described = context.Decode(sent.SentBy(request.Site));
        using var documents = context.Documents.Open();
        await DocumentShare.CoverAsync(isContent ? content : described.Body);

        var observation = isContent
            ? await comparer.CompareAsync(described, ResourceContent.Decode(content.Span))
            : await comparer.CompareAsync(described, request.Target == WholePath ? Comparison.Whole : Comparison.GivenFields);
        var writer = new EntryWriter()
            .Byte((byte)observation.Condition)
            .Byte(observation.IsReplica ? (byte)1 : (byte)0)
            .Text(observation.LocalId)
            .Text(observation.Identity)
            .Text(Excerpts.Of(Quotes.Shown(observation.Detail)));
        return AgentResponse.Binary((isContent ? writer.Byte(observation.IsGone ? (byte)1 : (byte)0) : writer).Written);
    }

    private static (ReadOnlyMemory<byte> Entry, ReadOnlyMemory<byte> Content)? Split(ReadOnlyMemory<byte> body)
    {
        var reader = new EntryReader(body);
        var (mark, entry, content) = (reader.Byte(), reader.Bytes(Bounds.GroupEntrySizeMax), reader.Bytes(Bounds.ComparedSizeMax));
        return reader.IsWhole && mark == ContentMark ? (entry, content) : null;
    }

    private static ReplicaObservation? Decode(string site, ReadOnlyMemory<byte> bytes, bool isContent)
    {
        var reader = new EntryReader(bytes);
        var observation = new ReplicaObservation(
            site,
            (ReplicaCondition)reader.Byte(),
            IsReplica: reader.Byte() != 0,
            reader.Text(Bounds.LocalIdSizeMax),
            reader.Text(Bounds.IdentitySizeMax),
            reader.Text(Bounds.ResponseExcerptSizeMax));

        // The detail travels without marks. Only that of a refusal has a service's text.
        if (observation.Condition == ReplicaCondition.Refused) observation = observation with { Detail = Quotes.Of(observation.Detail) };
        if (isContent) observation = observation with { IsGone = reader.Byte() != 0 };
        return reader.IsWhole && Enum.IsDefined(observation.Condition) ? observation : null;
    }
}
