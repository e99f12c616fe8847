using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Probing;

/// <summary>Reads what this site has under a replicant's name, and compares it with a representation.</summary>
internal sealed class ReplicaComparer(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance, IReplicaVariant variants)
{
    private readonly string _site = context.Site;
    private readonly SecondPaths _paths = new(context, index.Store);

    /// <summary>The item that this site's service has under the name or the id that is asked for.</summary>
    private sealed record FoundItem(ContentQuery Query, ReplicantRecord? Record, ServiceReply Reply);

    /// <summary>Whether a reader would have been shown a replica if it existed.</summary>
    /// <remarks>Many services answer a stranger with 404, and the agent is one unless it asserts a user or has a credential.</remarks>
    public bool WouldShow(ReplicantRecord? record, DecodedOperation reader, ServiceReply reply)
    {
        if (reader.User.Length > 0 || reply.Response is { Status: 410 }) return true;
        var kind = context.ResourceOf(reader);
        if (reply.Detail.Length > 0 || (kind is { IsOfUser: true } && instance.Contents.UserQuery(kind, record).Length == 0)) return false;
        return instance.Client.HasSiteCredential(reader.Replicant.Service) || IsOpenToAll(record);
    }

    /// <summary>Whether this site's replica was read without a credential, so that its service hides it from nobody.</summary>
    public bool IsOpenToAll(ReplicantRecord? record) => record is not null && index.Notes.Of(record).Has(NoteMarks.Open);

    /// <param name="described">An operation whose body is the representation, with meta-ids.</param>
    /// <param name="comparison">What the representation says.</param>
    public Task<ReplicaObservation> CompareAsync(DecodedOperation described, Comparison comparison) =>
        CompareAsync(described, comparison, null);

    /// <summary>Compares in both directions, parts and data included.</summary>
    /// <param name="head">Supplies the replicant and the user.</param>
    /// <param name="wanted">Another site's content, with meta-ids; null to look only whether the resource is there.</param>
    public Task<ReplicaObservation> CompareAsync(DecodedOperation head, ResourceContent? wanted) =>
        CompareAsync(head.WithBody(JsonTree.BytesOf(wanted?.Item ?? [])), null, wanted);

    private async Task<ReplicaObservation> CompareAsync(DecodedOperation described, Comparison? comparison, ResourceContent? wanted)
    {
        try
        {
            // The asking site may know the outcome of an operation here before this site's index does, such as that the replica is gone.
            // A site that is cut off or removed can only tell what it has.
            if (comparison is null && index.Find(described.Replicant) is { } record && groups.Find(record.Group) is { IsReady: true } group
                && group.BacklogOf(record.Key).OpenAt(_site) > 0)
            {
                await group.BarrierAsync(context.Closing).IgnoringErrors();
            }

            if (instance.Client.WhyNotAllowed(described) is { } reason) return new(_site, ReplicaCondition.Refused, Detail: reason);
            var seen = await ReadAndCompareAsync(described, comparison, wanted);
            if (!described.TiesAt(_site) || seen.LocalId.Length == 0) return seen;

            var path = described.Replicant.ItemPath(seen.LocalId);
            var reply = await ReadAsync(described, path);
            if (reply.Response is not { Status: 200 } item) return Unknown(reply.Describe());
            return await instance.ChangeRight.FindRefusalAsync(described, path, item, context.Closing) is { } refusal
                ? seen with { Condition = ReplicaCondition.Refused, Detail = MessageIn(refusal) }
                : seen;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return Unknown(e.Message);
        }
    }

    private async Task<ReplicaObservation> ReadAndCompareAsync(DecodedOperation described, Comparison? comparison, ResourceContent? wanted)
    {
        var (key, resource) = (described.Replicant, context.ResourceOf(described));
        var record = index.Find(key);
        var localId = record?.LocalIds.GetValueOrDefault(_site);
        var id = localId ?? await FindKeptAsync(described);

        // An id that another site's service has counted up means nothing here.
        if (id is null && !AdoptedRecord.IsNamedByClients(resource, key.MetaId) && !ReplicaIds.IsUnique(resource, key.MetaId))
            return await FindEqualAsync(described, resource, wanted);

        var path = key.ItemPath(id ?? key.MetaId);
        var query = new ContentQuery(described, id ?? key.MetaId, OptionsFor(described))
        {
            OfUser = instance.Contents.UserQuery(resource, record, wanted),
            WithData = wanted is { HasData: true },
        };
        var reply = comparison is null
            ? await instance.Contents.ReadItemAsync(query, key, context.Closing)
            : await ReadAsync(described, path);
        if (reply.Response is not { } response) return Unknown(reply.Detail);
        if (response.Status == 404
            && await instance.Versions.ServedCollectionAsync(described, key, OptionsFor(described), context.Closing) != key.Collection)
        {
            return Unknown($"{key.Service} at {_site} does not serve {key.Collection}");
        }

        if (response.Status is 404 or 410)
        {
            return localId is null
                ? await FindEqualAsync(described, resource, wanted)
                : new(_site, ReplicaCondition.Missing, IsReplica: true) { IsGone = WouldShow(record, described, reply) };
        }

        if (response.Status != 200) return OfError(key, reply, isOfContent: comparison is null);
        var item = new FoundItem(query, record, reply);
        return await FindOtherReplicantAsync(item) ?? await CompareItemAsync(item, comparison, wanted);
    }

