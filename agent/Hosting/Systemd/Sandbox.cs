namespace Cheops.Agent.Hosting.Systemd;

/// <summary>What a line of a unit does to a directory and all below it. Of two at one path, the later kind wins.</summary>
internal enum MountKind
{
    Writable,
    ReadOnly,

    /// <summary>A new file system covers it. Only a bind brings something back.</summary>
    Empty,

    /// <summary>Nothing brings anything back.</summary>
    Inaccessible,
}

/// <summary>One mount of a unit's namespace.</summary>
/// <param name="Path">Where it is, without symbolic links.</param>
/// <param name="Kind">What it does.</param>
/// <param name="Cause">The unit's line, for a person.</param>
internal sealed record SandboxMount(string Path, MountKind Kind, string Cause)
{
    /// <summary>The host's path that a bind shows there; null for any other mount.</summary>
    public string? Source { get; init; }

    /// <summary>Whether systemd makes the directory, and gives it to the unit's user.</summary>
    public bool IsManaged { get; init; }

    /// <summary>Whether the start fails while the host has no such path.</summary>
    public bool IsRequired { get; init; }
}

/// <summary>The file system as a unit sees it, by systemd.exec(5).</summary>
internal sealed class Sandbox
{
    public const string Home = "ProtectHome=", Temporary = "PrivateTmp=yes";

    private readonly UnitFile _unit;
    private readonly List<SandboxMount> _mounts = [];

    public Sandbox(UnitFile unit)
    {
        _unit = unit;
        var isDynamic = unit.Switch("DynamicUser") == "yes";
        AddSystem(isDynamic ? "strict" : unit.Switch("ProtectSystem", "full", "strict"));
        AddHome(unit.Switch("ProtectHome", "read-only", "tmpfs") is var home && isDynamic && home == "no" ? "read-only" : home);
        if (isDynamic || unit.Switch("PrivateTmp", "disconnected") != "no") Add(MountKind.Empty, Temporary, "/tmp", "/var/tmp");
        foreach (var word in unit.Words("TemporaryFileSystem")) Add(MountKind.Empty, $"TemporaryFileSystem={word}", word.Split(':')[0]);
        AddListed(MountKind.Writable, "ReadWrite");
        AddListed(MountKind.ReadOnly, "ReadOnly");
        AddListed(MountKind.Inaccessible, "Inaccessible");
        AddBinds();
        AddManaged();

        // On the host these are closed. The unit gets new ones, with only its own directories in them.
        if (isDynamic) Add(MountKind.Empty, "DynamicUser=yes", "/var/lib/private", "/var/cache/private", "/var/log/private");
    }

    public IReadOnlyList<SandboxMount> Mounts => _mounts;

    /// <summary>The directories that systemd makes for a unit, as they are written.</summary>
    public static IEnumerable<(string Key, string Path)> ManagedBy(UnitFile unit) =>
        new[] { ("State", "/var/lib"), ("Cache", "/var/cache"), ("Logs", "/var/log"), ("Runtime", "/run") }.SelectMany(kind =>
            unit.Words($"{kind.Item1}Directory").Select(word => ($"{kind.Item1}Directory", Path.Join(kind.Item2, word.Split(':')[0]))));

    /// <summary>Whether a path is a directory, or below it.</summary>
    public static bool IsWithin(string path, string directory) =>
        (path + "/").StartsWith(directory.TrimEnd('/') + "/", StringComparison.Ordinal);

    /// <summary>The mount that hides a path; null when the unit sees it.</summary>
    public SandboxMount? Hiding(string path) =>
        _mounts.Find(mount => mount.Kind == MountKind.Inaccessible && IsWithin(path, mount.Path))
        ?? (Covering(path) is { Kind: MountKind.Empty } empty ? empty : null);

