using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>Finds a state directory that was moved to another disk and left a link behind. Older versions of systemd refuse it.</summary>
internal static class LinkedDirectories
{
    /// <summary>The newest systemd that is known to fail with "Not a directory".</summary>
    private const int RefusingVersion = 252;

    private const string Library = "libsystemd-shared-";

    public static IEnumerable<SettingMistake> Mistakes(UnitFile unit, UnitAccount account)
    {
        foreach (var (key, path) in Sandbox.ManagedBy(unit).Where(static one => FileFacts.Of(one.Path) is { IsLink: true }))
        {
            // Those of DynamicUser= are systemd's own.
            var real = PathWalk.Real(path);
            if (Sandbox.IsWithin(real, Path.Join(Path.GetDirectoryName(path), "private"))) continue;
            var others = unit.Words(key).Where(word => !path.EndsWith($"/{word}", StringComparison.Ordinal))
                .Select(word => $"{key}={UnitFile.Word(word)}");
            yield return new(UnitFile.Name, $"{path} is a symbolic link, which systemd {RefusingVersion} refuses for {key}=")
            {
                IsWarning = !(Version() <= RefusingVersion),
                Remedy =
                [
                    Shell.Command("install -d -m 700", real), Shell.Command("chown -R", $"{account.User}:{account.Group}", real),
                    .. DropIn.Adding("Service", [$"{key}=", .. others, $"ReadWritePaths={UnitFile.Word(real)}"]),
                ],
            };
        }
    }

    // The library's name has it, so no program need run. Null when it is not found.
    private static int? Version() => Directory.GetDirectories("/usr/lib", "*-linux-*").Concat(["/usr/lib", "/lib", "/usr/lib64"])
        .Select(static folder => Path.Join(folder, "systemd")).Where(Directory.Exists)
        .SelectMany(static folder => Directory.GetFiles(folder, Library + "*"))
        .Select(static file => Path.GetFileName(file)[Library.Length..].Split('.', '-')[0])
        .Max(static digits => int.TryParse(digits, out var number) ? number : (int?)null);
}
