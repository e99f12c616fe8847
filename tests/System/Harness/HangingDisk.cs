namespace Cheops.Tests.System.Harness;

/// <summary>A library that holds an agent's writes and syncs while a file exists, as a failing card does. Or it fails the writes.</summary>
internal sealed class HangingDisk : IDisposable
{
    private readonly string _directory = Places.NewDirectory();

    private string Mark => Path.Combine(_directory, "hangs");

    private string FailureMark => Path.Combine(_directory, "fails");

    private string Library => Path.Combine(_directory, "hang.so");

    public async Task CompileAsync()
    {
        var source = $$"""
            #define _GNU_SOURCE
            #include <errno.h>
            #include <sys/syscall.h>
            #include <sys/uio.h>
            #include <unistd.h>
            static void hang(void) { while (!access("{{Mark}}", F_OK)) usleep(50000); }
            static int fails(void) { hang(); return !access("{{FailureMark}}", F_OK) && (errno = EIO); }
            ssize_t pwrite(int f, const void *b, size_t n, off_t at) { return fails() ? -1 : syscall(SYS_pwrite64, f, b, n, at); }
            ssize_t pwrite64(int f, const void *b, size_t n, off64_t at) { return pwrite(f, b, n, at); }
            ssize_t pwritev(int f, const struct iovec *v, int n, off_t at) { return fails() ? -1 : syscall(SYS_pwritev, f, v, n, at, 0); }
            ssize_t pwritev64(int f, const struct iovec *v, int n, off64_t at) { return pwritev(f, v, n, at); }
            int fsync(int f) { hang(); return syscall(SYS_fsync, f); }
            int fdatasync(int f) { hang(); return syscall(SYS_fdatasync, f); }
            """;
        (await Commands.RunAsync(["clang", "-shared", "-fPIC", "-o", Library, "-x", "c", "-"], input: source)).Succeeded();
    }

    /// <summary>Gives it to a site that has not started yet.</summary>
    public void PutInto(Site site) => site.Surroundings["LD_PRELOAD"] = Library;

    public void Hang() => File.WriteAllText(Mark, "");

    public void Fail() => File.WriteAllText(FailureMark, "");

    public void Heal()
    {
        File.Delete(Mark);
        File.Delete(FailureMark);
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);
}
