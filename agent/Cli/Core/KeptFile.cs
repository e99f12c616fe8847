using System.Diagnostics;
using System.Text;
using Cheops.Store;

namespace Cheops.Agent.Cli.Core;

/// <summary>Changes a file that a person keeps: whole or not at all. It keeps its owner and mode, whoever changes it.</summary>
internal static class KeptFile
{
    /// <summary>The full path of a file, or of what it links to.</summary>
    public static string RealPathOf(string path) =>
        File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? Path.GetFullPath(path);

    /// <summary>Gives an existing file another text. Nobody else can read that meanwhile, since it may hold secrets.</summary>
    /// <param name="path">Its <see cref="RealPathOf">real path</see>.</param>
    /// <param name="text">The text.</param>
    /// <exception cref="IOException">It was not changed.</exception>
    public static void Replace(string path, string text)
    {
        var beside = $"{path}.{Environment.ProcessId}.new";
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            BufferSize = 0,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        };
        try
        {
            using (var file = new FileStream(beside, options))
            {
                file.Write(Encoding.UTF8.GetBytes(text));
                CopyOwner(path, beside);
                File.SetUnixFileMode(file.SafeFileHandle, File.GetUnixFileMode(path));
                LinuxFile.Sync(file.SafeFileHandle);
            }

            File.Move(beside, path, overwrite: true);
        }
        catch
        {
            File.Delete(beside);
            throw;
        }

        LinuxFile.SyncDirectory(Path.GetDirectoryName(path)!);
    }

    private static void CopyOwner(string from, string to)
    {
        using var chown = Process.Start(new ProcessStartInfo("chown", [$"--reference={from}", "--", to]) { RedirectStandardError = true })!;
        var reason = chown.StandardError.ReadToEnd().Trim();
        chown.WaitForExit();
        if (chown.ExitCode != 0) throw new IOException($"{from} was not changed, since it would not keep its owner: {reason}");
    }
}