    /// <summary>Whether systemd makes a directory only as the way to a bind below it.</summary>
    public bool LeadsToBind(string path) => Hiding(path) is null or { Kind: MountKind.Empty } && _mounts.Exists(mount =>
        mount.Source is not null && mount.Path != path && IsWithin(mount.Path, path)
        && (Hiding(path) is not null || !Path.Exists(OnHost(path))));

    /// <summary>The host's path of what the unit sees at a path.</summary>
    public string OnHost(string path) =>
        Covering(path) is { Source: { } source } bind ? Path.Join(source, path[bind.Path.Length..]) : path;

    /// <summary>The mount that keeps the unit from writing at a path; null for none.</summary>
    public SandboxMount? KeepingReadOnly(string path) =>
        Deepest(path, static _ => true) is { Kind: MountKind.ReadOnly } mount ? mount : null;

    /// <summary>The directory of systemd's making that a path is in; null for none.</summary>
    public SandboxMount? Managing(string path) => Deepest(path, static mount => mount.IsManaged);

    private SandboxMount? Covering(string path) => Deepest(path, static mount => mount.Source is not null || mount.Kind == MountKind.Empty);

    private SandboxMount? Deepest(string path, Func<SandboxMount, bool> counts) =>
        _mounts.Where(mount => counts(mount) && IsWithin(path, mount.Path)).MaxBy(static mount => (mount.Path.Length, Rank(mount)));

    // What the unit names wins over what ProtectSystem= and ProtectHome= imply at the same path.
    private static int Rank(SandboxMount mount) =>
        mount.Kind == MountKind.ReadOnly && mount.Cause.StartsWith("Protect", StringComparison.Ordinal) ? -1 : (int)mount.Kind;

    private void Add(MountKind kind, string cause, params string[] paths) =>
        _mounts.AddRange(paths.Select(path => new SandboxMount(PathWalk.Real(path), kind, cause)));

    private void AddSystem(string level)
    {
        var cause = $"ProtectSystem={level}";
        if (level is "yes" or "full") Add(MountKind.ReadOnly, cause, "/usr", "/boot", "/efi");
        if (level == "full") Add(MountKind.ReadOnly, cause, "/etc");
        if (level != "strict") return;
        Add(MountKind.ReadOnly, cause, "/");
        Add(MountKind.Writable, cause, "/dev", "/proc", "/sys");
    }

    private void AddHome(string level) => Add(
        level switch { "yes" => MountKind.Inaccessible, "tmpfs" => MountKind.Empty, "read-only" => MountKind.ReadOnly, _ => default },
        Home + level,
        level == "no" && _unit.Switch("ProtectSystem", "full", "strict") != "strict" ? [] : ["/home", "/root", "/run/user"]);

    private void AddListed(MountKind kind, string key)
    {
        foreach (var word in _unit.Words($"{key}Paths", $"{key}Directories"))
        {
            if (word.TrimStart('-').TrimStart('+') is ['/', ..] path)
                _mounts.Add(new(PathWalk.Real(path), kind, $"{key}Paths={word}") { IsRequired = word[0] != '-' });
        }
    }

    private void AddBinds()
    {
        foreach (var line in _unit.Lines("BindPaths", "BindReadOnlyPaths"))
        {
            var key = line.Name.Split('.')[1];
            foreach (var word in UnitFile.Split(line.Value))
            {
                var parts = word.TrimStart('-').Split(':');
                if (parts[0] is not ['/', ..] || (word[0] == '-' && !Path.Exists(parts[0]))) continue;
                var kind = key == "BindPaths" ? MountKind.Writable : MountKind.ReadOnly;
                var target = PathWalk.Real(parts.Length > 1 ? parts[1] : parts[0]);
                _mounts.Add(new(target, kind, $"{key}={word}") { Source = PathWalk.Real(parts[0]), IsRequired = true });
            }
        }
    }

    private void AddManaged()
    {
        foreach (var (key, path) in ManagedBy(_unit))
        {
            var real = PathWalk.Real(path);
            _mounts.Add(new(real, MountKind.Writable, $"{key}=") { Source = real, IsManaged = true });
        }
    }
}
