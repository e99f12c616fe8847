using Cheops.Store;
using Cheops.Store.Contents;
using Cheops.Store.Log.Segments;
using static Cheops.Tests.Integration.Store.DiskTools;

namespace Cheops.Tests.Integration.Store;

/// <summary>
/// A disk that takes what is written and then has no room for it, as thin and networked ones do: the sync fails, once, and the kernel goes
/// on to show what was never written. It is a file system in an image that is larger than the disk that the image is on (root needed).
/// </summary>
/// <remarks>Runs alone: a child process of another test inherits the open files until its exec, and the disk would be busy.</remarks>
[Collection(Alone.Name)]
[Trait("Tier", "full")]
[Trait("Needs", "root")]
public sealed class LostWriteTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-test-").FullName;

    private string Small => Path.Combine(_directory, "small");

    private string Image => Path.Combine(Small, "image");

    private string Disk => Path.Combine(_directory, "disk");

    public LostWriteTests()
    {
        Directory.CreateDirectory(Small);
        Directory.CreateDirectory(Disk);
        Run("mount", "-t", "tmpfs", "-o", "size=4m", "cheops-test", Small);
        using (var file = File.OpenHandle(Image, FileMode.CreateNew, FileAccess.Write)) RandomAccess.SetLength(file, 64 << 20);
        Run("mkfs.ext4", "-q", "-O", "^has_journal", "-E", "lazy_itable_init=1,nodiscard", Image);
        Run("mount", "-o", "loop", Image, Disk);
    }

    public void Dispose()
    {
        Run("umount", "-l", Disk);
        Run("umount", "-l", Small);
        Directory.Delete(_directory, recursive: true);
    }

    private void MakeRoom() => Run("mount", "-o", "remount,size=64m", Small);

    private static byte[] Body(int seed)
    {
        var bytes = new byte[6 << 20];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }

    [Fact]
    public async Task A_body_that_did_not_reach_the_disk_is_not_kept_nor_gone_on_with()
    {
        var body = Body(1);
        var hash = ContentHash.Of(body);
        await using var store = new FileContentStore(Disk, TimeProvider.System);
        foreach (var isPromised in new[] { true, false })
        {
            await using var writer = isPromised ? store.Resume(hash, body.Length) : store.Create();
            await writer.AppendAsync(body);
            Assert.Equal(ContentError.Full, (await Assert.ThrowsAsync<ContentException>(async () => await writer.CompleteAsync())).Error);
        }

        Assert.Null(store.Open(hash));
        Assert.Equal(0, store.UsedBytes);
        Assert.Empty(Directory.GetFiles(Disk));

        MakeRoom();
        await using (var again = store.Resume(hash, body.Length))
        {
            Assert.Equal(0, again.Length);
            await again.AppendAsync(body);
            Assert.Equal(hash, await again.CompleteAsync());
        }

        // From the disk, not from memory.
        Run("umount", Disk);
        Run("mount", "-o", "loop", Image, Disk);
        Assert.Equal(body, await File.ReadAllBytesAsync(Path.Combine(Disk, hash.ToString())));
    }

    [Fact]
    public void A_small_file_stays_what_it_was()
    {
        var path = Path.Combine(Disk, "note");
        LinuxFile.Replace(path, "before"u8);
        Assert.Throws<IOException>(() => LinuxFile.Replace(path, Body(2)));
        Assert.Equal("before", File.ReadAllText(path));
        Assert.Equal([path], Directory.GetFiles(Disk));
    }

    [Fact]
    public void The_next_start_reads_of_a_segment_what_is_on_the_disk()
    {
        var body = Body(3);
        using (var files = new DiskSegmentFiles(Disk, body.Length))
        {
            files.Reserve(0);
            files.Write(0, 0, body);
            Assert.Throws<IOException>(files.Sync);
        }

        using var next = new DiskSegmentFiles(Disk, body.Length);
        var found = new byte[body.Length];
        // Where the file system lost its own notes about the file, too, it says so: that is as honest as other bytes.
        var failure = Record.Exception(() => next.Read(0, 0, found));
        Assert.True(failure is null or IOException, failure?.ToString());
        Assert.False(found.AsSpan().SequenceEqual(body));
    }
}
