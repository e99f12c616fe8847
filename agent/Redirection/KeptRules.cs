namespace Cheops.Agent.Redirection;

/// <summary>
/// A copy of each site's table, which lasts until the machine starts anew. The firewall's unit flushes all tables whenever it starts,
/// reloads or stops, and the package has it load these copies afterwards (<c>scripts/cheops-nftables.conf</c>).
/// </summary>
/// <remarks>
/// Copies are kept for systemd's network namespace only. A copy keeps the command's options and the note on <c>route_localnet</c>, which a
/// second <c>redirect install</c> would not know. <c>cheops-redirect.service</c> keeps the copies in <c>/var/lib/cheops-redirect</c> too,
/// and loads them if its first try after a boot fails. They are root's, since the agent must not be able to write rules.
/// </remarks>
internal static class KeptRules
{
    private const string Folder = "/run/cheops-redirect";

    /// <summary>The commands that put the site's table back; null when it has no copy.</summary>
    public static string? Of(string site) => IsSystemdsNetwork() && File.Exists(PathOf(site)) ? File.ReadAllText(PathOf(site)) : null;

    /// <summary>Makes the copy what the kernel has now; without a table there is none.</summary>
    /// <exception cref="IOException">It cannot be written.</exception>
    public static void Update(string site)
    {
        if (!IsSystemdsNetwork()) return;
        var (path, rules) = (PathOf(site), Nft.List(Ruleset.TableOf(site)));
        try
        {
            if (rules is null)
            {
                if (File.Exists(path)) File.Delete(path);
                return;
            }

            Directory.CreateDirectory(Folder);
            File.WriteAllText(path + ".new", Ruleset.Remove(site) + rules);
            File.Move(path + ".new", path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"the rules are changed, but their copy {path} is not ({e.Message}), so a reload of nftables would undo that; "
                + "fix the cause, and repeat the command", e);
        }
    }

    private static string PathOf(string site) => $"{Folder}/{Ruleset.TableOf(site)}.nft";

    // Other network namespaces share /run, and their rules must not be loaded into the machine's own.
    private static bool IsSystemdsNetwork()
    {
        try
        {
            return Directory.Exists("/run/systemd/system")
                && new FileInfo("/proc/1/ns/net").LinkTarget is { } network && network == new FileInfo("/proc/self/ns/net").LinkTarget;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
