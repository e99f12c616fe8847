using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>
/// Takes back a need that was brought for a refused request, as that request's user. The copies are deleted, since a repeated request would
/// take them for the sites' own, and would not replicate the need. What may be a site's own, or may hold such resources, is only untied.
/// </summary>
internal sealed class NeedWithdrawal(
    ReplicationContext context, GroupRegistry groups, IGroupMoves moves, ResourceIndex index, LocalInstance instance, NeedFinder finder)
{
    /// <summary>How long a refused <c>deep</c> request waits for the deletion of each copy that was made for it.</summary>
    private const int NeedWithdrawalWaitMaxMs = 3_000;

    /// <summary>The recent operations on a need.</summary>
    public List<OperationId> OperationsOf(NeedFinding found) => finder.RecordOf(found.Need.Key) is { } record
        ? [.. groups.Find(record.Group)?.HistoryOf(record.Key).Where(static one => !one.IsRefused).Select(static one => one.Id) ?? []]
        : [];

    /// <param name="found">The need as it was before it was brought.</param>
    /// <param name="user">Who has asked.</param>
    /// <returns>A warning about what is left; empty for none.</returns>
    public async Task<string> WithdrawAsync(NeedFinding found, Principal user)
    {
        // Whoever has changed it since, at any site, was told that it is replicated.
        if (finder.RecordOf(found.Need.Key) is not { } record || OperationsOf(found).Except(found.Copies).Any()) return "";

        using var deadline = context.GroupDeadlineIn(Bounds.OperationWaitMaxMs, context.Closing);
        var isCopy = !found.MayTieOwn && found.Away.Count == 0 && !found.Need.Kind.IsContainer();
        try
        {
            if (found.Record is not null) await ShrinkAsync(record.Key, found.Lacking, isCopy, user, deadline.Token);
            else if (isCopy) return await DeleteCopiesAsync(record, user, deadline.Token);
            else await ForgetAsync(record, deadline.Token);
            return "";
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or CommandException)
        {
            return $"{found.Need} was copied as a dependency, and may stay replicated ({e.Message}). To undo that, "
                + $"run {record.Key.Advice("remove-site", "SITE")}";
        }
    }

    private async Task ShrinkAsync(ReplicantKey key, List<string> added, bool isCopy, Principal user, CancellationToken cancellation)
    {
        foreach (var site in added)
        {
            if (index.Find(key) is not { } record || groups.Require(record).Sites is var sites && !sites.Contains(site)) continue;

            var reader = instance.Operations.Read(user, record) with { Operator = record.Operator };
            await moves.MoveAsync(record, sites.Remove(site), isCopy ? MoveOptions.DeleteReplica : MoveOptions.None, reader, cancellation);
        }
    }

    private async Task<string> DeleteCopiesAsync(ReplicantRecord record, Principal user, CancellationToken cancellation)
    {
        var deletion = instance.Operations.Read(user, record).AsDeletion() with { Operator = record.Operator };
        var group = groups.Require(record);
        var submitted = (await group.SubmitAsync(deletion.Sparing(context.Site), reissue: null, cancellation)).Operation;
        if (submitted.IsRefused) throw new IOException(submitted.Describe());

        using var patience = context.GroupDeadlineIn(NeedWithdrawalWaitMaxMs, cancellation);
        return await group.WaitAsync(submitted, static now => now.IsFinished, patience.Token) is { IsFinished: true, IsDiverged: false }
            ? ""
            : $"some copies of {record.Key.DisplayPath()} could not be deleted again. Run 'cheops operations' to see why";
    }

    private Task ForgetAsync(ReplicantRecord record, CancellationToken cancellation) =>
        groups.Require(record) is var group && group.MembersLacking(PeerFeature.Forgetting) is [var old, ..]
            ? throw new IOException($"the agent of {old} is too old to undo the adoption")
            : RepairExecutor.ForgetAsync(group, record, cancellation);
}
