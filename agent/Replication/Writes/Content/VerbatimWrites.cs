using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Content;

/// <summary>
/// Commits a PUT or a DELETE of a verbatim resource. A PUT replaces all of it, so nothing is adopted or repaired first: each site gets
/// what the body refers to, and then the body.
/// </summary>
internal sealed class VerbatimWrites(VerbatimParts parts, IWriteStep openGroup, IWriteStep rules, IWriteStep order, IWriteStep submit)
    : IWriteStep
{
    private readonly ReplicationContext _context = parts.Context;

    public bool AppliesTo(WriteContext write) => write.Shape.Resource.IsVerbatim;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (kind, key, method) = (write.Shape.Resource, write.Operation.Replicant, write.Operation.Method);
        var (isPut, isUploaded) = (method == "PUT", write.Request.Profile.UploadsOf(kind) is not null);
        var isOfItem = write.Request.Match.Kind == PathKind.Item;
        if (!isOfItem || (isPut ? isUploaded : method != "DELETE"))
        {
            var how = isUploaded ? "uploaded" : "put";
            return ReplicationProblems.NotReplicable($"{method} {write.Operation.Path}: {kind.Name} can only be {how} or deleted whole");
        }

        await openGroup.RunAsync(write);
        if (VerbatimProblems.UpgradeFirst(write.Group) is { } old) return old;
        if (await rules.RunAsync(write) is { } refusal) return refusal;
        if (!isUploaded && await ProtectOwnResourcesAsync(write) is { } conflict) return conflict;
        var delivery = new ContentDelivery(parts, write);
        if (isPut && !kind.References.IsEmpty)
        {
            if (write.Operation.BodySize > Bounds.VerbatimSizeMax) return ReplicationProblems.ReferencesNotRead();
            if (await delivery.BringReferencedAsync(kind, key, await BodyOfAsync(write)) is { } failure) return failure;
            if (await delivery.AwaitAllAsync() is { } missing) return missing;

            // The transfer does not count against the time for the decision.
            write.StartDeadline(_context.GroupDeadlineIn(Bounds.OperationWaitMaxMs), write.WaitMs);
        }

        if (await SubmitAsync(write) is { } outOfOrder) return outOfOrder;
        if (!write.IsAccepted) return write.Result;
        write.Progress = await delivery.AwaitAsync(write.Progress);
        if (VerbatimProblems.NotEverywhere(write.Progress) is { } problem) return problem;
        try
        {
            if (isPut) await RecordOtherNameAsync(write, delivery);
            else if (!isUploaded) await ForgetOtherNamesAsync(write, delivery);
        }
        catch (GroupException e)
        {
            // The write itself is done, so the client must not get an error.
            write.Warn($"the other names of {key.DisplayPath()} are not recorded: {e.Message}");
        }

        return write.Result;
    }

    private async ValueTask<WriteOutcome?> SubmitAsync(WriteContext write) =>
        (order.AppliesTo(write) ? await order.RunAsync(write) : null) ?? await submit.RunAsync(write);

    // A site without a replica may have the name for something of its own. It is the same resource if it has the bytes that this site has,
    // or those that are put. The operation carries the hash, so that a site which is away judges in the same way.
    private async Task<Problem?> ProtectOwnResourcesAsync(WriteContext write)
    {
        var operation = write.Operation;

        // A site that this write has taken back into the group may have lost its replica since the write was planned.
        var record = parts.Index.Find(write.Group.Id, operation.Replicant) ?? write.Replicant;
        string[] without = [.. write.Group.RemainingSites.Where(site => record?.LocalIds.ContainsKey(site) != true)];
        if (without.Length == 0) return null;
        var found = await parts.Contents.AskAsync(
            write.Request, without.Prepend(_context.Site).Distinct(), operation.Replicant.ItemPath(), withHash: true);
        var (own, sent) = (found[0], VerbatimRunner.HashOf(operation));
        if (own.Hash.Length > 0) operation = operation.Replacing(own.Hash);
        write.Operation = operation.Method == "PUT" ? operation with { Kind = OperationKind.Create } : operation;

        // A user whom this site refuses gets its service's words, and learns nothing of the others.
        if (own.Status is not (200 or 404 or 410)) return null;
        var queue = write.Group.BacklogOf(operation.Replicant).Queue;
        foreach (var other in found.Skip(1).Where(site => !queue.Any(open => open.IsOpenAt(site.Site))))
        {
            if (other.Status is 401 or 403) return VerbatimProblems.UserRefused(other, operation.Replicant);
            if (other.Hash.Length > 0 && other.Hash != own.Hash && other.Hash != sent)
                return VerbatimProblems.OwnResource(other.Site, operation.Replicant);
        }

        return null;
    }

    // A service may store what is put under a second name, which its Location has. A client that deletes by that name means the replicant.
    private async Task RecordOtherNameAsync(WriteContext write, ContentDelivery delivery)
    {
        var (put, kind) = (write.Operation, write.Shape.Resource);
        var location = write.Response?.Header("Location") ?? "";
        if (VerbatimParts.KeyAt(write.Request, location, kind.Name) is not { } other || other == put.Replicant) return;
        if (other.Collection != put.Replicant.Collection) return;
        if (parts.Index.Find(other) is { } known
            && (known.Group != write.Group.Id || write.Group.RemainingSites.All(known.LocalIds.ContainsKey)))
        {
            return;
        }

        await delivery.SubmitAsync(delivery.NewOperation(kind, other).WithHeader("Content-Type", put.Header("Content-Type")) with
        {
            Kind = OperationKind.Create,
            Method = "PUT",
            HasBody = put.HasBody,
            Body = put.Body,
            BodyHash = put.BodyHash,
            BodySize = put.BodySize,
        });
        await delivery.AwaitAllAsync();
    }

    // The other names of a deleted resource have gone with it. As replicants they would tie the next resource of that name to these sites.
    private async Task ForgetOtherNamesAsync(WriteContext write, ContentDelivery delivery)
    {
        var (deleted, startedAt) = (write.Operation.Replicant, _context.Time.GetTimestamp());
        foreach (var replicant in parts.Index.ListCollection(deleted.Service, Encoding.ASCII.GetBytes(deleted.Collection)))
        {
            if (_context.Time.GetElapsedTime(startedAt).TotalMilliseconds > Bounds.ContentWaitMaxMs) break;
            if (replicant.Record is not { } record || record.Group != write.Group.Id || record.Key == deleted) continue;
            if ((await parts.Contents.AskAsync(write.Request, _context.Site, record.Key.ItemPath())).Status is not (404 or 410)) continue;
            var deletion = delivery.NewOperation(write.Shape.Resource, record.Key).Replacing(OperationHeaders.Nothing);
            await delivery.SubmitAsync(deletion with { Kind = OperationKind.Delete, Method = "DELETE" });
        }

        await delivery.AwaitAllAsync();
    }

    private async Task<ReadOnlyMemory<byte>> BodyOfAsync(WriteContext write)
    {
        var operation = write.Operation;
        if (operation.BodyHash.IsEmpty) return operation.Body;
        await using var stored = new ContentBody(await write.Lease.OpenAsync(operation.BodyHash, operation.BodySize, _context.Closing));
        return await stored.ReadAllAsync(Bounds.VerbatimSizeMax);
    }
}
