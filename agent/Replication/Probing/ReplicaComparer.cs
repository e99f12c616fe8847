using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Probing;

/// <summary>Reads what this site has under a replicant's name, and compares it with a representation.</summary>
internal sealed class ReplicaComparer(ReplicationContext context, ResourceIndex index, LocalInstance instance, IReplicaVariant variants)
{
    private readonly string _site = context.Site;

    /// <param name="described">An operation whose body is the representation, with meta-ids.</param>
    /// <param name="comparison">What the representation says.</param>
    public async Task<ReplicaObservation> CompareAsync(Operation described, Comparison comparison)
    {
        try
        {
            return await ReadAndCompareAsync(described, comparison);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return Unknown(e.Message);
        }
    }

    private async Task<ReplicaObservation> ReadAndCompareAsync(Operation described, Comparison comparison)
    {
        var (key, resource) = (described.Replicant, context.ResourceOf(described));
        var record = index.Find(key);
        var localId = record?.LocalIds.GetValueOrDefault(_site);

        // An id that another site's service has counted up means nothing here.
        if (localId is null && !AdoptedRecord.IsNamedByClients(resource, key.MetaId) && !ReplicaIds.IsUnique(resource, key.MetaId))
            return await FindEqualAsync(described, resource);

        var path = key.ItemPath(localId ?? key.MetaId);
        var reply = await ReadAsync(described, path);
        if (reply.Response is not { } response) return Unknown(reply.Detail);
        if (response.Status == 404
            && await instance.Versions.ServedCollectionAsync(described, key, OptionsFor(described), context.Closing) != key.Collection)
        {
            return Unknown($"{key.Service} at {_site} does not serve {key.Collection}, by which it is asked for");
        }

        switch (response.Status)
        {
            case 404 or 410:
                return localId is null ? await FindEqualAsync(described, resource) : new(_site, ReplicaCondition.Missing, IsReplica: true);
            case 401 or 403:
                return new(_site, ReplicaCondition.Refused, Detail: ResponseText.MessageIn(Encoding.UTF8.GetString(response.Body.Span)));
            case not 200:
                return Unknown($"{key.Service} at {_site} answers {response.Status}");
        }

        var identity = ResourceIdentity.Of(resource, response.Body.Span);
        var isReplica = localId is not null && ResourceIdentity.AreSame(record!.Identities.GetValueOrDefault(_site, ""), identity) != false;
        var differs = new ReplicaObservation(_site, ReplicaCondition.Differs, isReplica, localId ?? key.MetaId, identity);
        if (context.IsTerminating(described, response)) return differs with { Detail = "being deleted" };

        var rules = context.RulesOf(described).Resources;
        var own = rules.WithoutControllerFields(instance.Ids.ToMeta(key, path, response.Body), response.Body);
        var other = rules.WithoutControllerFields(described.Body, response.Body);
        return ResourceDiff.Differences(WithIgnoredFields(resource, record, isReplica), own, other, comparison == Comparison.Whole) switch
        {
            null => differs with { Detail = "what cannot be compared" },
            { IsEmpty: true } => differs with { Condition = ReplicaCondition.Same },
            { } fields => differs with { Detail = string.Join(", ", fields) },
        };
    }

    // A replica's immutable fields cannot drift, and each site's service adds its own values to them at creation.
    private ResourceProfile? WithIgnoredFields(ResourceProfile? resource, ReplicantRecord? record, bool isReplica)
    {
        if (resource is null || record is null) return resource;
        ImmutableArray<FieldPath> ignored = [.. variants.VaryingFields(record), .. isReplica ? resource.Fixed : []];
        return ignored.IsEmpty ? resource : resource with { Bookkeeping = resource.Bookkeeping.AddRange(ignored) };
    }

    // No resource has the id here, but an equal one may exist under another id.
    private async Task<ReplicaObservation> FindEqualAsync(Operation described, ResourceProfile? resource)
    {
        var (key, missing) = (described.Replicant, new ReplicaObservation(_site, ReplicaCondition.Missing));
        if (resource is not { EqualBy.IsEmpty: false } || !described.IsJson() || instance.Ids.NaturalKeyOf(described) is not { } search)
            return missing;
        var matches = await instance.Reader.FindByKeyAsync(described, search, OptionsFor(described), context.Closing);
        if (matches is not { ReachedEnd: true, Ids: [var id] }) return missing;

        var path = key.ItemPath(id);
        if (index.Find(key.Service, Encoding.ASCII.GetBytes(path)) is not null) return missing;
        if ((await ReadAsync(described, path)).Response is not { Status: 200 } item) return missing;
        return ResourceDiff.AreEqual(resource.EqualBy, instance.Ids.ToMeta(key, path, item.Body), described.Body)
            ? new(_site, ReplicaCondition.Same, LocalId: id, Identity: ResourceIdentity.Of(resource, item.Body.Span))
            : missing;
    }

    private Task<ServiceReply> ReadAsync(Operation described, string path) =>
        instance.Reader.GetAsync(described, path, OptionsFor(described), context.Closing);

    // A user's comparison shows only what that user may read. Without any user, an operator or the agent itself has asked.
    private static ReadOptions OptionsFor(Operation described) =>
        described.User.Length == 0 && described.Credentials.IsEmpty ? ReadOptions.WithFallback : ReadOptions.None;

    private ReplicaObservation Unknown(string reason) => new(_site, ReplicaCondition.Unknown, Detail: reason);
}
