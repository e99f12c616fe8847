using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Reports to a group which operations this site has executed.</summary>
/// <remarks>
/// A client may wait for a report, so none waits for a timer. Results that come while the window is full share the next entry, since each
/// entry costs every member a record and a share of a sync.
/// </remarks>
/// <param name="site">This site.</param>
/// <param name="propose">Proposes an entry until it is recorded.</param>
/// <param name="window">How many reports may be in flight.</param>
internal sealed class AppliedReports(string site, Func<AppliedManyEntry, Task> propose, Func<int> window)
{
    private readonly Lock _gate = new();
    private readonly Queue<Task> _inFlight = new();
    private List<(OperationId, ServiceResult)> _batch = [];
    private Task? _nextReport;

    /// <summary>Completes when the operation's result is recorded.</summary>
    public Task AddAsync(OperationId id, ServiceResult result)
    {
        lock (_gate)
        {
            _batch.Add((id, result));
            if (_nextReport is not null) return _nextReport;
            while (_inFlight.TryPeek(out var oldest) && oldest.IsCompleted) _inFlight.Dequeue();
            _inFlight.Enqueue(_nextReport = ReportAsync(_inFlight.Count < window() ? Task.CompletedTask : _inFlight.Dequeue()));
            return _nextReport;
        }
    }

    private async Task ReportAsync(Task before)
    {
        // The caller holds the lock, and must store this task before the batch is taken.
        await Scheduling.Yield();
        await before.IgnoringErrors();
        List<(OperationId, ServiceResult)> batch;
        lock (_gate) (batch, _batch, _nextReport) = (_batch, [], null);
        await Task.WhenAll(batch.Chunk(Bounds.AppliedManyMax).Select(chunk => propose(new AppliedManyEntry(site, [.. chunk]))));
    }
}
