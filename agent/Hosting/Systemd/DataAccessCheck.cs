using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>Judges the data directory as the unit's user and sandbox would, and finds the lines that let the unit write there.</summary>
/// <param name="unit">The unit.</param>
/// <param name="account">Its account.</param>
internal sealed class DataAccessCheck(AgentUnit unit, UnitAccount account)
{
    /// <summary>Entries of the data directory whose owner is looked at.</summary>
    private const int EntriesMax = 10_000;

    private const int All = FileFacts.Read | FileFacts.Write | FileFacts.Execute;

    /// <summary>What keeps the unit from using a directory; null for nothing.</summary>
    public SettingMistake? MistakeOf(string path)
    {
        var walk = new PathWalk(path, unit.Sandbox, account);
        var hiding = walk.HiddenBy ?? unit.Sandbox.Hiding(walk.End);
        if (hiding?.Cause == Sandbox.Temporary)
            return Mistake(path, [$"{hiding.Cause} gives it a {hiding.Path} of its own, which each stop deletes"], [Elsewhere]);

        // A bind would not bring back the links on the way.
        if (hiding is not null && walk.End != Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)))
            return Instead(path, Hides(hiding), walk.End);
        if (walk.Facts is { IsDirectory: true } facts && !account.May(facts, All) && IsOthers(walk))
            return Instead(path, $"{account.User} may not write there, and it holds other files", Path.Join(path, "cheops"));
        return MistakeOf(path, walk, hiding);
    }

    private SettingMistake? MistakeOf(string path, PathWalk walk, SandboxMount? hiding)
    {
        var (reasons, remedy) = (new List<string>(), new List<string>());
        var lines = Unlocking(walk.End, hiding, reasons);
        var isBound = hiding is not null && !hiding.Cause.StartsWith("Inaccessible", StringComparison.Ordinal);
        foreach (var (directory, facts) in walk.Closed.Where(closed => !isBound || !Sandbox.IsWithin(closed.Key, hiding!.Path)))
        {
            reasons.Add($"{account.User} may not enter {directory}");
            remedy.AddRange(account.Granting(directory, facts, FileFacts.Execute));
        }

        if (!PathWalk.IsTakenOver(walk.End, unit.Sandbox, account)) remedy.AddRange(Owning(walk, lines.Count > 0, reasons));
        if (reasons.Count == 0) return null;
        if (lines.Count > 0) remedy.AddRange(DropIn.Adding("Service", lines));
        return Mistake(path, reasons, account.IsDynamic ? [Elsewhere] : [.. remedy]);
    }

    private string Elsewhere => $"# move any data, and set {Variables.Data}="
        + Sandbox.ManagedBy(unit.File).Select(static one => one.Path).FirstOrDefault(Variables.DefaultDataDirectory);

    private static string Hides(SandboxMount mount) => $"{mount.Cause} hides {mount.Path}";

    private static SettingMistake Mistake(string path, List<string> reasons, string[] remedy) =>
        new(Variables.Data, $"{UnitFile.Name} cannot keep its data in {path}: {string.Join("; ", reasons)}") { Remedy = remedy };

    private SettingMistake Instead(string path, string reason, string other) =>
        Mistake(path, [reason], [.. MistakeOf(other)?.Remedy ?? [], $"# set {Variables.Data}={other}"]);

    // Nobody should be told to give /srv away with all that is in it.
    private bool IsOthers(PathWalk walk) => unit.Sandbox.Managing(walk.End) is null && !File.Exists(DataDirectory.LockOf(walk.OnHost))
        && !DataDirectory.WasUsed(walk.OnHost) && Entries(walk.OnHost, isDeep: false).Any();

    // The unit's lines that open the sandbox for a directory.
    private List<string> Unlocking(string path, SandboxMount? hiding, List<string> reasons)
    {
        var word = UnitFile.Word(path);
        if (hiding is null)
        {
            if (unit.Sandbox.KeepingReadOnly(path) is not { } mount) return [];
            reasons.Add($"{mount.Cause} makes it read-only");
            var isNamed = mount.Path == path && mount.Cause.StartsWith("ReadOnly", StringComparison.Ordinal);
            return [.. isNamed ? Without(mount) : [], $"ReadWritePaths={word}"];
        }

        reasons.Add(Hides(hiding));
        return hiding.Kind == MountKind.Empty ? [$"BindPaths={word}"]
            : hiding.Cause.StartsWith(Sandbox.Home, StringComparison.Ordinal) ? [$"{Sandbox.Home}tmpfs", $"BindPaths={word}"]
            : [.. Without(hiding), $"ReadWritePaths={word}"];
    }

    // A list loses one entry only by being written anew.
    private IEnumerable<string> Without(SandboxMount mount)
    {
        var key = mount.Cause[..(mount.Cause.IndexOf('=', StringComparison.Ordinal) + 1)];
        return unit.Sandbox.Mounts.Where(other => other != mount && other.Cause.StartsWith(key, StringComparison.Ordinal))
            .Select(other => key + UnitFile.Word(other.Cause[key.Length..])).Prepend(key);
    }

    // The commands that make the directory the account's. A line of the unit needs it to exist.
    private string[] Owning(PathWalk walk, bool mustExist, List<string> reasons)
    {
        if (walk.IsMissing)
        {
            if (!mustExist && (walk.Parent is not { } parent || account.May(parent, FileFacts.Write | FileFacts.Execute))) return [];
            reasons.Add($"it does not exist, and {account.User} cannot create it");
            return [Shell.Command("install -d -m 700 -o", account.User, "-g", account.Group, walk.OnHost)];
        }

        if (walk.Facts is not { IsDirectory: true }) return [];
        if (Entries(walk.OnHost, isDeep: true).Prepend(walk.OnHost).FirstOrDefault(IsRefused) is not { } refused) return [];
        reasons.Add($"{account.User} may not write {refused}");
        return [Shell.Command("chown -R", $"{account.User}:{account.Group}", walk.OnHost), Shell.Command("chmod -R u+rwX", walk.OnHost)];
    }

    // A file that is only read, such as a key, needs no more. The lock is opened for writing, and stands for all that another user made.
    private bool IsRefused(string path) => FileFacts.Of(path) is { IsLink: false } facts
        && !account.May(facts, facts.IsDirectory ? All : FileFacts.Read | (IsWritten(path) ? FileFacts.Write : 0));

    private static bool IsWritten(string path) => path == DataDirectory.LockOf(Path.GetDirectoryName(path)!);

    private static IEnumerable<string> Entries(string directory, bool isDeep) => Directory
        .EnumerateFileSystemEntries(
            directory, "*", new EnumerationOptions { RecurseSubdirectories = isDeep, AttributesToSkip = FileAttributes.ReparsePoint })
        .Where(static entry => !entry.Contains("/lost+found", StringComparison.Ordinal)).Take(EntriesMax);
}
