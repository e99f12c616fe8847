using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>A site's uplink in simulated time: one queue and one rate for both lanes of all its links.</summary>
internal sealed class ShapedLine(TimeProvider time, long bytesPerSecond)
{
    // Of NATS, TLS and TCP.
    private const int HeadersSize = 140;

    private readonly Queue<(DateTimeOffset Due, Func<Task> Send)> _queue = new();
    private DateTimeOffset _freeAt;

    public long BytesPerSecond { get; set; } = bytesPerSecond;

    /// <summary>Whether frames say that their sender is a released agent.</summary>
    public bool IsReleased { get; init; }

    public TimeSpan LongestQueue { get; set; }

    /// <summary>The frames of each message, without heartbeats.</summary>
    public List<List<Frame>> Messages { get; } = [];

    public ILinkTransport Carry(ILinkTransport link) => new End(this, link);

    /// <summary>Other traffic takes the line for a while.</summary>
    public void Occupy(TimeSpan span) => _freeAt = (_freeAt > time.GetUtcNow() ? _freeAt : time.GetUtcNow()) + span;

    private void Send(ILinkTransport link, LinkLane lane, byte[] message, ulong token)
    {
        if (IsReleased && message[0] == Frame.Magic) message[2] = 0;
        Note(message);
        Occupy(TimeSpan.FromSeconds((message.Length + HeadersSize) / (double)BytesPerSecond));
        if (_freeAt - time.GetUtcNow() > LongestQueue) LongestQueue = _freeAt - time.GetUtcNow();
        _queue.Enqueue((_freeAt, () => link.SendAsync(lane, message, token, default).AsTask()));
        if (_queue.Count == 1) _ = RunAsync();
    }

    private void Note(ReadOnlyMemory<byte> message)
    {
        List<Frame> frames = [];
        Add(message);
        for (var rest = message[1..]; message.Span[0] == Bundle.Magic && Bundle.TryTake(ref rest, out var one);) Add(one);
        if (frames.Count > 0) Messages.Add(frames);

        void Add(ReadOnlyMemory<byte> bytes)
        {
            if (Frame.Read(bytes.Span, out var frame, out _) == FrameStatus.Understood && frame.Kind != FrameKind.Heartbeat)
                frames.Add(frame);
        }
    }

    private async Task RunAsync()
    {
        for (; _queue.TryPeek(out var next); _queue.Dequeue())
        {
            if (next.Due > time.GetUtcNow()) await Task.Delay(next.Due - time.GetUtcNow(), time);
            await next.Send();
        }
    }

    private sealed class End(ShapedLine line, ILinkTransport link) : ILinkTransport
    {
        public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable) =>
            link.Start(receive, undeliverable);

        public ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation)
        {
            line.Send(link, lane, message.ToArray(), token);
            return default;
        }
    }
}
