using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>What the installed unit gives its agent: settings, an environment, credentials and a view of the files.</summary>
internal sealed class AgentUnit
{
    public const string SettingsOption = "--env-file";

    public AgentUnit(UnitFile file)
    {
        (File, Sandbox, Credentials) = (file, new(file), new(file));
        List<SettingLine> variables = [.. file.Lines("Environment").SelectMany(static line => UnitFile.Split(line.Value)
            .Select(static word => word.Split('=', 2)).Where(static pair => pair.Length == 2)
            .Select(pair => new SettingLine(pair[0], pair[1], line.Place)))];
        foreach (var path in EnvironmentFiles) variables.AddRange(EnvironmentFile.ReadLines(path, TextOf(path), out _));
        Environment = variables;
        SettingsFile = OptionIn(file.Words("ExecStart").Select(WithVariables).ToList()) is { } named ? Absolute(named) : null;
    }

    public UnitFile File { get; }

    public Sandbox Sandbox { get; }

    public UnitCredentials Credentials { get; }

    /// <summary>The variables that systemd sets; a later line takes precedence.</summary>
    public IReadOnlyList<SettingLine> Environment { get; }

    /// <summary>The file that the agent reads itself; null for none.</summary>
    public string? SettingsFile { get; }

    /// <summary>Where the agent looks for programs.</summary>
    public string SearchPath => Environment.LastOrDefault(static line => line.Name == "PATH")?.Value ?? Programs.DefaultSearchPath;

    private IEnumerable<string> EnvironmentFiles => File.Lines("EnvironmentFile").SelectMany(static line => Matching(line.Value));

    /// <summary>The text of a small file; empty when this process cannot read it.</summary>
    public static string TextOf(string path)
    {
        try
        {
            return WrittenFile.ReadText(path, Bounds.EnvironmentFileSizeMax) ?? "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    /// <summary>Whether a file holds the unit's settings.</summary>
    public bool Reads(string file) => EnvironmentFiles.Append(SettingsFile is null ? null : Findable(SettingsFile))
        .Any(own => own is not null && PathWalk.Real(own) == PathWalk.Real(Path.GetFullPath(file)));

    /// <summary>A path of the settings as the agent takes it.</summary>
    public string Absolute(string path) => Path.Combine(File.Text("WorkingDirectory").TrimStart('-') is ['/', ..] own ? own : "/", path);

    /// <summary>Where a process outside the unit finds the file that the agent gets at a path; that path if there is no other.</summary>
    public string Findable(string path)
    {
        var seen = Absolute(path);
        var found = UnitCredentials.Has(seen) ? Credentials.SourceOf(seen) : new PathWalk(seen, Sandbox, null).OnHost;
        return found is not null && found != PathWalk.Real(Path.GetFullPath(path)) && TextOf(found).Length > 0 ? found : path;
    }

    /// <summary>What the unit's own lines name and the host lacks, so that systemd starts nothing.</summary>
    public IEnumerable<SettingMistake> Mistakes()
    {
        var paths = Sandbox.Mounts.Where(mount => mount.IsRequired && IsMissing(mount.Source ?? mount.Path) && !IsMade(mount));
        var files = File.Lines("EnvironmentFile").Where(static line => line.Value is ['/', ..] && Matching(line.Value).All(IsMissing));
        return
        [
            .. paths.Select(static mount => new SettingMistake(
                UnitFile.Name, $"the path of {mount.Cause} does not exist; create it, or remove it from the unit")
            {
                Remedy = [Shell.Command("install -d", mount.Source ?? mount.Path)],
            }),
            .. files.Select(static line => new SettingMistake(
                UnitFile.Name, $"{line.Value} does not exist; create it, or write - before its path") { Place = line.Place }),
            .. EnvironmentFiles.SelectMany(CommentsIn),
            .. Credentials.Mistakes(),
        ];
    }

    // Whether systemd makes a path before it needs it.
    private bool IsMade(SandboxMount mount) => Sandbox.Mounts.Any(made =>
        (made.IsManaged || (made.Source is not null && mount.Source is null)) && Sandbox.IsWithin(made.Path, mount.Source ?? mount.Path));

    // systemd hands a comment after a value on as a part of it, which the agent rejects.
    private static IEnumerable<SettingMistake> CommentsIn(string file) => TextOf(file).Split('\n').Index()
        .Where(static line => line.Item.StartsWith(Variables.Prefix, StringComparison.Ordinal) && EnvironmentFile.CommentIn(line.Item) >= 0)
        .Select(line => new SettingMistake(
            line.Item.Split('=')[0], "EnvironmentFile= treats a comment (#) as part of the value; put it on a line of its own")
        {
            Place = $"{file}:{line.Index + 1}",
        });

    private static bool IsMissing(string path) => new PathWalk(path, null, null).IsMissing;

    private static IEnumerable<string> Matching(string value)
    {
        var path = value.TrimStart('-');
        if (!path.StartsWith('/')) return [];
        return path.AsSpan().ContainsAny('*', '?') && Path.GetDirectoryName(path) is var folder && Directory.Exists(folder)
            ? Directory.GetFiles(folder, Path.GetFileName(path)).Order(StringComparer.Ordinal)
            : [path];
    }

    private static string? OptionIn(List<string> words) => words.IndexOf(SettingsOption) is >= 0 and var at
        ? words.ElementAtOrDefault(at + 1)
        : words.Find(static word => word.StartsWith(SettingsOption + "=", StringComparison.Ordinal))?.Split('=', 2)[1];

    private string WithVariables(string word) => Environment.Reverse().Append(new("CREDENTIALS_DIRECTORY", UnitFile.Credentials, ""))
        .Aggregate(word, static (text, line) => text == $"${line.Name}" ? line.Value : text.Replace($"${{{line.Name}}}", line.Value));
}
