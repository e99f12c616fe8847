using Cheops.Store.Contents;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>Large bodies that are complete only when the site's disk has synced them.</summary>
internal sealed class SyncedContents(MemoryContentStore inner, DiskCondition disk) : IContentStore
{
    public ContentWriter Create() => new Writer(inner.Create(), disk);

    public ContentWriter Resume(ContentHash hash, long size) => new Writer(inner.Resume(hash, size), disk);

    public ContentReader? Open(ContentHash hash) => inner.Open(hash);

    public void Remove(ContentHash hash) => inner.Remove(hash);

    public IReadOnlyCollection<ContentInfo> List() => inner.List();

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private sealed class Writer(ContentWriter inner, DiskCondition disk) : ContentWriter
    {
        public override long Length => inner.Length;

        public override ValueTask AppendAsync(ReadOnlyMemory<byte> data, CancellationToken cancellation = default) =>
            disk.Ailment == Ailment.Full
                ? throw new ContentException(ContentError.Full, "the simulated disk is full")
                : inner.AppendAsync(data, cancellation);

        public override async ValueTask<ContentHash> CompleteAsync(CancellationToken cancellation = default) => await disk.SyncAsync()
            ? await inner.CompleteAsync(cancellation)
            : throw new ContentException(ContentError.Failed, "the simulated disk fails");

        public override ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
