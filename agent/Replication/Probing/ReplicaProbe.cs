using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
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

/// <summary>
/// Compares a representation with what sites have under a replicant's name, and changes nothing. Each site reads and compares for
/// itself, as the same user, and responds with the names of the fields that differ. No value travels back.
/// </summary>
internal sealed class ReplicaProbe(ReplicationContext context, ReplicaComparer comparer)
    : AgentService(LinkService, Bounds.GroupEntrySizeMax)
{
    public const string LinkService = "cheops.looks";

    private const string WholePath = "/whole";
    private const string GivenFieldsPath = "/said";

    private readonly AgentClient _client = context.ClientOf(LinkService, new(4 * Bounds.ResponseExcerptSizeMax, Bounds.ProbeTimeMaxMs));

    /// <summary>Asks the sites concurrently. This site may be among them.</summary>
    /// <param name="described">An operation whose body is the representation, with meta-ids, and whose user the sites read as.</param>
    /// <param name="comparison">What the representation says.</param>
    /// <param name="sites">The sites.</param>
    public async Task<ImmutableArray<ReplicaObservation>> ObserveAsync(
        Operation described, Comparison comparison, IEnumerable<string> sites) =>
    [
        .. await Task.WhenAll(sites.Select(site =>
            site == context.Site ? comparer.CompareAsync(described, comparison) : AskAsync(site, described, comparison))),
    ];

    /// <summary>Whether each of the other sites has a replica that equals this site's whole representation.</summary>
    public async Task<bool> AreAllEqualAsync(Operation described, IEnumerable<string> sites) =>
        described.ExceededLimit() is null
        && (await ObserveAsync(described, Comparison.Whole, sites.Where(site => site != context.Site)))
            .All(observation => observation is { Condition: ReplicaCondition.Same, IsReplica: true });

    private async Task<ReplicaObservation> AskAsync(string site, Operation described, Comparison comparison)
    {
        if (context.Mesh.Sites.FirstOrDefault(other => other.Name == site) is not { State: SiteState.Up })
            return Unknown($"{site} is not reached now");
        try
        {
            var path = comparison == Comparison.Whole ? WholePath : GivenFieldsPath;
            var response = await _client.PostInTimeAsync(site, path, new ProposedEntry(described).Encode(), context.Time, context.Closing);
            return response.Status == 200 && Decode(site, response.Body) is { } observation
                ? observation
                : Unknown($"the agent of {site} does not tell ({response.Status}): is it older than this one?");
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return Unknown($"{site} does not answer: {e.Message}");
        }

        ReplicaObservation Unknown(string reason) => new(site, ReplicaCondition.Unknown, Detail: reason);
    }

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (request.Body is not { } body) return new(400);
        if (GroupEntry.Decode(body) is not ProposedEntry { Operation: { Replicant.MetaId.Length: > 0 } described }) return new(400);

        var observation = await comparer.CompareAsync(described, request.Target == WholePath ? Comparison.Whole : Comparison.GivenFields);
        return AgentResponse.Binary(new EntryWriter()
            .Byte((byte)observation.Condition)
            .Byte(observation.IsReplica ? (byte)1 : (byte)0)
            .Text(observation.LocalId)
            .Text(observation.Identity)
            .Text(Excerpts.Of(observation.Detail))
            .Written);
    }

    private static ReplicaObservation? Decode(string site, ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var observation = new ReplicaObservation(
            site,
            (ReplicaCondition)reader.Byte(),
            IsReplica: reader.Byte() != 0,
            reader.Text(Bounds.LocalIdSizeMax),
            reader.Text(Bounds.IdentitySizeMax),
            reader.Text(Bounds.ResponseExcerptSizeMax));
        return reader.IsWhole && Enum.IsDefined(observation.Condition) ? observation : null;
    }
}
