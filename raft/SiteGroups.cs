using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Cheops.Proto.Operations;
using Cheops.Raft.Founding;
using Cheops.Raft.Groups;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft;

/// <summary>
/// The groups of a site: those that are open, and the foundings that it has accepted of others. What it accepts is durable before
/// anything is done with it.
/// </summary>
/// <param name="site">What the groups share.</param>
/// <param name="machines">Gives the machine of a group, once for each group at a start.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of.")]
internal sealed class SiteGroups(GroupSite site, Func<GroupFounding, IGroupMachine> machines)
{
    /// <summary>Most groups that a site is a member of. The mark of the table's checkpoint names them all.</summary>
    internal const int GroupCountMax = 32_768;

    private readonly GroupSite _site = site;
    private readonly Func<GroupFounding, IGroupMachine> _machines = machines;
    private readonly ConcurrentDictionary<GroupId, ReplicaGroup> _open = new();

    // The same groups. The order of a hash differs between processes, so a simulation could not repeat it. Guarded by itself.
    private readonly List<ReplicaGroup> _inOrder = [];

    // Records that this site has accepted, of groups that are not open yet.
    private readonly ConcurrentDictionary<GroupId, FoundingRecord> _accepted = new();

    // Filled before the host takes messages, and never changed afterwards.
    private readonly Dictionary<GroupId, UnreadableGroup> _unreadable = [];

    // Held while a group's founding changes, so that what is accepted is what is recorded.
    private readonly SemaphoreSlim _gate = new(1, 1);

    /// <summary>Told of a member that does not know a group, or not as the one that belongs to it.</summary>
    public required Action<ReplicaGroup, string> StrangerMet { get; init; }

    /// <summary>The groups that are open, in the order in which they were opened.</summary>
    public ReplicaGroup[] Open
    {
        get
        {
            lock (_inOrder) return [.. _inOrder];
        }
    }

    /// <inheritdoc cref="IGroupHost.Unreadable"/>
    public IReadOnlyDictionary<GroupId, UnreadableGroup> Unreadable => _unreadable;

    /// <summary>A group that is open; null when it is not, or not known.</summary>
    public ReplicaGroup? Find(GroupId id) => _open.GetValueOrDefault(id);

    /// <summary>What was accepted of a group that is not open; null when it is, or nothing was.</summary>
    public FoundingRecord? Accepted(GroupId id) => _accepted.GetValueOrDefault(id);

    /// <summary>How a group was founded, as this site has accepted it; null when it has not.</summary>
    public FoundingRecord? Own(GroupId id) =>
        _open.TryGetValue(id, out var group) ? group.Record : _accepted.GetValueOrDefault(id);

    /// <summary>Whether a site is one of those that hold the replicants: no witness.</summary>
    public static bool IsSite(FoundingRecord record, string site) => record.Founding.Sites.Contains(site);

    /// <summary>Makes a group of what the log holds. One that cannot be made keeps its records, and takes part in nothing.</summary>
    public void Recover(GroupId id, RecoveredGroup recovered)
    {
        if (recovered is { Founding: null, Problem: null }) return;
        _site.Retention.Keep(id, recovered.OldestPosition);
        try
        {
            if (recovered.Problem is null) Reopen(id, recovered.Founding!, recovered);
        }
#pragma warning disable CA1031 // Whatever is wrong with one group, the others go on.
        catch (Exception e)
#pragma warning restore CA1031
        {
            recovered.Problem = e.Message;
        }

        if (recovered.Problem is { } problem) _unreadable[id] = new(id, recovered.Founding?.Founding.Sites ?? [], problem);
    }

