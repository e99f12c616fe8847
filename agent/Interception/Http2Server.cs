using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Http2;
using Cheops.Proto.Http2;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Interception;

/// <summary>Counts the streams of one listener with its connections, since each costs as much.</summary>
public interface IStreamSlots
{
    /// <summary>Takes a slot; false when the listener is full.</summary>
    bool TryTake();

    /// <summary>Gives a slot back.</summary>
    void GiveBack();
}

/// <summary>The agent's side of one client's connection of HTTP/2: each stream is served by a <see cref="ServerConnection"/>.</summary>
internal sealed class Http2Server
{
    /// <summary>Most requests that are worked on. A reset frees its stream at once, and the work for it may take a while to end.</summary>
    private const int RequestsMax = 2 * Http2Session.StreamCountMax;

    private readonly Http2Connection _connection;
    private readonly ExchangeOrigin _plain;
    private readonly ExchangeOrigin _grpc;
    private readonly ServerContext _context;
    private readonly IStreamSlots _slots;
    private readonly Action<Problem> _tell;
    private readonly HashSet<ServerConnection> _requests = [];
    private TaskCompletionSource? _finished;
    private bool _hasToldOfMalformed;
    private bool _hasToldOfLimit;

    /// <param name="tell">Writes a line about the connection to the log.</param>
    public Http2Server(Channel channel, ExchangeOrigin origin, ServerContext context, IStreamSlots slots, Action<Problem> tell)
    {
        (_context, _slots, _tell) = (context, slots, tell);
        _plain = origin with { IsHttp2 = true };
        _grpc = _plain with { IsGrpc = true };
        _connection = new Http2Connection(channel, context.Deadlines, Serve, OnRefused);
    }

    /// <summary>Serves until the connection and all its requests have ended.</summary>
    public async Task RunAsync()
    {
        await _connection.RunAsync();
        lock (_requests) _finished = _requests.Count == 0 ? null : new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (_finished is not null) await _finished.Task;
    }

    /// <summary>Lets the requests finish that are under way, and takes no other.</summary>
    public void Drain() => _connection.GoAway();

    /// <summary>Ends all requests, and the connection.</summary>
    public void Abort()
    {
        ServerConnection[] requests;
        lock (_requests) requests = [.. _requests];
        foreach (var request in requests) request.Abort();
        _connection.End("the agent is stopping");
    }

    private void Serve(Http2Transport stream)
    {
        ServerConnection? request = null;
        lock (_requests)
        {
            if (_requests.Count < RequestsMax && _slots.TryTake())
                _requests.Add(request = new(new BufferedChannel(stream), stream.IsGrpc ? _grpc : _plain, _context));
        }

        if (!_hasToldOfLimit && _connection.Session.StreamCount >= Http2Session.StreamCountMax) TellOfLimit();
        if (request is null) stream.Refuse();
        else _ = ServeAsync(request);
    }

    private async Task ServeAsync(ServerConnection request)
    {
        await request.RunAsync();
        _slots.GiveBack();
        lock (_requests)
        {
            if (_requests.Remove(request) && _requests.Count == 0) _finished?.TrySetResult();
        }
    }

    // Clients hold further requests back without a word.
    private void TellOfLimit()
    {
        lock (_connection.Gate)
        {
            _hasToldOfLimit = true;
            _tell(Problems.TooManyStreams());
        }
    }

    // Whoever floods the connection must not flood the log as well.
    private void OnRefused(Http2Error error, string reason)
    {
        _context.Counters.Http2Refused(isFlood: error == Http2Error.EnhanceYourCalm);
        if (_hasToldOfMalformed && _connection.Session.Failure is null) return;
        _hasToldOfMalformed = true;
        _tell(Problems.Http2Refused(reason));
    }
}
