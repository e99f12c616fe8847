using System.Security.Cryptography;
using Cheops.Agent.Identity;
using Cheops.Store;
using Cheops.Store.Contents;

namespace Cheops.Tests.Unit.Store.Contents;

public sealed class SealedContentStoreTests : ContentStoreContract, IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-contents-").FullName;
    private readonly Keyring _keys = Keyring.InMemory();
    private long _capacity;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    protected override IContentStore Make(long capacity) => new FileContentStore(_directory, Time, _capacity = capacity, _keys);

    // Each crash follows a sweep, so the whole contract holds the names that the store gives.
    protected override IContentStore Crash(IContentStore store)
    {
        Assert.True(_keys.SweepAsync(needed =>
        {
            needed.UnionWith(store.KeyNames);
            return Task.FromResult(true);
        }).IsCompletedSuccessfully);
        return Make(_capacity);
    }

    [Fact]
    public async Task A_body_is_not_in_its_file_and_goes_with_its_key()
    {
        var body = Body(200_000);
        var store = Make(1 << 20);
        var hash = await KeepAsync(store, body);
        var file = Assert.Single(Directory.GetFiles(_directory));
        var stored = await File.ReadAllBytesAsync(file);
        Assert.Equal(-1, stored.AsSpan().IndexOf(body.AsSpan(100_000, 16)));
        Assert.Equal(body, await ReadAsync(store = Crash(store), hash));

        // The file's blocks are still on the disk.
        store.Remove(hash);
        await File.WriteAllBytesAsync(file, stored);
        Assert.Null(Crash(store).Open(hash));
        Assert.Empty(Directory.GetFiles(_directory));
    }

    [Fact]
    public async Task A_body_of_an_earlier_release_is_read()
    {
        var body = Body(70_000);
        var hash = await KeepAsync(new FileContentStore(_directory, Time), body);
        Assert.Equal(body, await ReadAsync(Make(1 << 20), hash));
    }

    [Fact]
    public void Any_piece_of_a_stream_has_the_bytes_of_counter_mode()
    {
        var (key, chance) = (RandomNumberGenerator.GetBytes(32), new Random(1));
        var counters = new byte[200_000];
        for (var block = 0; block < counters.Length / 16; block++)
            (counters[(16 * block) + 14], counters[(16 * block) + 15]) = ((byte)(block >> 8), (byte)block);
        using var aes = Aes.Create();
        aes.Key = key;
        var expected = aes.EncryptEcb(counters, PaddingMode.None);

        using var stream = new KeyStream(key);
        for (var round = 0; round < 200; round++)
        {
            var (offset, piece) = (chance.Next(50_000), new byte[chance.Next(round % 2 == 0 ? 70 : 150_000)]);
            stream.Apply(piece, offset);
            Assert.True(expected.AsSpan(offset, piece.Length).SequenceEqual(piece), $"{piece.Length} bytes at {offset}");
        }
    }
}
