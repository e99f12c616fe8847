using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What the index must know of groups beyond its records.</summary>
internal interface IGroupProgress
{
    /// <summary>The sites of a group; this site alone when the group is not known.</summary>
    ImmutableArray<string> SitesOf(GroupId id);

    /// <summary>Whether this site is still to create its replica. Until then the replicant's name means the replicant here.</summary>
    bool IsAwaitedHere(ReplicantRecord record);

    /// <summary>Whether a site that is up has an operation on the replicant left.</summary>
    bool IsChanging(ReplicantRecord record);
}

/// <summary>The groups of all protocols. Group ids are unique across protocols, so a record's group id also chooses its protocol.</summary>
internal sealed class GroupRegistry(ReplicationContext context) : IGroupProgress
{
    private readonly List<IReplicationProtocol> _protocols = [];

    /// <summary>The groups that are ready.</summary>
    public IEnumerable<ISiteGroup> All => _protocols.SelectMany(protocol => protocol.Groups);

    /// <summary>Adds a protocol before its start. Protocols are built later, because they need the index, which needs this.</summary>
    public void Register(IReplicationProtocol protocol) => _protocols.Add(protocol);

    public UnreadableGroups Unreadable => context.Unreadable;

    public IReadOnlyList<IReplicationProtocol> Protocols => _protocols;

    /// <summary>The protocol of an operator's replicants.</summary>
    public IReplicationProtocol ProtocolOf(byte replicationOperator) => _protocols.Find(protocol => protocol.Serves(replicationOperator))!;

    /// <inheritdoc cref="IReplicationProtocol.CheckpointAsync"/>
    /// <remarks>The first protocol writes the table, so the logs of the others are durable before it.</remarks>
    public async Task CheckpointAsync()
    {
        for (var at = _protocols.Count - 1; at >= 0; at--) await _protocols[at].CheckpointAsync();
    }

    /// <summary>Finds a group, also one that is not ready yet.</summary>
    public ISiteGroup? Find(GroupId id)
    {
        foreach (var protocol in _protocols)
        {
            if (protocol.Find(id) is { } group) return group;
        }

        return null;
    }

    /// <summary>The group of a replicant that a command names.</summary>
    /// <exception cref="CommandException">This site does not know the group yet, or cannot read it.</exception>
    public ISiteGroup Require(ReplicantRecord record) =>
        record.Operator == Operation.OfFleet ? throw new CommandException(409, $"{record.Key} belongs to a fleet: see 'cheops fleets'")
        : Unreadable.WhyRefused(record.Group) is { } reason ? throw new CommandException(503, reason)
        : Find(record.Group) ?? throw new CommandException(503, $"the group of {record.Key} is not known here yet. Retry later");

    /// <inheritdoc cref="IReplicationProtocol.WaitForRecoveryAsync"/>
    public async Task<string?> WaitForRecoveryAsync(string service, ReadOnlyMemory<byte> path, bool isRead)
    {
        foreach (var protocol in _protocols)
        {
            if (await protocol.WaitForRecoveryAsync(service, path, isRead) is { } reason) return reason;
        }

        return null;
    }

    /// <inheritdoc/>
    public ImmutableArray<string> SitesOf(GroupId id) => Find(id)?.Sites ?? [context.Site];

    /// <inheritdoc/>
    public bool IsAwaitedHere(ReplicantRecord record) => Find(record.Group)?.BacklogOf(record.Key).IsAwaitedAt(context.Site) ?? true;

    /// <inheritdoc/>
    public bool IsChanging(ReplicantRecord record) =>
        Find(record.Group) is { } group && group.BacklogOf(record.Key).Queue.Any(operation => context.Mesh.Sites.Any(site =>
            (site.IsSelf || site.State == SiteState.Up) && operation.StepAt(site.Name) is SiteStep.Pending or SiteStep.InDoubt));
}
