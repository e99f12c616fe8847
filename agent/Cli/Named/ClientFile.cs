using System.Diagnostics;
using System.Text;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Settings;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Named;

/// <summary>A file in which a client's user keeps settings: changed whole or not at all, and by one program at a time.</summary>
/// <param name="Path">Where it is; links are followed.</param>
/// <param name="Yaml">What it said when it was read.</param>
internal sealed record ClientFile(string Path, YamlText Yaml)
{
    private const int LockTimeMaxMs = 3_000;
    private const int LockPauseMs = 50;

    /// <summary>The directory from which its relative paths lead.</summary>
    public string Directory => System.IO.Path.GetDirectoryName(Path)!;

    /// <summary>Reads one.</summary>
    /// <exception cref="IOException">It cannot be read, or is no YAML.</exception>
    public static ClientFile Read(string path)
    {
        var real = KeptFile.RealPathOf(path);
        var bytes = WrittenFile.Read(real, Bounds.OpenApiSizeMax);
        if (bytes.Length > Bounds.OpenApiSizeMax) throw new IOException($"{path} is larger than {Bounds.OpenApiSizeMax} bytes");
        var utf8 = WrittenText.ToUtf8(bytes);
        if (WrittenText.FirstUnreadableLine(utf8.Span) is > 0 and var line)
            throw new IOException($"{path}, line {line}, is not UTF-8; save the file as UTF-8");
        try
        {
            return new ClientFile(real, YamlText.Parse(Encoding.UTF8.GetString(utf8.Span)));
        }
        catch (FormatException e)
        {
            throw new IOException($"{path}: {e.Message}", e);
        }
    }

    /// <summary>Reads it again and changes it, while other programs that heed the lock keep away.</summary>
    /// <param name="change">Makes the new text of what stands in it now.</param>
    /// <exception cref="IOException">It was not changed.</exception>
    public async Task ChangeAsync(Func<YamlText, string> change)
    {
        // The same file as kubectl's, so that neither loses what the other writes.
        var lockFile = Path + ".lock";
        using var held = await LockAsync(lockFile);
        try
        {
            var now = Read(Path).Yaml;
            if (change(now) is var text && text != now.Text) KeptFile.Replace(Path, text);
        }
        catch (FormatException e)
        {
            throw new IOException($"{Path}: {e.Message}", e);
        }
        finally
        {
            File.Delete(lockFile);
        }
    }

    private static async Task<FileStream> LockAsync(string lockFile)
    {
        for (var start = Stopwatch.GetTimestamp(); ;)
        {
            try
            {
                return new FileStream(lockFile, FileMode.CreateNew, FileAccess.Write);
            }
            catch (IOException e) when (File.Exists(lockFile))
            {
                if (Stopwatch.GetElapsedTime(start).TotalMilliseconds > LockTimeMaxMs)
                    throw new IOException(
                        $"{lockFile} exists, so another program may be changing the file. If none is, delete the lock file", e);
                await Task.Delay(LockPauseMs);
            }
        }
    }
}
