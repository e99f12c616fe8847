using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>How well the service shows that a resource is a replica.</summary>
internal enum PathEvidence
{
    /// <summary>It may as well be another resource, such as a client's copy.</summary>
    Doubtful,

    /// <summary>It is the replica, but its path need not mean the replica at other sites, or not for a write.</summary>
    Same,

    /// <summary>The replica has a further id, by which its collection finds it.</summary>
    SecondId,
}

/// <summary>A replica that was read at a path which is not the one on record.</summary>
/// <param name="Record">Its replicant.</param>
/// <param name="Evidence">What the reads show.</param>
/// <param name="Line">The profile line that gives new resources that path.</param>
internal sealed record SecondPath(ReplicantRecord Record, PathEvidence Evidence, string Line)
{
    /// <summary>What a person can do at a site.</summary>
    public string AdviceAt(string site) =>
        (Record.AddressAt(site) is { IsUncertain: true } ? "For" : "Use the replicant's path. To use this one for")
        + $" new resources, put {Line} into a profile of {Record.Key.Service}";
}

/// <summary>
/// Recognizes a replica at a path that is no alias of the index: by a second id, by its position, or in another collection. The ids in
/// the resource suggest a replicant, and a read of its recorded path decides.
/// </summary>
/// <remarks>No further id is stored. It may be a secret, a user may change it, and replicants of earlier releases would lack it.</remarks>
internal sealed class SecondPaths(ReplicationContext context, ReplicantStore store)
{
    /// <summary>Most replicas that are read for one resource.</summary>
    private const int ComparedMax = 8;

    private readonly string _site = context.Site;

    /// <summary>Whether a kind's fields may be ids that its profile does not name.</summary>
    public static bool MayHave(ResourceProfile kind) =>
        kind is { Traits.NamesAllSiteFields: false, HasSlashes: false, HasNoItems: false, IsVerbatim: false, Upload: null };

    /// <summary>The replica that a resource is; null for none.</summary>
    /// <param name="asked">The resource's path, with meta-ids for its parents.</param>
    /// <param name="kind">Its kind.</param>
    /// <param name="read">Its representation.</param>
    /// <param name="get">Reads another path of the service as the same user.</param>
    public async Task<SecondPath?> FindAsync(
        ReplicantKey asked, ResourceProfile kind, BufferedResponse read, Func<string, Task<BufferedResponse?>> get)
    {
        store.Hints.Complete(store);
        var madeIn = ResourcePaths.CollectionOf(context.ProfileOf(asked).Paths, asked.Collection) ?? asked.Collection;
        var look = new Look(asked, kind, read, get, [asked.Collection, madeIn, $"{asked.Collection}{IdNames.SuffixOf(asked.MetaId)}"]);
        foreach (var (record, id) in CandidatesOf(look).DistinctBy(static one => one.Record.Key).Take(ComparedMax))
        {
            var evidence = record.AddressAt(_site) is { IsUncertain: true } address
                ? await JudgeUncertainAsync(look, record, address)
                : Judge(look, record, id, await get(record.Key.ItemPath(record.LocalIds[_site])));
            if (evidence is { } shown) return new(record, shown, look.LineFor(record));
        }

        return look.Collections.Select(UnnamedIn).FirstOrDefault(static one => one is not null) is { } unnamed
            ? new(unnamed, PathEvidence.Doubtful, look.LineFor(unnamed))
            : null;

        ReplicantRecord? UnnamedIn(string collection) => store.Hints.Collections.UnnamedIn(asked.Service, collection) is { } metaId
            && store.Find(new ReplicantKey(asked.Service, collection, metaId)) is { } record && record.LocalIds.ContainsKey(_site)
                ? record
                : null;
    }

    /// <summary>Whether the number that ends a resource's path is only its position in a list, which changes with the list.</summary>
    /// <inheritdoc cref="FindAsync"/>
    public static async Task<bool> IsPositionAsync(ReplicantKey asked, BufferedResponse read, Func<string, Task<BufferedResponse?>> get) =>
        int.TryParse(asked.MetaId, out var at) && at >= 0 && !PathCandidates.ValuesIn(read.Body.Span).Contains(asked.MetaId)
        && await ListAsync(asked.Collection, get) is { } list && at < list.Count
        && JsonNode.DeepEquals(list[at], JsonTree.TryParse(read.Body.Span));

    private static async Task<JsonArray?> ListAsync(string collection, Func<string, Task<BufferedResponse?>> get) =>
        await get(collection) is { Status: 200 } list ? JsonTree.TryParse(list.Body.Span) as JsonArray : null;

