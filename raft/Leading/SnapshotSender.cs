using Cheops.Proto;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Leading;

/// <summary>Sends a snapshot, in pieces, to a follower that lacks entries which the log does not hold any more.</summary>
internal static class SnapshotSender
{
    /// <returns>The snapshot's index, or 0 when the follower has not responded to it; and whether the follower has taken it.</returns>
    public static async Task<(long Index, bool IsTaken)> SendAsync(Leadership leader, string follower)
    {
        try
        {
            // A witness has none to give.
            await using var capture = await leader.Applier.CaptureAsync(leader.Ended);
            if (capture is null || leader.Log.TermOf(capture.Index) is not { } term) return default;
            var frame = new GroupFrame { Kind = GroupFrameKind.Snapshot, A = leader.Term, B = capture.Index, C = term };
            var (unsettled, bytes, keepsOrder) = (new Queue<Task<GroupFrame>>(), 0, false);
            await foreach (var (piece, number, isLast) in capture.PiecesAsync(leader.Ended))
            {
                // Small messages overtake large ones, so a large piece travels alone.
                var isAlone = !keepsOrder || isLast || GroupFrame.HeaderSize + piece.Length > Bounds.SmallWriteSizeMax;
                if ((isAlone || bytes > Bounds.GroupPipelineSizeMax) && !await SettleAsync()) return (capture.Index, false);
                bytes += GroupFrame.HeaderSize + piece.Length;
                var options = leader.Site.Options;
                var timeout = isLast ? options.RestoreTimeMax : options.ElectionTimeMin + GroupPeer.TimeToCarry(bytes);
                unsettled.Enqueue(leader.Members.AskAsync(
                    follower, frame with { D = (number * 2) + (isLast ? 1 : 0) }, piece, timeout, leader.Ended));
                if (isAlone && !await SettleAsync()) return (capture.Index, false);
            }

            return (capture.Index, true);

            async Task<bool> SettleAsync()
            {
                for (bytes = 0; unsettled.TryDequeue(out var sent);)
                {
                    var response = await sent;
                    if (response.B == (long)AppendResult.Rejected) return false;
                    keepsOrder = response.C == 1;
                }

                return true;
            }
        }
#pragma warning disable CA1031 // Whatever the machine throws, the feed must go on and try again.
        catch (Exception)
#pragma warning restore CA1031
        {
            return default;
        }
    }
}
