using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>
/// Finds what a POST has made if its response names no path: the one element that the collection has gained and that matches the
/// request, or else the resource at the request's own id.
/// </summary>
/// <remarks>
/// Only a response shows whether the collection had to be read before the request. So the first create in a collection without a profile
/// costs that read, and later ones only if it was needed.
/// </remarks>
internal sealed class UnnamedCreates(ReplicationContext context, ReplicaIds ids, JobReader replicas, PathFinder paths)
{
    /// <summary>Most collections of which it is remembered whether their creates need a list.</summary>
    private const int CollectionsMax = 4_096;

    /// <summary>Most pages of one snapshot.</summary>
    private const int PagesMax = 32;

    /// <summary>The first pause before a resource that may come late is looked for again. Each further pause is twice as long.</summary>
    private const int PauseFirstMs = 60;

    /// <summary>The longest of those pauses. All of them take about a second.</summary>
    private const int PauseLastMs = 480;

    private readonly ExpiringMap<ReplicantKey, bool> _needsList = new(CollectionsMax, TimeSpan.MaxValue, context.Time);

    /// <summary>The collection before a create is sent; null where the response is expected to name a path.</summary>
    public async ValueTask<CollectionSnapshot?> ListBeforeAsync(ExecutionJob job, CancellationToken cancellation) =>
        MayBeUnnamed(job.Operation) && (_needsList.TryGet(KindOf(job.Operation), out var needs) ? needs : MayBeCollection(job.Operation))
        && RequestOf(job.Operation) is { IsEmpty: false } sent
            ? await ListAsync(job.Operation, sent, cancellation)
            : null;

    /// <summary>Finds the address of what a create has made, by its response if that is possible.</summary>
    /// <inheritdoc cref="PathFinder.FindAsync"/>
    public async ValueTask<FoundPath> FindAsync(ExecutionJob job, BufferedResponse response, string localId)
    {
        var (operation, named) = (job.Operation, await paths.FindAsync(job, response, localId));
        if (!MayBeUnnamed(operation)) return named;
        if (named.Address is { Id.Length: > 0, Kind: not AddressKind.Unknown } or { Kind: AddressKind.Unknown, Id: not "", Detail: "" }
            or { Kind: AddressKind.Elsewhere })
        {
            if (job.Collection is not null) _needsList.Set(KindOf(operation), false);
            return named;
        }

        var sent = RequestOf(operation);
        var found = sent.IsEmpty ? null : await SearchAsync(job, response, sent);
        if (found is { Address.IsUncertain: true } && named.Address.Id.Length > 0) return named;
        if (found is not { } path) return IsNamedElsewhere(job) && named.Address.Id.Length == 0 ? NotFound(operation) : named;

        // A replicant that has no id at its deciding site must not be copied back there.
        return job.View.Key.MetaId == job.View.Id.ToString() ? NotFound(operation) : path with { IsByLookup = true };
    }

    private static bool MayBeUnnamed(DecodedOperation operation) => operation is { Kind: OperationKind.Create, Method: "POST" }
        && operation.ResourceProfile is { IsVerbatim: false } kind
        && (kind.IdChosenBy == IdChooser.Service || operation.Replicant.MetaId.Length == 0);

    // Whether the deciding site has found the id of a client's create.
    private static bool IsNamedElsewhere(ExecutionJob job) =>
        job.Operation.Replicant.MetaId.Length == 0 && job.View.Key.MetaId is { Length: > 0 } metaId && metaId != job.View.Id.ToString();

    private static FoundPath NotFound(DecodedOperation create) => FoundPath.Unknown(
        new("", AddressKind.Unknown), "neither the response nor the collection shows its path",
        ProfileAdvice.ItemLine(create.Replicant.Collection, null, null));

    // The collections of different parents behave alike.
    private static ReplicantKey KindOf(DecodedOperation create)
    {
        var path = create.Replicant.Collection;
        foreach (var segment in path.AsSpan().Split('/'))
        {
            if (IdShape.Of(path.AsSpan(segment)) == IdKind.Name) continue;
            path = string.Join('/', path.Split('/').Select(static part => IdShape.Of(part) == IdKind.Name ? part : ""));
            break;
        }

        return new(create.Replicant.Service, path, "");
    }

    // A careless service executes an action for a GET too, and most words below an item are actions.
    private bool MayBeCollection(DecodedOperation create) => create.ResourceProfile!.Collection.IsConvention
        && IdNames.WithoutSuffix(ids.LocalPath(create).TrimEnd('/')) is var path
        && (path.EndsWith('s') || path.LastIndexOf('/') is not (> 0 and var slash) || !ids.IsReplicaAt(create.Replicant, path[..slash]));

    private ReadOnlyMemory<byte> RequestOf(DecodedOperation create) =>
        CollectionSnapshot.RequestOf(create.MediaType(), ids.ToLocal(create, create.Body));