    // Every collection counts from 1, so a number that is the path's own id suggests only collections of the same name.
    private IEnumerable<(ReplicantRecord Record, string Id)> CandidatesOf(Look look)
    {
        var (service, hints) = (look.Asked.Service, store.Hints);
        foreach (var id in PathCandidates.PossibleIdsIn(look.Kind, look.Asked.Collection, look.Read.Body))
        {
            var noun = IdShape.IsCounted(id) && id == look.Segment ? IdNames.NounOf(look.Asked.Collection) : null;
            var others = !look.Kind.Collection.IsConvention ? []
                : hints.Collections.Named(service, noun).Union(noun is null ? hints.CollectionsWith(service, id) : []);
            foreach (var collection in look.Collections.Union(others))
            {
                if (store.WithId(new(service, collection, id)) is { } record && record.AddressAt(_site)?.Id == id)
                    yield return (record, id);
            }
        }
    }

    // No path is on record to compare with. Outside its collection, a name needs the list's word.
    private static async Task<PathEvidence?> JudgeUncertainAsync(Look look, ReplicantRecord record, ReplicaAddress address)
    {
        var isOwnId = address is { Kind: AddressKind.Unknown, Detail: not "" }
            ? PathCandidates.MemberWith(look.Item, address.Id) is { } member && (member == address.Detail || IdNames.IsBare(member))
            : address.Id == PathCandidates.GuessedIdIn(look.Kind, look.Item.Span);
        return isOwnId && (look.Collections.Contains(record.Key.Collection) || IdShape.IsUnique(address.Id)
            || (await ListAsync(record.Key.Collection, look.Get))?.Any(look.IsEqualTo) == true)
                ? PathEvidence.Same
                : null;
    }

    private PathEvidence? Judge(Look look, ReplicantRecord record, string id, BufferedResponse? onRecord)
    {
        var isInCollection = look.Collections.Contains(record.Key.Collection);
        if (!MayBe(look, record, look.Read)) return null;

        // An earlier profile may have put another field than the path's on record.
        if (onRecord is not { Status: 200 } || !MayBe(look, record, onRecord))
        {
            var isEarlier = onRecord is { Status: 200 or 404 } && store.Hints.HasEarlier(record.Key.Service, record.Key.Collection);
            return isInCollection && (isEarlier || id == look.Segment) ? PathEvidence.Same : null;
        }

        // A client can store a copy under any name. What the service has made and named itself is at its ids alone.
        var hasBothIds = isInCollection && id != look.Segment && PathCandidates.HaveBoth(look.Read.Body, onRecord.Body, id, look.Segment);
        var isEqual = look.Read.Body.Span.SequenceEqual(onRecord.Body.Span);
        if (record.Method != "POST" && look.Kind.Collection.IsConvention && !IdShape.IsUnique(id) && !IdShape.IsCounted(id))
            return isEqual ? PathEvidence.Doubtful : null;
        return hasBothIds && !IdShape.IsCounted(look.Segment) ? PathEvidence.SecondId
            : isEqual || hasBothIds ? PathEvidence.Same
            : null;
    }

    private bool MayBe(Look look, ReplicantRecord record, BufferedResponse item) =>
        context.Digests.AreSame(record.Identities.GetValueOrDefault(_site, ""), ResourceIdentity.Of(look.Kind, item.Body.Span)) != false;

    /// <param name="Collections">The collections in which the resource may have been made, by its path.</param>
    private sealed record Look(
        ReplicantKey Asked, ResourceProfile Kind, BufferedResponse Read, Func<string, Task<BufferedResponse?>> Get, string[] Collections)
    {
        public ReadOnlyMemory<byte> Item { get; } = PathCandidates.Unwrapped(Read.Body);

        public string Segment => IdNames.WithoutSuffix(Asked.MetaId);

        public bool IsEqualTo(JsonNode? element) => JsonNode.DeepEquals(element, JsonTree.TryParse(Read.Body.Span));

        // A position is no field, and the resource's own id may lead to it elsewhere.
        public string LineFor(ReplicantRecord record) => PathCandidates.MemberWith(Item, Segment) is { } field
            ? ProfileAdvice.ItemLine(record.Key.Collection, Asked.Collection, field, IdNames.SuffixOf(Asked.MetaId))
            : ProfileAdvice.ItemLine(record.Key.Collection, null, PathCandidates.OwnIdIn(Item, record.Key.Collection)?.Key);
    }
}
