using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Raft;

/// <summary>
/// Gives disk back. 1. It is chosen before which position the log goes: before all that is needed, or, where little that is needed holds
/// back much, further. 2. Groups with older records write forward what they still need, and let go of the entries that their
/// machines do not ask for any more. 3. The log begins anew at the oldest record that is needed.
/// </summary>
/// <remarks>
/// The less room the disk has, the less of the log is kept for members that lag. On a full disk step 2 writes into room that only it
/// may take (<see cref="RoomFor.Reclaiming"/>).
/// It begins when the log is larger than 64 MiB, or than half of the room that its disk still has. It leaves half of that for members that
/// lag. On a small or full disk it gives back everything that is not needed. When room falls short, the table's checkpoint comes at once;
/// after it hardly anything is needed. A calm log of which nothing old is needed shrinks with the state, as after many deletions.
/// While nothing can be given back, the host logs once who needs the log.
/// </remarks>
internal sealed class LogReclaimer(GroupSite site, SiteGroups groups, SiteMeetings meetings)
{
    /// <summary>Looks at a log that has grown between two tries to give it back, when nothing could be given back the last times.</summary>
    private const int LogReclaimTicksMax = 16;

    /// <summary>Bytes that a calm log keeps for each byte of state. A snapshot serves a member that lags further for less.</summary>
    private const int CalmLogPerState = 8;

    private readonly GroupSite _site = site;
    private readonly SiteGroups _groups = groups;
    private readonly SiteMeetings _meetings = meetings;

    private int _isReclaiming;
    private int _ticksToReclaim;
    private int _ticksBetween = 1;
    private string _diskProblem = "";
    private long _stateSize = long.MaxValue;

    // Since when the log has hardly grown, and where it ended then.
    private (TimeSpan Since, long Tail)? _calm;

    /// <inheritdoc cref="IGroupHost.IsRoomShort"/>
    public bool IsRoomShort => HasGrown && Room < _site.Options.LogSizeKept / 4;

    /// <inheritdoc cref="IGroupHost.DiskProblem"/>
    public string DiskProblem => Volatile.Read(ref _diskProblem);

    // Until what begins something is refused.
    private long Room => Math.Max(0, _site.Log.Room - Bounds.LogReserveSize - (2 << Bounds.LogPageSizeBits));

    // What stays of the newest part, for members that lag.
    private long SizeKept => Math.Min(_site.Options.LogSizeKept / 2, Room / 4);

    // What is not worth a new beginning of the log.
    private long GainMin => _site.Options.LogSizeKept / 256;

    private bool HasGrown => Exceeds(SizeKept);

    /// <inheritdoc cref="IGroupHost.NoteStateSize"/>
    public void NoteStateSize(long size) => Volatile.Write(ref _stateSize, size);

    /// <inheritdoc cref="IGroupHost.ReclaimAsync"/>
    public Task ReclaimAsync() => ReclaimAsync(SizeKept);

    private async Task ReclaimAsync(long sizeKept)
    {
        if (_site.IsClosing || !Exceeds(sizeKept) || Interlocked.Exchange(ref _isReclaiming, 1) != 0) return;
        var begin = _site.Log.Begin;
        try
        {
            // :: Step 1
            if (await ChooseAsync(sizeKept) is { } before)
            {
                // :: Step 2
                await ForwardAsync(before);
                // :: Step 3
                await _site.Retention.ReclaimAsync(_site.Log);
            }
        }
        catch (Exception e) when (e is OperationLogException or OperationCanceledException or ObjectDisposedException)
        {
            // At a later tick: when more was made durable, or never.
        }
        finally
        {
            NoteGiven(_site.Log.Begin > begin);
            Volatile.Write(ref _isReclaiming, 0);
        }
    }

    /// <summary>Gives back what it can now and then. As long as nothing can be given back, it is tried less and less often.</summary>
    public void ReclaimAtTick()
    {
        ShrinkIfCalm();
        if (--_ticksToReclaim > 0) return;
        if (HasGrown) _ = ReclaimAsync();
        else NoteGiven(true);
    }

    private bool Exceeds(long sizeKept) => _site.Log.Tail - _site.Log.Begin > 2 * sizeKept;

