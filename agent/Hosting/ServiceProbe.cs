using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Finds out whether one service responds. A service that sends response heads is not bothered; else a connection is made and closed.
/// Once a request has waited for a second in which no head came, <c>HEAD /</c> tells a service that stands still from one that is slow on
/// some path, or holds a long poll. A service of gRPC may not speak HTTP/1.1, so its SETTINGS on a new connection are its response.
/// </summary>
internal sealed class ServiceProbe(LocalService service, TimeProvider time)
{
    /// <summary>The time between two looks while requests come, or the service does not respond.</summary>
    private static readonly TimeSpan Busy = TimeSpan.FromSeconds(1);

    /// <summary>The time between two looks, and between two connections, while no request comes.</summary>
    private static readonly TimeSpan Resting = TimeSpan.FromSeconds(3);

    /// <summary>The longest time between two probes while a request waits.</summary>
    private static readonly TimeSpan ProbePauseMax = TimeSpan.FromSeconds(30);

    private readonly AwaitedHeads _heads = service.Pool.Heads;

    // The oldest first. There is at most one for each second that a request may wait.
    private readonly List<(AwaitedHeads.Batch Batch, long EndedAt)> _waiting = [];
    private long _heard, _missed, _respondedAt;
    private long? _reachedAt;
    private bool _isBusy, _hangs;

    /// <summary>Why the service does not respond; empty when it does.</summary>
    public string Trouble { get; private set; } = "";

    /// <summary>Waits until the next look is due. A request ends a rest.</summary>
    public async Task PauseAsync(CancellationToken ending)
    {
        var rests = !_isBusy && Trouble.Length == 0;
        var due = new TaskCompletionSource();
        using var timer = time.CreateTimer(_ => due.TrySetResult(), null, rests ? Resting : Busy, Timeout.InfiniteTimeSpan);
        _heads.OnNext(rests ? () => timer.Change(TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan) : null);
        await due.Task.WaitAsync(ending);
    }

    /// <summary>Renews <see cref="Trouble"/>.</summary>
    public async Task LookAsync(CancellationToken ending)
    {
        var (heard, missed, batch) = (_heads.Heard, _heads.Missed, _heads.EndBatch());
        var (hasResponded, hasMissed) = (heard != _heard, missed != _missed);
        _waiting.RemoveAll(static one => !one.Batch.HasWaiting);
        var asks = _hangs || hasMissed || IsProbeDue();
        _waiting.Add((batch, time.GetTimestamp()));
        (_heard, _missed, _isBusy) = (heard, missed, hasResponded || hasMissed || batch.HasWaiting);
        if (hasResponded) NoteResponse();
        else if (asks || Trouble.Length > 0 || _reachedAt is not { } at || HasPassed(Resting, at)) await ProbeAsync(asks, ending);
    }

    // Long waits are what some services are for. So the pause is as long as the newest request had waited at the last response.
    private bool IsProbeDue()
    {
        if (_waiting is not [.., var (_, endedAt)]) return false;
        var waited = time.GetElapsedTime(endedAt, _respondedAt);
        return HasPassed(waited < ProbePauseMax ? waited : ProbePauseMax, _respondedAt);
    }

    // The clock's timers may be half a beat early.
    private bool HasPassed(TimeSpan span, long since) => time.GetElapsedTime(since) >= span - (Busy / 2);

    private void NoteResponse() => (_reachedAt, Trouble, _hangs) = (_respondedAt = time.GetTimestamp(), "", false);

    private async Task ProbeAsync(bool asks, CancellationToken ending)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(Timeouts.ServiceLookMs), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, ending);
        try
        {
            await ReachAsync(asks, either.Token);
            (_reachedAt, Trouble) = (time.GetTimestamp(), "");
        }
        catch (IOException e)
        {
            (Trouble, _hangs) = (e.Message, false);
        }
        catch (OperationCanceledException) when (!ending.IsCancellationRequested)
        {
            (Trouble, _hangs) = ($"{SiteStatus.NoResponse} {Timeouts.ServiceLookMs / 1000} s", true);
        }

        // A busy service has the probe in its queue, and responds to others meanwhile.
        if (_heads.Heard != _heard) NoteResponse();
    }

    private async Task ReachAsync(bool asks, CancellationToken cancellation)
    {
        var grpc = service.Pool.Grpc;
        if (grpc.IsSpoken && await grpc.ProbeAsync(cancellation) is null)
        {
            NoteResponse();
            return;
        }

        try
        {
            await using var connection = await service.Pool.OpenUncountedAsync(cancellation);
            if (asks) await AskAsync(connection, cancellation);
        }
        catch (IOException) when (grpc is { IsSecure: true, IsSpoken: false })
        {
            // A server of gRPC alone may end a handshake that offers only HTTP/1.1.
            if (await grpc.ProbeAsync(cancellation) is not { } failure) return;
            if (TlsOptions.IsOwnRefusal(failure)) throw failure;
            throw;
        }
    }

    private async Task AskAsync(UpstreamConnection connection, CancellationToken cancellation)
    {
        using var abort = cancellation.Register(connection.Abort);
        try
        {
            var request = LocalServiceClient.RequestOf(new ServiceRequest(service.Name, "HEAD", "/"), service.Name, proxy: null);
            await connection.AskAsync(request, new CallLimits(SizeMax: 0, Proto.Bounds.ResponseTimeMaxMs));
        }
        catch (IOException)
        {
            // A service that closes the connection, or sends something invalid, does not stand still.
            cancellation.ThrowIfCancellationRequested();
        }

        NoteResponse();
    }
}