    // Null when nothing shows a new resource.
    private async Task<FoundPath?> SearchAsync(ExecutionJob job, BufferedResponse response, ReadOnlyMemory<byte> sent)
    {
        var mayBeLate = job.Collection is { IsListed: true } ? response.Status == 202 || IsNamedElsewhere(job)
            : IsNamedElsewhere(job) && RequestedIds(job.Operation, sent).Contains(job.View.Key.MetaId);
        for (var pause = PauseFirstMs; ; pause *= 2)
        {
            if ((await FindInListAsync(job, response, sent) ?? await FindAtRequestedIdAsync(job, sent)) is { } found) return found;
            if (!mayBeLate || pause > PauseLastMs) return response.Status == 202 ? Announced(job, response, sent) : null;
            await Task.Delay(TimeSpan.FromMilliseconds(pause), context.Time, context.Closing);
        }
    }

    private async Task<FoundPath?> FindInListAsync(ExecutionJob job, BufferedResponse response, ReadOnlyMemory<byte> sent)
    {
        // Without an earlier snapshot, only the status or the profile says that the request has made anything.
        var (operation, before) = (job.Operation, job.Collection);
        if (before is null && response.Status != 201 && (response.Status == 202 || operation.ResourceProfile!.Collection.IsConvention))
            return null;

        var after = await ListAsync(operation, sent, context.Closing);
        if (after.IsListed || after.IsEnded) _needsList.Set(KindOf(operation), after.IsListed);
        var began = DateTimeOffset.FromUnixTimeMilliseconds((job.BegunAtUnixMs ?? operation.AtUnixMs) - Bounds.CreationSlackMs);
        var added = before is null ? after.AddedSince(began) : after.AddedSince(before);
        if (added is not [var element]) return added.Count > 1 ? NotFound(operation) : null;

        var shown = new BufferedResponse(201, default, element);
        var found = await paths.FindAsync(job, shown, ids.LocalIdIn(operation, shown));
        return found.Address.Id.Length == 0 || !IsAnothers(job, found.Address.Id) ? found : null;
    }

    // What had that id before the request is not its result.
    private async Task<FoundPath?> FindAtRequestedIdAsync(ExecutionJob job, ReadOnlyMemory<byte> sent)
    {
        var (operation, above) = (job.Operation, ids.LocalCollection(job.Operation));
        var ending = operation.Path.EndsWith('/') ? "/" : "";
        foreach (var id in RequestedIds(operation, sent).Where(id => job.Collection?.Has(id) != true && !IsAnothers(job, id)))
        {
            var path = IdNames.ItemPathOf(above, id);
            var read = (await replicas.ReadAsync(operation, path + ending, context.Closing)).Response;
            if (read is { Status: 200 } && NewSnapshot(operation, sent).Matches(read.Body))
                return new(paths.AddressAt(operation, id, path));
        }

        return null;
    }

    // A task may take long. A response that repeats a free id of the request says where its result will be.
    private FoundPath? Announced(ExecutionJob job, BufferedResponse response, ReadOnlyMemory<byte> sent) =>
        RequestedIds(job.Operation, sent).FirstOrDefault() is { } id && job.Collection?.Has(id) != true && !IsAnothers(job, id)
        && (IsNamedElsewhere(job)
            ? id == job.View.Key.MetaId
            : job.Collection is { IsListed: true, IsWhole: true } && PathCandidates.ValuesIn(response.Body.Span).Contains(id))
            ? new(new ReplicaAddress(id, AddressKind.Unconfirmed))
            : null;

    // At a following site, the replicant's own name already leads to it.
    private bool IsAnothers(ExecutionJob job, string id) =>
        id != job.View.Key.MetaId && ids.IsReplica(job.Operation.Replicant, job.Operation.Resource, id);

    private static string[] RequestedIds(DecodedOperation create, ReadOnlyMemory<byte> sent) =>
        PathCandidates.RequestedIds(create.ResourceProfile!, create.Replicant.Collection, sent);

    private static CollectionSnapshot NewSnapshot(DecodedOperation create, ReadOnlyMemory<byte> sent) =>
        new(create.ResourceProfile!, sent, isForm: create.MediaType() == Forms.Encoded, RequestedIds(create, sent));

    private async Task<CollectionSnapshot> ListAsync(DecodedOperation create, ReadOnlyMemory<byte> sent, CancellationToken cancellation)
    {
        var (snapshot, target) = (NewSnapshot(create, sent), ids.LocalPath(create));
        var isSafe = !create.Profile.UnsafeReads.Paths.Any(path => path.Has(Encoding.UTF8.GetBytes(target)));
        for (var pages = 0; isSafe && pages < PagesMax && !snapshot.IsEnded; pages++)
        {
            var page = (await replicas.ReadAsync(create, target, cancellation)).Response;
            if (page is not { Status: 200, IsOutline: false } || !snapshot.Add(page.Body))
            {
                snapshot.IsEnded = pages == 0 && page is { Status: 200 or 400 or 404 or 405 or 501, IsOutline: false };
                break;
            }

            var next = NextPage.Of(create.Rules.Fields, target, page.Header("Link"), page.Body);
            (snapshot.Total, snapshot.IsEnded) = (snapshot.Total ?? next.Total, next.Target is null || next.Target == target);
            target = next.Target ?? target;
        }

        return snapshot;
    }
}
