using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>Judges a file as the unit's user and sandbox would, and finds the lines that let the unit, and nobody else, use it.</summary>
/// <param name="unit">The unit.</param>
/// <param name="account">Its account.</param>
internal sealed class FileAccessCheck(AgentUnit unit, UnitAccount account)
{
    private const string Copies = "/etc/cheops";

    /// <summary>What keeps the unit from using a file; null for nothing. A file that nobody finds is another check's business.</summary>
    public SettingMistake? MistakeOf(NamedFile file)
    {
        var path = unit.Absolute(file.Path);
        var found = UnitCredentials.Has(path) ? OfCredential(file, path) : OfFile(file, path);
        return found is null ? null : found with { IsWarning = file.IsOptional };
    }

    private SettingMistake? OfCredential(NamedFile file, string path)
    {
        if (file.IsBeside || unit.Credentials.Gives(path)) return null;
        var id = Path.GetFileName(path);
        var (source, own) = ($"/etc/credstore/{id}", $"{UnitFile.Credentials}/{id}");
        string[] remedy = [$"# put the file at {source}, with mode 600", .. UnitCredentials.Loading(id, source)];
        return new(file.Variable, $"{UnitFile.Name} has no credential at {path}")
        {
            Remedy = own == path ? remedy : [.. remedy, .. Setting(file, own)],
        };
    }

    private SettingMistake? OfFile(NamedFile file, string path)
    {
        var walk = new PathWalk(path, unit.Sandbox, account);
        if (walk.IsMissing && Path.GetFullPath(file.Path) is var here && here != Path.GetFullPath(path) && File.Exists(here))
        {
            var rest = OfFile(file with { Path = here }, here)?.Remedy ?? [];
            return new(file.Variable, $"{UnitFile.Name} looks for {file.Path} at {path}, which does not exist")
            {
                Remedy = [.. Setting(file, here), .. rest],
            };
        }

        if (walk.HiddenBy is { } mount)
        {
            var hidden = $"{UnitFile.Name} does not see {path}, since {mount.Cause} hides {mount.Path}";
            return new(file.Variable, hidden) { Remedy = account.IsDynamic ? Handing(file, path) : Copying(file, path) };
        }

        return Refusal(file, path, walk);
    }

    private SettingMistake? Refusal(NamedFile file, string path, PathWalk walk)
    {
        var right = file.Use == FileUse.Run ? FileFacts.Execute : FileFacts.Read;
        var remedy = walk.Closed.SelectMany(closed => account.Granting(closed.Key, closed.Value, FileFacts.Execute)).ToList();
        if (walk.Facts is { } facts && !account.May(facts, right) && !PathWalk.IsTakenOver(walk.End, unit.Sandbox, account))
        {
            remedy.AddRange(file.Use == FileUse.ReadAlone
                ? [$"{Shell.Command("chown", account.User, walk.OnHost)} && {Shell.Command("chmod 600", walk.OnHost)}"]
                : account.Granting(walk.OnHost, facts, right));
        }

        if (remedy.Count == 0 || walk.IsMissing) return null;
        var way = walk.Closed.Count == 0 ? "" : $": it may not enter {string.Join(", ", walk.Closed.Keys)}";
        var verb = file.Use == FileUse.Run ? "run" : "read";
        return new(file.Variable, $"{account.User}, the user of {UnitFile.Name}, may not {verb} {path}{way}")
        {
            Remedy = account.IsDynamic ? Handing(file, path) : remedy,
        };
    }

    // The copy keeps the whole path, so that it replaces no other file of that name.
    private string[] Copying(NamedFile file, string path)
    {
        var copy = file.Use == FileUse.Run ? $"/usr/local/bin/{Path.GetFileName(path)}" : Copies + Path.GetFullPath(path);
        var install = file.Use switch
        {
            FileUse.Run => "install -m 755",
            FileUse.ReadAlone => Shell.Command("install -D -m 600 -o", account.User),
            _ => Shell.Command("install -D -m 640 -g", account.Group),
        };
        return [Shell.Command(install, path, copy), .. Setting(file, copy)];
    }

    private string[] Handing(NamedFile file, string path)
    {
        if (file.Use == FileUse.Run) return Copying(file, path);
        var id = Path.GetFullPath(path).TrimStart('/').Replace('/', '-').Replace(':', '-');
        return [.. UnitCredentials.Loading(id, path), .. Setting(file, $"{UnitFile.Credentials}/{id}")];
    }

    private static string[] Setting(NamedFile file, string path) =>
        file.IsBeside ? []
        : file.Variable is Variables.Profiles or AgentUnit.SettingsOption ? [$"# in {file.Variable}, replace {file.Path} by {path}"]
        : [$"# set {file.Variable}={path}"];
}
