using Cheops.Agent.Support;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>Follows a path as the kernel would for a unit (path_resolution(7)), and notes all that is in the way.</summary>
internal sealed class PathWalk
{
    private const int LinksMax = 40;

    private readonly Sandbox? _sandbox;
    private readonly UnitAccount? _account;

    /// <param name="path">An absolute path.</param>
    /// <param name="sandbox">The unit's mounts; null for the host's view.</param>
    /// <param name="account">Who walks; null for somebody who may enter everything.</param>
    public PathWalk(string path, Sandbox? sandbox, UnitAccount? account)
    {
        (_sandbox, _account) = (sandbox, account);
        var (left, links) = (new Stack<string>(Parts(path)), 0);
        Look();
        while (left.TryPop(out var part))
        {
            Enter();
            var parent = End;
            End = part == ".." ? Path.GetDirectoryName(End) ?? "/" : Path.Join(End, part);
            Look();
            if (Facts is not { IsLink: true } || ++links > LinksMax || new FileInfo(OnHost).LinkTarget is not { } target) continue;
            foreach (var next in Parts(target)) left.Push(next);
            End = target.StartsWith('/') ? "/" : parent;
            Look();
        }
    }

    /// <summary>Where the path leads, as the unit names that place.</summary>
    public string End { get; private set; } = "/";

    /// <summary>The same place as the host names it.</summary>
    public string OnHost => _sandbox?.OnHost(End) ?? End;

    /// <summary>What is there; null for nothing, or when this process may not look.</summary>
    public FileFacts? Facts { get; private set; }

    /// <summary>Whether it is certain that nothing is there.</summary>
    public bool IsMissing { get; private set; }

    /// <summary>The last directory on the way that exists.</summary>
    public FileFacts? Parent { get; private set; }

    /// <summary>The first mount that hides a part of the way; null for none.</summary>
    public SandboxMount? HiddenBy { get; private set; }

    /// <summary>The directories on the way that the account may not enter, by the host's paths.</summary>
    public OrderedDictionary<string, FileFacts> Closed { get; } = [];

    /// <summary>A path without symbolic links, as far as it exists.</summary>
    public static string Real(string path) => new PathWalk(path, null, null).End;

    /// <summary>Whether the start gives a path to the account: systemd takes a whole tree over if its top has another owner.</summary>
    public static bool IsTakenOver(string path, Sandbox sandbox, UnitAccount account) => sandbox.Managing(path) is { } managed
        && (FileFacts.Of(managed.Path) is not { } top || top.Owner != account.Id || top.Group != account.Groups[0]);

    private static IEnumerable<string> Parts(string path) => path.Split('/').Where(static part => part is not ("" or ".")).Reverse();

    private void Look()
    {
        (Facts, IsMissing) = (null, false);
        if (_sandbox?.LeadsToBind(End) == true) return;

        // The top of an empty file system is there, unlike all below it.
        if (_sandbox?.Hiding(End) is { } mount && (mount.Kind != MountKind.Empty || mount.Path != End)) HiddenBy ??= mount;
        Facts = FileFacts.Of(OnHost, out var isMissing);
        IsMissing = isMissing;
    }

    private void Enter()
    {
        if (Facts is not { IsDirectory: true } directory) return;
        Parent = directory;
        if (_account is null || _account.May(directory, FileFacts.Execute)) return;
        if (_sandbox is null || !IsTakenOver(End, _sandbox, _account)) Closed[OnHost] = directory;
    }
}
