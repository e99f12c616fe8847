namespace Cheops.Store;

/// <summary>Writes a file that holds keys.</summary>
public static class KeyFile
{
    /// <summary>Replaces it durably, and then overwrites the former bytes, which would else stay in the disk's free blocks.</summary>
    /// <exception cref="IOException">It is not known to be replaced.</exception>
    public static void Replace(string path, ReadOnlySpan<byte> content)
    {
        try
        {
            using var former = File.Exists(path) ? File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite) : null;
            LinuxFile.Replace(path, content);
            if (former is null) return;
            try
            {
                RandomAccess.Write(former, new byte[RandomAccess.GetLength(former)], 0);
                LinuxFile.SyncData(former);
            }
            catch (IOException)
            {
                // The new keys are in force. A file system that copies on write may have no room for this, and gains nothing by it.
            }
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }
}
