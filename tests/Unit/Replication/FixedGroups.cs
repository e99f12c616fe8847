using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Groups for an index without a protocol: no operation is under way, and every missing replica is still to be created.</summary>
internal sealed class FixedGroups(Func<GroupId, ImmutableArray<string>> sitesOf) : IGroupProgress
{
    public FixedGroups(params ImmutableArray<string> sites)
        : this(_ => sites)
    {
    }

    public Func<ReplicantRecord, bool> IsAwaited { get; set; } = static _ => true;

    public ImmutableArray<string> SitesOf(GroupId id) => sitesOf(id);

    public bool IsAwaitedHere(ReplicantRecord record) => IsAwaited(record);

    public bool IsChanging(ReplicantRecord record) => false;
}
