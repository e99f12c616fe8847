using System.Buffers;

namespace Cheops.Store.Contents;

/// <summary>Lets the sender of a new body go when the disk stalls. Its file is removed once the write that hangs has ended.</summary>
internal sealed class AbandonableWriter(ContentWriter inner, IDiskHealth disk) : ContentWriter
{
    private Task _last = Task.CompletedTask;

    public override long Length => inner.Length;

    public override async ValueTask AppendAsync(ReadOnlyMemory<byte> data, CancellationToken cancellation = default)
    {
        // The caller uses its buffer again while an abandoned write still reads.
        var copy = ArrayPool<byte>.Shared.Rent(data.Length);
        data.CopyTo(copy);
        await RunAsync(() => inner.AppendAsync(copy.AsMemory(0, data.Length), cancellation).AsTask());
        ArrayPool<byte>.Shared.Return(copy);
    }

    public override async ValueTask<ContentHash> CompleteAsync(CancellationToken cancellation = default)
    {
        ContentHash hash = default;
        await RunAsync(async () => hash = await inner.CompleteAsync(cancellation));
        return hash;
    }

    public override async ValueTask DisposeAsync()
    {
        var closed = Task.Run(async () =>
        {
            await _last.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await inner.DisposeAsync();
        });
        if (_last.IsCompleted) await closed.WaitAsync(disk.Stalled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync(Func<Task> write)
    {
        var stalled = disk.Stalled;
        try
        {
            stalled.ThrowIfCancellationRequested();
            await (_last = Task.Run(write, CancellationToken.None)).WaitAsync(stalled);
        }
        catch (OperationCanceledException) when (stalled.IsCancellationRequested)
        {
            throw new ContentException(ContentError.Stalled, "the disk that keeps large bodies is stalled");
        }
    }
}
