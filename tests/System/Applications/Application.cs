using System.Globalization;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Applications;

/// <summary>A real application at several sites, run by its script; its state is in a directory of the test's own.</summary>
internal sealed class Application(string script, IReadOnlyDictionary<string, string> environment) : IAsyncDisposable
{
    private readonly Dictionary<string, string> _environment = new(environment);

    public IReadOnlyDictionary<string, string> Environment => _environment;

    /// <summary>Where <c>scripts/setup-apps</c> keeps what it has downloaded or prepared.</summary>
    public static string Cache { get; } = Path.Combine(
        Variable("XDG_CACHE_HOME") ?? Path.Combine(Variable("HOME") ?? "", ".cache"), "cheops");

    /// <summary>The path of one of the scripts in <c>tests/Applications</c>.</summary>
    public static string Script(string folder, string name) => Path.Combine(Places.Repository, "tests", "Applications", folder, name);

    /// <summary>A variable of the test's process; null if it is empty.</summary>
    public static string? Variable(string name) =>
        global::System.Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>The process that a script has started, by the file in which it has noted it.</summary>
    public static int PidIn(string file) => int.Parse(File.ReadAllText(file).Split(' ')[0], CultureInfo.InvariantCulture);

    /// <summary>Ends such a process.</summary>
    public static Task EndAsync(string pidFile, int signal)
    {
        var pid = PidIn(pidFile);
        Daemon.Signal(pid, signal);
        return Wait.UntilAsync($"the process of {pidFile} ends", () =>
        {
            // It is an orphan, and not every container's first process reaps those. Its sockets are closed when its last thread ends.
            var process = $"/proc/{pid}";
            return !Directory.Exists(process)
                || (File.ReadAllText($"{process}/stat").Contains(") Z ", StringComparison.Ordinal)
                    && Directory.GetDirectories($"{process}/task").Length == 1);
        });
    }

    /// <summary>Starts the agents that a test has killed, and waits until all sites see each other.</summary>
    public static async Task RestoreAsync(Mesh mesh)
    {
        await Task.WhenAll(mesh.Sites.Where(site => site.Agent.HasExited).Select(site => site.StartAsync()));
        await mesh.LinkedAsync();
    }

    /// <summary>Runs the script, which must succeed.</summary>
    public async Task<string> RunAsync(TimeSpan most, params string[] arguments)
    {
        // To a file: what the script starts keeps its standard streams open, and a pipe would not end.
        var output = Path.GetTempFileName();
        try
        {
            var words = string.Join(' ', arguments.Select(word => $"'{word}'"));
            var ran = await Commands.ShellAsync($"'{script}' {words} >'{output}' 2>&1 </dev/null", _environment, most);
            var text = await File.ReadAllTextAsync(output);
            Assert.True(ran.ExitCode == 0, $"{script} {words}: exit {ran.ExitCode}\n{text}\n{ran.Error}");
            return text;
        }
        finally
        {
            File.Delete(output);
        }
    }

    public async ValueTask DisposeAsync() => await RunAsync(TimeSpan.FromMinutes(2), "down", "--purge");
}
