using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Enter;

/// <summary>
/// Deletes a collection, or the part of it that a selector chooses. Each replicant is deleted by a write of its own. Where a dry run
/// shows that the service takes the request, the listed replicants go first, and the request then deletes the rest at this site. Most
/// services refuse such a request, so any other gets it first, and the other sites delete what it has deleted. No list shows the
/// replicants of the collections below, so those always take the second way.
/// </summary>
/// <remarks>
/// <c>submit</c> runs the phases from <see cref="Phase.Enter"/> on for one replicant. If the agent stops after the service's deletion and
/// before it is recorded, the other sites keep their replicas. The client then has no response, and a check shows them.
/// </remarks>
internal sealed class DeleteCollection(
    ReplicationContext context,
    GroupRegistry groups,
    ResourceIndex index,
    LocalInstance instance,
    DirectSender sender,
    DryRuns dryRuns,
    OperatorPolicies policies,
    OperationCapture capture,
    IWriteStep replicas,
    Func<WriteContext, ISiteGroup?, IReadOnlyList<DecodedOperation>, Task<WriteOutcome?>> awaitOtherGroups,
    Func<WriteContext, Task<WriteOutcome>> submit) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Source == SiteSource.Collection;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, site) = (write.Operation, context.Site);
        write.Request.Exchange.WatchClient();
        var listed = new ListedIds(write.Shape.Resource);
        var target = instance.Ids.LocalTarget(operation);
        var list = await instance.Reader.GetAsync(operation, target, ReadOptions.None, context.Closing, piece =>
        {
            listed.Feed(piece.Span);
            return default;
        });

        var nested = NestedIn(write);
        if (await FindMeantAsync(write, nested, listed) is not var (meant, unlistedOnes))
            return CallProblems.NotConnected(site, write.Request.Service, new IOException("no read shows which tenant the request means"));
        WriteOutcome result = new WriteOutcome.RunLocally();
        var candidates = meant;
        if (!listed.IsWhole || !nested.IsEmpty || list.Response?.Status != 200
            || await dryRuns.RunAsync(operation, asSent: true) is not { Status: 200 })
        {
            // A list may have further pages, or be none. A 404 afterwards proves a deletion only of what the user saw before.
            foreach (var unlisted in unlistedOnes)
            {
                if (await IsGoneAsync(operation, unlisted.Record!) == false) candidates = candidates.Add(unlisted);
            }

            if (await WhyNotNowAsync(write) is { } refusal) return refusal;
            var reply = await sender.SendAsync(operation, null, write.Spools);
            if (reply.MayBeExecuted()) write.NoteMayBeExecuted();
            result = WriteOutcome.Of(reply, site, write.Request.Service);
            if (result is WriteOutcome.Relay { Response.Status: >= 300 and < 500 }) return result;
        }

        var accepted = new List<WriteContext>();
        foreach (var replicant in nested.Intersect(candidates).Concat(candidates.Except(nested)))
        {
            var record = replicant.Record!;
            if (await DeletionOfAsync(write, record, result, meant.Contains(replicant), nested.Contains(replicant)) is not { } deletion)
                continue;

            using var member = write.ForMember(replicant, policies.Of((ReplicationOperator)record.Operator), deletion);
            member.Shape = write.Shape with { Resource = deletion.ResourceProfile ?? write.Shape.Resource };
            await capture.ReissueAsync(member, member.Sites);
            if (await submit(member) is var outcome && !IsSettled(member, outcome)) return outcome;
            if (!member.IsAccepted) continue;
            accepted.Add(member);
            write.NoteMayBeExecuted();
        }

        await WarnOfRemainingAsync(write, accepted);
        return result;
    }

    // What the request means for one replicant's sites, after this site's service has responded so. Null if the replicant stays.
    private async Task<DecodedOperation?> DeletionOfAsync(
        WriteContext write, ReplicantRecord record, WriteOutcome result, bool isListed, bool isNested)
    {
        // With the query that makes a list of it, an item's path would name other sites' own resources too.
        var deletion = About(write.Operation, record) with { Target = record.Key.ItemPath() + QueryOfMembers(write) };
        var (isUnsent, isDeferred) = (result is WriteOutcome.RunLocally, result is WriteOutcome.Relay { Response.Status: 202 });
        var isGone = isUnsent ? false : await IsGoneAsync(write.Operation, record);
        if (isGone == true) return deletion.DoneAt(context.Site);
        if (isListed && (isUnsent || isDeferred)) return deletion;

        if (isGone is null || (isDeferred && isNested))
            write.Warn($"{record.Key.DisplayPath()} may be deleted at {context.Site}, and stays at its other sites");
        return null;
    }

    // The deepest come first, since a service may refuse to delete what is below a deleted resource.
    private ImmutableArray<Replicant> NestedIn(WriteContext write)
    {
        var collection = index.AddressOf(write.Request.Service, write.Request.Exchange.ResourcePath);
        var nested = write.Members.Where(member => index.CollectionAddressOf(member.Record!.Key) != collection);
        return [.. nested.OrderByDescending(static member => member.Record!.Key.Collection.Length)];
    }

    private static DecodedOperation About(DecodedOperation deletion, ReplicantRecord member) =>
        deletion with { Replicant = member.Key, Resource = member.Resource };

    // The listed replicants, and the others that the request may reach. Another tenant's list may have their names too.
    // Null when the service cannot be asked now.
    private async Task<(ImmutableArray<Replicant> Listed, List<Replicant> Others)?> FindMeantAsync(
        WriteContext write, ImmutableArray<Replicant> nested, ListedIds ids)
    {
        var (listed, others, below) = (ImmutableArray.CreateBuilder<Replicant>(), new List<Replicant>(), nested.ToHashSet());
        string? doubt = null;
        foreach (var member in write.Members)
        {
            if (member.Record!.AddressAt(context.Site) is not { } address) continue;
            var key = member.Record!.Key;
            var (operation, path) = (write.Operation with { Replicant = key }, key.ItemPath(member.Record.LocalIds[context.Site]));
            var acting = await instance.Tenants.FindActingAsync(operation, key, path);
            if (acting.Tenant == Tenant.Other) continue;

            var isListed = !below.Contains(member) && ids.Has(address.Id);
            var marked = isListed ? await instance.Tenants.FindAsync(operation, path) : default;
            if (acting.Tenant == Tenant.Unavailable || marked.Tenant == Tenant.Unavailable) return null;
            if ((marked.Tenant == Tenant.Default ? acting : marked) is { Tenant: Tenant.Unknown } unsure) doubt ??= unsure.DoubtAbout(key);
            if (isListed && marked.Tenant != Tenant.Other) listed.Add(member);
            else others.Add(member);
        }

        if (doubt is not null) write.Warn($"{doubt}. If the request deletes it, all its sites do");
        return (listed.ToImmutable(), others);
    }

    private static string QueryOfMembers(WriteContext write) =>
        write.Operation.Query is ['?', .. var query] && RequestMarks.AnyIn(write.Shape.Resource.ListsIf, query)
            ? ""
            : write.Operation.Query;

    // Nothing is deleted here while the other sites could not follow.
    private async Task<WriteOutcome?> WhyNotNowAsync(WriteContext write)
    {
        foreach (var group in write.Members.Select(member => groups.Find(member.Record!.Group)).OfType<ISiteGroup>().Distinct())
        {
            await group.RequireWritableAsync(context.Closing);
            if (await FindOvertakenAsync(write, group) is { } earlier)
                return ReplicationProblems.NotExecuted(write.Operation.Id, DeletionOrder.Refusal(earlier, context.Site).Result);

            var deletions = write.Members.Where(member => member.Record!.Group == group.Id)
                .Select(member => About(write.Operation, member.Record!));
            if (await awaitOtherGroups(write, group, [.. deletions]) is { } refusal) return refusal;
        }

        return null;
    }

    // The other sites will execute the group's open changes before these deletions. Null once this site has executed them too.
    private async Task<OperationView?> FindOvertakenAsync(WriteContext write, ISiteGroup group)
    {
        var deleted = write.Members.Select(static member => member.Record!.Key).ToHashSet();
        var orders = deleted.Select(key => new DeletionOrder(write.Operation with { Replicant = key })).ToList();
        using var deadline = context.GroupDeadlineIn(group.DeletionWaitMs, context.Closing);
        foreach (var open in group.Open(IsLeft).Where(one => deleted.Contains(one.Key) || orders.Exists(order => order.Follows(one, null))))
        {
            if (IsLeft(await group.WaitAsync(open, now => !IsLeft(now), deadline.Token))) return open;
        }

        return null;

        bool IsLeft(OperationView operation) => operation.IsOpenAt(context.Site);
    }

    // One wait serves all deletions, and one warning stands for all that a site has not executed.
    private async Task WarnOfRemainingAsync(WriteContext write, List<WriteContext> accepted)
    {
        await Task.WhenAll(accepted.ConvertAll(member => replicas.RunAsync(member).AsTask()));
        var open = accepted.FindAll(static member => !member.Progress.IsFinished || member.Progress.IsDiverged);
        if (open is not [var first, ..]) return;
        var lacking = first.Progress.Sites.Where(site => first.Progress.StepAt(site) != SiteStep.Applied)
            .Select(site => $"{site} ({OperationView.NameOf(first.Progress.StepAt(site))})");
        var more = open.Count switch
        {
            1 => "",
            2 => ", and 1 more replicant remains at other sites",
            _ => $", and {open.Count - 1} more replicants remain at other sites",
        };
        write.Warn(
            $"{first.Progress.Key.DisplayPath()} is not deleted at {string.Join(" and ", lacking)}{more}. "
            + "Run 'cheops operations' to see why");
        var backlog = first.Group.BacklogOf(first.Progress.Key);
        foreach (var site in first.Progress.Sites)
        {
            if (context.RefusedUsers.WhyWaiting(first.Progress, backlog, site) is { } reason) write.Warn($"{site}: {reason}");
        }
    }

    // Null when the read shows neither.
    private async Task<bool?> IsGoneAsync(DecodedOperation operation, ReplicantRecord record)
    {
        if (!record.LocalIds.TryGetValue(context.Site, out var localId)) return true;
        var query = new ContentQuery(About(operation, record), localId, ReadOptions.ForAgent);
        var read = await instance.Contents.ReadAsync(query, context.Closing);
        if (read.Content is null) return read.IsGone ? true : null;
        return read.IsOtherThan(record, context) || context.IsTerminating(operation, read.Reply.Response!);
    }

    // Another client may have deleted the replicant since it was listed. A resource that proves to be this site's own goes with the rest.
    private bool IsSettled(WriteContext member, WriteOutcome outcome) =>
        outcome is WriteOutcome.Decided { Submission: var submission }
        && (submission.Operation.Decision == Decision.Accepted
            || submission.Response is { Status: 404 or 410 }
            || member.FoundNoReplicaAt(context.Site));
}
