using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Handovers;

/// <summary>Begins, shows and calls off handovers for an operator.</summary>
internal sealed class HandoverRequests(ProtocolParts parts, GroupRegistry groups, HandoverDriver driver)
{
    private readonly ReplicationContext _context = parts.Context;
    private readonly HandoverGate _gate = parts.Index.Handovers;

    /// <summary>Hands a replicant over, or waits for the same handover that is under way. A cancellation only ends the wait.</summary>
    /// <exception cref="CommandException">The replicant is not moved, or a site that has left has not deleted its replica.</exception>
    public async Task RunAsync(
        ReplicantRecord record, ImmutableArray<string> to, byte newOperator, MoveOptions options, CancellationToken cancellation)
    {
        if (_gate.Find(record.Key) is not { } open || open.Handover.Operator != newOperator || !open.Handover.To.SequenceEqual(to))
        {
            if (GroupSize.WhyTooLarge(to.Length) is { } limit) throw new CommandException(422, limit);
            var from = groups.Require(record).RemainingSites;
            var staying = from.RemoveAll(site => !to.Contains(site) || !record.LocalIds.ContainsKey(site));
            if (!from.Contains(_context.Site))
                throw new CommandException(409, $"{_context.Site} was removed: run the command at another site");
            if (staying.IsEmpty) throw new CommandException(409, $"no remaining site has a replica of {record.Key}");
            var (operations, by) = (parts.Instance.Operations, staying.Contains(_context.Site) ? _context.Site : staying[0]);
            var handover = new Handover(operations.NewId(), record.ForOthers, from, to, newOperator, options, by, operations.NowUnixMs);
            await RequireSitesAsync(handover, cancellation);
            open = await driver.Here.StopAsync(handover);
            open.IsAskedHere = true;
            try
            {
                await driver.Calls.CallAsync(by, HandoverStep.Begin, handover);
            }
            catch (IOException e)
            {
                await driver.TryCallOffAsync(open, e.Message);
            }
        }

        await open.Ended.Task.OrCancelled(cancellation);
        if (!await open.Ended.Task) throw new CommandException(409, $"the move was cancelled: {open.Problem}");
        if (open.Problem.Length > 0) throw new CommandException(409, open.Problem);
    }

    /// <summary>The handovers out of a group, and at a site that joins those into it.</summary>
    public IEnumerable<MoveView> Describe(GroupId group) => _gate.All
        .Where(open => (open.Handover.From.Contains(_context.Site) ? open.Handover.Source : open.Handover.Target) == group)
        .Select(open => new MoveView(open.Handover.Id, group, open.Handover.Key, open.Handover.From, open.Handover.To)
        {
            Origin = open.Handover.Driver,
            AtUnixMs = open.Handover.AtUnixMs,
            Problem = open.Problem,
            Operator = open.Handover.Operator,
        });

    /// <inheritdoc cref="IGroupMoves.CancelMoveAsync"/>
    public async Task<bool> CancelAsync(OpenHandover open)
    {
        const string Reason = "by decision of an administrator";
        if (await driver.TryCallOffAsync(open, Reason)) return true;
        await driver.Calls.CallAsync(open.Handover.Driver, HandoverStep.Cancel, open.Handover, Reason);
        return open.Ended.Task.IsCompleted ? !await open.Ended.Task : throw new CommandException(
            409, "the move can no longer be cancelled, and finishes when all its sites are up. "
                + "If a site is lost, run 'cheops sites remove'");
    }

    // A site that is cut off relies on the promise of the present operator.
    private async Task RequireSitesAsync(Handover handover, CancellationToken cancellation)
    {
        await _context.Mesh.ReachAllAsync(handover.Sites);
        _context.RequireTogether(handover.Key.Service, handover.Sites);
        foreach (var name in handover.Sites.Remove(_context.Site))
        {
            if (_context.Mesh.Sites.FirstOrDefault(site => site.Name == name) is not { State: SiteState.Up } up)
            {
                throw new CommandException(
                    503,
                    $"{name} is down, and all sites of {handover.Key} must take part. Nothing was changed. "
                    + $"Retry when {name} is up. If it is lost, run 'cheops sites remove {name}'");
            }

            if (!up.Has(PeerFeature.Operators)) throw TooOld(name);
        }

        // A witness reads the entries too.
        if (groups.Require(handover.Record).MembersLacking(PeerFeature.Operators) is [var member, ..]) throw TooOld(member);
        if (handover.Source == handover.Target || !handover.To.Contains(_context.Site)) return;
        var target = await groups.ProtocolOf(handover.Operator).OpenAsync(handover.To, cancellation);
        if (target.MembersLacking(PeerFeature.Operators) is [var witness, ..]) throw TooOld(witness);
        foreach (var (site, reason) in await target.ReadmitAsync(cancellation))
            throw new CommandException(503, ReplicationProblems.StaysRemoved(site, handover.To, reason));
    }

    private static GroupException TooOld(string site) =>
        new(GroupError.TooOld, $"{site} is not known to support the operators && and &~: upgrade {site} first");
}
