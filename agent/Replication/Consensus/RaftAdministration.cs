using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.Moves;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>An operator's view of the Raft groups, and the commands on their membership.</summary>
internal sealed class RaftAdministration(string site, ReplicaGroups groups, Mover mover, SiteRemover remover)
    : IGroupAdministration, IGroupMoves
{
    /// <inheritdoc/>
    public IGroupMoves Moves => this;

    /// <inheritdoc/>
    public IEnumerable<string> Members => groups.All.SelectMany(runner => runner.Founding.Voters);

    /// <inheritdoc/>
    public ImmutableArray<string> RemovableSites => remover.Removable;

    /// <inheritdoc/>
    /// <remarks>A witness that another site has replaced has no part in its group any more.</remarks>
    public ImmutableArray<GroupView> DescribeGroups() =>
        [.. groups.Where(runner => runner.Founding.Sites.Contains(site) || !runner.Group!.Removed.Contains(site)).Select(Describe)];

    /// <inheritdoc/>
    public ImmutableArray<MoveView> DescribeMoves(GroupId group) => groups.Find(group) is not { } runner ? [] :
    [
        .. runner.Read(state => state.Moving.ToArray()).Select(move => new MoveView(move.Id, group, move.Key, move.From, move.To)
        {
            Position = move.Index,
            Origin = move.Closing.Move.Origin,
            AtUnixMs = move.Closing.Move.AtUnixMs,
            Problem = mover.WhyWaiting(runner, move),
        }),
    ];

    /// <inheritdoc/>
    public async Task LeadAsync(GroupId group, string site, CancellationToken cancellation) =>
        await groups.Find(group)!.Group!.LeadAsync(site, cancellation);

    /// <inheritdoc/>
    public bool IsLeaving(GroupId group, ReplicantKey key) =>
        groups.Find(group)?.Read(state => state.MoveOf(key) is not null || state.LastMarkOf(key) is { Kind: MoveMarkKind.Closed }) == true;

    /// <inheritdoc/>
    public Task MoveAsync(
        ReplicantRecord record, ImmutableArray<string> to, MoveOptions options, Operation? reader, CancellationToken cancellation) =>
        mover.MoveAsync(record, to, options, reader, cancellation);

    /// <inheritdoc/>
    public Task<bool> CancelMoveAsync(MoveView move, CancellationToken cancellation) => mover.CancelAsync(move, cancellation);

    /// <inheritdoc/>
    public Task<SiteRemovalReport> RemoveSiteAsync(string site, bool evenIfUp) => remover.RemoveAsync(site, evenIfUp);

    /// <inheritdoc/>
    public Task<string> LeaveAsync() => remover.LeaveAsync();

    /// <inheritdoc/>
    /// <remarks>After a barrier all sites know the same.</remarks>
    public string? StateOf(Handover handover)
    {
        if (IsLeaving(handover.Source, handover.Key))
            throw new CommandException(409, "the replicant's sites are being changed. Retry later");
        foreach (var runner in groups) runner.ReleaseDrained();
        return groups.Find(handover.Source)!.Read(state => state.IsDrained(handover.Key, long.MaxValue, site)) ? "" : null;
    }

    /// <inheritdoc/>
    public Task TakeAsync(Handover handover, ReplicantRecord record, ImmutableArray<Operation> copies, CancellationToken cancellation)
    {
        var runner = groups.Find(handover.Target)!;
        var last = runner.Read(state => handover.Source == handover.Target ? state.LastOpeningOf(record.Key) : null);
        var opening = new OpeningEntry(handover.Id, record.Key, handover.Source, handover.To, 0, record, "", copies);
        return runner.Proposer.ProposeAsync(opening with { Former = last?.Former ?? [] }, cancellation);
    }

    /// <inheritdoc/>
    public bool HasTaken(Handover handover) => groups.Find(handover.Target) is { } runner
        && runner.Read(state => state.SettledOf(handover.Key, handover.Id)?.Index <= runner.Position);

    /// <inheritdoc/>
    public Task GiveUpAsync(Handover handover, CancellationToken cancellation) => IsLeaving(handover.Source, handover.Key)
        ? Task.CompletedTask
        : groups.Find(handover.Source)!.Proposer.ProposeAsync(new LeftEntry(handover.Id, handover.Key, handover.To), cancellation);

    private GroupView Describe(GroupRunner runner)
    {
        var status = runner.Group!.Status;
        var (open, diverged) = runner.Read(state => (state.OpenCount, state.Failed.Count()));
        string[] problems = [status.Problem, runner.Problem, groups.RiskOf(runner.Founding)];
        string[] all = [groups.WhyNotAllowed(runner), status.Dispute, problems.FirstOrDefault(problem => problem.Length > 0, "")];
        return new GroupView(runner.Founding.Id, runner.Founding.Sites)
        {
            Witness = runner.Group.Witness,
            Leader = status.Leader,
            IsAwake = status.IsAwake,
            Generation = status.Generation,
            Term = status.Term,
            LastIndex = status.LastIndex,
            CommitIndex = status.CommitIndex,
            AppliedIndex = status.AppliedIndex,
            OpenOperations = open,
            DivergedOperations = diverged,
            Outage = all[0].Length > 0 || status.IsElecting ? "" : status.Problem,
            Unsealed = runner.Replicas.MembersLacking(PeerFeature.Sealing),
            IsRemoved = status.Removed.Contains(site),
            Returned = runner.Read(static state => state.Absences.Select(static absence => absence.Site).ToImmutableArray()),
            LagEntries = runner.Group.LagEntries,
            Problem = string.Join("; ", all.Where(problem => problem.Length > 0)),
        };
    }
}
