using System.Text;
using Cheops.Agent.Transport;
using Cheops.Agent.Transport.Http2;
using Cheops.Proto.Http;

namespace Cheops.Tests.Integration.Transport;

/// <summary>A stream carries one exchange of HTTP/1.1, so the contract's bytes are the two bodies of one.</summary>
public sealed class Http2ChannelTests : ChannelContract, IAsyncLifetime
{
    private readonly Deadlines _deadlines = new(TimeProvider.System);
    private readonly System.Threading.Channels.Channel<Http2Transport> _served =
        System.Threading.Channels.Channel.CreateUnbounded<Http2Transport>();
    private Http2Connection _client = null!;
    private Task _running = Task.CompletedTask;

    protected override int HeldSizeMax => 256 * 1024;

    public async Task InitializeAsync()
    {
        var (left, right) = await SocketPair.ConnectAsync();
        var (near, far) = (new BufferedChannel(left), new BufferedChannel(right));
        _client = new Http2Connection(near, _deadlines, serve: null);
        _running = Task.WhenAll(RunAsync(_client, near), RunAsync(new(far, _deadlines, stream => _served.Writer.TryWrite(stream)), far));

        static async Task RunAsync(Http2Connection connection, Channel channel)
        {
            await connection.RunAsync();
            await channel.DisposeAsync();
        }
    }

    // The connection has outlived all its streams, and ends in order once they are gone.
    public async Task DisposeAsync()
    {
        Assert.Null(_client.Session.Failure);
        _client.GoAway();
        await _running.WaitAsync(Wait.Max);
        _deadlines.Dispose();
    }

    protected override async Task<(Channel Left, Channel Right)> ConnectAsync()
    {
        const string Chunked = "Transfer-Encoding: chunked\r\n\r\n";
        var left = ((BufferedChannel)_client.TryOpen(isSecure: false)!).Transport;
        await left.SendAsync(Encoding.ASCII.GetBytes($"POST / HTTP/1.1\r\nHost: a\r\n{Chunked}"));
        var right = await _served.Reader.ReadAsync();
        await right.SendAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 201 Created\r\n{Chunked}"));
        return (await Body.OfAsync(left), await Body.OfAsync(right));
    }

    private sealed class Body(ByteTransport stream) : ByteTransport
    {
        private readonly byte[] _buffer = new byte[16 * 1024];
        private ChunkedDecoder _chunks = new(takesPadding: false);
        private Memory<byte> _raw;
        private Memory<byte> _data;
        private bool _isEnded;

        public static async Task<Channel> OfAsync(ByteTransport stream)
        {
            Assert.InRange(await stream.ReceiveAsync(new byte[200]), 1, 199);
            return new BufferedChannel(new Body(stream));
        }

        public override async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
        {
            while (_data.IsEmpty && !_isEnded)
            {
                if (_raw.IsEmpty) _raw = _buffer.AsMemory(0, await stream.ReceiveAsync(_buffer));
                _isEnded = _chunks.Step(_raw.Span, out var taken, out var start, out var length, out _) == ChunkedStep.Done;
                _data = _raw.Slice(start, length);
                _raw = _raw[taken..];
            }

            var count = Math.Min(buffer.Length, _data.Length);
            _data[..count].CopyTo(buffer);
            _data = _data[count..];
            return count;
        }

        public override ValueTask SendAsync(ReadOnlyMemory<byte> data) =>
            stream.SendAsync((byte[])[.. Encoding.ASCII.GetBytes($"{data.Length:x}\r\n"), .. data.Span, .. "\r\n"u8]);

        public override ValueTask EndSendAsync() => stream.SendAsync("0\r\n\r\n"u8.ToArray());

        public override void Abort() => stream.Abort();

        protected override void Dispose(bool disposing) => stream.Dispose();
    }
}
