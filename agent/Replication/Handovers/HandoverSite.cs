using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Handovers;

/// <summary>Takes the steps of a handover at this site. Each may be repeated, and is durable before it is reported.</summary>
internal sealed class HandoverSite(ProtocolParts parts, GroupRegistry groups)
{
    private readonly string _site = parts.Context.Site;
    private readonly HandoverGate _gate = parts.Index.Handovers;

    /// <exception cref="IOException">The replicant is not stopped.</exception>
    public async Task<OpenHandover> StopAsync(Handover handover)
    {
        // The command before may have returned a moment before its end has reached this site.
        if (_gate.Find(handover.Key) is { Phase: HandoverPhase.Arrived } last)
        {
            using var deadline = parts.Context.DeadlineIn(parts.Context.TimeoutMs(2 * Bounds.HeartbeatMs, 4));
            await last.Ended.Task.OrCancelled(deadline.Token).IgnoringErrors();
        }

        return _gate.Stop(handover);
    }

    /// <exception cref="CommandException">The replicant cannot move as it is.</exception>
    public async Task<HandoverReply> SettleAsync(OpenHandover open, bool binds)
    {
        var handover = open.Handover;
        if (_gate.IsEntered(handover.Key)) return new(open.Phase, false, $"a change of the replicant is under way at {_site}");

        // A change with 'only' may have been under way when the command looked. The command's record may not show this replica yet.
        var record = parts.Index.Find(handover.Source, handover.Key) ?? handover.Record;
        if (handover.Operator == Operation.Strong && parts.Index.Differences.WhyNotOneCopy(record, [_site]) is { } differs)
            throw new CommandException(409, differs);

        var state = "";
        if (handover.From.Contains(_site))
        {
            if (groups.Find(handover.Source) is not { IsReady: true } group)
                return new(open.Phase, false, $"{_site} does not know the replicant's group yet");
            await group.BarrierAsync(parts.Context.Closing);
            state = SourceOf(handover).StateOf(handover);
            if (WhyUnsettled(handover, group) is { } reason) return new(open.Phase, false, reason);
            if (state is null) return new(open.Phase, false, $"{_site} has not executed all changes of the replicant yet");
            if (binds) KeepSkips(group, record);
        }

        // The driver binds itself last.
        if (binds && handover.Driver != _site) await AdvanceAsync(open, HandoverPhase.Bound);
        return new(open.Phase, true, state);
    }

    public async Task<HandoverReply> ArriveAsync(OpenHandover open)
    {
        var (handover, undone) = (open.Handover, "");
        if (open.Phase == HandoverPhase.Stopped) return new(open.Phase, false, $"{_site} has not agreed");
        if (!handover.To.Contains(_site))
        {
            if (handover.Options == MoveOptions.DeleteReplica && parts.Index.Find(handover.Source, handover.Key) is { } record)
                undone = await ReplicaDeletion.RunAsync(parts, record, askedBy: open.IsAskedHere ? _site : handover.Driver);
        }
        else if (open.Phase != HandoverPhase.Arrived && parts.Index.Find(handover.Key) is not null)
        {
            // A site without any record has nothing to wait for: it joins, or the replicant has gone with its container.
            if (!await HasTakenAsync(handover)) return new(open.Phase, false, $"{_site} does not have the replicant in the new group yet");
            if (handover.Source != handover.Target) parts.Index.HandOver(handover.Source, handover.Target, handover.Key);
        }

        await AdvanceAsync(open, HandoverPhase.Arrived);
        return new(open.Phase, true, undone);
    }

    public async Task EndAsync(OpenHandover open, string problem)
    {
        if (!_gate.TryEnd(open, HandoverPhase.Bound, problem) && open.Phase == HandoverPhase.Arrived)
        {
            await GiveUpAsync(open.Handover);
            _gate.TryEnd(open, HandoverPhase.Arrived, problem);
        }

        await groups.CheckpointAsync();
    }

    /// <summary>Ends the replicant in its former group. A site that had no new record by then would take it for its own.</summary>
    public async Task GiveUpAsync(Handover handover)
    {
        if (handover.Source == handover.Target || groups.Find(handover.Source)?.RemainingSites.Contains(_site) != true) return;
        var keeps = !handover.To.Contains(_site) && handover.Options != MoveOptions.DeleteReplica;
        if (keeps) parts.Index.Kept.Add(parts.Index.Find(handover.Source, handover.Key) ?? handover.Record);
        await SourceOf(handover).GiveUpAsync(handover, parts.Context.Closing);
    }

    /// <summary>Whether the new group has the replicant, as far as this site can find out now.</summary>
    public async Task<bool> HasTakenAsync(Handover handover)
    {
        var protocol = groups.ProtocolOf(handover.Operator);
        if (protocol.Administration.HasTaken(handover)) return true;
        await (await protocol.OpenAsync(handover.To, parts.Context.Closing)).BarrierAsync(parts.Context.Closing);
        return protocol.Administration.HasTaken(handover);
    }

    /// <returns>False when the handover has ended.</returns>
    public async Task<bool> AdvanceAsync(OpenHandover open, HandoverPhase phase)
    {
        if (!_gate.Advance(open, phase)) return false;
        await groups.CheckpointAsync();
        return true;
    }

    // The new group gets the values without their history, and an automatic repair would then bring those that a site has refused.
    private void KeepSkips(ISiteGroup group, ReplicantRecord record)
    {
        foreach (var site in group.Sites.Where(site => group.HasValueSkippedAt(record.Key, site)))
            parts.Index.Skipped.Add(record, site, shares: "");
    }

    private IGroupAdministration SourceOf(Handover handover) => groups.ProtocolOf(handover.Record.Operator).Administration;

    // Another group would not know that a replica lacks a change.
    private string? WhyUnsettled(Handover handover, ISiteGroup group)
    {
        var (backlog, waiting) = (group.BacklogOf(handover.Key), (string?)null);
        var actions = group.Open(operation => operation.MayBeAction && operation.Key.IsBelow(handover.Key));
        foreach (var operation in backlog.Queue.AddRange(backlog.Failed).AddRange(actions))
        {
            foreach (var site in group.RemainingSites)
            {
                var step = operation.StepAt(site);
                var isLost = step == SiteStep.Failed && handover.Source != handover.Target && handover.To.Contains(site);
                var said = $"operation {operation.Id} on the replicant is {operation.NameAt(site)} at {site}";
                if (isLost && operation.IsGivenUp)
                    throw new CommandException(409, $"{said}: run {handover.Key.Advice("repair", "--site", site)} first");
                if (isLost || step == SiteStep.InDoubt)
                    throw new CommandException(409, $"{said}: resolve the operation first, with 'cheops operations retry' or 'skip'");
                if (operation.IsOpenAt(site)) waiting ??= said;
            }
        }

        var isUnverified = handover.Source != handover.Target && parts.Index.Unverified.Find(handover.Key) is not null;
        return waiting ?? (isUnverified && handover.To.Contains(_site) ? $"{_site} has not verified its replica yet" : null);
    }
}
