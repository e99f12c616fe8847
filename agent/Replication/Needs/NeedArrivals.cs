using System.Collections.Concurrent;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>
/// Lets a change that this site's service has refused go on when what it needs has arrived here, by whatever way. It reads the missing
/// resources as the change's user, with backoff, and asks no other site.
/// </summary>
/// <remarks>It retries only a replicant's latest change, since an older one would undo the later ones.</remarks>
internal sealed class NeedArrivals
{
    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly RecentChanges _recent;
    private readonly NeedFinder _finder;
    private readonly OperationOrigins _origins;
    private readonly WorkQueue<(GroupId Group, OperationId Operation)> _queue;

    // True while something is missing. False once there is nothing to wait for, so that no refusal is retried twice for one arrival.
    private readonly ConcurrentDictionary<OperationId, bool> _waits = new();

    public NeedArrivals(
        ReplicationContext context, GroupRegistry groups, ResourceIndex index, RecentChanges recent, NeedFinder finder,
        OperationOrigins origins)
    {
        _origins = origins;
        (_context, _groups, _index, _recent, _finder) = (context, groups, index, recent, finder);
        _queue = context.NewQueue<(GroupId, OperationId)>(LookAsync, new Backoff(Bounds.HeartbeatMs, Bounds.NeedPauseMaxMs));
    }

    public void Tick()
    {
        var waiting = new List<(GroupId, OperationId)>();
        foreach (var group in _groups.All)
        {
            foreach (var failed in group.Diverged())
            {
                if (waiting.Count < Bounds.RepairsMax && IsRefusedHere(failed) && _waits.GetValueOrDefault(failed.Id, true))
                    waiting.Add((group.Id, failed.Id));
            }
        }

        foreach (var (id, _) in _waits)
        {
            if (_groups.All.All(group => group.Find(id) is null or { IsFinished: true, IsDiverged: false })) _waits.TryRemove(id, out _);
        }

        _queue.Sync(waiting);
        _queue.Tick();
    }

    private bool IsRefusedHere(OperationView operation) =>
        operation is { Kind: OperationKind.Create or OperationKind.Update, IsLapse: false, IsRepair: false, IsGivenUp: false }
        && operation.StepAt(_context.Site) == SiteStep.Failed && operation.ResultAt(_context.Site)?.Status is 400 or 403 or 404 or 422;

    private async Task<WorkResult> LookAsync((GroupId Group, OperationId Operation) item)
    {
        if (_groups.Find(item.Group) is not { } group || group.Find(item.Operation) is not { } failed || !IsRefusedHere(failed)
            || await group.ReadRequestAsync(failed.Id) is not { } request)
        {
            return WorkResult.Retry;
        }

        // What it needs may have come between the refusal and the first look. Only a create may be tried on that suspicion.
        var hasWaited = _waits.ContainsKey(failed.Id);
        var decoded = _context.Decode(_origins.AdmitFollowed(request));
        var needs = decoded.References.Needs(_context.Profiles).FindAll(need => need.IsRequired);
        foreach (var need in needs)
        {
            if (await _finder.ReadAsync(decoded with { Replicant = need.Key, Resource = need.Kind.RecordedName }) is not { } read)
                return WorkResult.Retry;
            if (read.Status != 404 && !IsUnfinished(need, read)) continue;
            _waits[failed.Id] = true;
            return WorkResult.Retry;
        }

        var isSuspected = failed.Kind == OperationKind.Create && needs.Exists(static need => need.Reference is not null);
        if ((hasWaited || isSuspected) && IsLatest(group, failed))
            await group.ResolveAsync(new OperationResolution(failed.Id, _context.Site, Resolve.Retry), _context.Closing);
        _waits[failed.Id] = false;
        return WorkResult.Done;
    }

    // An image is there long before its data.
    private static bool IsUnfinished(Need need, BufferedResponse read) => read.Status == 200 && need.Kind.Rest is { } rest
        && ResourceReadiness.Of(rest, read.Body, isAccepted: true).Kind != ReadinessKind.Ready;

    // Repeating an older change would undo the later ones, or leave them out.
    private bool IsLatest(ISiteGroup group, OperationView failed) => _index.Find(group.Id, failed.Key) is { } record
        && record.LocalIds.ContainsKey(_context.Site) == (failed.Kind == OperationKind.Update)
        && (group.Traits.MayRetryLate || (_recent.Of(failed.Key) is [.., var last] && last.Id == failed.Id));
}
