using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

/// <summary>Finds the group that decides what is done to a replicant: the one of its sites, founded when there is none yet, or the one to which it has moved.</summary>
/// <param name="site">This site.</param>
/// <param name="groups">The groups.</param>
/// <param name="index">The replicants.</param>
/// <param name="moveQuestions">Finds replicants that have moved.</param>
/// <param name="capture">Makes operations of requests.</param>
/// <param name="lacked">Tells what is done to replicants of which this site has no replica.</param>
internal sealed class DecidingGroups(string site, ReplicaGroups groups, ResourceIndex index, MoveQuestions moveQuestions, OperationCapture capture, Lacked lacked)
{
    /// <summary>The group of a known replicant, or of the sites where one is to be.</summary>
    public async Task<GroupRunner> OfAsync(Replicant? known, ImmutableArray<string> sites, CancellationToken cancellation)
    {
        var id = known?.Record?.Group ?? GroupId.Of(sites.AsSpan());
        if (groups.Find(id) is { Group: not null } runner) return runner;
        if (known?.Record is not null)
            throw new GroupException(GroupError.NotFounded, $"{site} has lost what it knew of the group of {known.MetaId}, and no other member has told it yet; try again");
        return await groups.FoundAsync(sites, cancellation);
    }

    /// <summary>Why a change is not proposed to the group; null when nothing speaks against it.</summary>
    public async Task<Problem?> WhyNotChangedAsync(AllPlan plan, GroupRunner runner, Operation operation)
    {
        if (operation.Replicant.MetaId.Length == 0 || (plan.Replicant?.Record ?? index.Find(runner.Founding.Id, operation.Replicant)) is not { } record) return null;
        var isLacked = plan.Replicant is null && !record.LocalIds.IsEmpty && !record.LocalIds.ContainsKey(site) && !runner.IsAwaitedHere(record.Key) && runner.Founding.Sites.Contains(site);
        if (isLacked && await lacked.WhyNotAsync(operation, record) is { } problem) return problem;
        return operation.Kind != OperationKind.Create && runner.OldWithout(record) is { Length: > 0 } old
            ? ReplicationProblems.UpgradeFirst($"{string.Join(" and ", old)} has no replica of {operation.Replicant}, and an agent that would change what has its name there: upgrade it first")
            : null;
    }

    /// <summary>Follows a replicant that is moving: what is to be done to it waits until it is known where it is then.</summary>
    public async Task<(GroupRunner Runner, Operation Operation)> FollowAsync(GroupRunner before, Operation operation, PlannedRequest request, CancellationToken cancellation)
    {
        var key = operation.Replicant;
        while (true)
        {
            var changed = before.Changed;
            if (before.Look(state => state.MoveOf(key)) is null)
            {
                var runner = before.Look(state => state.LastMarkOf(key)) is { Kind: MoveMarkKind.Closed } left ? await FindMovedAsync(before, left, operation, cancellation) : before;
                return (runner, capture.Again(operation, request, runner.Founding.Sites));
            }

            await changed.OrCancelled(cancellation);
        }
    }

    // Where it lives, if this site is one of its sites, which a witness is not; the group that it has left, once its name is free there.
    private async Task<GroupRunner> FindMovedAsync(GroupRunner before, MoveMark left, Operation operation, CancellationToken cancellation)
    {
        var key = operation.Replicant;
        var now = await moveQuestions.FindAsync(left.Other, left.OtherSites, key, before.Founding.Sites, cancellation);
        if (now.Fate == Fate.Lives && now.Sites.Contains(site) && groups.Find(GroupId.Of(now.Sites.AsSpan())) is { Group: not null } runner) return runner;
        if (now.Fate is Fate.Lives or Fate.Leaves) throw new ElsewhereException(now.Detail);
        if (now.Fate == Fate.Unknown) throw new GroupException(GroupError.NotMember, now.Detail);

        // A site that was left out may have kept its replica, as a resource of its own: what was meant for the replicant would change that.
        if (operation.Kind == OperationKind.Update) throw new ElsewhereException($"{key.MetaId} had moved to {string.Join(" & ", left.OtherSites)} when this came, and is deleted there: nothing is left to be changed");
        await before.ProposeAsync(new FreedEntry(left.Move, key), cancellation);
        return before;
    }
}
