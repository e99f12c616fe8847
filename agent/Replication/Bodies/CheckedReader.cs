using System.Security.Cryptography;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Bodies;

/// <summary>Reads a blob, and withholds its last bytes unless it has its hash. Only a read from the start to the end is checked.</summary>
internal sealed class CheckedReader(ContentReader reader, ContentHash hash, Action onDamage) : ContentReader
{
    private readonly IncrementalHash _found = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _hashed;

    /// <inheritdoc/>
    public override long Size => reader.Size;

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(long offset, Memory<byte> destination, CancellationToken cancellation = default)
    {
        var count = await reader.ReadAsync(offset, destination, cancellation);
        if (offset != _hashed || count == 0) return count;

        _found.AppendData(destination.Span[..count]);
        if (_hashed + count == Size && ContentHash.Read(_found.GetCurrentHash()) != hash)
        {
            onDamage();
            throw new ContentException(ContentError.WrongHash, $"the stored body {hash} is damaged");
        }

        _hashed += count;
        return count;
    }

    /// <inheritdoc/>
    public override ValueTask DisposeAsync()
    {
        _found.Dispose();
        return reader.DisposeAsync();
    }
}
