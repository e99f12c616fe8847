using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Cheops.Tests.Mutation;

/// <summary>What a run of tests came to. When all is empty, they have passed.</summary>
/// <param name="Failed">The first test that failed.</param>
/// <param name="Ended">How the run ended early, without a test that failed.</param>
/// <param name="Unusable">Why no test ran.</param>
internal sealed record TestRun(string Failed = "", string Ended = "", string Unusable = "");

/// <summary>A copy of the source in which mutations are made, built and tested, so that the source itself is never touched.</summary>
internal sealed partial class Workshop : IDisposable
{
    private static readonly TimeSpan RunTimeMax = TimeSpan.FromMinutes(30);

    private static readonly string[] NotCopied = [".git", ".work", "bin", "obj", "out", "TestResults"];

    // Analyzers and symbols cost time here. The documentation stays, since tests of the API read their schemas from it.
    private static readonly string[] Cheap =
    [
        "-nodeReuse:false", "-p:RunAnalyzers=false", "-p:EnforceCodeStyleInBuild=false", "-p:TreatWarningsAsErrors=false",
        "-p:MSBuildTreatWarningsAsErrors=false", "-p:DebugType=none",
    ];

    private readonly string _root = Directory.CreateTempSubdirectory("cheops-mutate-").FullName;

    private readonly string _source;

    /// <summary>Copies the source, with a switch for each of the mutations that can have one.</summary>
    public Workshop(string source, IEnumerable<Mutation> mutations)
    {
        _source = source;
        Copy(new DirectoryInfo(source), _root);
        foreach (var ofFile in mutations.GroupBy(one => one.File))
            File.WriteAllText(Path.Combine(_root, ofFile.Key), Switchboard.Combine(Original(ofFile.Key), ofFile));
    }

    [GeneratedRegex(@"^\s+Failed (?<name>[^\s(]+)", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex FailedTest { get; }

    [GeneratedRegex(@"[^/\n]*error [A-Z]+[0-9]+: [^\[\n]*")]
    private static partial Regex CompilerError { get; }

    private static void Copy(DirectoryInfo from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in from.EnumerateFiles()) file.CopyTo(Path.Combine(to, file.Name));
        foreach (var directory in from.EnumerateDirectories().Where(directory => !NotCopied.Contains(directory.Name)))
            Copy(directory, Path.Combine(to, directory.Name));
    }

    private string Original(string file) => File.ReadAllText(Path.Combine(_source, file));

    /// <summary>Whether the prepared build has a mutation, so that it needs no build of its own.</summary>
    public bool HasSwitch(Mutation mutation) => Switchboard.CanSwitch(Original(mutation.File), mutation);

    /// <summary>Builds a project of tests with all switches, and keeps the result.</summary>
    /// <exception cref="UnusableException">It does not build.</exception>
    public void Prepare(string project)
    {
        if (Build(project, []) is { } error) throw new UnusableException($"tests/{project} does not build: {error}");
        Copy(new DirectoryInfo(OutputOf(project, isPrepared: false)), OutputOf(project, isPrepared: true));
    }

    /// <summary>Builds a prepared project with a mutation that has no switch.</summary>
    /// <returns>Null when it builds, else what the compiler says.</returns>
    public string? BuildWith(Mutation mutation, string project)
    {
        var file = Path.Combine(_root, mutation.File);
        var prepared = File.ReadAllText(file);
        File.WriteAllText(file, mutation.Apply(Original(mutation.File)));
        var error = Build(project, ["--no-restore"]);
        File.WriteAllText(file, prepared);
        return error;
    }

    private string? Build(string project, string[] options)
    {
        var start = new ProcessStartInfo(
            "dotnet", ["build", Path.Combine(_root, "tests", project), "-c", "Release", "-v", "quiet", "-nologo", .. Cheap, .. options]);
        var (code, output) = Run(start);
        if (code == 0) return null;
        var errors = CompilerError.Matches(output).Select(error => error.Value).Distinct().ToList();
        return errors.Count > 0 ? string.Join("; ", errors) : Tail(output);
    }

    /// <summary>Runs tests until the first that fails, with a mutation or with none.</summary>
    public TestRun Test(string project, string filter, Mutation? mutation)
    {
        var folder = OutputOf(project, isPrepared: mutation is null || HasSwitch(mutation));
        var start = new ProcessStartInfo("dotnet",
        [
            "test", Path.Combine(folder, $"Cheops.Tests.{project}.dll"), "--nologo", "--filter", filter,
            "--results-directory", Path.Combine(_root, "TestResults"), "--blame-hang-timeout", TestTimeMaxIn(project, filter),
            "--blame-hang-dump-type", "none", "--", "xUnit.StopOnFail=true", "xUnit.PreEnumerateTheories=false",
        ]);

        // The system tests run the agent that was copied beside them.
        start.Environment["CHEOPS_BIN"] = Path.Combine(folder, "cheops");
        start.Environment[Switchboard.Variable] = mutation?.Name;
        var (code, output) = Run(start);
        if (FailedTest.Match(output) is { Success: true } failed) return new TestRun(Failed: failed.Groups["name"].Value);
        if (code == null || output.Contains("inactivity time", StringComparison.Ordinal)) return new TestRun(Ended: "(they do not end)");
        if (code != 0 && output.Contains("aborted", StringComparison.Ordinal)) return new TestRun(Ended: "(the test process ended)");
        return code == 0 && output.Contains("Passed!", StringComparison.Ordinal) ? new TestRun() : new TestRun(Unusable: Tail(output));
    }

    // A run in which no test ends for so long hangs. One test of the simulation may run hundreds of worlds.
    private static string TestTimeMaxIn(string project, string filter) =>
        project != "Unit" ? "5m" : filter.StartsWith("FullyQualifiedName=", StringComparison.Ordinal) && !filter.Contains('|')
            ? "40s"
            : "90s";

    private string OutputOf(string project, bool isPrepared) =>
        Path.Combine(_root, "tests", project, "bin", "Release", isPrepared ? "prepared" : "net11.0");

    // Null for the code: it took too long.
    private static (int? Code, string Output) Run(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        start.Environment.Remove("CHEOPS_ARTIFACTS");
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        var ended = process.WaitForExit(RunTimeMax);
        if (!ended) process.Kill(entireProcessTree: true);
        process.WaitForExit();
        return (ended ? process.ExitCode : null, output.Result + errors.Result);
    }

    private static string Tail(string output) => string.Join(' ', output.Split('\n', StringSplitOptions.RemoveEmptyEntries).TakeLast(4));

    public void Dispose() => Directory.Delete(_root, recursive: true);
}
