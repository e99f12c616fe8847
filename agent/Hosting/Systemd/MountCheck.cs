using System.Globalization;
using System.Text;
using Cheops.Agent.Settings;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>Judges the mounts beneath the agent's files. An agent that starts before that of its data begins as a new site.</summary>
/// <param name="unit">The unit.</param>
/// <param name="table">The text of <c>/etc/fstab</c>.</param>
/// <param name="mounted">The text of <c>/proc/self/mounts</c>; empty within the sandbox, whose mounts are not the host's.</param>
internal sealed class MountCheck(UnitFile unit, string table, string mounted)
{
    /// <summary>A mount point of the table that a path is below, and at which nothing is mounted; null for none, or if unknown.</summary>
    public static string? MissingMountOf(string path, string table, string mounted) => mounted.Length == 0 ? null : Entries(table)
        .Select(static mount => PathWalk.Real(mount.Point)).Where(point => point != "/" && Sandbox.IsWithin(path, point))
        .Except(Entries(mounted).Select(static mount => mount.Point)).FirstOrDefault();

    /// <param name="path">The data directory on the host, without symbolic links.</param>
    public IEnumerable<SettingMistake> MistakesOf(string path)
    {
        var now = Entries(mounted).FindAll(mount => Sandbox.IsWithin(path, mount.Point));
        var last = now.OrderBy(static mount => mount.Point.Length).LastOrDefault();
        if (last.Type is "tmpfs" or "ramfs")
        {
            var message = $"{path} is in memory ({last.Point}), so each boot begins a new site; name a directory on a disk";
            yield return new(Variables.Data, message) { IsWarning = true };
            yield break;
        }

        if (last.Point is not null && last.Options.Contains("ro"))
        {
            yield return new(Variables.Data, $"{path} is on {last.Point}, which is mounted read-only; check its disk and /etc/fstab")
            {
                Remedy = [Shell.Command("mount -o remount,rw", last.Point)],
            };
        }

        if (MissingMountOf(path, table, mounted) is { } missing)
        {
            var message = $"{missing} of /etc/fstab is not mounted, so the agent will find other files in {path}";
            yield return new(Variables.Data, message) { IsWarning = true, Remedy = [Shell.Command("mount", missing)] };
        }

        var listed = Entries(table).ConvertAll(static mount => PathWalk.Real(mount.Point));
        for (var point = path; point is not (null or "/"); point = Path.GetDirectoryName(point))
        {
            var isKnown = listed.Contains(point) || unit.SearchedIn.Any(folder => File.Exists(Path.Join(folder, NameOf(point))));
            if (!(isKnown || now.Exists(mount => mount.Point == point)) || IsAwaited(point)) continue;
            yield return Unawaited(path, point, isKnown);
            yield break;
        }
    }

    /// <summary>The mount of a file that the settings name, if a boot may go on without it. Nothing would then mount it again.</summary>
    /// <param name="variable">The variable that names the file.</param>
    /// <param name="path">The file on the host, without symbolic links.</param>
    public IEnumerable<SettingMistake> MistakesOfFile(string variable, string path) => Entries(table)
        .Where(static mount => mount.Options.Contains("nofail") || mount.Options.Contains("noauto"))
        .Select(static mount => PathWalk.Real(mount.Point))
        .Where(point => point != "/" && Sandbox.IsWithin(path, point) && !IsAwaited(point))
        .Select(point => new SettingMistake(
            variable, $"{UnitFile.Name} does not wait for the mount {point}, and cannot start if that mount fails at boot")
        {
            IsWarning = true,
            Remedy = DropIn.Adding("Unit", $"RequiresMountsFor={UnitFile.Word(point)}"),
        });

    private static SettingMistake Unawaited(string path, string point, bool isKnown) => new(
        Variables.Data,
        $"{UnitFile.Name} does not wait for the mount {point}, and without it the agent starts as a new site whose changes stay local")
    {
        IsWarning = true,
        Remedy =
        [
            .. DropIn.Adding("Unit", $"RequiresMountsFor={UnitFile.Word(path)}"),
            .. isKnown ? [] : new[] { $"# give {point} a line in /etc/fstab, or nothing mounts it at boot" },
        ],
    };

    // systemd takes these paths as they are written, and follows no link.
    private bool IsAwaited(string point) =>
        unit.Dependencies("RequiresMountsFor").Concat(Sandbox.ManagedBy(unit).Select(static one => one.Path))
            .Append(unit.Text("WorkingDirectory")).Any(path => Sandbox.IsWithin(path, point))
        || (unit.Dependencies("After").Contains(NameOf(point).Replace("\\", ""))
            && unit.Dependencies("Requires").Concat(unit.Dependencies("BindsTo")).Contains(NameOf(point).Replace("\\", "")));

    // As systemd-escape --path.
    private static string NameOf(string point) => string.Concat(Encoding.UTF8.GetBytes(point[1..]).Select(static b => (char)b switch
    {
        '/' => "-",
        var c when char.IsAsciiLetterOrDigit(c) || c is ':' or '_' or '.' => c.ToString(),
        _ => string.Create(CultureInfo.InvariantCulture, $"\\x{b:x2}"),
    })) + ".mount";

    // fstab(5), whose format the kernel's table has too.
    private static List<(string Point, string Type, string[] Options)> Entries(string text) =>
    [
        .. text.Split('\n').Select(static line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            .Where(static fields => fields is [not ['#', ..], ['/', ..], ..])
            .Select(static fields => (
                fields[1].Replace("\\040", " ").Replace("\\011", "\t").Replace("\\134", "\\"),
                fields.Length > 2 ? fields[2] : "",
                fields.Length > 3 ? fields[3].Split(',') : [])),
    ];
}
