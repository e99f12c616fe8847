using System.Buffers;
using Cheops.Agent.Hosting.Lifecycle;

namespace Cheops.Tests.Unit.Hosting;

public sealed class RestingMemoryTests
{
    [Theory]
    [InlineData(4 * 1024, true)]
    [InlineData(16 * 1024, false)]
    [InlineData(1024 * 1024, false)]
    public void A_pool_at_rest_keeps_only_its_small_buffers(int size, bool isKept)
    {
        var pool = ArrayPool<byte>.Create();
        var buffers = Enumerable.Range(0, 20).Select(_ => pool.Rent(size)).ToArray();
        foreach (var buffer in buffers) pool.Return(buffer);

        RestingMemory.EmptyPool(pool);

        Assert.Equal(isKept, buffers.Contains(pool.Rent(size), ReferenceEqualityComparer.Instance));
    }
}
