using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Groups;

/// <summary>
/// Changes whose data count as the members': lets in a member that has lost its data, removes one, takes it back, adds a witness.
/// Each change is an entry of the log, one after the other.
/// </summary>
internal sealed class RosterChanges(
    GroupSite site, GroupMembers members, GroupNode node, GroupProposals proposals, GroupLog log, Applier applier)
{
    private readonly GroupSite _site = site;
    private readonly GroupMembers _members = members;
    private readonly GroupNode _node = node;
    private readonly GroupProposals _proposals = proposals;
    private readonly GroupLog _log = log;
    private readonly Applier _applier = applier;
    private int _isChanging;

    /// <summary>Whether members are being let in.</summary>
    public bool IsUnderWay => Volatile.Read(ref _isChanging) != 0;

    /// <summary>Takes over a record that is newer than its own, and durable.</summary>
    public void Adopt(FoundingRecord record)
    {
        var before = _members.Record;
        _members.Adopt(record);
        if (record.Voters.Length > before.Voters.Length) _members.Dispute = "";
        if (record.Since != before.Since) _applier.Forgot(record.Index);
        if (!before.Voters.SequenceEqual(record.Voters)) _ = _node.FollowVotersAsync();
    }

    /// <summary>A change is applied: it is committed, and counts from here on.</summary>
    public async ValueTask OnRosterChangedAsync(long index, FoundingRecord record)
    {
        if (record.Generation <= _members.Record.Generation) return;
        var next = record with { Index = index, Since = _members.Record.Since, IsOpen = true };
        await _log.RecordFoundingAsync(next);
        var changed =
            _members.Record.Voters.Union(next.Voters).FirstOrDefault(v => _members.Record.IncarnationOf(v) != next.IncarnationOf(v));
        Adopt(next);
        if (changed is not null && next.Voters.Contains(changed)) _members.StrangerMet?.Invoke(changed);
    }

    /// <summary>A member counts no longer. The caller has seen to the others' consent (<see cref="RemovalConsents"/>).</summary>
    /// <exception cref="GroupException">There is no majority without it.</exception>
    public async ValueTask RemoveAsync(string site, CancellationToken cancellation)
    {
        var others = _members.Others.Count(o => _members.IsReachable(o) && !string.Equals(o, site, StringComparison.Ordinal));
        if (_members.Others.Length > 1 && others + 1 < ((_members.Others.Length + 1) / 2) + 1)
            throw new GroupException(GroupError.NoMajority, $"group {_members.Id} has no quorum without {site}");
        await _proposals.WithinBoundAsync(
            async deadline =>
            {
                if (_members.Record.Voters.Contains(site)) await RemoveOnceAsync(site, deadline, cancellation);
                // Another change may have come before it, and then it was none.
                return _members.Record.Voters.Contains(site) ? 0 : 1;
            },
            cancellation);
    }

    /// <summary>A third site becomes the witness of two, unless another one is by then, or another site leads.</summary>
    /// <returns>Whether it is.</returns>
    /// <exception cref="GroupException">The two have not agreed in time; they may still.</exception>
    public async ValueTask<bool> AddWitnessAsync(string site, Incarnation incarnation, CancellationToken cancellation)
    {
        await _proposals.WithinBoundAsync(
            async _ =>
            {
                var node = await _node.WakeAsync(campaigns: true, cancellation);
                if (await _node.EstablishedAsync(node, cancellation) is not null)
                    return await ChangeAsync(node, record => record.WithWitness(site, incarnation), cancellation);
                return node.RemoteLeader is not null ? 1 : await _node.WaitForLeaderAsync(node, cancellation);
            },
            cancellation);
        return _members.Record.IncarnationOf(site) == incarnation;
    }

    /// <summary>Tries once to make a site that was removed a member again. Nothing comes of it unless this site leads.</summary>
    public async ValueTask ReadmitAsync(string site, Incarnation incarnation, CancellationToken cancellation) => await ChangeAsync(
        await _node.WakeAsync(campaigns: true, cancellation),
        record => record.Removed.Contains(site) ? record.Next(site, incarnation) : null,
        cancellation);

    /// <summary>Another member was asked to remove one. This site leads, or hears the leader that the other does not.</summary>
    public async ValueTask AnswerRemoveAsync(string from, GroupMessage question)
    {
        var site = Encoding.ASCII.GetString(question.Body.Span);
        var node = await _node.WakeAsync(campaigns: false, _site.Closing);
        if (_members.Record.Voters.Contains(site) && question.Frame.A == 1 && node.RemoteLeader is { } leader)
        {
            // The leader will ask for the voters' consent, and take this site for the one that wants the removal.
            var deadline = new Deadline(_site.Time, _node.ElectionTime);
            if (_site.Consents.WasGiven(site) || _site.Transport.Honours(from, site) || IsDismissal(from, site))
                await AskToRemoveAsync(leader, site, relays: false, deadline, _site.Closing);
        }
        else if (_members.Record.Voters.Contains(site) && node.IsLeader
            && (IsDismissal(from, site) || await _site.Consents.WhyNotAsync(_members, site, from, isLeader: true, _site.Closing) is null))
        {
            await ChangeAsync(node, site, default, _site.Closing);
        }

        await _members.ReplyAsync(from, question.Frame, _members.Record.Voters.Contains(site) ? 0 : 1, _applier.Index);
    }

    /// <summary>Some member has other data than it had: the leader lets them in.</summary>
    public async Task LetInAsync()
    {
        if (!_members.BelongsHere || Interlocked.Exchange(ref _isChanging, 1) != 0) return;
        try
        {
            for (var deadline = new Deadline(_site.Time, _members.ProposeTime); _members.HasStrangers() && !deadline.IsPast;)
            {
                var stranger = _members.Others.First(_members.IsStranger);
                var incarnation = _site.IncarnationOf(stranger);
                if (_members.Record.Voters.Length == 2) await ChangeAloneAsync(stranger, incarnation, _site.Closing);
                else if (await LetInAsLeaderAsync(stranger, incarnation) is false) break;
            }
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException or OperationLogException or ObjectDisposedException)
        {
            // Whoever leads sees the stranger again.
        }
        finally
        {
            Volatile.Write(ref _isChanging, 0);
        }
    }

    /// <summary>Another member was met: perhaps this site votes from now on.</summary>
    public async Task OnMetAsync()
    {
        try
        {
            if (_node.Current is { } node) await RejoinAsync(node);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The group is asleep, or the host closes.
        }
    }

    /// <summary>A node that was started before this site might vote takes part as soon as it may.</summary>
    public async Task RejoinAsync(RaftNode node)
    {
        if (node.Settings.IsStandby && node.Election.IsStandby && _members.MayCampaign)
        {
            await node.Election.LeaveStandbyAsync(_site.Closing);
            if (node.Leader is null && _proposals.Count > 0) await node.CampaignAsync(_site.Closing);
        }

        if (node.IsLeader && _members.HasStrangers()) _ = LetInAsync();
    }

    private async Task RemoveOnceAsync(string site, Deadline deadline, CancellationToken cancellation)
    {
        if (_members.Others.Length == 1)
        {
            await ChangeAloneAsync(site, default, cancellation);
            return;
        }

        var node = await _node.WakeAsync(campaigns: true, cancellation);
        if (await _node.EstablishedAsync(node, cancellation) is not null)
        {
            await ChangeAsync(node, site, default, cancellation);
        }
        else if (node.RemoteLeader is { } leader && _members.IsReachable(leader))
        {
            await AskToRemoveAsync(leader, site, relays: false, deadline, cancellation);
        }
        else
        {
            // The others may follow a leader that this site must not hear, and then they give no vote.
            await _node.WaitForLeaderAsync(node, cancellation);
            if (!_members.Others.Any(_members.IsShutOut)) return;
            foreach (var other in _members.Others.Where(other => other != site && _members.IsReachable(other)))
                await AskToRemoveAsync(other, site, relays: true, deadline, cancellation);
            await _node.PauseAsync(cancellation);
        }
    }

    // Either site of a pair may dismiss its witness, and any member may go.
    private bool IsDismissal(string from, string site) => site == from || site == _members.Founding.Witness;

    private async Task AskToRemoveAsync(string leader, string site, bool relays, Deadline deadline, CancellationToken cancellation)
    {
        try
        {
            var question = new GroupFrame { Kind = GroupFrameKind.Remove, A = relays ? 1 : 0 };
            var answer = await _members.AskAsync(leader, question, Encoding.ASCII.GetBytes(site), deadline.Left, cancellation);
            if (answer.A == 0) await _node.PauseAsync(cancellation);
            else await _applier.WaitAsync(answer.B).OrCancelled(deadline.Left, _site.Time, cancellation);
        }
        catch (Exception e) when ((e is IOException or TimeoutException) && e is not GroupException)
        {
            await _node.PauseAsync(cancellation);
        }
    }

    // Whether there is anything left to do here: not when another site leads.
    private async Task<bool> LetInAsLeaderAsync(string stranger, Incarnation incarnation)
    {
        var node = await _node.WakeAsync(campaigns: !_members.IsWitness, _site.Closing);
        if (await _node.EstablishedAsync(node, _site.Closing) is not null)
        {
            await ChangeAsync(node, stranger, incarnation, _site.Closing);
            return true;
        }

        if (node.RemoteLeader is not null) return false;
        await _node.WaitForLeaderAsync(node, _site.Closing);
        return true;
    }

    private ValueTask<long> ChangeAsync(RaftNode node, string site, Incarnation incarnation, CancellationToken cancellation) =>
        ChangeAsync(
            node, record => (record.IncarnationOf(site) ?? default) == incarnation ? null : record.Next(site, incarnation), cancellation);

    // 1 when the change is applied here, or is none; 0 when it has to be tried again.
    private async ValueTask<long> ChangeAsync(RaftNode node, Func<FoundingRecord, FoundingRecord?> change, CancellationToken cancellation)
    {
        if (await _node.EstablishedAsync(node, cancellation) is not { Term: var term } leadership)
            return await _node.PauseAsync(cancellation);
        // One change after the other: each is made of the one before.
        await _applier.WaitAsync(_log.CommitIndex).OrCancelled(_members.ProposeTime, _site.Time, cancellation);
        if (_log.RosterAfter(_applier.Index) is not null) return await _node.PauseAsync(cancellation);
        if (change(_members.Record) is not { } next) return 1;
        var index = await _log.TryAppendAsync(term, EntryKind.Roster, next.ToBytes(), cancellation: cancellation);
        if (index == 0) return 0;
        leadership.Replicate(index);
        return await _proposals.AppliedAsync(index, term, new Deadline(_site.Time, _members.ProposeTime), cancellation) > 0 ? 1 : 0;
    }

    // Of two voters the one that is left holds all that was ever committed, and is all that is left to agree.
    private async Task<long> ChangeAloneAsync(string site, Incarnation incarnation, CancellationToken cancellation)
    {
        if (!await IsAllThatIsLeftAsync(cancellation)) return await _node.PauseAsync(cancellation);
        await _node.StopAsync();
        _members.IsAlone = true;
        try
        {
            return await ChangeAsync(await _node.WakeAsync(campaigns: true, cancellation), site, incarnation, cancellation);
        }
        finally
        {
            _members.IsAlone = false;
            await _node.StopAsync();
            // The other one lacks everything.
            _node.Owes = !incarnation.IsUnknown;
            if (_node.Owes) _ = _node.WakeAsync(campaigns: true, _site.Closing).AsTask();
        }
    }

    // The entry that adds a witness may be committed without this site knowing, and the witness have gone on with the other one. Then it
    // tells so, and the two of them decide.
    private async Task<bool> IsAllThatIsLeftAsync(CancellationToken cancellation)
    {
        // The witness may tell of the roster at any moment, also after the caller has counted two. So the record is read once, and last.
        var pending = _log.RosterAfter(_applier.Index);
        var record = _members.Record;
        if (record.Voters.Length > 2) return false;
        if (pending?.Voters.FirstOrDefault(v => !record.Voters.Contains(v)) is not { } joining) return true;
        try
        {
            var question = new GroupFrame { Kind = GroupFrameKind.Barrier, Group = _members.Id, Generation = (uint)record.Generation };
            var answer = await _site.Post.AskAsync(joining, question, default, _site.Options.ElectionTimeMin, cancellation);

            // A site that is taken back knows the group, as one that it was removed from.
            var isOutside = answer.Refuses(GroupRefusal.UnknownGroup)
                || (answer.Refuses(GroupRefusal.Incarnation) && answer.Frame.Generation < pending.Generation);
            return isOutside && answer.Frame.Incarnation == pending.IncarnationOf(joining);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return false;
        }
    }
}
