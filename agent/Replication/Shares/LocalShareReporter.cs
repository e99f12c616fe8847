using System.Text;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Shares;

/// <summary>
/// Records the share that this site has given itself, by an autoscaler for example, so that totals and later divisions are right. The
/// share is read from the service, and goes into the group's order when the group has a quorum.
/// </summary>
/// <remarks>If the agent restarts while its site is cut off, the other sites learn of the share only with its next change.</remarks>
internal sealed class LocalShareReporter
{
    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly LocalInstance _instance;
    private readonly ShareDivider _divider;
    private readonly WorkQueue<(GroupId Group, ReplicantKey Key)> _queue;

    public LocalShareReporter(
        ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance, ShareDivider divider)
    {
        (_context, _groups, _index, _instance, _divider) = (context, groups, index, instance, divider);
        _queue = context.NewQueue<(GroupId, ReplicantKey)>(ReportAsync, Backoff.Constant(Bounds.FollowPauseMaxMs));
        context.Events.Subscribe<AttemptStarted>(attempt =>
        {
            if (MayResetShare(attempt.Request)) Note(attempt.Replicant);
        });
    }

    /// <summary>This site's share of a replicant may have changed outside the group's order.</summary>
    public void Note(ReplicantRecord record) => _queue.Add((record.Group, record.Key));

    public void Tick() => _queue.Tick();

    // A patch that removes the number, or an apply without it, leaves each site's service to choose a default.
    private bool MayResetShare(Operation operation) =>
        operation is { Operator: Operation.Divided, Kind: OperationKind.Update, Method: "PATCH" }
        && _context.ResourceOf(operation) is { Divisible: [var first, ..] } && OperationHeaders.SharesOf(operation).Length == 0
        && (operation.Body.Span.IndexOf(Encoding.UTF8.GetBytes(first.Segments[^1])) >= 0
            || _context.RulesOf(operation).Writes.ResetsOmittedFields(operation.Header("Content-Type")));

    private async Task<WorkResult> ReportAsync((GroupId Group, ReplicantKey Key) item)
    {
        if (_groups.Find(item.Group) is not { IsReady: true } group) return WorkResult.Done;
        using var deadline = _context.GroupDeadlineIn(Bounds.OperationWaitMaxMs, _context.Closing);

        // The number is the site's own doing only if the site has executed everything that the group has ordered.
        var site = _context.Site;
        await group.BarrierAsync(deadline.Token);
        if (group.BacklogOf(item.Key).OpenAt(site) > 0) return WorkResult.Poll;

        if (_index.Find(item.Group, item.Key) is { } record
            && Division.Parse(record.Shares) is { Totals: [{ Name: var field }, ..] } division
            && await ReadShareAsync(record, field, deadline.Token) is { } share && share != division.At(site).ShareOf(site, field))
        {
            await _divider.ChangeAsync(record, new Division([], []) { Own = [new Named(site, share)] }, deadline.Token);
        }

        return WorkResult.Done;
    }

    // Null when this site has no share, or may not read it.
    private async Task<long?> ReadShareAsync(ReplicantRecord record, string field, CancellationToken cancellation)
    {
        if (!record.LocalIds.TryGetValue(_context.Site, out var localId)) return null;
        var reader = _instance.Operations.Read(Principal.Operator(record.Key.Service, _context.ProfileOf(record.Key)), record);
        var reply = await _instance.Reader.GetAsync(
            reader, record.Key.ItemPath(localId), ReadOptions.WithFallback | ReadOptions.Outline, cancellation);
        if (reply.Response is not { } item || ServiceStatus.IsBusy(item.Status))
            throw new IOException($"{record.Key} cannot be read: {reply.Describe()}");
        return item.Status == 200 ? DividedNumbers.In(item.Body, [FieldPath.Parse(field)!]).FirstOrDefault()?.Number : null;
    }
}
