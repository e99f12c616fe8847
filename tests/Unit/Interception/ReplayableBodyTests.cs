using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;
using Cheops.Tests.Twins;
using CsCheck;

namespace Cheops.Tests.Unit.Interception;

public sealed class ReplayableBodyTests
{
    // Pieces come when the test says so, and each overwrites the one before, as a connection's buffer does.
    private sealed class Dripping : BodySource
    {
        private readonly byte[] _buffer = new byte[3];
        private TaskCompletionSource<ReadOnlyMemory<byte>>? _waiting;
        private int _sent;

        public override BodyFraming Framing => BodyFraming.Chunked;

        public override bool IsComplete => false;

        public override bool IsTouched => true;

        public override ValueTask<ReadOnlyMemory<byte>> ReadAsync()
        {
            Assert.Null(_waiting);
            return new((_waiting = new()).Task);
        }

        public void Send()
        {
            if (Interlocked.Exchange(ref _waiting, null) is not { } waiting) return;
            for (var i = 0; i < _buffer.Length; i++) _buffer[i] = (byte)_sent++;
            waiting.SetResult(_buffer);
        }
    }

    [Fact]
    public Task Each_reader_gets_the_body_from_its_start_without_a_gap_or_else_an_error() => Task.Run(() =>
        Gen.Select(Gen.Int[0, 9].List[1, 120], Gen.Int[0, 60]).Sample(
            sample =>
            {
                var (client, store) = (new Dripping(), new MemoryBodyStore());
                var body = new ReplayableBody(client, store, sizeMax: sample.Item2);
                var (reader, offset, isLast) = (body.NewReader(), 0, false);
                Task<ReadOnlyMemory<byte>>? reading = null;
                foreach (var step in sample.Item1)
                {
                    if (step < 4) client.Send();
                    else if (step < 8) reading ??= reader.ReadAsync().AsTask();
                    else if (step == 8 && !isLast) (reader, offset, reading) = (body.NewReader(), 0, null);
                    else if (isLast = isLast || offset > 20) body.StopKeeping();
                    if (reading is not { IsCompleted: true }) continue;
                    if (reading.IsFaulted)
                    {
                        Assert.IsType<BodyStoreException>(reading.Exception.InnerException);
                        break;
                    }

                    Assert.False(reading.Result.IsEmpty);
                    foreach (var one in reading.Result.Span) Assert.Equal((byte)offset++, one);
                    reading = null;
                }

                Assert.True(body.DisposeAsync().AsTask().IsCompletedSuccessfully);
                client.Send();
                Assert.Equal(0, store.UsedBytes);
            },
            iter: 2_000));
}
