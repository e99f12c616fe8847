using System.Text;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Agent.Redirection;

/// <summary>
/// The file in the data directory that tells the agent that redirection is wanted, and for which services the rules were made. Only who
/// installs rules with the probe's rule sets it, so those of earlier releases raise no alert.
/// </summary>
/// <param name="directory">The data directory.</param>
/// <param name="site">The site. It is in the name, since <c>redirect remove</c> may have to guess the directory.</param>
internal sealed class RedirectMark(string directory, string site)
{
    private const string Prefix = "redirected.";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly string _path = Path.Combine(directory, FileNameOf(site));

    public bool IsSet => File.Exists(_path);

    public static string FileNameOf(string site) => Prefix + site;

    public static bool IsFileName(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Whether the rules were made for other services or addresses than some settings have.</summary>
    public bool IsOutdated(AgentSettings settings)
    {
        try
        {
            return WrittenFile.Read(_path, Bounds.EnvironmentFileSizeMax) is { IsEmpty: false } made
                && !made.Span.SequenceEqual(ContentOf(settings));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is being replaced or removed.
            return false;
        }
    }

    /// <summary>Sets it durably.</summary>
    /// <param name="settings">The settings from which the rules were made.</param>
    /// <param name="agent">The agent's user, for a data directory that has to be made; null when it is not known.</param>
    /// <exception cref="IOException">It is not set.</exception>
    /// <exception cref="UnauthorizedAccessException">The same.</exception>
    public void Set(AgentSettings settings, UnixOwner? agent)
    {
        if (!Directory.Exists(directory))
        {
            if (agent is not { } user) throw new IOException($"{directory} does not exist yet");
            user.Take(LinuxFile.MakeDirectory(directory, OwnerOnly));
        }

        try
        {
            File.Delete(_path);

            // Exclusively, since root must not follow a link that the directory's owner has put there.
            using var file = File.OpenHandle(_path, FileMode.CreateNew, FileAccess.Write);
            if (Posix.EffectiveUser() == 0) UnixOwner.Of(directory)?.Take(file, _path);
            RandomAccess.Write(file, ContentOf(settings), 0);
        }
        catch (IOException) when (IsSet)
        {
            // Another install has set it, or the disk is full. The probe needs only its name.
        }

        LinuxFile.SyncDirectory(directory);
    }

    /// <summary>Removes it durably.</summary>
    /// <returns>Whether it was set.</returns>
    /// <exception cref="IOException">It may be set still.</exception>
    public bool Clear()
    {
        if (!IsSet) return false;
        File.Delete(_path);
        LinuxFile.SyncDirectory(directory);
        return true;
    }

    private static byte[] ContentOf(AgentSettings settings) => Encoding.UTF8.GetBytes(string.Concat(settings.Offered
        .Select(static one => $"{one.Name}@{string.Join('+', one.Listen)}={one.Upstream}\n").Order(StringComparer.Ordinal)));
}
