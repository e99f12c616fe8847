using System.Collections.Immutable;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Handovers;

/// <summary>Brings this site's open handovers to their ends: it drives its own, and watches the drivers of the others.</summary>
/// <remarks>
/// A handover is a two-phase commit of all its sites. Each stops accepting changes. When all have carried out the same, they bind
/// themselves, and the driver records the replicant in its new group. Only when all have that record does any accept changes again.
/// </remarks>
internal sealed class HandoverDriver
{
    /// <summary>The first pause before the sites of a handover are asked again, in milliseconds.</summary>
    private const int HandoverPauseMinMs = 10;

    private readonly ProtocolParts _parts;
    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly HandoverGate _gate;
    private readonly WorkQueue<OpenHandover> _queue;
    private readonly Func<ReplicantRecord, ImmutableArray<string>, Task> _requireEqual;

    /// <summary>Makes the driver. <paramref name="requireEqual"/> refuses a replicant whose replicas at some sites may differ.</summary>
    public HandoverDriver(ProtocolParts parts, GroupRegistry groups, Func<ReplicantRecord, ImmutableArray<string>, Task> requireEqual)
    {
        _requireEqual = requireEqual;
        (_parts, _context, _groups, _gate) = (parts, parts.Context, groups, parts.Index.Handovers);
        (Here, Calls) = (new HandoverSite(parts, groups), new HandoverCalls(_context, TakeAsync));
        _queue = _context.NewQueue<OpenHandover>(AttemptAsync, isConcurrent: true, onError: (open, error) => Report(open, error.Message));
    }

    public HandoverSite Here { get; }

    public HandoverCalls Calls { get; }

    public void Tick()
    {
        foreach (var open in _gate.All) _queue.Add(open, Bounds.HeartbeatMs);
        _queue.Tick();
    }

    /// <summary>Calls a handover off, unless this site is bound. A site that is not reached finds out by itself.</summary>
    public async Task<bool> TryCallOffAsync(OpenHandover open, string reason)
    {
        if (!_gate.TryEnd(open, HandoverPhase.Stopped, reason)) return false;
        _context.Events.Publish(new MoveCalledOff(open.Handover.Key, reason));
        await _groups.CheckpointAsync();
        await EndOthersAsync(open.Handover, reason);
        return true;
    }

    private async Task<HandoverReply> TakeAsync(HandoverStep step, Handover handover, string text)
    {
        var open = step <= HandoverStep.Stop ? await Here.StopAsync(handover) : _gate.Find(handover.Key);
        if (open is null || !open.Handover.Encode().Span.SequenceEqual(handover.Encode().Span)) return new(HandoverPhase.None);
        switch (step)
        {
            case HandoverStep.Begin when handover.Driver == _context.Site:
                _queue.Add(open);
                _ = _queue.RunNowAsync(open);
                break;
            case HandoverStep.Stop:
                await _groups.CheckpointAsync();
                break;
            case HandoverStep.Settle or HandoverStep.Bind:
                return await Here.SettleAsync(open, binds: step == HandoverStep.Bind);
            case HandoverStep.Arrive:
                return await Here.ArriveAsync(open);
            case HandoverStep.End:
                await Here.EndAsync(open, text);
                break;
            case HandoverStep.Cancel:
                return new(open.Phase, await TryCallOffAsync(open, text));
        }

        return new(open.Phase, true, open.Problem);
    }

