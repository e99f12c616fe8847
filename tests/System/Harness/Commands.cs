using System.Diagnostics;
using System.Text.Json;

namespace Cheops.Tests.System.Harness;

/// <summary>What a command that ran to its end did.</summary>
internal sealed record Ran(int ExitCode, string Output, string Error)
{
    public string All => $"exit {ExitCode}\n{Output}\n{Error}";

    /// <summary>Fails the test unless the command succeeded.</summary>
    public Ran Succeeded()
    {
        Assert.True(ExitCode == 0, All);
        return this;
    }

    /// <summary>Fails the test unless the command ended with this code, and its error has each of these names and values.</summary>
    public void Failed(int exitCode, params string[] names) =>
        Assert.True(ExitCode == exitCode && names.All(name => Error.Contains(name, StringComparison.Ordinal)), All);

    /// <summary>What it has printed, as JSON. Without any output, the test fails with the command's error.</summary>
    /// <param name="more">What else may explain that.</param>
    public JsonElement Json(Func<string>? more = null)
    {
        if (Output.Length == 0) Assert.Fail($"the command has printed nothing: {All}\n{more?.Invoke()}");
        return JsonElement.Parse(Output);
    }

    /// <summary>The names of the alerts that <c>cheops status -o json</c> has printed.</summary>
    public string[] Alerts() =>
    [
        .. Json().GetProperty("alerts").EnumerateArray()
            .Select(static alert => alert.GetProperty("name").GetString()!).Distinct(),
    ];
}

/// <summary>Runs commands to their end.</summary>
internal static class Commands
{
    public static async Task<Ran> RunAsync(
        IEnumerable<string> line, IReadOnlyDictionary<string, string>? environment = null, TimeSpan? most = null, string? input = null)
    {
        string[] words = [.. line];
        var start = new ProcessStartInfo(
            words[0], words[1..])
        { RedirectStandardOutput = true, RedirectStandardError = true, RedirectStandardInput = true };
        SetEnvironment(start, environment ?? new Dictionary<string, string>());
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEndAsync();
        var error = process.StandardError.ReadToEndAsync();
        if (input is not null) await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        using var limit = new CancellationTokenSource(most ?? Wait.Long);
        try
        {
            await process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException(
                $"not within {(most ?? Wait.Long).TotalSeconds} s: {string.Join(' ', words)}\n{await output}\n{await error}");
        }

        return new Ran(process.ExitCode, await output, await error);
    }

    public static Task<Ran> ShellAsync(string script, IReadOnlyDictionary<string, string>? environment = null, TimeSpan? most = null) =>
        RunAsync(["bash", "-euo", "pipefail", "-c", script], environment, most);

    /// <summary>
    /// Writes an executable script, by a process of its own. A file that this process has open is inherited by the children of other
    /// tests until their exec, and cannot be executed meanwhile ("Text file busy").
    /// </summary>
    public static async Task WriteScriptAsync(string path, string script) =>
        (await RunAsync(["sh", "-c", "cat > \"$0\" && chmod 700 \"$0\"", path], input: script)).Succeeded();

    internal static void SetEnvironment(ProcessStartInfo start, IReadOnlyDictionary<string, string> environment)
    {
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("CHEOPS_", StringComparison.Ordinal)).ToArray())
            start.Environment.Remove(name);
        start.Environment.Remove("http_proxy");
        start.Environment.Remove("https_proxy");
        start.Environment[Slack.Variable] = $"{Slack.Ms}";
        foreach (var (name, value) in environment) start.Environment[name] = value;
    }
}
