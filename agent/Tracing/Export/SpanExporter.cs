using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;
using Microsoft.Extensions.Logging;

namespace Cheops.Agent.Tracing.Export;

/// <summary>Takes batches from the queue and exports them, one at a time and on the thread pool. No request ever waits for it.</summary>
internal sealed partial class SpanExporter : IAsyncDisposable
{
    /// <summary>The first pause after an export has failed.</summary>
    private const int TracePauseMinMs = 1_000;

    /// <summary>The longest such pause.</summary>
    private const int TracePauseMaxMs = 30_000;

    /// <summary>The longest pause that a collector can ask for.</summary>
    private const int TraceRetryAfterMaxMs = 300_000;

    /// <summary>How long an agent that ends tries to export its last spans.</summary>
    private const int TraceFlushMaxMs = 4_000;

    private static readonly Backoff Pauses = new(TracePauseMinMs, TracePauseMaxMs);

    private readonly TraceSettings _settings;
    private readonly SpanQueue _queue;
    private readonly Collector _collector;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _flushing = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly Task _running;
    private long _exported;
    private long _failed;
    private long _rejected;
    private int _pauseMs;
    private TimeSpan _pause;
    private bool _isFailing;

    public SpanExporter(TraceSettings settings, SpanQueue queue, Collector collector, TimeProvider time, ILogger log)
    {
        (_settings, _queue, _collector, _time, _log) = (settings, queue, collector, time, log);
        _running = RunAsync();
    }

    /// <summary>Spans that the collector has accepted.</summary>
    public long Exported => Interlocked.Read(ref _exported);

    /// <summary>Spans of batches that were given up.</summary>
    public long Failed => Interlocked.Read(ref _failed);

    /// <summary>Spans that the collector has rejected in a batch that it took.</summary>
    public long Rejected => Interlocked.Read(ref _rejected);

    /// <summary>Exports what is queued without retries, for <see cref="TraceFlushMaxMs"/> at most.</summary>
    public async ValueTask DisposeAsync()
    {
        await _flushing.CancelAsync();
        await _running.OrCancelled(TimeSpan.FromMilliseconds(TraceFlushMaxMs), _time, CancellationToken.None).IgnoringErrors();
        await _ended.CancelAsync();
        await _running.IgnoringErrors();
        _flushing.Dispose();
        _ended.Dispose();
    }

    private async Task RunAsync()
    {
        while (true)
        {
            // An idle agent has no timer.
            await _queue.WhenAtLeast(1).OrCancelled(_flushing.Token).IgnoringErrors();
            await _queue.WhenAtLeast(_settings.BatchSize)
                .OrCancelled(TimeSpan.FromMilliseconds(_settings.DelayMs), _time, _flushing.Token).IgnoringErrors();
            await PauseAsync();
            if (_queue.Take(_settings.BatchSize) is not { Count: > 0 } batch) return;
            await ExportAsync(batch);
        }
    }

    private async Task ExportAsync(List<TraceSpan> batch)
    {
        var request = _collector.RequestOf(batch);
        var begun = _time.GetTimestamp();
        while (true)
        {
            var result = await _collector.SendAsync(request, (int)Math.Clamp(LeftMs(), 1, _settings.TimeoutMs), _ended.Token);
            Note(result);
            if (result.IsDelivered)
            {
                var rejected = Math.Min(result.Rejected, batch.Count);
                Interlocked.Add(ref _rejected, rejected);
                Interlocked.Add(ref _exported, batch.Count - rejected);
                return;
            }

            if (!result.MayRetry || _flushing.IsCancellationRequested || _pause.TotalMilliseconds >= LeftMs())
            {
                Interlocked.Add(ref _failed, batch.Count);
                return;
            }

            await PauseAsync();
        }

        long LeftMs() => _settings.BatchTimeoutMs - (long)_time.GetElapsedTime(begun).TotalMilliseconds;
    }

    // It always leaves the thread that it was called on: after a response that is one which serves sockets.
    private async Task PauseAsync()
    {
        await Task.Delay(_pause, _time, _flushing.Token).IgnoringErrors();
        await Scheduling.Yield();
    }

    // The pause goes on growing from batch to batch. Its jitter keeps many sites from returning to a collector at once.
    private void Note(ExportResult result)
    {
        _pauseMs = result.MayRetry ? Pauses.After(_pauseMs) : 0;
        var askedMs = result.MayRetry ? Math.Min(result.RetryAfter.TotalMilliseconds, TraceRetryAfterMaxMs) : 0;
        _pause = TimeSpan.FromMilliseconds(Math.Max(askedMs, Random.Shared.Next(_pauseMs / 2, _pauseMs + 1)));

        var isFailing = result.Failure.Length > 0;
        if (isFailing && !_isFailing) ExportFailed(_log, _settings.Url, result.Failure);
        if (!isFailing && _isFailing) ExportRecovered(_log, _settings.Url, Failed + Rejected + _queue.Dropped);
        _isFailing = isFailing;
    }

    [LoggerMessage(EventId = 1101, EventName = "TraceExportFailed", Level = LogLevel.Warning,
        Message = "traces cannot be exported to {Url}: {Reason}")]
    private static partial void ExportFailed(ILogger log, string url, string reason);

    [LoggerMessage(EventId = 1102, EventName = "TraceExportRecovered", Level = LogLevel.Information,
        Message = "traces are exported to {Url} again. Spans dropped since the agent started: {Dropped}")]
    private static partial void ExportRecovered(ILogger log, string url, long dropped);
}
