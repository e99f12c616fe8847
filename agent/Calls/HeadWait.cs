using Cheops.Agent.Transport;

namespace Cheops.Agent.Calls;

/// <summary>Breaks a call off when its <see cref="Impatience"/> says so. It ends with the response head, so it never cuts a body.</summary>
internal sealed class HeadWait : ITimed, IDisposable
{
    /// <summary>How often a call that waits looks at what is known of its site.</summary>
    private const int LookMs = 250;

    private readonly Impatience _impatience;
    private readonly string _site;
    private readonly bool _isTimed;
    private readonly TimeProvider _time;
    private readonly Deadline _look;
    private UpstreamConnection? _connection;
    private string? _reason;
    private long _sentAt;

    private HeadWait(in PlannedRequest request, string site, UpstreamConnection connection)
    {
        (_impatience, _site, _connection, _isTimed) = (request.Impatience!, site, connection, request.Question is null);
        _time = request.Exchange.Deadlines.Time;
        _sentAt = _time.GetTimestamp();
        _look = request.Exchange.Deadlines.Register(this);
        _look.Arm(LookMs);
    }

    /// <summary>Begins a wait just before a request is sent; null for a request that is never left.</summary>
    public static HeadWait? Begin(in PlannedRequest request, string site, UpstreamConnection connection) =>
        request.Impatience is { IsRead: true } or { TimeMax: not null } ? new(request, site, connection) : null;

    /// <summary>Ends the wait.</summary>
    /// <returns>Why the connection was broken off, also if the head came just then; null when it was not, and will not be.</returns>
    public string? End()
    {
        _look.Dispose();
        return Interlocked.Exchange(ref _connection, null) is null ? _reason : null;
    }

    /// <inheritdoc/>
    public void Dispose() => End();

    void ITimed.OnDeadline()
    {
        if (Volatile.Read(ref _connection) is not { } connection) return;

        // An upload's time is its client's.
        if (!connection.IsSent || !_isTimed) _sentAt = _time.GetTimestamp();
        _reason = _impatience.WhyLeft(_site, _time.GetElapsedTime(_sentAt), connection.Line);
        if (_reason is null) _look.Arm(LookMs);
        else Interlocked.Exchange(ref _connection, null)?.Abort();
    }
}