    private async Task<WorkResult> AttemptAsync(OpenHandover open)
    {
        // Clients wait meanwhile, so the first attempts do not wait for a tick.
        for (var pauseMs = HandoverPauseMinMs; open.Phase != HandoverPhase.None; pauseMs *= 2)
        {
            var ageMs = _context.Time.GetElapsedTime(open.SeenAt ??= _context.Time.GetTimestamp()).TotalMilliseconds;
            var timeMaxMs = _context.TimeoutMs(Bounds.HandoverTimeMaxMs, LinkDelays.GroupRoundTrips);
            var late = $"the replicant's sites were not ready within {timeMaxMs / 1000} s: {open.Problem}";
            if (ageMs > timeMaxMs && await TryCallOffAsync(open, late)) break;
            var drives = open.Handover.Driver == _context.Site;
            try
            {
                await (drives ? DriveAsync(open) : WatchAsync(open));
            }
            catch (CommandException e) when (drives && open.Phase == HandoverPhase.Stopped)
            {
                await TryCallOffAsync(open, e.Message);
            }

            if (!drives || ageMs > Bounds.HeartbeatMs) break;
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), _context.Time, _context.Closing);
        }

        return WorkResult.Done;
    }

    private async Task DriveAsync(OpenHandover open)
    {
        var handover = open.Handover;
        if (open.IsBeginning)
        {
            // A second Stop would undo a site's calling off.
            open.IsBeginning = false;
            if (handover.Source != handover.Target && _groups.Find(handover.Target) is { Traits.MovesByHandover: true } target)
                await target.ReadmitAsync(_context.Closing);
            await AllTakeAsync(open, HandoverStep.Stop);
        }

        if (open.Phase == HandoverPhase.Stopped)
        {
            // A change that was under way during the first round shows in the second.
            if (await AllTakeAsync(open, HandoverStep.Settle) is not { } state) return;
            if (!await TryRecordAsync(open, state)) return;
        }
        else if (open.Phase == HandoverPhase.Bound && !await Here.HasTakenAsync(handover) && !await TryRecordAsync(open, null))
        {
            return;
        }

        if (open.Phase == HandoverPhase.None || await AllTakeAsync(open, HandoverStep.Arrive) is not { } undone) return;
        await Here.GiveUpAsync(handover);
        await EndOthersAsync(handover, undone);
        await Here.EndAsync(open, undone);
        if (undone.Length > 0) _context.Events.Publish(new HousekeepingFailed(undone));
    }

    // Whatever can fail comes before the sites bind themselves. The state is null when they have.
    private async Task<bool> TryRecordAsync(OpenHandover open, string? state)
    {
        var (handover, protocol) = (open.Handover, _groups.ProtocolOf(open.Handover.Operator));
        var record = _parts.Index.Find(handover.Source, handover.Key);
        if (state is not null)
        {
            if (record is not { IsTerminating: false } || !record.LocalIds.ContainsKey(_context.Site)
                || record.Moves > handover.Record.Moves)
            {
                throw new CommandException(409, "the replicant was deleted or moved meanwhile: see 'cheops replicants'");
            }

            _context.RequireTogether(handover.Key.Service, handover.To);
            protocol.Administration.RequireRoom(handover);
            await (await protocol.OpenAsync(handover.To, _context.Closing)).BarrierAsync(_context.Closing);

            // Only now is no change under way that would pass for a difference.
            if (handover.NeedsEqualReplicas) await _requireEqual(record, handover.From);
        }

        if (record?.LocalIds.ContainsKey(_context.Site) != true) record = handover.Record;
        using var lease = new BlobLease(_parts.Blobs);
        var copy = new CopyResult([], "");
        if (handover.Sites.Length > handover.From.Length && handover.Options != MoveOptions.WithoutCopy)
        {
            var reader = _parts.Instance.Operations.Read(Principal.OperatorOf(record, _context.ProfileOf(record.Key)), record);
            copy = await _parts.Instance.Copier.CopyAsync(reader with { Operator = handover.Operator }, record, lease, _context.Closing);
            if (copy.Refusal.Length > 0 && state is not null) throw new CommandException(409, copy.Refusal);
        }

        if (state is not null && await AllTakeAsync(open, HandoverStep.Bind) != state) return false;
        if (!await Here.AdvanceAsync(open, HandoverPhase.Bound)) return false;

        // The new group may have another machine of a removed site's name, where the old ids mean nothing.
        var present = Present(handover);
        string[] left = handover.Source == handover.Target ? []
            : [.. record.LocalIds.Keys.Where(site => !handover.To.Contains(site) || !present.Contains(site))];
        var moved = record.ForOthers with
        {
            Group = handover.Target,
            CreatedBy = handover.Record.CreatedBy,
            Operator = handover.Operator,
            LocalIds = record.LocalIds.RemoveRange(left),
            Identities = record.Identities.RemoveRange(left),
            Moves = handover.Record.Moves + 1,
            Version = 0,
        };
        await protocol.Administration.TakeAsync(handover, moved, copy.All, _context.Closing);
        lease.Complete();
        return true;
    }

    // Null unless all sites have taken the step. Else their common state, or what they have left undone.
    private async Task<string?> AllTakeAsync(OpenHandover open, HandoverStep step)
    {
        var (handover, sites, text) = (open.Handover, Present(open.Handover), (string?)null);
        if (step != HandoverStep.Arrive && handover.Sites.RemoveRange(sites) is [var removed, ..])
            throw new CommandException(409, $"{removed} was removed meanwhile. Run the command again");
        var replies = await Task.WhenAll(sites.Select(site => Calls.CallAsync(site, step, handover)));
        for (var at = 0; at < sites.Length; at++)
        {
            var (site, reply) = (sites[at], replies[at]);
            if (reply.Phase == HandoverPhase.None && step != HandoverStep.Arrive)
                throw new CommandException(409, $"{site} has cancelled the move, or was down when the move began");
            var compares = step is HandoverStep.Settle or HandoverStep.Bind && handover.From.Contains(site);
            if (!reply.IsDone || (compares && reply.Text != (text ?? reply.Text)))
            {
                if (open.Phase != HandoverPhase.None) open.Problem = reply.IsDone ? "the sites are still exchanging changes" : reply.Text;
                return null;
            }

            if (compares || reply.Text.Length > 0) text = reply.Text;
        }

        return text ?? "";
    }

    // A driver that knows nothing of it has ended it, or has lost its data. It goes on then if its new group has the replicant.
    private async Task WatchAsync(OpenHandover open)
    {
        var (handover, present) = (open.Handover, Present(open.Handover));
        if (present.Contains(handover.Driver)
            && await Calls.CallAsync(handover.Driver, HandoverStep.Ask, handover) is { Phase: not HandoverPhase.None } driver)
        {
            if (open.Phase != HandoverPhase.None) open.Problem = driver.Text;
            return;
        }

        if (open.Phase != HandoverPhase.Stopped)
        {
            var isTaken = open.Phase == HandoverPhase.Arrived;
            foreach (var site in isTaken ? [] : present.RemoveAll(site => !handover.To.Contains(site) || !handover.From.Contains(site)))
                isTaken |= (await Calls.CallAsync(site, HandoverStep.Arrive, handover)).Phase == HandoverPhase.Arrived;
            if (isTaken && await AllTakeAsync(open, HandoverStep.Arrive) is null) return;
        }

        await Here.EndAsync(open, open.Phase == HandoverPhase.Arrived ? "" : $"{handover.Driver} has abandoned the move");
    }

    private async Task EndOthersAsync(Handover handover, string problem) => await Task.WhenAll(
        Present(handover).Remove(_context.Site).Select(site => Calls.CallAsync(site, HandoverStep.End, handover, problem)))
        .IgnoringErrors();

    // Nobody waits for a site that is removed from one of the two groups.
    private ImmutableArray<string> Present(Handover handover)
    {
        return handover.Sites.RemoveAll(site => site != _context.Site && (IsOut(handover.Source, site) || IsOut(handover.Target, site)));

        bool IsOut(GroupId id, string site) =>
            _groups.Find(id) is { } group && group.Sites.Contains(site) && !group.RemainingSites.Contains(site);
    }

    private void Report(OpenHandover open, string problem)
    {
        if (_context.Closing.IsCancellationRequested || open.Phase == HandoverPhase.None || open.Problem == problem) return;
        open.Problem = problem;
        _context.Events.Publish(new MoveWaiting(open.Handover.Key, open.Handover.To, problem));
    }
}
