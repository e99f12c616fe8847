using Cheops.Store;

namespace Cheops.Tests.Unit.Store;

public sealed class SmallFilesTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-files-").FullName;

    [Fact]
    public async Task Concurrent_writes_of_one_file_all_succeed_and_leave_it_whole()
    {
        var files = new SmallFiles(_directory);
        await Task.WhenAll(Enumerable.Range(1, 4).Select(writer => Task.Factory.StartNew(
            () =>
            {
                for (var left = 25; left > 0; left--) files.Write("one", Enumerable.Repeat((byte)writer, 100 * writer).ToArray());
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));

        var content = files.Read("one");
        Assert.Equal(Enumerable.Repeat(content[0], 100 * content[0]), content);
        Assert.Single(Directory.GetFiles(_directory));
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);
}
