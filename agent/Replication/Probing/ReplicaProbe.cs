using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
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
internal sealed class ReplicaProbe(ReplicationContext context, ReplicaComparer comparer) : AgentServer(Endpoint, context.Mesh)
{
    /// <summary>How long another site may read data to compare them, for a command with <c>--wait</c>.</summary>
    private const int UnlimitedProbeTimeMaxMs = 6 * 3_600_000;

    public const string LinkService = "cheops.looks";

    // No entry has version 0, so agents of earlier releases refuse a request that begins with it.
    private const byte ContentMark = 0;

    private static readonly byte[] NoFields = "{}"u8.ToArray();

    private static readonly AgentEndpoint Endpoint = new(LinkService, Bounds.GroupEntrySizeMax + Bounds.ComparedSizeMax);

    private static readonly Codec<Operation> Representations = OperationCodec.Where(HasMetaId);
    private static readonly Codec<ReplicaObservation> Observations = new(WriteObservation, ReadObservation);

    private static readonly AgentCall<Operation, ReplicaObservation>
        Whole = Declare("/whole", Representations, Observations, static described => described),
        GivenFields = Declare("/said", Representations, Observations, static described => described, servesAnyPath: true);

    private static readonly AgentCall<ContentRequest, ReplicaObservation> Content = Declare<ContentRequest>(
        "/content",
        new(
            static (writer, request) => OperationCodec.Write(writer.Byte(ContentMark), request.Head).Bytes(request.Content.Span),
            static (ref reader) => reader.Byte() == ContentMark && OperationCodec.Read(ref reader) is { } head && HasMetaId(head)
                ? new(head, reader.Bytes(Bounds.ComparedSizeMax))
                : null),
        new(
            static (writer, observation) => WriteObservation(writer, observation).Byte(observation.IsGone ? (byte)1 : (byte)0),
            static (ref reader) => ReadObservation(ref reader) is { } seen ? seen with { IsGone = reader.Byte() != 0 } : null),
        static request => request.Head);

    private sealed record ContentRequest(Operation Head, ReadOnlyMemory<byte> Content);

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
        var head = probe.Described.WithBody(default);
        var content = probe.Content?.Encode() ?? [];
        var isLarge = content.Length > Bounds.BodyMemorySizeMax || probe.Content is { HasData: true };
        int? timeoutMs = isLarge && probe.IsUnlimited ? UnlimitedProbeTimeMaxMs
            : isLarge || probe.IsPatient || probe.IsUnlimited ? Bounds.SlowProbeTimeMaxMs
            : null;
        var call = Content.With(new(head, content), timeoutMs);
        return [.. await Task.WhenAll(sites.Select(site => site == context.Site ? comparer.CompareAsync(head, probe.Content) : Ask(site)))];

        async Task<ReplicaObservation> Ask(string site) =>
            await AskAsync(site, call) ?? await AskOldAgentAsync(site, probe) with { IsOfOldAgent = true };
    }

    // Of what is too large for such an agent, it can say only whether it is there.
    private async Task<ReplicaObservation> AskOldAgentAsync(string site, ContentProbe probe)
    {
        if (probe.Described.ExceededLimit() is null) return await AskAsync(site, probe.Described, probe.OfOldAgents, probe.IsPatient);
        var seen = await AskAsync(site, probe.Described.WithBody(NoFields), Comparison.GivenFields, probe.IsPatient);
        return seen.Condition == ReplicaCondition.Same ? Unknown(site, $"the resource is too large for the agent of {site}: "
            + $"upgrade {site}") : seen;
    }

    private async Task<ReplicaObservation> AskAsync(string site, DecodedOperation described, Comparison comparison, bool isPatient)
    {
        var call = (comparison == Comparison.Whole ? Whole : GivenFields).With(described, isPatient ? Bounds.SlowProbeTimeMaxMs : null);
        return await AskAsync(site, call) ?? NotTold(site, 400);
    }

    // Null when the site's agent does not understand the request.
    private async Task<ReplicaObservation?> AskAsync(string site, OutgoingCall<ReplicaObservation> call) =>
        await context.Agents.SendAsync(site, call, context.Closing) switch
        {
            { Value: { } observation } => observation with { Site = site },
            { Status: 400 } => null,
            { Status: > 0 and var status } => NotTold(site, status),
            { Outcome: CallOutcome.Lost } lost => Unknown(site, $"{site} does not respond: {lost.Reason}"),
            var unsent => Unknown(site, unsent.Reason),
        };

    private static ReplicaObservation Unknown(string site, string reason) => new(site, ReplicaCondition.Unknown, Detail: reason);

    private static ReplicaObservation NotTold(string site, int status) =>
        Unknown(site, $"the agent of {site} responds {status}, and may need an upgrade");

    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
    [
        Whole.HandledBy((site, sent) => HandleRepresentationAsync(site, sent, Comparison.Whole)),
        GivenFields.HandledBy((site, sent) => HandleRepresentationAsync(site, sent, Comparison.GivenFields)),
        Content.HandledBy(HandleContentAsync),
    ];

    private static AgentCall<T, ReplicaObservation> Declare<T>(
        string path, Codec<T> request, Codec<ReplicaObservation> response, Func<T, Operation> operationOf, bool servesAnyPath = false)
        where T : class => new(Endpoint, path)
        {
            ServesAnyPath = servesAnyPath,
            Request = request,
            Response = response,

            // The comparer refuses a site that may not write, as it does for this site's own probes.
            Right = CallRights.JudgedByServer,
            Discloses = sent => operationOf(sent).Replicant.Service,
            Limits = new(4 * Bounds.ResponseExcerptSizeMax, Timeouts.ProbeMs),
            TimeoutCoversLink = true,
            OnlyIfUp = true,
        };

    private async Task<CallReply<ReplicaObservation>> HandleRepresentationAsync(string site, Operation sent, Comparison comparison)
    {
        var described = context.Decode(sent.SentBy(site));
        using var documents = context.Documents.Open();
        await DocumentShare.CoverAsync(described.Body);
        return await comparer.CompareAsync(described, comparison);
    }

    private async Task<CallReply<ReplicaObservation>> HandleContentAsync(string site, ContentRequest request)
    {
        var head = context.Decode(request.Head.SentBy(site));
        using var documents = context.Documents.Open();
        await DocumentShare.CoverAsync(request.Content);
        return await comparer.CompareAsync(head, ResourceContent.Decode(request.Content.Span));
    }

    private static bool HasMetaId(Operation operation) => operation.Replicant.MetaId.Length > 0;

    private static EntryWriter WriteObservation(EntryWriter writer, ReplicaObservation observation) => writer
        .Byte((byte)observation.Condition)
        .Byte(observation.IsReplica ? (byte)1 : (byte)0)
        .Text(observation.LocalId)
        .Text(observation.Identity)
        .Text(Excerpts.Of(Quotes.Shown(observation.Detail)));

    // The site does not travel: the caller knows it.
    private static ReplicaObservation? ReadObservation(ref EntryReader reader)
    {
        var observation = new ReplicaObservation(
            Site: "",
            (ReplicaCondition)reader.Byte(),
            IsReplica: reader.Byte() != 0,
            reader.Text(Bounds.LocalIdSizeMax),
            reader.Text(Bounds.IdentitySizeMax),
            reader.Text(Bounds.ResponseExcerptSizeMax));

        // The detail travels without marks. Only that of a refusal has a service's text.
        if (observation.Condition == ReplicaCondition.Refused) observation = observation with { Detail = Quotes.Of(observation.Detail) };
        return Enum.IsDefined(observation.Condition) ? observation : null;
    }
}
