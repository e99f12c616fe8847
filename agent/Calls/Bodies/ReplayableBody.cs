using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>
/// A request body that may be sent to several destinations in turn. It is spooled while it is read from the client, so the next destination
/// gets it from the start.
/// </summary>
/// <remarks>
/// A destination that responds early leaves the rest unread. The next one continues to read from the client at that point.
/// </remarks>
internal sealed class ReplayableBody : IAsyncDisposable
{
    private readonly BodySource _client;
    private readonly BodySpool _spool;
    private readonly long _sizeMax;
    private readonly Lock _gate = new();
    private Task<ReadOnlyMemory<byte>>? _fetch;
    private Reader? _current;
    private bool _isLast;
    private bool _isDisposed;
    private int _spoolUsers = 1;

    // Where in the body the piece of the last fetch begins.
    private long _fetchedAt;

    /// <summary>Spools the client's body in a store, up to <paramref name="sizeMax"/> bytes.</summary>
    public ReplayableBody(BodySource client, IBodyStore store, long sizeMax = long.MaxValue)
    {
        (_client, _sizeMax) = (client, sizeMax);
        _spool = store.Create();
    }

    /// <summary>Why the body is no longer spooled, so that it can go to no further destination; null while it is.</summary>
    public BodyStoreException? NotKept { get; private set; }

    /// <summary>The body from its start, for the next destination. The previous reader gets no more.</summary>
    public BodySource NewReader()
    {
        lock (_gate)
        {
            _current?.Abandon();
            return _current = new Reader(this);
        }
    }

    /// <summary>No further destination follows, so the rest is not spooled. A dialogue may go on long after its response began.</summary>
    public void StopKeeping()
    {
        lock (_gate) _isLast = true;
    }

    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_isDisposed) return default;
            _current?.Abandon();
            (_current, _isDisposed) = (null, true);
        }

        return LeaveSpoolAsync();
    }

    // The piece that begins at an offset; null when that is to be replayed. Only one read from the client is under way at a time,
    // whichever reader began it, and its piece stays valid until the next.
    private Task<ReadOnlyMemory<byte>>? FetchAsync(Reader reader, long offset, out long fetchedAt)
    {
        lock (_gate)
        {
            if (reader != _current) throw new BodyAbandonedException();
            if (offset > _fetchedAt && _fetch is { IsCompletedSuccessfully: true } && offset == _fetchedAt + _fetch.Result.Length)
                (_fetchedAt, _fetch) = (offset, null);
            fetchedAt = _fetchedAt;
            if (offset < _spool.Length) return null;

            // An earlier reader has gone on after the spool had stopped.
            if (offset < _fetchedAt) throw NotKept ?? new IOException("the body was not kept");
            return _fetch ??= FetchCoreAsync(isKept: !_isLast);
        }
    }

    private async Task<ReadOnlyMemory<byte>> FetchCoreAsync(bool isKept)
    {
        var piece = await _client.ReadAsync();
        if (piece.IsEmpty || NotKept is not null || !isKept || !TryUseSpool()) return piece;
        try
        {
            if (_spool.Length + piece.Length > _sizeMax)
                throw new BodyStoreException(BodyStoreError.TooLarge, $"the body has more than {_sizeMax} bytes");
            await _spool.AppendAsync(piece, CancellationToken.None);
        }
        catch (BodyStoreException e)
        {
            NotKept = e;
        }
        finally
        {
            await LeaveSpoolAsync();
        }

        return piece;
    }

    // A response may end while its request is still being read. The spool is freed by whoever uses it last.
    private bool TryUseSpool()
    {
        lock (_gate) return !_isDisposed && Interlocked.Increment(ref _spoolUsers) > 0;
    }

    private ValueTask LeaveSpoolAsync() => Interlocked.Decrement(ref _spoolUsers) == 0 ? _spool.DisposeAsync() : default;

    private sealed class Reader(ReplayableBody body) : BodySource
    {
        private byte[] _buffer = [];
        private long _offset;
        private bool _complete;
        private bool _abandoned;

        public override BodyFraming Framing => body._client.Framing;

        public override bool IsComplete => _complete;

        public override bool IsTouched => body.NotKept is not null;

        public override ReadOnlySpan<byte> Trailers => body._client.Trailers;

        public void Abandon() => _abandoned = true;

        public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
        {
            while (body.FetchAsync(this, _offset, out var fetchedAt) is { } fetch)
            {
                var piece = await fetch;
                if (_abandoned) throw new BodyAbandonedException();

                // The piece of an earlier reader's fetch may have been spooled and replayed before that fetch has ended.
                if (fetchedAt < _offset) continue;
                if (piece.IsEmpty) Finish();
                _offset += piece.Length;
                return piece;
            }

            return await ReplayAsync();
        }

        private async ValueTask<ReadOnlyMemory<byte>> ReplayAsync()
        {
            if (_buffer.Length == 0) _buffer = ArrayPool<byte>.Shared.Rent(Bounds.LargeBufferSize);
            if (!body.TryUseSpool()) throw new BodyAbandonedException();
            try
            {
                var read = await body._spool.ReadAsync(_offset, _buffer, CancellationToken.None);
                if (_abandoned) throw new BodyAbandonedException();
                _offset += read;
                return _buffer.AsMemory(0, read);
            }
            finally
            {
                await body.LeaveSpoolAsync();
            }
        }

        private void Finish()
        {
            _complete = true;
            if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = [];
        }
    }
}
