using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>
/// Finds the resource that a create has made when its response was lost. A resource of the same name counts only if it is not older than
/// the create and has the same content. Where several resources may share a name, it must also not have existed before.
/// </summary>
/// <remarks>While a create is in doubt, nothing tells it from another create with the same natural key.</remarks>
internal sealed class CreateLookup(
    ReplicationContext context, LocalInstance instance, RequestBuilder requests, JobReader replicas, IReplicaVariant variants,
    Journal journal)
{
    /// <summary>Whether a create has made its resource here.</summary>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<OutcomeEvidence> FindAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var evidence = await SearchAsync(job, cancellation);
        if (evidence.Executed != false) return evidence;

        HashSet<string> known = [.. job.Namesakes ?? []];
        var isOfEarlierRun = job is { MayBeExecuted: true, IsForgotten: false, IsFoundByKey: true } && MayBeSent(job.Operation);
        instance.Client.InFlight.NoteRuledOut(job.Operation, isOfEarlierRun, () => FindStrayAsync(job, known));
        return evidence;
    }

    // The path of a resource that a create may have made after it was ruled out. A replica stays known when its replicant ends.
    private async Task<string?> FindStrayAsync(ExecutionJob job, HashSet<string> known)
    {
        var (create, key) = (job.Operation, job.View.Key);
        using var documents = context.Documents.Open();
        try
        {
            var isNamed = key.MetaId.Length > 0 && create.ResourceProfile?.IdChosenBy == IdChooser.Client;
            var ids = isNamed ? [key.MetaId] : await ListAsync(job, context.Closing) ?? [];
            known.UnionWith(ids.Where(id => instance.Ids.IsReplica(key, create.Resource, id)));
            foreach (var path in ids.Except(known).Select(id => key.ItemPath(id)))
            {
                var read = (await replicas.ReadAsync(create, path, context.Closing)).Response;
                if (read is { Status: 200 } && MayHaveMade(job, read) == true) return path;
            }
        }
        catch (IOException)
        {
            // The next search may get a response.
        }

        return null;
    }

    private async Task<OutcomeEvidence> SearchAsync(ExecutionJob job, CancellationToken cancellation)
    {
        // The replica here is that of an earlier create: a later one is not executed before this one is done.
        if (job.Replicant is { } known && known.CreatedBy != job.View.Makes && known.LocalIds.ContainsKey(context.Site)) return new(false);
        if (job.View.Key.MetaId.Length > 0)
        {
            var item = FinalResponse(job.Operation, await replicas.ReadItemAsync(job, cancellation));
            if (item.Status == 200)
            {
                return MayHaveMade(job, item) switch
                {
                    true => new(true, item),
                    false when IsRuledOut(job, item) => new(false),
                    _ => default,
                };
            }

            if (job.Operation.ResourceProfile?.IdChosenBy == IdChooser.Client) return new(false);
        }

        return await FindByKeyAsync(job, cancellation);
    }

    /// <summary>The resources with a create's natural key before it is sent; null for unique names or an unreadable list.</summary>
    public async Task<IReadOnlyCollection<string>?> ListNamesakesAsync(ExecutionJob job, CancellationToken cancellation)
    {
        try
        {
            return SharesNames(job.Operation) ? await ListAsync(job, cancellation) : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Whether a resource is what a create has made; null when its age and content do not show that.</summary>
    public bool? MayHaveMade(ExecutionJob job, BufferedResponse item)
    {
        var (operation, resource) = (job.Operation, job.Operation.ResourceProfile);
        if (ReplicaIds.IsUnique(resource, job.View.Key.MetaId)) return true;
        var createdAt = AgeShownBy(job, item);
        var begunAt = DateTimeOffset.FromUnixTimeMilliseconds(job.BegunAtUnixMs ?? operation.AtUnixMs);
        var slack = TimeSpan.FromMilliseconds(Bounds.CreationSlackMs);

        // A clock that was set back since the create began makes whatever it has made look older.
        if (createdAt + slack < begunAt) return context.Time.GetUtcNow() + slack < begunAt ? null : false;

        var desired = variants.Align(operation, requests.Desired(operation), item.Body);
        if (operation.BinaryFormat is { } format && format.Recognizes(item.Body.Span))
            return format.Agrees(item.Body.Span, desired.Span) ? true : null;
        return Representation.Agrees(operation.Rules.Fields, item.Body, desired) switch
        {
            true => true,
            false => createdAt is null && !item.IsOutline ? false : null,
            null => createdAt is null ? null : true,
        };
    }

    // A service may store other values than it was sent, so only its age rules a resource out. Other content suffices at a following site
    // with unique names: its service would refuse the repeated create, which is then shown as failed.
    private static bool IsRuledOut(ExecutionJob job, BufferedResponse other) => (!job.Decides && !SharesNames(job.Operation))
        || AgeShownBy(job, other) is not null;

    // A time that the create itself states is the user's, and says nothing of the resource's age.
    private static DateTimeOffset? AgeShownBy(ExecutionJob job, BufferedResponse item) =>
        ResourceIdentity.CreatedAt(job.Operation.ResourceProfile, item.Body.Span) is var shown
        && shown != ResourceIdentity.CreatedAt(job.Operation.ResourceProfile, job.Operation.Body.Span)
            ? shown
            : null;

    private async Task<OutcomeEvidence> FindByKeyAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var operation = job.Operation;
        if (await ListAsync(job, cancellation) is not { } listed) return default;
        var candidates = new List<(string Id, BufferedResponse Item, bool? IsMade)>();
        var areOthersRuledOut = true;
        foreach (var id in listed.Where(id => job.Namesakes?.Contains(id) != true))
        {
            var item = FinalResponse(operation, await replicas.ReadAsync(operation, operation.Replicant.ItemPath(id), cancellation));
            if (item.Status != 200) throw CannotBeAsked(operation, new ServiceReply(ReplyKind.Responded, item, ""));
            if (MayHaveMade(job, item) is not false and var isMade) candidates.Add((id, item, isMade));
            else areOthersRuledOut &= IsRuledOut(job, item);
        }

        // What a create finds that the journal shows as unexecuted is the site's own, however alike it is.
        var isKeyProof = !SharesNames(operation) && MayBeSent(operation);
        return candidates switch
        {
            [] when areOthersRuledOut => new(false),
            [var (id, item, isMade)] when job.Namesakes is not null || (isMade == true && isKeyProof) => new(true, item, id),
            _ => default,
        };
    }

    // Null when the create has no natural key, or the list cannot be read to its end.
    private async Task<List<string>?> ListAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var operation = job.Operation;
        if (instance.Ids.NaturalKeyOf(operation) is not { } search) return null;
        var matches = await instance.Reader.FindByKeyAsync(
            operation,
            search,
            JobReader.OptionsFor(operation),
            cancellation,
            isExcluded: id => instance.Ids.IsOfOtherReplicant(job.View.Key, operation.Resource, id));
        FinalResponse(operation, matches.LastReply);
        return matches.IsExhaustive ? matches.Ids : null;
    }

    private bool MayBeSent(Operation create) => journal.Find(create.Id) is null || journal.MayBeExecuted(create.Id);

    private static bool SharesNames(DecodedOperation operation) =>
        operation is { Kind: OperationKind.Create, RetrySafety: RetrySafety.VerifyByLookup }
        && operation.ResourceProfile is { SharesNames: true, IdChosenBy: IdChooser.Service };

    private static BufferedResponse FinalResponse(DecodedOperation operation, ServiceReply reply) =>
        reply.Response is { } response && !ServiceStatus.IsTransient(response.Status) ? response : throw CannotBeAsked(operation, reply);

    private static IOException CannotBeAsked(DecodedOperation operation, ServiceReply reply) =>
        new($"{operation.Replicant.Service} cannot be asked whether operation {operation.Id} was executed: {reply.Describe()}");
}
