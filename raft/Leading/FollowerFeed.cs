using System.Runtime.InteropServices;
using Cheops.Proto;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Leading;

/// <summary>Sends one follower the entries, commit notices and heartbeats of a term, each as soon as it is due.</summary>
/// <remarks>A heartbeat names only what the follower is known to hold, so it may overtake a large append.</remarks>
internal sealed class FollowerFeed(Leadership leader, string follower, long firstIndex)
{
    /// <summary>Bytes of entries sent in one append, unless a single entry is larger.</summary>
    private const int GroupAppendSizeMax = 256 * 1024;

    private readonly GroupLog _log = leader.Log;
    private readonly FollowerProgress _progress = new(firstIndex);
    private GroupPeer? _peer;
    private bool _isPumping;
    private bool _isMakingAppend;
    private bool _isBeatDue;
    private bool _lacksSnapshot;
    private int _beatsInFlight;
    private long _sentRound;
    private long _probedIndex;
    private long _toldCommitted;
    private long? _unansweredSince;

    public string Follower => follower;

    /// <inheritdoc cref="FollowerProgress.Match"/>
    public long MatchIndex => _progress.Match;

    /// <inheritdoc cref="FollowerProgress.LastMatch"/>
    public long LastMatchIndex => _progress.LastMatch;

    public int BytesInFlight => _progress.BytesInFlight;

    /// <summary>The last <see cref="Leadership.Round"/> in which the follower has accepted this site as its leader.</summary>
    public long ConfirmedRound { get; private set; }

    /// <summary>The latest term that the follower has named.</summary>
    public long TermThere { get; private set; }

    /// <summary>Whether a client's request has entered at the follower in this term.</summary>
    public bool HasClients { get; set; }

    private bool IsFar => _peer is { IsFar: true };

    // Near sites gain more from batches than from not waiting.
    private int Window => IsFar ? Bounds.GroupPipelineMax : 1;

    /// <summary>Sends a heartbeat, and does not wait for it.</summary>
    /// <returns>Whether the follower has responded within <paramref name="patience"/>, and can get what it lacks.</returns>
    public bool Beat(TimeSpan patience)
    {
        bool isAlive;
        long? match = null;
        lock (leader.Gate)
        {
            (_isBeatDue, _peer) = (!leader.IsFallingAsleep, null);
            isAlive = !_lacksSnapshot && (_unansweredSince is not { } since || leader.Site.Time.GetElapsedTime(since) < patience);

            // The append may wait for this site's disk, for longer than the follower waits for a leader.
            if (_isMakingAppend && _isBeatDue) (match, _isBeatDue, _beatsInFlight) = (_progress.Match, false, _beatsInFlight + 1);
        }

        if (match is { } index) _ = BeatAsync(index);
        Pump();
        return isAlive && leader.Members.IsReachable(follower);
    }

    /// <summary>Sends what is due. One caller at a time does, so that messages leave in order.</summary>
    public void Pump()
    {
        lock (leader.Gate)
        {
            if (_isPumping) return;
            _isPumping = true;
        }

        _ = PumpAsync();
    }

    private async Task PumpAsync()
    {
        while (true)
        {
            var peer = _peer ?? leader.Site.Transport.Peer(follower);
            var (kind, index) = (GroupFrameKind.Append, 0L);
            var isBeat = false;
            lock (leader.Gate)
            {
                (_peer, _isMakingAppend) = (peer, false);
                if (!leader.IsCurrent) return;
                var (last, known) = (_log.LastIndex, Math.Min(leader.CommitIndex, IsFar ? _progress.Next - 1 : _progress.Match));
                var needsSnapshot = _progress.Next < _log.FirstIndex;
                if (_progress.Next <= last && MaySend(needsSnapshot))
                {
                    _progress.Begin();
                    _isMakingAppend = !needsSnapshot;
                    (kind, index) = (needsSnapshot ? GroupFrameKind.Snapshot : GroupFrameKind.Append, _progress.Next);

                    // A snapshot fills the pipeline.
                    if (needsSnapshot) _progress.Sent(index - 1, Bounds.GroupPipelineSizeMax);
                }
                else if (IsBeatDue(last))
                {
                    (isBeat, index, _isBeatDue, _probedIndex, _beatsInFlight) = (true, _progress.Match, false, last, _beatsInFlight + 1);
                }
                else if (_toldCommitted < Math.Min(known, leader.AwaitedIndex) && !_progress.IsPaused)
                {
                    (kind, index, _toldCommitted) = (GroupFrameKind.Committed, known, known);
                }
                else
                {
                    _isPumping = false;
                    return;
                }
            }

            if (isBeat) _ = BeatAsync(index);
            else if (kind == GroupFrameKind.Append) await AppendAsync(index);
            else if (kind == GroupFrameKind.Snapshot) _ = SendSnapshotAsync(index);
            else if (_log.TermOf(index) is { } term) _ = leader.Members.TellAsync(follower, new() { Kind = kind, A = index, B = term });
        }
    }

    // A disk that is full would refuse each snapshot, and each costs this site a capture.
    private bool MaySend(bool needsSnapshot) =>
        needsSnapshot ? _progress.HasRoom(1) && _peer is not { Disk: not DiskState.Working } : _progress.HasRoom(Window);

