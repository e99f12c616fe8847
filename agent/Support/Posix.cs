using System.Runtime.InteropServices;

namespace Cheops.Agent.Support;

/// <summary>The calls of the C library that .NET has no name for.</summary>
internal static partial class Posix
{
    public const int SignalHangUp = 1;
    public const int SignalInterrupt = 2;
    public const int SignalQuit = 3;
    public const int SignalPipe = 13;
    public const int SignalTerminate = 15;

    private const int AdviseDontNeed = 4; // MADV_DONTNEED
    private const nuint GetWindowSize = 0x5413; // TIOCGWINSZ

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    public static partial int Kill(int process, int signal);

    [LibraryImport("libc", EntryPoint = "signal", SetLastError = true)]
    private static partial nint Signal(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    public static partial uint EffectiveUser();

    [LibraryImport("libc", EntryPoint = "isatty")]
    public static partial int IsTerminal(int file);

    [LibraryImport("libc", EntryPoint = "execvpe", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int ExecuteWithPath(string file, string?[] arguments, string?[] environment);

    [LibraryImport("libc", EntryPoint = "madvise", SetLastError = true)]
    private static partial int Advise(nint start, nint length, int advice);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(int file, nuint request, Span<ushort> argument);

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int TrimHeap(nuint kept);

    /// <summary>Gives the free pages of the C library's heap back to the kernel.</summary>
    public static void TrimHeap() => _ = TrimHeap(0);

    /// <summary>The columns of a terminal; 0 when it does not say.</summary>
    public static int TerminalWidth(int file)
    {
        Span<ushort> size = stackalloc ushort[4]; // struct winsize: rows, columns, and two sizes in pixels
        return Control(file, GetWindowSize, size) == 0 ? size[1] : 0;
    }

    /// <summary>Drops the pages of a mapping; of a file that was not changed in memory they come back from it. 0 when done.</summary>
    public static int Forget(nint start, nint length) => Advise(start, length, AdviseDontNeed);

    /// <summary>Becomes another program. Returns only when that failed, with the error's number (<c>errno</c>).</summary>
    /// <param name="file">The program, searched in <c>PATH</c>.</param>
    /// <param name="arguments">Its arguments, its own name first.</param>
    /// <param name="environment">Its environment.</param>
    public static int Execute(string file, IEnumerable<string> arguments, IEnumerable<KeyValuePair<string, string>> environment)
    {
        // The runtime ignores SIGPIPE, and what is ignored stays so in the new program.
        StopIgnoring(SignalPipe);
        _ = ExecuteWithPath(file, [.. arguments, null], [.. environment.Select(pair => $"{pair.Key}={pair.Value}"), null]);
        return Marshal.GetLastPInvokeError();
    }

    /// <summary>Gives a signal its default action.</summary>
    public static void StopIgnoring(int signal) => _ = Signal(signal, 0);
}
