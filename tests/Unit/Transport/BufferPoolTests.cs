using Cheops.Proto;

namespace Cheops.Tests.Unit.Transport;

public sealed class BufferPoolTests
{
    [Theory]
    [InlineData(0, 128)]
    [InlineData(128, 128)]
    [InlineData(129, 256)]
    [InlineData(2049, 4096)]
    [InlineData(4096, 4096)]
    [InlineData(4097, 8192)]
    [InlineData(65536, 65536)]
    [InlineData(65537, 131072)]
    public void A_tight_buffer_has_the_next_power_of_two_and_comes_back_as_that(int size, int length)
    {
        var buffer = BufferPool.RentTight(size);
        Assert.Equal(length, buffer.Length);
        BufferPool.Return(buffer);
        Assert.Equal((Bounds.SmallBufferSize, Bounds.LargeBufferSize),
            (BufferPool.Rent(1).Length, BufferPool.Rent(Bounds.SmallBufferSize + 1).Length));
        Assert.Equal(length, BufferPool.RentTight(size).Length);
    }
}
