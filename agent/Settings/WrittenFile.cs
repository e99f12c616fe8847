using Cheops.Proto;

namespace Cheops.Agent.Settings;

/// <summary>Reads files that people write, in bounded memory; also pipes, such as a shell's <c>&lt;(…)</c>.</summary>
internal static class WrittenFile
{
    /// <summary>The file's bytes, or the first of them: one more than <paramref name="sizeMax"/> when it is larger.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">It may not be read, or is a directory.</exception>
    public static ReadOnlyMemory<byte> Read(string path, int sizeMax)
    {
        using var file = new FileStream(path, new FileStreamOptions { BufferSize = 0 });
        return Read(file, sizeMax);
    }

    /// <summary>The same of what is open already.</summary>
    public static ReadOnlyMemory<byte> Read(Stream input, int sizeMax)
    {
        using var all = new MemoryStream();
        var buffer = new byte[Math.Min(sizeMax + 1, 64 * 1024)];
        while (all.Length <= sizeMax && input.Read(buffer, 0, (int)Math.Min(buffer.Length, sizeMax + 1 - all.Length)) is > 0 and var read)
            all.Write(buffer, 0, read);
        return all.GetBuffer().AsMemory(0, (int)all.Length);
    }

    /// <summary>The text of a file that is not larger than <paramref name="sizeMax"/>; null when it is.</summary>
    /// <inheritdoc cref="Read(string, int)"/>
    public static string? ReadText(string path, int sizeMax)
    {
        var bytes = Read(path, sizeMax);
        return bytes.Length > sizeMax ? null : WrittenText.Read(bytes);
    }
}
