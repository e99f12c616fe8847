using System.Globalization;
using Cheops.Store.Shelves;
using Cheops.Tests.Twins;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Tests.Unit.Store.Shelves;

/// <summary>What every shelf promises.</summary>
public abstract class ShelfContract
{
    protected abstract IShelf Make();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Each_place_keeps_its_bytes_while_others_come_and_go(int seed)
    {
        using var shelf = Make();
        var (chance, kept) = (new Random(seed), new List<(ShelfPlace Place, byte[] Bytes)>());
        for (var step = 0; step < 3_000; step++)
        {
            if (kept.Count > 0 && chance.Next(5) < 2 && chance.Next(kept.Count) is var at)
            {
                Assert.Equal(kept[at].Bytes, shelf.Read(kept[at].Place));
                shelf.Free(kept[at].Place);
                kept.RemoveAt(at);
                continue;
            }

            var bytes = new byte[chance.Next(1 << chance.Next(14))];
            chance.NextBytes(bytes);
            kept.Add((shelf.Put(bytes), bytes));
            Assert.NotEqual(default, kept[^1].Place);
        }

        Assert.All(kept, one => Assert.Equal(one.Bytes, shelf.Read(one.Place)));
    }
}

public sealed class MemoryShelfTests : ShelfContract
{
    protected override IShelf Make() => new MemoryShelf();
}

public sealed class FileShelfTests : ShelfContract, IDisposable
{
    private static readonly byte[] Secret = "the password of a replicant"u8.ToArray();

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void The_file_does_not_grow_while_records_only_change()
    {
        using var shelf = new FileShelf(_directory.FullName);
        var places = Enumerable.Range(0, 100).Select(_ => shelf.Put(new byte[2_100])).ToArray();
        var size = shelf.DiskBytes;
        for (var change = 0; change < 1_000; change++)
        {
            shelf.Free(places[change % 100]);
            places[change % 100] = shelf.Put(new byte[2_100 + (change % 300)]);
        }

        Assert.InRange(size, 210_000, 210_000 * 5 / 4);
        Assert.Equal(size, shelf.DiskBytes);
    }

    [Fact]
    public async Task Records_are_written_while_the_thread_pool_waits_for_the_lock_of_their_caller()
    {
        using var shelf = new FileShelf(_directory.FullName);
        var (gate, places) = (new Lock(), new ShelfPlace[200]);
        Task[] waiting;

        lock (gate)
        {
            waiting = [.. Enumerable.Range(0, 1_000).Select(_ => Task.Factory.StartNew(
                () => gate.EnterScope().Dispose(), CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default))];
            var caller = new Thread(() => Record.Exception(() => places = Array.ConvertAll(places, _ => shelf.Put(new byte[10_000]))));
            caller.Start();
            caller.Join();
        }

        await Task.WhenAll(waiting);
        Assert.All(places, static place => Assert.Equal(10_000, place.Size));
    }

    [Fact]
    public async Task An_empty_shelf_gives_its_room_back()
    {
        using var shelf = new FileShelf(_directory.FullName);
        var places = Enumerable.Range(0, 200).Select(_ => shelf.Put(new byte[10_000])).ToList();

        places.ForEach(shelf.Free);
        var place = shelf.Put(Secret);
        await shelf.Idle;

        using var file = OpenFile();
        Assert.InRange(RandomAccess.GetLength(file), Secret.Length, 256);
        Assert.Equal(Secret, shelf.Read(place));
    }

    [Fact]
    public async Task The_file_has_no_name_and_shows_nothing()
    {
        using var shelf = new FileShelf(_directory.FullName);
        shelf.Put(Secret);
        await shelf.Idle;

        Assert.Empty(_directory.GetFileSystemInfos());
        using var file = OpenFile();
        var stored = new byte[1_000];
        Assert.InRange(RandomAccess.Read(file, stored, 0), Secret.Length, 256);
        Assert.Equal(-1, stored.AsSpan().IndexOf("password"u8));
    }

    [Theory]
    [InlineData(0, "is truncated")]
    [InlineData(256, "is damaged")]
    public async Task Bytes_that_the_disk_has_lost_are_an_error(int zeros, string error)
    {
        using var shelf = new FileShelf(_directory.FullName);
        var place = shelf.Put(Secret);
        await shelf.Idle;
        using var file = OpenFile();
        RandomAccess.SetLength(file, 0);
        RandomAccess.SetLength(file, zeros);

        Assert.Contains(error, Assert.Throws<IOException>(() => shelf.Read(place)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Bytes_that_the_disk_refuses_stay_readable_and_are_written_later()
    {
        var directory = Path.Combine(_directory.FullName, "taken");
        await File.WriteAllTextAsync(directory, "");
        using var shelf = new FileShelf(directory);
        var place = shelf.Put(Secret);
        await shelf.Idle;
        Assert.Equal(Secret, shelf.Read(place));

        File.Delete(directory);
        Assert.Throws<IOException>(() => shelf.Put(Secret));
        await shelf.Idle;
        Assert.Equal(Secret, shelf.Read(place));
        Assert.Equal(Secret, shelf.Read(shelf.Put(Secret)));
        await shelf.Idle;
    }

    protected override IShelf Make() => new FileShelf(_directory.FullName);

    private SafeFileHandle OpenFile() => new(
        int.Parse(Path.GetFileName(Directory.GetFiles("/proc/self/fd").Single(IsOwn)), CultureInfo.InvariantCulture), ownsHandle: false);

    private bool IsOwn(string path)
    {
        try
        {
            return new FileInfo(path).LinkTarget?.StartsWith(_directory.FullName, StringComparison.Ordinal) == true;
        }
        catch (IOException)
        {
            // Another test has closed that descriptor meanwhile.
            return false;
        }
    }
}
