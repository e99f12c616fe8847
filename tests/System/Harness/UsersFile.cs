namespace Cheops.Tests.System.Harness;

/// <summary>The file of a site's <c>CHEOPS_USERS</c>.</summary>
internal static class UsersFile
{
    /// <summary>Writes it, and returns its path.</summary>
    public static string Write(Site site, params string[] lines)
    {
        var path = Path.Combine(site.Directory, "users");
        File.WriteAllLines(path, lines);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }

    /// <summary>Whether a site has logged a text, or has it in a file of its data, where it could be read without a key.</summary>
    public static bool IsInClearAt(Site site, string secret) => site.Log.Contains(secret, StringComparison.Ordinal)
        || Directory.EnumerateFiles(site.Environment()["CHEOPS_DATA"], "*", SearchOption.AllDirectories).Any(file => Has(file, secret));

    private static bool Has(string file, string secret)
    {
        try
        {
            return File.ReadAllBytes(file).AsSpan().IndexOf(global::System.Text.Encoding.ASCII.GetBytes(secret)) >= 0;
        }
        catch (IOException)
        {
            // It is the agent's lock, or was replaced meanwhile.
            return false;
        }
    }
}
