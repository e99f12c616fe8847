namespace Cheops.Agent.Support;

/// <summary>Finds the programs that the agent and its commands start.</summary>
internal static class Programs
{
    /// <summary>Where programs are searched when there is no <c>PATH</c>.</summary>
    public const string DefaultSearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    // Debian puts nats-server and nft there, and has these in the PATH of root alone.
    private static readonly string[] OfRoot = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

    /// <summary>The <c>PATH</c> of this process.</summary>
    public static string SearchPath => Environment.GetEnvironmentVariable("PATH") ?? DefaultSearchPath;

    /// <summary>The path of a program; null when there is none that can be executed.</summary>
    /// <param name="name">Its name, or its path.</param>
    /// <param name="searchPath">The directories that are searched first, as in <c>PATH</c>.</param>
    public static string? Find(string name, string searchPath)
    {
        var candidates = name.Contains('/', StringComparison.Ordinal)
            ? [name]
            : searchPath.Split(':', StringSplitOptions.RemoveEmptyEntries).Concat(OfRoot).Select(folder => Path.Combine(folder, name));

        // Process.Start would look for a relative path beside the executable first.
        return candidates.Where(path => File.Exists(path) && (File.GetUnixFileMode(path) & Executable) != 0)
            .Select(path => Path.IsPathRooted(path) ? path : Path.GetFullPath(path)).FirstOrDefault();
    }

    /// <summary>What this process is to start for a program. One that is not found stays as it is named, and fails at the start.</summary>
    /// <param name="name">Its name, or its path.</param>
    public static string ToStart(string name) => Find(name, SearchPath) ?? name;
}
