using System.ComponentModel;
using System.Diagnostics;
using System.Net;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Has a nats-server judge a configuration, with the certificates that it names. Nothing is bound.</summary>
internal static class ConfigurationCheck
{
    private const int TimeMaxMs = 30_000;
    private const int AnyPort = 4222;

    /// <summary>Why a server refuses a file, in one line; null when it takes it.</summary>
    /// <param name="program">The server's path.</param>
    /// <param name="file">The configuration.</param>
    /// <exception cref="Win32Exception">It cannot be started.</exception>
    public static string? RefusalOf(string program, string file)
    {
        var start = new ProcessStartInfo(program, ["-t", "-c", file])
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
        if (check.ExitCode == 0) return null;
        if (end.IsCancellationRequested) return $"it has not answered within {TimeMaxMs / 1000} s";
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return lines.Length == 0 ? $"it ended with code {check.ExitCode}" : string.Join("; ", lines);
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