    private void ShrinkIfCalm()
    {
        var (now, tail) = (_site.Now, _site.Log.Tail);
        if (_calm is not var (since, tailThen) || tail - tailThen > GainMin)
        {
            _calm = (now, tail);
        }
        else if (now - since >= _site.Options.LogCalmTime)
        {
            _calm = (now, tail);
            var state = Math.Min(Volatile.Read(ref _stateSize), SizeKept);
            var sizeKept = Math.Min(Math.Max(CalmLogPerState * state, _site.Options.LogSizeKept / 64), SizeKept);
            if (OldestNeeded().Position >= tail - sizeKept) _ = ReclaimAsync(sizeKept);
        }
    }

    private void NoteGiven(bool isGiven)
    {
        _ticksBetween = isGiven ? 1 : Math.Min(2 * _ticksBetween, LogReclaimTicksMax);
        _ticksToReclaim = _ticksBetween;
        var isFull = !isGiven && Room < 2 << Bounds.LogPageSizeBits;
        Volatile.Write(ref _diskProblem, isFull ? DescribeHeld() : "");
    }

    // ---- 1 ------------------------------------------------------------------------------------------------------------

    private async Task<long?> ChooseAsync(long sizeKept)
    {
        var (begin, wanted) = (_site.Log.Begin, _site.Log.DurableUntil - sizeKept);
        var free = Math.Min(wanted, OldestNeeded().Position);
        var isFree = free - begin >= GainMin && await IsWorthItAsync(free, begin);
        if (isFree && free - begin >= (wanted - begin) / 2) return free;
        if (wanted - begin >= GainMin && await IsWorthItAsync(wanted, begin)) return wanted;
        return isFree ? free : null;
    }

    // What has to be written again is at most half of what is let go of, and there is room for it.
    private async Task<bool> IsWorthItAsync(long before, long begin)
    {
        var left = Math.Min((before - begin) / 2, _site.Log.Room);
        foreach (var group in _groups.Open)
        {
            if (_site.Retention.PositionOf(group.Id) is not { } oldest || oldest >= before) continue;
            left -= await group.Log.SizeToForwardAsync(before, group.Applier.NeededFrom, left);
            if (left < 0) return false;
        }

        return true;
    }

    // What others than groups need is little, and written again.
    private (string Who, long Position) OldestNeeded()
    {
        var oldest = (Who: "nobody", Position: long.MaxValue);
        foreach (var group in _groups.Open)
        {
            var from = group.Applier.NeededFrom;
            if (group.Log.OldestNeeded(from) is { } position && position < oldest.Position)
                oldest = ($"the group of {string.Join(", ", group.Founding.Sites)} (records {from} to {group.Log.LastIndex})", position);
        }

        return oldest;
    }

    private string DescribeHeld()
    {
        var (who, position) = OldestNeeded();
        return $"the disk is full, and no part of the operation log ({_site.Log.DiskBytes >> 20} MiB) can be freed: "
            + $"{who} needs all but the oldest {Math.Max(0, Math.Min(position, _site.Log.Tail) - _site.Log.Begin) >> 10} KiB";
    }

    // ---- 2 ------------------------------------------------------------------------------------------------------------

    private async Task ForwardAsync(long before)
    {
        try
        {
            while (_site.Retention.Oldest is { } oldest && oldest.Position < before && await TryForwardAsync(oldest.Group, before))
            {
                // Until what holds the log back is new, or is not a group's.
            }
        }
        catch (OperationLogException e) when (e.Error == OperationLogError.Full)
        {
            // What was written until then may be enough to give a part back.
        }
    }

    private async Task<bool> TryForwardAsync(GroupId id, long before)
    {
        if (_groups.Find(id) is { } group)
        {
            var oldest = await group.Log.ForwardAsync(before, group.Applier.NeededFrom, group.Record);
            _site.Retention.Keep(id, oldest);
            return oldest >= before;
        }

        if (id == default) await _meetings.ForwardMetAsync();
        else if (_groups.Accepted(id) is not null) await _groups.ForwardAcceptedAsync(id);
        else return await _site.Retention.ForwardAsync(id, before);
        return true;
    }
}