    // New entries are a reason to try a paused follower, which may be back.
    private bool IsBeatDue(long last) => _isBeatDue
        || (_sentRound < leader.Round && _beatsInFlight < Window)
        || (_progress.IsPaused && _probedIndex < last && _beatsInFlight == 0);

    private async Task BeatAsync(long match)
    {
        var (index, term) = _log.TermOf(match) is { } known ? (match, known) : (0, 0);
        var response = await AskAsync(index, term, Math.Min(index, leader.CommitIndex), default);
        lock (leader.Gate)
        {
            _beatsInFlight--;
            if (response.Kind == GroupFrameKind.Reply) _progress.Heard(index, response.C);
        }

        Proceed();
    }

    // Completes when the append has left.
    private async Task AppendAsync(long first)
    {
        try
        {
            var (batch, last) = await ReadBatchAsync(first);
            var commitsOnArrival = MayCommitOnArrival(last);
            var syncing = _log.WaitEntryDurableAsync(last).AsTask();
            var begun = leader.Site.Time.GetTimestamp();
            if (commitsOnArrival) await syncing;
            leader.NoteSyncedSince(begun);
            var committed = commitsOnArrival ? last : Math.Min(last, leader.CommitIndex);
            lock (leader.Gate)
            {
                _progress.Sent(last, batch.Length);
                _toldCommitted = Math.Max(_toldCommitted, committed);
            }

            _ = SettleAsync(first, last, committed, batch);
        }
        catch (OperationLogException)
        {
            lock (leader.Gate) _progress.Lost(first, 0);
        }
    }

    // An entry of this term that is durable here is committed at the moment when one follower has it too, so that follower need not
    // wait a round trip to hear so. The price is that the two syncs come one after the other.
    private bool MayCommitOnArrival(long last) =>
        IsFar && _log.TermOf(last) == leader.Term && leader.NeedsOneFollower && !leader.Members.HasStrangers() && !leader.IsSlow;

    private async Task SettleAsync(long first, long last, long committed, byte[] batch)
    {
        var response = _log.TermOf(first - 1) is { } term ? await AskAsync(first - 1, term, committed, batch) : default;
        lock (leader.Gate)
        {
            var isReply = response.Kind == GroupFrameKind.Reply;
            if (isReply && (AppendResult)response.B is AppendResult.Taken or AppendResult.TakenWithLeaderTerm)
            {
                _progress.Taken(last, batch.Length);
            }
            else
            {
                _toldCommitted = 0;
                if (isReply && first > 1) _progress.Rejected(first, batch.Length, response.C, _log.FirstIndex);

                // A follower that has dropped the start of its log rejects even the first entry.
                else _progress.Lost(isReply ? Math.Min(response.C + 1, _log.LastIndex) : first, batch.Length);
            }
        }

        Proceed();
    }

    // A follower also rejects a snapshot that it is ahead of. An append that continues the snapshot shows that.
    private async Task SendSnapshotAsync(long first)
    {
        var (index, isTaken) = await SnapshotSender.SendAsync(leader, follower);
        lock (leader.Gate)
        {
            (_lacksSnapshot, _probedIndex) = (leader.Applier.IsPartial, _log.LastIndex);
            if (isTaken) _progress.Taken(index, Bounds.GroupPipelineSizeMax);
            else _progress.Lost(Math.Max(first, Math.Min(index + 1, _log.LastIndex)), Bounds.GroupPipelineSizeMax);
        }

        Proceed();
    }

    private void Proceed()
    {
        leader.Count();
        Pump();
    }

    // A frame without a kind when the follower has not responded as one of this term.
    private async Task<GroupFrame> AskAsync(long indexBefore, long termBefore, long committed, ReadOnlyMemory<byte> batch)
    {
        var isReachable = leader.Members.IsReachable(follower);
        long round;
        lock (leader.Gate)
        {
            round = _sentRound = leader.Round;
            _unansweredSince = isReachable ? _unansweredSince ?? leader.Site.Time.GetTimestamp() : null;
        }

        // Checked after all reads of the log, which may be another leader's by now.
        if (!leader.IsCurrent || !isReachable) return default;
        try
        {
            var append = new GroupFrame { Kind = GroupFrameKind.Append, A = leader.Term, B = indexBefore, C = termBefore, D = committed };
            var response = await leader.Members.AskAsync(follower, append, batch, leader.Site.Options.ElectionTimeMin, default);
            lock (leader.Gate)
            {
                TermThere = Math.Max(TermThere, response.A);
                if (response.A > leader.Term) return default;
                (ConfirmedRound, _unansweredSince) = (Math.Max(ConfirmedRound, round), null);
                return response;
            }
        }
        catch (Exception e) when (e is IOException or TimeoutException or ObjectDisposedException or OperationCanceledException)
        {
            return default;
        }
    }

    // As many entries as one message takes, and at least one.
    private async Task<(byte[] Batch, long Last)> ReadBatchAsync(long index)
    {
        var (entries, size) = (new List<LoggedEntry>(), 0);
        do
        {
            var entry = await _log.ReadAsync(index);
            if (size > 0 && size + EntryBatch.SizeOf(entry) > GroupAppendSizeMax) break;
            size += EntryBatch.SizeOf(entry);
            entries.Add(entry);
        }
        while (++index <= _log.LastIndex);

        var batch = new byte[size];
        EntryBatch.Write(batch, CollectionsMarshal.AsSpan(entries));
        return (batch, index - 1);
    }
}