    private void Reopen(GroupId id, FoundingRecord record, RecoveredGroup recovered)
    {
        if (!record.IsOpen)
        {
            _accepted[id] = record;
            return;
        }

        var machine = _machines(record.Founding);
        if (recovered.Restoring is { } restoring && machine.ReplayFrom == restoring.Index + 1)
            recovered.TakeSnapshot(restoring.Index, restoring.Term);
        recovered.Complete();
        // Where the record was made by an entry that is there, that entry was applied.
        recovered.CommitIndex = Math.Max(recovered.CommitIndex, Math.Min(record.Since == 0 ? record.Index : 0, recovered.Entries.Last));
        Add(record, recovered, machine);
    }

    private ReplicaGroup Add(FoundingRecord record, RecoveredGroup recovered, IGroupMachine machine)
    {
        var group = new ReplicaGroup(_site, record, recovered, machine) { StrangerMet = StrangerMet };
        lock (_inOrder)
        {
            _inOrder.Add(group);
            return _open[group.Id] = group;
        }
    }

    /// <summary>This site accepts a record of its own, unless it has accepted one before.</summary>
    public async ValueTask<FoundingRecord> BeginAsync(GroupFounding founding, CancellationToken cancellation)
    {
        await _gate.EnterAsync(cancellation);
        try
        {
            if (_accepted.TryGetValue(founding.Id, out var accepted)) return accepted;
            if (_open.TryGetValue(founding.Id, out var group)) return group.Record;
            // Two sites must both be there. Their witness, or of more sites one, may be away: if it comes back with other data, the
            // others let these in.
            var members = founding.Voters.Select(
                v => new RosterEntry(v, MayBeAway(founding, v) ? _site.LastIncarnationOf(v) : _site.IncarnationOf(v))).ToArray();
            if (members.FirstOrDefault(m => m.Incarnation.IsUnknown) is { Site: { } stranger })
            {
                throw new GroupException(
                    GroupError.NotFounded,
                    $"the group of {string.Join(", ", founding.Voters)} cannot be formed: "
                    + $"{stranger} {(MayBeAway(founding, stranger) ? "has never had a link to this site" : "is down")}");
            }

            var record = FoundingRules.Begin(members, founding.Witness is not null, _site.Name);
            await AcceptAsync(record);
            return record;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>The founding that was accepted before is begun again, with the data that its members have now.</summary>
    public async Task BeginAgainAsync(FoundingRecord accepted, CancellationToken cancellation)
    {
        await _gate.EnterAsync(cancellation);
        try
        {
            if (_accepted.GetValueOrDefault(accepted.Founding.Id) != accepted) return;
            var members = accepted.Members.Select(member => member with { Incarnation = _site.LastIncarnationOf(member.Site) });
            await AcceptAsync(FoundingRules.Begin(members, accepted.HasWitness, _site.Name));
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Takes the record that another member has accepted, and tells when asked; whether the group is open then.</summary>
    public async Task<bool> TakeAnswerAsync(FoundingRecord answered, CancellationToken cancellation)
    {
        // A write that hangs may hold the gate, and the other site votes only when this one has told it of all groups.
        if (Own(answered.Founding.Id) is { IsOpen: true } open && open.Agrees(answered)) return true;
        await _gate.EnterAsync(cancellation);
        try
        {
            var own = Own(answered.Founding.Id)!;
            switch (Step(answered, isForReturn: false))
            {
                case FoundingStep.Accept:
                    // The other's record wins, and it has accepted it: with this acceptance there are both.
                    await AcceptAsync(answered with { IsOpen = true });
                    return true;
                case FoundingStep.Note:
                    await AcceptAsync(answered);
                    return false;
                default:
                    if (FoundingRules.Opens(own, answered)) await AcceptAsync(own with { IsOpen = true });
                    return Own(answered.Founding.Id)!.IsOpen;
            }
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Takes the record that another member sends; false when it names other data than are known here.</summary>
    public async Task<bool> TryTakeAsync(FoundingRecord sent, bool isFromSite, bool isForReturn)
    {
        await _gate.WaitAsync();
        try
        {
            switch (Step(sent, isForReturn))
            {
                case FoundingStep.Accept:
                    // A witness waits until the sites agree; a site that accepts the other's record completes it.
                    await AcceptAsync(sent with { IsOpen = sent.IsOpen || (isFromSite && IsSite(sent, _site.Name)) });
                    return true;
                case FoundingStep.Note:
                    await AcceptAsync(sent);
                    return true;
                case FoundingStep.Keep:
                    var own = Own(sent.Founding.Id)!;
                    if (isFromSite && IsSite(sent, _site.Name) && FoundingRules.Opens(own, sent))
                        await AcceptAsync(own with { IsOpen = true });
                    return true;
                default:
                    return false;
            }
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Writes again what was accepted of a group that is not open, so that the old record can go.</summary>
    public async Task ForwardAcceptedAsync(GroupId id)
    {
        await _gate.EnterAsync(_site.Closing);
        try
        {
            // It may have become a group meanwhile.
            if (_accepted.TryGetValue(id, out var record))
                _site.Retention.Keep(id, await new GroupLog(id, _site.Log, new RecoveredGroup(), _site.Budget, 0)
                    .RecordFoundingAsync(record, RoomFor.Reclaiming));
        }
        finally
        {
            _gate.Release();
        }
    }

    private static bool MayBeAway(GroupFounding founding, string voter) =>
        founding.Sites.Length > 2 || string.Equals(voter, founding.Witness, StringComparison.Ordinal);

    private FoundingStep Step(FoundingRecord sent, bool isForReturn)
    {
        var id = sent.Founding.Id;
        var isEmpty = !_open.TryGetValue(id, out var group) || group.Log.LastIndex == 0;

        // The other of two voters has decided alone. Unless this site honours it, that counts only as the first step of a return.
        if (group is { BelongsHere: true, Members: { IsWitness: false, Others: [var other] } } && sent.Generation > group.Record.Generation
            && sent.IncarnationOf(_site.Name) is null && !isForReturn
            && !_site.Transport.Honours(other, _site.Name) && !_site.Consents.WasGiven(_site.Name))
        {
            group.Members.Dispute = RemovalConsents.Describe(_site.Name, _site.Name, other);
            return FoundingStep.Keep;
        }

        return FoundingRules.Take(Own(id), isEmpty, sent, _site.Name, _site.IncarnationOf);
    }

    // Durable before anything is done with it.
    private async Task AcceptAsync(FoundingRecord record)
    {
        var founding = record.Founding;

        // To begin it anew with the same data would forget this site's votes and acknowledgements.
        if (_unreadable.TryGetValue(founding.Id, out var unreadable))
            throw new GroupException(GroupError.Closed, $"{_site.Name} cannot read its data of this group: {unreadable.Reason}");
        var own = Own(founding.Id);
        // Where its data were not the group's before, it votes only in what has come since.
        var wasThere = own is { IsOpen: true } && own.IncarnationOf(_site.Name) == _site.Post.Incarnation;
        record = record with { Since = wasThere ? own!.Since : record.Generation == 1 ? 0 : record.Generation };
        if (_open.TryGetValue(founding.Id, out var known))
        {
            await known.Log.RecordFoundingAsync(record);
            known.Adopt(record);
            return;
        }

        if (_open.Count + _accepted.Count >= GroupCountMax)
            throw new GroupException(GroupError.Busy, $"{_site.Name} is a member of {GroupCountMax} groups already");
        var recovered = new RecoveredGroup { Founding = record, OldestPosition = _site.Log.Tail };
        _site.Retention.Keep(founding.Id, recovered.OldestPosition);
        // Where the next record was to be none may be: one that does not fit on the rest of a page is on the next.
        _site.Retention.Keep(
            founding.Id, await new GroupLog(founding.Id, _site.Log, recovered, _site.Budget, 0).RecordFoundingAsync(record));
        if (!record.IsOpen)
        {
            _accepted[founding.Id] = record;
            return;
        }

        var group = Add(record, recovered, _machines(founding));
        _accepted.TryRemove(founding.Id, out _);
        group.Replay();
    }
}