    // A replica that is read by its second id must not be adopted, or overwritten, as the site's own resource.
    private async Task<ReplicaObservation?> FindOtherReplicantAsync(FoundItem item)
    {
        var described = item.Query.OnBehalfOf;
        if (item.Record?.LocalIds.ContainsKey(_site) == true || context.ResourceOf(described) is not { } kind || !SecondPaths.MayHave(kind))
            return null;
        var second = await _paths.FindAsync(
            described.Replicant, kind, item.Reply.Response!, async path => (await ReadAsync(described, path)).Response);
        return second is { Evidence: not PathEvidence.Doubtful, Record.Key: var other } && other != described.Replicant
            ? new(_site, ReplicaCondition.Refused, LocalId: item.Query.LocalId,
                Detail: $"it is the replicant {other.DisplayPath()}. Use that path")
            : null;
    }

    private ReplicaObservation OfError(ReplicantKey key, ServiceReply reply, bool isOfContent) => reply.Response!.Status switch
    {
        401 when isOfContent && reply.Detail.Length > 0 => new(_site, ReplicaCondition.Refused, Detail: reply.Describe()),
        401 or 403 => new(_site, ReplicaCondition.Refused, Detail: MessageIn(reply.Response)),
        var status => Unknown($"{key.Service} at {_site} responds {status}"),
    };

    private async Task<ReplicaObservation> CompareItemAsync(FoundItem item, Comparison? comparison, ResourceContent? wanted)
    {
        var (described, record, response) = (item.Query.OnBehalfOf, item.Record, item.Reply.Response!);
        var (resource, isRecorded) = (context.ResourceOf(described), record?.LocalIds.ContainsKey(_site) == true);
        var identity = context.Digests.Of(resource, response.Body.Span);
        var isReplica = isRecorded && context.Digests.AreSame(record!.Identities.GetValueOrDefault(_site, ""), identity) != false;
        var differs = new ReplicaObservation(_site, ReplicaCondition.Differs, isReplica, item.Query.LocalId, identity);
        if (isRecorded && !isReplica) differs = differs with { IsGone = WouldShow(record, described, item.Reply) };
        if (context.IsTerminating(described, response)) return differs with { Detail = ReplicaObservation.BeingDeleted };
        var found = comparison is { } fields ? CompareFields(item, differs, fields) : await CompareContentAsync(item, differs, wanted);

        // A repair would overwrite what may be a resource of the site's own.
        return found is { Condition: ReplicaCondition.Differs, IsReplica: true } && record!.HasLostIdentity(context)
            ? Unknown(record!.DescribeLostIdentity(_site))
            : found;
    }

    private async Task<ReplicaObservation> CompareContentAsync(FoundItem item, ReplicaObservation differs, ResourceContent? wanted)
    {
        var (query, record, reply) = item;
        var (key, resource) = (query.OnBehalfOf.Replicant, context.ResourceOf(query.OnBehalfOf));
        if (wanted is null || resource is null) return differs with { Condition = ReplicaCondition.Same };
        var read = await instance.Contents.CompleteAsync(query, key, reply, context.Closing);
        if (read.Content is not { } content) return Unknown(read.Reply.Describe());
        var ignored = IgnoredFields(resource, record, differs.IsReplica);

        // A count of writes must not keep a replicant from leaving &~, or from coming back to it.
        if (index.Handovers.Find(key) is not null || (record is not null && query.OnBehalfOf.Operator == Operation.Mergeable))
            ignored = ignored.AddRange(ReplicaContents.CountersIn(resource, content));
        var found = instance.Contents.Compare(resource, key, record, ignored, content, wanted).Differences();
        return found.IsEmpty ? differs with { Condition = ReplicaCondition.Same } : differs with { Detail = string.Join(", ", found) };
    }

    private ReplicaObservation CompareFields(FoundItem item, ReplicaObservation differs, Comparison comparison)
    {
        var (described, record, response, isReplica) = (item.Query.OnBehalfOf, item.Record, item.Reply.Response!, differs.IsReplica);
        var (key, resource) = (described.Replicant, context.ResourceOf(described));

        // What the deciding site's service is still to generate, no other site has.
        foreach (var field in described.Kind == OperationKind.Create && !isReplica ? resource?.HandedOn ?? [] : [])
        {
            if (JsonFields.Read(field, described.Body.Span) is null) return differs with { Detail = field.Text };
        }

        var rules = context.RulesOf(described).Resources;
        var own = instance.Ids.ToMeta(key, key.ItemPath(item.Query.LocalId), response.Body);
        own = rules.WithoutControllerFields(instance.Contents.OwnFields?.ToCommon(key, own) ?? own, response.Body);
        var other = rules.WithoutControllerFields(described.Body, response.Body);
        var differences = described.Kind == OperationKind.Create && record is null && comparison == Comparison.GivenFields
            ? described.DifferencesFrom(own, other)
            : ResourceDiff.Differences(WithIgnoredFields(resource, record, isReplica), own, other, comparison == Comparison.Whole);
        return differences switch
        {
            null when !JsonTree.IsObject(response.Body.Span) => differs with { Detail = ResourceContent.Itself },
            null => differs with { Detail = "content that cannot be compared" },
            { IsEmpty: true } => differs with { Condition = ReplicaCondition.Same },
            { } fields => differs with { Detail = string.Join(", ", fields) },
        };
    }

