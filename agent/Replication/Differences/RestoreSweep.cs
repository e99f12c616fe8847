using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Brings the own fields of a backup up to date, as their replicants come back from the other sites.</summary>
/// <remarks>
/// A backup is older than both values. A replica that shows the common value has lost the own one, and gets it again. Any other value has
/// come by a later change of this replica alone, and stays. The common value is another site's: an old one would travel to all sites in
/// the next document that a client reads and writes back here.
/// </remarks>
internal sealed class RestoreSweep(DifferenceParts parts, OwnFieldKeeper keeper, RestoreCalls calls)
{
    private const int HourTicks = 3_600_000 / Bounds.HeartbeatMs;

    private static readonly Backoff Pauses = new(Bounds.HeartbeatMs, 60_000);

    private readonly ReplicationContext _context = parts.Context;
    private readonly RestoredFields _restored = parts.Restored;
    private Task _sweep = Task.CompletedTask;
    private int _ticks;
    private int _pauseMs;
    private int _waitedMs;

    /// <summary>Is called once a heartbeat.</summary>
    public void Tick()
    {
        if (_restored.IsEmpty) return;
        _ticks++;
        if (!_sweep.IsCompleted || (_waitedMs += Bounds.HeartbeatMs) < _pauseMs) return;
        var isHourOver = _ticks >= HourTicks;
        if (isHourOver) _ticks = 0;
        _sweep = SweepAsync(isHourOver);
    }

    private async Task SweepAsync(bool isHourOver)
    {
        await Scheduling.Yield();
        var (hasEnded, hasAsked) = (false, false);
        foreach (var (key, createdBy) in _restored.Awaited)
        {
            if (parts.Table.Find(RestoredFields.StandInFor(key, createdBy)) is { Fields.Count: > 0 } saved)
            {
                if (parts.Index.Find(key) is not { } record) continue;
                var isOfFleet = record.Operator == Operation.OfFleet;
                if (!isOfFleet && (record.CreatedBy != createdBy || !IsAtRest(record))) continue;
                hasAsked = true;
                if (!await (isOfFleet ? TryWriteAgainAsync(record, saved) : TryUpdateAsync(record))) continue;
            }

            _restored.End(key);
            hasEnded = true;
        }

        // A round that asks nobody costs next to nothing.
        (_waitedMs, _pauseMs) = (0, hasAsked && !hasEnded ? Pauses.After(_pauseMs) : 0);
        if (hasEnded || isHourOver) Keep(isHourOver);
    }

    private void Keep(bool isHourOver)
    {
        if (isHourOver && _restored.PassHour() is > 0 and var left)
        {
            _context.Events.Publish(new HousekeepingFailed(
                $"the backup's own fields were not restored for {Plural.Of(left, "replicant")}: "
                + "the replicas are missing or cannot be read"));
        }

        try
        {
            _restored.Keep();
        }
        catch (IOException e)
        {
            _context.Events.Publish(new HousekeepingFailed(e.Message));
        }
    }

    private bool IsAtRest(ReplicantRecord record) =>
        record.LocalIds.ContainsKey(_context.Site) && parts.Index.Handovers.Find(record.Key) is null
        && parts.Groups.Find(record.Group) is { IsReady: true } group
        && group.BacklogOf(record.Key) is { MovingTo.IsEmpty: true, HasLeft: false } backlog && backlog.OpenAt(_context.Site) == 0;

    private async Task<bool> TryUpdateAsync(ReplicantRecord record)
    {
        try
        {
            // Asked outside the turn, since the other site takes its own, and may be asking this one.
            if (parts.Table.Find(record) is not { Before: "" } entry) return false;
            var updated = await calls.WithCommonAsync(record, entry.Fields);
            using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
            var user = parts.Documents.AsOperator(record);
            if (parts.Table.Find(record) is not { Before: "" } now || now.Fields != entry.Fields) return false;
            if ((await parts.Documents.ReadAsync(record, user)).Document?.Json is not { } replica) return false;

            var fields = updated ?? entry.Fields;
            if (!now.IsOverwritten) fields = FieldValues.AfterRestore(fields, replica, entry.Fields);
            var isLacking = fields.Exists(field => !Field.AreSame(FieldValues.At(replica, field.Path), field.Own));
            await parts.SaveAsync(record, fields, isOverwritten: isLacking);
            if (isLacking) await keeper.SettleAsync(record, user, fields);
            return updated is not null && await TryReportResetAsync(record, fields);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The next round tries again.
            return false;
        }
    }

    // Each site makes a fleet's resource anew from the edition, under another id. So the replica shows the common values, and no other
    // site knows more.
    private async Task<bool> TryWriteAgainAsync(ReplicantRecord record, DifferenceEntry saved)
    {
        try
        {
            using var turn = await parts.Turns.TakeAsync(record.Key, _context.Closing);
            var user = parts.Documents.AsOperator(record);
            if ((await parts.Documents.ReadAsync(record, user)).Document?.Json is not { } replica) return false;
            if (parts.Table.Find(RestoredFields.StandInFor(saved.Key, saved.CreatedBy)) != saved) return false;

            var fields = saved.Fields.ConvertAll(field => field.WithCommon(FieldValues.At(replica, field.Path)));
            await parts.SaveAsync(record, fields, isOverwritten: true);
            await keeper.SettleAsync(record, user, fields);
            return true;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The next round tries again.
            return false;
        }
    }

    // The other sites may also have lost their data, so the own values stay, and a person decides.
    private async Task<bool> TryReportResetAsync(ReplicantRecord record, List<OwnField> fields)
    {
        if (await calls.AreEndedAsync(record, fields) is not { } areEnded) return false;
        if (!areEnded) return true;

        _context.Events.Publish(new DataDamaged(
            $"the backup has brought back own fields of {record.Key} at {_context.Site} that the other sites do not know: "
            + $"{string.Join(", ", DifferenceParts.NamesOf(fields))}. If they were reset after the backup, "
            + $"run {record.Key.Advice("reset", "--site", _context.Site)} again"));
        return true;
    }
}
