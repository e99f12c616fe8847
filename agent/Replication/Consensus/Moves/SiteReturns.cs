using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Consensus.Moves;

/// <summary>Takes a site back into a group from which it was removed, when a machine of its name is in the mesh again.</summary>
/// <remarks>
/// A scope or a command that names the site brings it back, and so does the end of a bar. Otherwise it stays out, even if it is up.
/// A member first adds the site to Raft's roster. The site then catches up, with every earlier operation marked as removed for it. Last it
/// records its own return, since it alone knows whether it has its former data.
/// A write that enters at the removed site asks another member to begin this. All members must read entries of version 4.
/// </remarks>
internal sealed class SiteReturns
{
    /// <summary>How long a request waits for a removed site to be taken back into a group, in milliseconds.</summary>
    private const int ReturnTimeMaxMs = 8_000;

    private readonly GroupRunnerParts _parts;
    private readonly MoveRpc _rpc;
    private readonly WorkQueue<GroupId> _own;

    public SiteReturns(GroupRunnerParts parts, MoveRpc rpc)
    {
        (_parts, _rpc) = (parts, rpc);
        _own = parts.Shared.Context.NewQueue<GroupId>(RecordOwnReturnAsync, isConcurrent: true);
    }

    /// <summary>Records this site's return in the groups whose rosters have it again.</summary>
    public void Tick()
    {
        _own.Sync(_parts.Groups.Where(IsReturning).Select(runner => runner.Founding.Id));
        _own.Tick();
    }

    /// <inheritdoc cref="ISiteGroup.ReadmitAsync"/>
    public async Task<ImmutableArray<(string Site, string Reason)>> ReadmitAsync(GroupRunner runner, CancellationToken cancellation)
    {
        if (!runner.Founding.Sites.Any(site => IsOut(runner, site))) return [];
        var left = ImmutableArray.CreateBuilder<(string, string)>();

        // This site can do nothing for others before it is a member itself.
        foreach (var site in runner.Founding.Sites.OrderBy(site => site != _parts.Site))
        {
            if (IsOut(runner, site) && await WhyNotReadmittedAsync(runner, site, cancellation) is { } reason) left.Add((site, reason));
        }

        return left.ToImmutable();
    }

    /// <summary>Why a removed site may not come back; null when it may. It would read all of the log, whatever its service.</summary>
    public string? WhyNotAllowed(GroupRunner runner, string site)
    {
        var (mesh, members) = (_parts.Shared.Context.Mesh, runner.Replicas.Members);
        if (!mesh.IsNarrowed()) return null;
        if (mesh.WhyNotAmong(null, site, members) is { } barred) return barred;
        if (members.All(member => mesh.GrantAt(member, site).Levels.IsEmpty && mesh.GrantAt(site, member).Levels.IsEmpty)) return null;
        return _parts.Index.Store.FindAll(record => record.Group == runner.Founding.Id)
            .Select(record => mesh.WhyNotAmong(record.Key.Service, site, members))
            .FirstOrDefault(static reason => reason is not null);
    }

    private static bool IsOut(GroupRunner runner, string site) =>
        runner.Group?.Removed.Contains(site) == true || runner.Read(state => state.Removed.ContainsKey(site));

    private bool IsReturning(GroupRunner runner) =>
        runner.Read(state => state.Removed.ContainsKey(_parts.Site)) && !runner.Group!.Removed.Contains(_parts.Site);

    private async Task<string?> WhyNotReadmittedAsync(GroupRunner runner, string site, CancellationToken cancellation)
    {
        var context = _parts.Shared.Context;
        if (context.Mesh.Sites.Any(known => known.Name == site && known.IsIdle)) await context.Mesh.ReachAllAsync([site]);
        var status = context.Mesh.Sites.FirstOrDefault(known => known.Name == site);
        if (status is not ({ IsSelf: true } or { State: SiteState.Up })) return $"{site} is down";
        if (runner.Group!.Removed.Contains(site) && WhyNotAllowed(runner, site) is { } refusal) return refusal;
        if (WhyTooOld(runner, status) is { } upgrade) return upgrade;

        using var deadline = context.GroupDeadlineIn(ReturnTimeMaxMs, cancellation);
        try
        {
            if (runner.Group!.Removed.Contains(site)) await AddToRosterAsync(runner, site, deadline.Token);
            for (var changed = runner.Changed; IsOut(runner, site); changed = runner.Changed) await changed.OrCancelled(deadline.Token);
            return null;
        }
        catch (GroupException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return $"{site} has not caught up yet. Retry later";
        }
    }

    private async Task AddToRosterAsync(GroupRunner runner, string site, CancellationToken cancellation)
    {
        var (founding, group) = (runner.Founding, runner.Group!);
        if (site == _parts.Site)
        {
            await _rpc.FoundElsewhereAsync(founding.Sites, cancellation);
            if (group.Removed.Contains(site))
                throw new GroupException(GroupError.NotMember, $"no other site of the group has let {site} rejoin");
            await group.BarrierAsync(cancellation);
            return;
        }

        // The removal ends what was asked of the site before. It must be in the log before the site gets the log.
        await runner.Proposer.RecordRemovedAsync(cancellation);
        await _parts.Groups.Host.Result.ReadmitAsync(founding.Id, site, cancellation);
    }

    private async Task<WorkResult> RecordOwnReturnAsync(GroupId id)
    {
        var runner = _parts.Groups.Find(id)!;
        await runner.Group!.BarrierAsync(_parts.Closing);
        if (!IsReturning(runner)) return WorkResult.Done;
        if (runner.Replicas.MembersLacking(PeerFeature.Returns).Length > 0) return WorkResult.Poll;
        await runner.Proposer.ProposeAsync(new ReturnedEntry(_parts.Site, KeepsReplicas: !runner.HasInherited), _parts.Closing);
        _parts.Events.Publish(new SiteIsBack(runner.Founding.Sites));
        return WorkResult.Done;
    }

    private string? WhyTooOld(GroupRunner runner, SiteStatus status)
    {
        // An old member would go on leaving the site out.
        var site = status.Name;
        string[] old = [.. runner.Replicas.MembersLacking(PeerFeature.Returns)];
        if (!status.IsSelf && !status.Has(PeerFeature.Returns)) old = [.. old.Union([site])];
        if (old.Length > 0)
            return $"the agent of {string.Join(" and ", old)} is too old to let a site rejoin. Upgrade {string.Join(" and ", old)} first";
        if (!status.IsSelf && !status.Has(PeerFeature.GivingUp) && runner.Read(HasGivenUp))
            return $"the agent of {site} is too old to read the log of a group that has given up a change. Upgrade {site} first";
        var isTooOld = false;
        if (!status.IsSelf && !status.Has(PeerFeature.WideUsers))
            _parts.Index.Visit(record => !(isTooOld |= record.Group == runner.Founding.Id && record.HasWideUser));
        if (isTooOld) return UserNames.UpgradeFirst(site);
        if (!status.IsSelf && !status.Has(PeerFeature.Operators))
            _parts.Index.Visit(record => !(isTooOld |= record.Group == runner.Founding.Id && record.Operator == Operation.Strong));
        return isTooOld ? ReplicationProblems.LacksOperator([site], ReplicationOperator.Strong) : null;
    }

    private static bool HasGivenUp(GroupState state) => state.Open.Concat(state.RecentlyFinished).Any(static one => one.View.IsGivenUp);
}
