using Cheops.Agent.Interception;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Replication.Model;

/// <summary>Holds the large responses to one client's write on disk, until the client has its response.</summary>
/// <remarks>The execution of an operation may outlast the client's wait. So a spool is its writer's until it is whole.</remarks>
internal sealed class ResponseSpools(IBodyStore store) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private BodySpool? _held;
    private bool _isClosed;

    /// <summary>Begins a spool, which the caller disposes of or hands to <see cref="HoldAsync"/>.</summary>
    public BodySpool Create() => store.Create();

    /// <summary>Takes a whole response over. It replaces that of an earlier attempt, which no client gets.</summary>
    public ValueTask HoldAsync(BodySpool spool)
    {
        BodySpool? needless;
        lock (_gate) (needless, _held) = _isClosed ? (spool, null) : (_held, spool);
        return needless?.DisposeAsync() ?? default;
    }

    /// <summary>Reads a spool from its start; null when it is not held any more.</summary>
    public BodySource? Open(BodySpool spool)
    {
        lock (_gate) return spool == _held ? new Reader(spool) : null;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        BodySpool? held;
        lock (_gate) (held, _held, _isClosed) = (_held, null, true);
        return held?.DisposeAsync() ?? default;
    }

    private sealed class Reader(BodySpool spool) : BodySource
    {
        private readonly byte[] _buffer = new byte[Bounds.LargeBufferSize];
        private long _offset;

        public override BodyFraming Framing => BodyFraming.Length;

        public override bool IsComplete => _offset == spool.Length;

        public override bool IsTouched => false;

        public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
        {
            var read = await spool.ReadAsync(_offset, _buffer, CancellationToken.None);
            _offset += read;
            return _buffer.AsMemory(0, read);
        }
    }
}