    // A former replica has the replicant's name here, as long as it is the same resource and the site's own.
    private async Task<string?> FindKeptAsync(DecodedOperation described)
    {
        var key = described.Replicant;
        if (index.Kept.Find(key) is not { } kept || kept.LocalIds[_site] is not { } id || ReplicaContents.WhyNoPath(id) is not null)
            return null;
        if (index.Find(key.Service, IndexKeys.ItemPath(key, id))?.Record is { } other && other.Key != key) return null;
        if ((await ReadAsync(described, key.ItemPath(id))).Response is not { Status: 200 } item) return id;
        return kept.IsOtherHere(context, ResourceIdentity.Of(context.ResourceOf(described), item.Body.Span)) ? null : id;
    }

    // A replica's immutable fields cannot drift, and each site's service adds its own values to them at creation.
    private ImmutableArray<FieldPath> IgnoredFields(ResourceProfile resource, ReplicantRecord? record, bool isReplica) =>
        record is null ? [] : [.. variants.VaryingFields(record), .. isReplica ? resource.Fixed : []];

    private ResourceProfile? WithIgnoredFields(ResourceProfile? resource, ReplicantRecord? record, bool isReplica) =>
        resource is not null && IgnoredFields(resource, record, isReplica) is { IsEmpty: false } ignored
            ? resource with { Bookkeeping = resource.Bookkeeping.AddRange(ignored) }
            : resource;

    // No resource has the id here, but an equal one may exist under another id.
    private async Task<ReplicaObservation> FindEqualAsync(DecodedOperation described, ResourceProfile? resource, ResourceContent? wanted)
    {
        if (resource is { IsPart: true, Copy.Fields.IsEmpty: false } && wanted is not null)
            return await FindPartAsync(described, resource, wanted);
        var (key, missing) = (described.Replicant, new ReplicaObservation(_site, ReplicaCondition.Missing));
        if (resource is not { EqualBy.IsEmpty: false } || !described.IsJson() || instance.Ids.NaturalKeyOf(described) is not { } search)
            return missing;
        var matches = await instance.Reader.FindByKeyAsync(described, search, OptionsFor(described), context.Closing);
        if (matches.Ids is not []) missing = missing with { Detail = ReplicaObservation.Namesake };
        if (matches is not { ReachedEnd: true, Ids: [var id] }) return missing;

        var path = key.ItemPath(id);
        if (index.Find(key.Service, Encoding.ASCII.GetBytes(path)) is not null) return missing;
        if ((await ReadAsync(described, path)).Response is not { Status: 200 } item) return missing;
        return ResourceDiff.AreEqual(resource.EqualBy, instance.Ids.ToMeta(key, path, item.Body), described.Body)
            ? new(_site, ReplicaCondition.Same, LocalId: id, Identity: context.Digests.Of(resource, item.Body.Span))
            : missing;
    }

    // The copy of an owner brings its parts along, under other ids.
    private async Task<ReplicaObservation> FindPartAsync(DecodedOperation described, ResourceProfile resource, ResourceContent wanted)
    {
        var (key, options) = (described.Replicant, OptionsFor(described));
        if (instance.Ids.NaturalKeyOf(described) is not { } search) return new(_site, ReplicaCondition.Missing);
        foreach (var id in (await instance.Reader.FindByKeyAsync(described, search, options, context.Closing)).Ids)
        {
            if (index.Find(key.Service, Encoding.ASCII.GetBytes(key.ItemPath(id))) is not null) continue;
            if (await instance.Contents.ReadAsync(new(described, id, options), context.Closing) is { Content: { } own } read
                && !instance.Contents.Compare(resource, key, null, [], own, wanted).ItemDiffers)
            {
                return new(_site, ReplicaCondition.Same, LocalId: id, Identity: read.Identity);
            }
        }

        return new(_site, ReplicaCondition.Missing);
    }

    private Task<ServiceReply> ReadAsync(DecodedOperation described, string path) =>
        instance.Reader.GetAsync(described, path, OptionsFor(described), context.Closing);

    // A user's comparison shows only what that user may read. Without any user, an operator or the agent itself has asked.
    private static ReadOptions OptionsFor(DecodedOperation described) =>
        described.User.Length == 0 && described.Credentials.IsEmpty ? ReadOptions.WithFallback : ReadOptions.None;

    private static string MessageIn(BufferedResponse refusal) => ResponseText.MessageIn(Encoding.UTF8.GetString(refusal.Body.Span));

    private ReplicaObservation Unknown(string reason) => new(_site, ReplicaCondition.Unknown, Detail: reason);
}
