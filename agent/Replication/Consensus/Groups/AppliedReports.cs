using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Reports to a group which operations this site has executed.</summary>
/// <remarks>
/// A client may wait for a report, so a few operations are reported at once, one entry after the other. Under load, the operations of a
/// moment share one entry, since each entry costs every member a record and a share of a sync.
/// </remarks>
/// <param name="site">This site.</param>
/// <param name="propose">Proposes an entry until it is recorded.</param>
/// <param name="time">Measures the moment for which a batch is gathered.</param>
internal sealed class AppliedReports(string site, Func<AppliedManyEntry, Task> propose, TimeProvider time)
{
    private readonly Lock _gate = new();
    private List<(OperationId, ServiceResult)> _batch = [];
    private Task? _nextReport;
    private Task _lastReport = Task.CompletedTask;
    private long _lastReportedAt;
    private int _lastBatchSize;

    /// <summary>Completes when the operation's result is recorded.</summary>
    public Task AddAsync(OperationId id, ServiceResult result)
    {
        lock (_gate)
        {
            _batch.Add((id, result));
            return _nextReport ??= GatherAsync();
        }
    }

    private async Task GatherAsync()
    {
        // The caller must store this task before the batch is taken. On a busy machine the pause may be over at once.
        await Scheduling.Yield();
        if (_lastBatchSize <= Bounds.AppliedAtOnceMax)
        {
            await _lastReport.IgnoringErrors();
        }
        else
        {
            var pause = TimeSpan.FromMilliseconds(Bounds.AppliedGatherMs) - time.GetElapsedTime(_lastReportedAt);
            if (pause > TimeSpan.Zero) await Task.Delay(pause, time);
        }

        Task report;
        lock (_gate)
        {
            report = _lastReport = ReportAsync(_batch);
            (_batch, _nextReport, _lastReportedAt, _lastBatchSize) = ([], null, time.GetTimestamp(), _batch.Count);
        }

        await report;
    }

    private async Task ReportAsync(List<(OperationId, ServiceResult)> batch)
    {
        // The caller holds the lock, and proposing must not.
        await Scheduling.Yield();
        await Task.WhenAll(batch.Chunk(Bounds.AppliedManyMax).Select(chunk => propose(new AppliedManyEntry(site, [.. chunk]))));
    }
}
