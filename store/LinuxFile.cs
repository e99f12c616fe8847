using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Store;

/// <summary>
/// The one way in which files and directories come to be on stable storage, and what else of files the framework does not offer.
/// </summary>
/// <remarks>
/// The framework's <c>FlushToDisk</c> and <c>Flush(true)</c> do not tell that a sync failed, and so does the kernel only once: it takes
/// what could not be written for written, gives it to whoever reads from memory, and the next sync succeeds. Here a sync that fails throws,
/// and what was not written is forgotten: from then on the file reads as the disk has it. Whoever calls must drop the file, or write it
/// anew.
/// </remarks>
public static partial class LinuxFile
{
    /// <summary>The end of the name that a file has while <see cref="Replace"/> writes it.</summary>
    public const string Unfinished = ".new";

    private const int Interrupted = 4, NoSpaceLeft = 28, NotSupported = 95, QuotaExceeded = 122; // EINTR, ENOSPC, EOPNOTSUPP, EDQUOT
    private const int DoNotNeed = 4; // POSIX_FADV_DONTNEED
    private const int CurrentDirectory = -100, WantsInode = 0x100, WantsBirth = 0x800; // AT_FDCWD, STATX_INO, STATX_BTIME
    private const int StatusSize = 256, InodeOffset = 32, BirthOffset = 80; // struct statx, which is the same on all architectures
    private const int CloseOnExec = 0x80000; // O_RDONLY | O_CLOEXEC; O_DIRECTORY is another number on each architecture, and not needed

    /// <summary>Makes a file without a name in a directory, which is created if absent.</summary>
    internal static SafeFileHandle OpenUnlinked(string directory, FileOptions options)
    {
        using var write = DiskWrites.OfProcess.Begin();
        Directory.CreateDirectory(directory);
        var path = Path.Combine(directory, Path.GetRandomFileName());
        var handle = File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, options);
        try
        {
            File.Delete(path);
            return handle;
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    /// <summary>Makes a file durable: its data and all that is known of it (fsync(2)).</summary>
    /// <exception cref="IOException">It is not durable, and will not be by another sync.</exception>
    public static void Sync(SafeFileHandle file)
    {
        using var write = DiskWrites.OfProcess.BeginSync();
        while (FSync(file) != 0) Fail("fsync", file, write);
    }

    /// <summary>Makes the data of a file durable, and of its metadata what is needed to read it (fdatasync(2)).</summary>
    /// <exception cref="IOException">They are not durable, and will not be by another sync.</exception>
    public static void SyncData(SafeFileHandle file)
    {
        using var write = DiskWrites.OfProcess.BeginSync();
        while (FDataSync(file) != 0) Fail("fdatasync", file, write);
    }

    /// <summary>Makes what a directory names durable.</summary>
    /// <exception cref="IOException">It is not known to be.</exception>
    public static void SyncDirectory(string path)
    {
        using var write = DiskWrites.OfProcess.Begin();

        // The platform's own open refuses directories.
        using var directory = Open(path, CloseOnExec, 0);
        if (directory.IsInvalid) Rethrow("open " + path);
        using var sync = DiskWrites.OfProcess.BeginSync();
        while (FSync(directory) != 0) Fail("fsync " + path, directory, sync);
    }

    /// <summary>Makes a directory and those above it, unless they exist. Each name that it gives is durable when it returns.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="mode">Its mode; null for the usual one, which those above it have too.</param>
    /// <returns>Its full path.</returns>
    /// <exception cref="IOException">It cannot be made, or a crash may take it away with all its files.</exception>
    public static string MakeDirectory(string path, UnixFileMode? mode = null)
    {
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Directory.Exists(path)) return path;

        var parent = MakeDirectory(Path.GetDirectoryName(path)!);
        if (mode is { } given) Directory.CreateDirectory(path, given);
        else Directory.CreateDirectory(path);
        SyncDirectory(parent);
        return path;
    }

    /// <summary>
    /// Gives a small file its content, for its owner alone to read: written beside, made durable, renamed, and the name made durable. After
    /// a crash there is all of it or what was there before.
    /// </summary>
    /// <exception cref="IOException">It is not durable.</exception>
    public static void Replace(string path, ReadOnlySpan<byte> content)
    {
        using var write = DiskWrites.OfProcess.Begin();
        var beside = path + Unfinished;
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            BufferSize = 0,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        };
        try
        {
            using (var file = new FileStream(beside, options))
            {
                file.Write(content);
                Sync(file.SafeFileHandle);
            }

            File.Move(beside, path, overwrite: true);
        }
        catch (IOException)
        {
            File.Delete(beside);
            throw;
        }

        SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
    }

    /// <summary>A file's inode number and time of birth (statx(2)), as far as the system tells them. A copy of it has others.</summary>
    public static string IdentityOf(string path)
    {
        Span<byte> status = stackalloc byte[StatusSize];
        status.Clear();
        try
        {
            if (Status(CurrentDirectory, path, 0, WantsInode | WantsBirth, status) != 0) return "";
        }
        catch (EntryPointNotFoundException)
        {
            return "";
        }

        var hasBirth = (MemoryMarshal.Read<uint>(status) & WantsBirth) != 0;
        return Convert.ToHexStringLower([.. status.Slice(InodeOffset, 8), .. status.Slice(BirthOffset, hasBirth ? 12 : 0)]);
    }

    /// <summary>Gives a file all its blocks, which read as zeros (fallocate(2)); writes zeros where the file system cannot.</summary>
    internal static void Allocate(SafeFileHandle file, long size)
    {
        using var write = DiskWrites.OfProcess.Begin();
        while (FAllocate(file, 0, 0, size) != 0)
        {
            if (Marshal.GetLastPInvokeError() == NotSupported)
            {
                WriteZeros(file, size);
                return;
            }

            Rethrow("fallocate");
        }
    }

    /// <summary>Whether an error says that there is no room.</summary>
    public static bool IsFull(IOException e) => e.HResult is NoSpaceLeft or QuotaExceeded;

    private static void WriteZeros(SafeFileHandle file, long size)
    {
        var zeros = new byte[64 * 1024];
        for (var at = 0L; at < size; at += zeros.Length)
            RandomAccess.Write(file, zeros.AsSpan(0, (int)Math.Min(zeros.Length, size - at)), at);
    }

    private static void Fail(string call, SafeFileHandle file, DiskWrites.Write sync)
    {
        var error = Marshal.GetLastPInvokeError();
        if (error != Interrupted) _ = Advise(file, 0, 0, DoNotNeed);
        if (error is not (Interrupted or NoSpaceLeft or QuotaExceeded)) sync.Fail();
        Rethrow(call, error);
    }

    private static void Rethrow(string call) => Rethrow(call, Marshal.GetLastPInvokeError());

    private static void Rethrow(string call, int error)
    {
        if (error != Interrupted) throw new IOException($"{call}: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int FAllocate(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(int directory, string path, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags, int mode);
}
