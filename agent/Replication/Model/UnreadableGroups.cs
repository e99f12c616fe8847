using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>The groups, of any protocol, whose data this site cannot read. Their replicants are refused, and all else goes on.</summary>
internal sealed class UnreadableGroups(ReplicationEvents events)
{
    private readonly ConcurrentDictionary<GroupId, GroupView> _groups = new();
    private volatile bool _hasAny;

    /// <summary>Whether there may be one; false is certain, and costs a request nothing.</summary>
    public bool MayHaveAny => _hasAny;

    public IEnumerable<GroupView> All => _groups.Values.OrderBy(static group => group.Id);

    /// <param name="id">The group.</param>
    /// <param name="sites">Its sites; empty when they are not known.</param>
    /// <param name="replicationOperator">As <see cref="GroupView.Operator"/>.</param>
    /// <param name="reason">The agent's own words.</param>
    public void Add(GroupId id, ImmutableArray<string> sites, byte replicationOperator, string reason)
    {
        var outage = $"this site cannot read its data of the group ({reason}). Use another site of the group";
        _hasAny = true;
        if (_groups.TryAdd(id, new(id, sites) { Operator = replicationOperator, Outage = outage, Problem = outage }))
            events.Publish(new GroupUnreadable(id, outage));
    }

    public void Remove(GroupId id) => _groups.TryRemove(id, out _);

    /// <summary>Why a group's replicants are refused; null when it can be read.</summary>
    public string? WhyRefused(GroupId id) => _groups.TryGetValue(id, out var group) ? group.Outage : null;

    /// <exception cref="GroupException">The group cannot be read.</exception>
    public void RequireReadable(GroupId id)
    {
        if (WhyRefused(id) is { } reason) throw new GroupException(GroupError.Closed, reason);
    }
}
