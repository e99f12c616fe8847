using Cheops.Store;

namespace Cheops.Tests.Unit.Store;

/// <summary>What a disk that becomes full does is in <c>Integration/Store/LostWriteTests</c>.</summary>
public sealed class LinuxFileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-test-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_sync_that_fails_is_told()
    {
        // A device that has nothing to sync refuses; the framework's own call says nothing of it.
        using var file = File.OpenHandle("/dev/null", access: FileAccess.ReadWrite);
        Assert.Contains("fsync", Assert.Throws<IOException>(() => LinuxFile.Sync(file)).Message, StringComparison.Ordinal);
        Assert.Contains("fdatasync", Assert.Throws<IOException>(() => LinuxFile.SyncData(file)).Message, StringComparison.Ordinal);
        Assert.Throws<IOException>(() => LinuxFile.SyncDirectory(Path.Combine(_directory, "none")));
    }

    [Fact]
    public void A_directory_is_made_with_those_above_it()
    {
        const UnixFileMode Own = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        var path = Path.Combine(_directory, "above", "data");
        Assert.Equal(path, LinuxFile.MakeDirectory(path + "/", Own));
        Assert.Equal(path, LinuxFile.MakeDirectory(path));
        Assert.Equal(Own, File.GetUnixFileMode(path));
    }

    [Fact]
    public void A_small_file_is_replaced_as_a_whole_or_not_at_all()
    {
        var path = Path.Combine(_directory, "note");
        LinuxFile.Replace(path, "one"u8);
        LinuxFile.Replace(path, "two"u8);
        Assert.Equal("two", File.ReadAllText(path));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        Directory.CreateDirectory(path + ".new");
        Assert.ThrowsAny<Exception>(() => LinuxFile.Replace(path, "three"u8));
        Assert.Equal("two", File.ReadAllText(path));
    }
}
