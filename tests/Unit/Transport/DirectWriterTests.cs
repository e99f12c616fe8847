using System.Buffers;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Transport;

public sealed class DirectWriterTests
{
    [Theory]
    [InlineData(100, 1, 1)]
    [InlineData(100, Bounds.JoinedSendSizeMax - 100, 1)]
    [InlineData(100, 4 * Bounds.JoinedSendSizeMax, 2)]
    [InlineData(0, 4 * Bounds.JoinedSendSizeMax, 1)]
    public async Task A_head_and_a_small_body_are_one_send(int headSize, int bodySize, int sends)
    {
        var bytes = new byte[headSize + bodySize];
        new Random(1).NextBytes(bytes);
        using var transport = new Recorder();
        var writer = new DirectWriter(transport);

        writer.Write(bytes.AsSpan(0, headSize));
        await writer.WriteAsync(bytes.AsMemory(headSize));

        Assert.Equal(sends, transport.Sent.Count);
        Assert.Equal(bytes, transport.Sent.SelectMany(static sent => sent));
    }

    private sealed class Recorder : ByteTransport
    {
        public List<byte[]> Sent { get; } = [];

        public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => new(0);

        public override ValueTask SendAsync(ReadOnlyMemory<byte> data)
        {
            Sent.Add(data.ToArray());
            return default;
        }

        public override ValueTask EndSendAsync() => default;

        public override void Abort()
        {
        }

        protected override void Dispose(bool disposing)
        {
        }
    }
}
