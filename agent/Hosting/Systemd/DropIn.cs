using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>Writes the commands that add lines to the unit. They need no terminal, unlike <c>systemctl edit</c>.</summary>
internal static class DropIn
{
    private const string Folder = $"/etc/systemd/system/{UnitFile.Name}.d";

    // The name sorts late, so that no other drop-in resets its lists.
    private const string File = $"{Folder}/zz-paths.conf";

    public static string[] Adding(string section, params IEnumerable<string> lines) =>
    [
        $"install -d {Folder}",
        $"{Shell.Command(@"printf '%s\n'", [$"[{section}]", .. lines])} >>{File}",
        .. Directory.Exists("/run/systemd/system") ? ["systemctl daemon-reload"] : Array.Empty<string>(),
    ];
}
