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
    // A run in which no test ends for so long hangs.
    private const string TestTimeMax = "5m";

    private static readonly TimeSpan RunTimeMax = TimeSpan.FromMinutes(30);

    private static readonly string[] NotCopied = [".git", ".work", "bin", "obj", "out", "TestResults"];

    // Analyzers, documentation and symbols cost time here, and have nothing to say about a mutation.
    private static readonly string[] Cheap =
    [
        "-nodeReuse:false", "-p:RunAnalyzers=false", "-p:EnforceCodeStyleInBuild=false", "-p:TreatWarningsAsErrors=false",
        "-p:MSBuildTreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false", "-p:DebugType=none",
    ];

    private readonly string _root = Directory.CreateTempSubdirectory("cheops-mutate-").FullName;

    /// <summary>Copies the source.</summary>
    public Workshop(string source) => Copy(new DirectoryInfo(source), _root);

    [GeneratedRegex(@"^\s+Failed (?<name>[^\s(]+)", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex FailedTest { get; }

    [GeneratedRegex(@"error [A-Z]+[0-9]+: [^\[\n]*")]
    private static partial Regex CompilerError { get; }

    private static void Copy(DirectoryInfo from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in from.EnumerateFiles()) file.CopyTo(Path.Combine(to, file.Name));
        foreach (var directory in from.EnumerateDirectories().Where(directory => !NotCopied.Contains(directory.Name)))
            Copy(directory, Path.Combine(to, directory.Name));
    }

    /// <summary>Makes a mutation; disposing of what it gives takes it back.</summary>
    public IDisposable Make(Mutation mutation)
    {
        var file = Path.Combine(_root, mutation.File);
        var original = File.ReadAllText(file);
        File.WriteAllText(file, mutation.Apply(original));
        return new Undo(file, original);
    }

    /// <summary>Builds a project of tests as it is, and keeps the result for runs without a mutation.</summary>
    /// <exception cref="UnusableException">It does not build.</exception>
    public void Prepare(string project)
    {
        if (Build(project, []) is { } error) throw new UnusableException($"tests/{project} does not build: {error}");
        Copy(new DirectoryInfo(OutputOf(project, isMutated: true)), OutputOf(project, isMutated: false));
    }

    /// <summary>Builds what has changed of a project that was prepared.</summary>
    /// <returns>Null when it builds, else what the compiler says.</returns>
    public string? Build(string project) => Build(project, ["--no-restore"]);

    private string? Build(string project, string[] options)
    {
        var start = new ProcessStartInfo(
            "dotnet", ["build", Path.Combine(_root, "tests", project), "-c", "Release", "-v", "quiet", "-nologo", .. Cheap, .. options]);
        var (code, output) = Run(start);
        return code == 0 ? null : CompilerError.Match(output) is { Success: true } found ? found.Value : Tail(output);
    }

    /// <summary>Runs tests until the first that fails: as they were built last, or as they were prepared.</summary>
    public TestRun Test(string project, string filter, bool isMutated)
    {
        var folder = OutputOf(project, isMutated);
        var start = new ProcessStartInfo("dotnet",
        [
            "test", Path.Combine(folder, $"Cheops.Tests.{project}.dll"), "--nologo", "--filter", filter,
            "--results-directory", Path.Combine(_root, "TestResults"), "--blame-hang-timeout", TestTimeMax,
            "--blame-hang-dump-type", "none", "--", "xUnit.StopOnFail=true",
        ]);

        // The system tests run the agent that was copied beside them.
        start.Environment["CHEOPS_BIN"] = Path.Combine(folder, "cheops");
        var (code, output) = Run(start);
        if (FailedTest.Match(output) is { Success: true } failed) return new TestRun(Failed: failed.Groups["name"].Value);
        if (code == null || output.Contains("inactivity time", StringComparison.Ordinal)) return new TestRun(Ended: "(they do not end)");
        if (code != 0 && output.Contains("aborted", StringComparison.Ordinal)) return new TestRun(Ended: "(the test process ended)");
        return code == 0 && output.Contains("Passed!", StringComparison.Ordinal) ? new TestRun() : new TestRun(Unusable: Tail(output));
    }

    private string OutputOf(string project, bool isMutated) =>
        Path.Combine(_root, "tests", project, "bin", "Release", isMutated ? "net10.0" : "unmutated");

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

    private sealed class Undo(string file, string original) : IDisposable
    {
        public void Dispose() => File.WriteAllText(file, original);
    }
}
