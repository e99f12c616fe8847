using System.Collections.Immutable;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>Stands between an agent and its groups, and records what the agent asks of them and what its machines are given.</summary>
/// <param name="logs">What this run of the agent sees of a group's log.</param>
internal sealed class RecordedGroups(IGroupHost inner, Func<GroupId, SiteLog> logs) : IGroupHost
{
    public ImmutableArray<IReplicaGroup> Groups => [.. inner.Groups.Select(Wrap)];

    public IEnumerable<UnreadableGroup> Unreadable => inner.Unreadable;

    public bool IsRoomShort => inner.IsRoomShort;

    public string DiskProblem => inner.DiskProblem;

    public bool MayLackAcknowledged => inner.MayLackAcknowledged;

    public void NoteStateSize(long size) => inner.NoteStateSize(size);

    public static IGroupMachine Record(IGroupMachine machine, GroupFounding founding, SiteLog log)
    {
        log.OnOpened(machine.ReplayFrom);
        return new Machine(machine, founding, log);
    }

    public IReplicaGroup? Find(GroupId id) => inner.Find(id) is { } group ? Wrap(group) : null;

    public ValueTask<string?> ChooseWitnessAsync(
        ImmutableArray<string> sites, ImmutableArray<string> candidates, CancellationToken cancellation = default) =>
        inner.ChooseWitnessAsync(sites, candidates, cancellation);

    public ValueTask<string?> AddWitnessAsync(GroupId id, ImmutableArray<string> candidates, CancellationToken cancellation = default) =>
        inner.AddWitnessAsync(id, candidates, cancellation);

    public async ValueTask<IReplicaGroup> FoundAsync(
        ImmutableArray<string> sites, string? witness, CancellationToken cancellation = default) =>
        Wrap(await inner.FoundAsync(sites, witness, cancellation));

    public ValueTask<ImmutableArray<SiteRemoval>> RemoveSiteAsync(string site, CancellationToken cancellation = default) =>
        inner.RemoveSiteAsync(site, cancellation);

    public ValueTask<ImmutableArray<SiteRemoval>> RemoveGoneAsync(string site, CancellationToken cancellation = default) =>
        inner.RemoveGoneAsync(site, cancellation);

    public ValueTask<ImmutableArray<SiteRemoval>> RemoveSiteAtAsync(
        string at, string site, bool evenIfUp, CancellationToken cancellation = default) =>
        inner.RemoveSiteAtAsync(at, site, evenIfUp, cancellation);

    public ValueTask ReadmitAsync(GroupId id, string site, CancellationToken cancellation = default) =>
        inner.ReadmitAsync(id, site, cancellation);

    public Task<ImmutableArray<GroupId>> DrainAsync(CancellationToken cancellation) => inner.DrainAsync(cancellation);

    public Task ReclaimAsync() => inner.ReclaimAsync();

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private Group Wrap(IReplicaGroup group) => new(group, logs(group.Founding.Id));

    private sealed class Group(IReplicaGroup inner, SiteLog log) : IReplicaGroup
    {
        public GroupFounding Founding => inner.Founding;

        public GroupStatus Status => inner.Status;

        public ImmutableDictionary<string, long> LagEntries => inner.LagEntries;

        public ValueTask<long> ProposeAsync(ReadOnlyMemory<byte> entry, bool drawsLead, CancellationToken cancellation = default) =>
            log.ProposeAsync(inner, entry, () => inner.ProposeAsync(entry, drawsLead, cancellation));

        public ValueTask<long> ReportAsync(ReadOnlyMemory<byte> entry, CancellationToken cancellation = default) =>
            log.ProposeAsync(inner, entry, () => inner.ReportAsync(entry, cancellation));

        public ValueTask<long> ProposeTogetherAsync(ReadOnlyMemory<byte> entry, CancellationToken cancellation = default) =>
            log.ProposeAsync(inner, entry, () => inner.ProposeTogetherAsync(entry, cancellation));

        public ValueTask<ReadOnlyMemory<byte>> ReadAsync(long index, CancellationToken cancellation = default) =>
            inner.ReadAsync(index, cancellation);

        public Task VisitUnappliedAsync(Action<ReadOnlyMemory<byte>> visit, CancellationToken cancellation = default) =>
            inner.VisitUnappliedAsync(visit, cancellation);

        public ValueTask BarrierAsync(CancellationToken cancellation = default) => log.BarrierAsync(inner, cancellation);

        public ValueTask LeadAsync(string site, CancellationToken cancellation = default) => inner.LeadAsync(site, cancellation);
    }

    private sealed class Machine(IGroupMachine inner, GroupFounding founding, SiteLog log) : IGroupMachine
    {
        public long ReplayFrom => inner.ReplayFrom;

        public async ValueTask ApplyAsync(long index, ReadOnlyMemory<byte> entry, bool isReplay)
        {
            log.OnGiven(founding, index, entry);
            await inner.ApplyAsync(index, entry, isReplay);
            log.OnTaken(index);
        }

        public ValueTask SeenAsync(ReadOnlyMemory<byte> entry) => inner.SeenAsync(entry);

        public ValueTask ReplayedAsync(long seenUntil) => inner.ReplayedAsync(seenUntil);

        public void Reported(string site, ReadOnlyMemory<byte> entry) => inner.Reported(site, entry);

        public ReadOnlyMemory<byte> ToStored(ReadOnlyMemory<byte> entry) => inner.ToStored(entry);

        public ReadOnlyMemory<byte> FromStored(ReadOnlyMemory<byte> stored) => inner.FromStored(stored);

        public void Forgot(long until) => inner.Forgot(until);

        public void Forked(string member) => inner.Forked(member);

        public IAsyncEnumerable<ReadOnlyMemory<byte>> CaptureAsync(CancellationToken cancellation = default) =>
            inner.CaptureAsync(cancellation);

        public async ValueTask RestoreAsync(
            long index, IAsyncEnumerable<ReadOnlyMemory<byte>> pieces, CancellationToken cancellation = default)
        {
            await inner.RestoreAsync(index, pieces, cancellation);
            log.OnRestored(founding.Id, index);
        }
    }
}
