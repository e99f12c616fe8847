using System.ComponentModel;
using System.Diagnostics;
using System.Net;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Has a nats-server judge a configuration, with the certificates that it names. Nothing is bound.</summary>
internal static class ConfigurationCheck
{
    private const int TimeMaxMs = 30_000;
    private const int AnyPort = 4222;

    /// <summary>The oldest version that works.</summary>
    public static Version Oldest { get; } = new(2, 9);

    /// <summary>Why a server refuses a file, in one line; null when it takes it.</summary>
    /// <param name="program">The server's path.</param>
    /// <param name="file">The configuration.</param>
    /// <exception cref="Win32Exception">It cannot be started.</exception>
    public static string? RefusalOf(string program, string file)
    {
        var (code, output) = Run(program, "-t", "-c", file);
        if (code == 0) return null;
        if (code is null) return $"it did not finish the check within {TimeMaxMs / 1000} s";
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return lines.Length == 0 ? $"it exited with code {code}" : string.Join("; ", lines);
    }

    /// <summary>The version that a server reports; null when it reports none.</summary>
    /// <exception cref="Win32Exception">It cannot be started.</exception>
    public static Version? VersionOf(string program) => VersionIn(Run(program, "--version").Output);

    /// <summary>The version in a line such as <c>nats-server: v2.11.0-RC.1</c>; null for none.</summary>
    internal static Version? VersionIn(string output)
    {
        const string Before = "nats-server: v";
        var at = output.IndexOf(Before, StringComparison.Ordinal);
        if (at < 0) return null;
        return Version.TryParse(
            string.Concat(output[(at + Before.Length)..].TakeWhile(one => one == '.' || char.IsAsciiDigit(one))), out var version)
            ? version
            : null;
    }

    // The code is null for a program that had to be ended.
    private static (int? Code, string Output) Run(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
            RedirectStandardInput = true,
        };
        using var check = Process.Start(start) ?? throw new IOException($"{program} could not be started");
        check.StandardInput.Close();

        // What does not end is no nats-server.
        using var end = new CancellationTokenSource(TimeMaxMs);
        using var ending = end.Token.Register(() => check.Kill(entireProcessTree: true));
        var output = check.StandardError.ReadToEnd() + check.StandardOutput.ReadToEnd();
        check.WaitForExit();
        return (check.ExitCode != 0 && end.IsCancellationRequested ? null : check.ExitCode, output);
    }

    /// <summary>Why a server would refuse what an agent writes for it; null when it takes it.</summary>
    /// <param name="program">The server's path.</param>
    /// <param name="options">What the mesh is to be. The configuration is written to its folder, which no agent may use.</param>
    /// <exception cref="IOException">The configuration cannot be written.</exception>
    public static async Task<string?> RefusalOfAsync(string program, MeshOptions options)
    {
        var addresses = new PeerAddresses(Dns.GetHostAddressesAsync);
        await addresses.RefreshAsync(options);
        var file = Path.Combine(options.Directory, "nats-server.conf");
        await File.WriteAllTextAsync(file, NatsConfiguration.Generate(addresses.In(options), new NatsAccess(AnyPort, "unused")));
        try
        {
            // The file is gone when somebody reads this.
            return RefusalOf(program, file)?.Replace(options.Directory + "/", "", StringComparison.Ordinal);
        }
        catch (Win32Exception e)
        {
            return e.Message;
        }
    }
}
