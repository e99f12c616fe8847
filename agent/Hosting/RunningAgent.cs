using System.Globalization;
using Cheops.Agent.Hosting.Systemd;
using Cheops.Agent.Support;

namespace Cheops.Agent.Hosting;

/// <summary>The sockets of the agent that runs with a data directory, and of its nats-servers. A restart frees them.</summary>
internal sealed class RunningAgent
{
    private const string UnitProcesses = $"/sys/fs/cgroup/system.slice/{UnitFile.Name}/cgroup.procs";

    private readonly HashSet<string> _files = [];
    private readonly uint? _owner;
    private bool _isHidden;

    /// <param name="data">The data directory.</param>
    /// <param name="isOfUnit">Whether the unit's processes count too. They may still run with another directory.</param>
    public RunningAgent(string data, bool isOfUnit)
    {
        _owner = FileFacts.Of(PathWalk.Real(data))?.Owner;
        var @lock = FileFacts.Of(DataDirectory.LockOf(data), out var isMissing);
        _isHidden = @lock is null && !isMissing;

        // proc_locks(5): number, kind, mode, access, process, device and inode.
        var inode = string.Create(CultureInfo.InvariantCulture, $":{@lock?.Inode}");
        var processes = Rows("/proc/locks")
            .Where(row => row is [_, "FLOCK", _, _, _, var file, ..] && file.EndsWith(inode, StringComparison.Ordinal))
            .Select(static row => row[4]).ToList();
        if (isOfUnit) processes.AddRange(Rows(UnitProcesses).SelectMany(static row => row));
        var children = Directory.GetDirectories("/proc").Select(static folder => Path.GetFileName(folder))
            .Where(static name => name.All(char.IsAsciiDigit)).ToLookup(ParentOf);
        var seen = new HashSet<string>();
        for (var at = 0; at < processes.Count; at++)
        {
            if (processes[at] == "0" || !seen.Add(processes[at])) continue;
            AddFilesOf(processes[at]);
            processes.AddRange(children[processes[at]]);
        }
    }

    /// <summary>Whether a socket is one of them. Where this user may not see that, all sockets of the data's owner are.</summary>
    public bool Has(SocketEntry socket) =>
        _files.Contains(string.Create(CultureInfo.InvariantCulture, $"socket:[{socket.Inode}]")) || (_isHidden && socket.UserId == _owner);

    private static IEnumerable<string[]> Rows(string file) =>
        AgentUnit.TextOf(file).Split('\n').Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    // proc_pid_stat(5): the program's name in brackets, the state, the parent.
    private static string ParentOf(string process) =>
        AgentUnit.TextOf($"/proc/{process}/stat").Split(')')[^1].Split(' ') is [_, _, var parent, ..] ? parent : "";

    private void AddFilesOf(string process)
    {
        try
        {
            var files = new DirectoryInfo($"/proc/{process}/fd").GetFileSystemInfos();
            _files.UnionWith(files.Select(static file => file.LinkTarget).OfType<string>());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _isHidden |= e is not DirectoryNotFoundException;
        }
    }
}
