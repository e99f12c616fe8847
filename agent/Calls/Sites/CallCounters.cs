using System.Collections.Concurrent;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Sites;

/// <summary>What calls came to, for metrics and for <c>fastest</c>.</summary>
internal sealed class CallCounters(TimeProvider time)
{
    private readonly ConcurrentDictionary<(string Service, string Peer), SendingCounters> _sendings = new();

    /// <summary>How quickly the sites have responded of late.</summary>
    public FastestOrders Fastest { get; } = new(time);

    /// <summary>Where reads keep getting 5xx.</summary>
    public ServerErrors Errors { get; } = new(time);

    /// <summary>What was sent to a service: its instance here when <paramref name="peer"/> is empty, else that of another site.</summary>
    public SendingCounters Sent(string service, string peer) =>
        _sendings.TryGetValue((service, peer), out var known)
            ? known
            : _sendings.GetOrAdd((service, peer), static (_, clock) => new SendingCounters(clock), time);

    /// <summary>All that were ever sent to, in the order of their names. Bounded by the services and sites there are.</summary>
    public IEnumerable<(string Service, string Peer, SendingCounters Counters)> All =>
        _sendings.OrderBy(pair => pair.Key.Service, StringComparer.Ordinal).ThenBy(pair => pair.Key.Peer, StringComparer.Ordinal)
            .Select(pair => (pair.Key.Service, pair.Key.Peer, pair.Value));
}

/// <summary>Requests sent to one place, and how long their answers' heads took.</summary>
internal sealed class SendingCounters(TimeProvider time)
{
    private readonly long[] _outcomes = new long[Enum.GetValues<AttemptKind>().Length];

    /// <summary>How long the answers' heads took.</summary>
    public RequestDurations Durations { get; } = new();

    public long Outcomes(AttemptKind kind) => Interlocked.Read(ref _outcomes[(int)kind]);

    public long Begin() => time.GetTimestamp();

    /// <summary>Counts one request.</summary>
    /// <param name="begun">When it was begun.</param>
    /// <param name="exchange">The request; other sites are told the scheme that it came by.</param>
    /// <param name="kind">What came of it.</param>
    /// <param name="status">The status of the answer; 0 for none.</param>
    /// <param name="code">The code of a gRPC call that has failed before any message; null for none.</param>
    public void End(long begun, Exchange exchange, AttemptKind kind, int status = 0, GrpcCode? code = null)
    {
        Durations.Add(exchange.Request.Method, exchange.Origin.Scheme == "https", status, time.GetElapsedTime(begun), code);
        Interlocked.Increment(ref _outcomes[(int)kind]);
    }
}
