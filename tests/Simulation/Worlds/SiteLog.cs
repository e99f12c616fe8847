using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Linearizability;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// One run of an agent at the log of one group: writes what it asks the log, is answered and is given into the log's history.
/// </summary>
internal sealed class SiteLog(World world, string site, LogHistory history)
{
    /// <summary>The last place that the machine here was given, or needs not be given any more.</summary>
    public long Until { get; private set; }

    /// <summary>The machine is there, and is to be given all from a place on.</summary>
    public void OnOpened(long from) => Until = from - 1;

    /// <summary>The machine is given an entry.</summary>
    public void OnGiven(GroupFounding founding, long index, ReadOnlyMemory<byte> entry)
    {
        history.OnGiven(site, Until, index, NameOf(entry));
        world.Groups.OnGiven(founding, index, entry.Span);
    }

    /// <summary>It has taken it.</summary>
    public void OnTaken(long index) => Until = index;

    /// <summary>It was replaced by a snapshot.</summary>
    public void OnRestored(GroupId group, long index)
    {
        world.OnFault(Fault.LogSnapshot, site, record => record.Group == group);
        world.Tell(site, null, $"takes a snapshot of a group, up to entry {index}");
        Until = index;
    }

    /// <summary>Proposes an entry.</summary>
    public async ValueTask<long> ProposeAsync(IReplicaGroup group, ReadOnlyMemory<byte> entry, Func<ValueTask<long>> propose)
    {
        world.OnProposed(entry);
        world.LeaderLosses.OnProposed(group);
        var call = history.OnCalled(site, NameOf(entry));
        try
        {
            var index = await propose();
            history.OnAnswered(call, index);
            return index;
        }
        catch (GroupException e) when (e.SurelyNotCommitted)
        {
            history.OnRefused(call);
            throw;
        }
    }

    /// <summary>Waits until all that is committed was taken here, and reads how far that is.</summary>
    public async ValueTask BarrierAsync(IReplicaGroup group, CancellationToken cancellation)
    {
        var call = history.OnCalled(site, null);
        await group.BarrierAsync(cancellation);
        history.OnAnswered(call, Until);
    }

    // A site may have dropped the keys of an entry, which is the same entry then.
    private static string NameOf(ReadOnlyMemory<byte> entry) =>
        LogHistory.NameOf(SealedPart.ReplaceKeys(entry, static (_, _) => default).Span);
}
