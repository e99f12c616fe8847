using System.Threading.Channels;
using Cheops.Proto;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Groups;

/// <summary>Takes over the snapshot that a leader sends in pieces to a member that lacks more than the log holds.</summary>
internal sealed class SnapshotIntake(GroupSite site, GroupMembers members, GroupNode node, GroupLog log, Applier applier)
{
    private readonly GroupSite _site = site;
    private readonly GroupMembers _members = members;
    private readonly GroupNode _node = node;
    private readonly GroupLog _log = log;
    private readonly Applier _applier = applier;
    private readonly Lock _restoreGate = new();
    private Restore? _restore;

    /// <summary>Takes a piece. They come one after the other; the last is answered when the machine is replaced.</summary>
    public async ValueTask AnswerSnapshotAsync(string from, GroupMessage question)
    {
        var frame = question.Frame;
        if (frame.A < _log.Term || frame.B <= _log.CommitIndex || question.Body.Length > Bounds.GroupEntrySizeMax)
        {
            await _members.ReplyAsync(from, frame, _log.Term, (long)AppendResult.Rejected);
            return;
        }

        _node.Touch();
        if (Find(from, frame) is not { } restore)
        {
            await _members.ReplyAsync(from, frame, _log.Term, (long)AppendResult.Rejected);
            return;
        }

        var isLast = (frame.D & 1) != 0;
        var isTaken = isLast ? await restore.CompleteAsync() : await restore.TakeAsync(question.Body, _site.Closing);
        if (isLast || !isTaken) Forget(restore);
        await _members.ReplyAsync(from, frame, _log.Term, (long)(isTaken ? AppendResult.Taken : AppendResult.Rejected), c: 1);
    }

    // The first piece begins a restore; what does not follow the one before ends it.
    private Restore? Find(string from, GroupFrame frame)
    {
        var number = frame.D >> 1;
        lock (_restoreGate)
        {
            if (number == 0)
            {
                _restore?.Abandon();
                _restore = new Restore(from, frame.A, frame.B);
                _restore.Begin(pieces => _applier.RestoreAsync(frame.B, frame.C, pieces, _site.Closing));
            }

            if (_restore is null || !_restore.Follows(from, frame, number)) return null;
            return _restore;
        }
    }

    private void Forget(Restore restore)
    {
        lock (_restoreGate)
        {
            if (_restore == restore) _restore = null;
        }

        restore.Abandon();
    }

    private sealed class Restore(string from, long term, long index)
    {
        private readonly Channel<ReadOnlyMemory<byte>> _pieces = Channel.CreateBounded<ReadOnlyMemory<byte>>(2);
        private Task<bool> _restored = Task.FromResult(false);
        private long _next;

        public void Begin(Func<IAsyncEnumerable<ReadOnlyMemory<byte>>, ValueTask<bool>> restore) => _restored = RunAsync(restore);

        public bool Follows(string sender, GroupFrame frame, long number) =>
            string.Equals(from, sender, StringComparison.Ordinal) && frame.A == term && frame.B == index && number == _next++;

        // False when the machine has given up.
        public async ValueTask<bool> TakeAsync(ReadOnlyMemory<byte> piece, CancellationToken cancellation)
        {
            while (!_pieces.Writer.TryWrite(piece))
            {
                var room = WaitForRoomAsync(cancellation);
                if (await Task.WhenAny(room, _restored) == _restored || !await room) return false;
            }

            return true;
        }

        public async ValueTask<bool> CompleteAsync()
        {
            _pieces.Writer.TryComplete();
            return await _restored;
        }

        public void Abandon() => _pieces.Writer.TryComplete(new IOException("the snapshot was not sent to its end"));

        // It is begun under a lock, which the machine's work must not hold.
        private async Task<bool> RunAsync(Func<IAsyncEnumerable<ReadOnlyMemory<byte>>, ValueTask<bool>> restore)
        {
            await Task.Yield();
            return await restore(ReadAllAsync());
        }

        // The channel's own enumerator and tasks hop over the thread pool, where a simulation cannot follow.
        private async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAllAsync()
        {
            while (await _pieces.Reader.WaitToReadAsync())
            {
                while (_pieces.Reader.TryRead(out var piece)) yield return piece;
            }
        }

        private async Task<bool> WaitForRoomAsync(CancellationToken cancellation) => await _pieces.Writer.WaitToWriteAsync(cancellation);
    }
}
