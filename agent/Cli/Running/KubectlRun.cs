using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using Cheops.Agent.Cli.Core;

namespace Cheops.Agent.Cli.Running;

/// <summary>Runs <c>kubectl</c> with the scope as a path prefix of its server's URL, which every version keeps.</summary>
internal static class KubectlRun
{
    // Which of the line's options decide the server; each takes a value.
    private static readonly string[] Choosing = ["--kubeconfig", "--context", "--cluster"];

    public static int Run(Invocation invocation, string scope)
    {
        var line = invocation.Rest;
        var arguments = TakeServer(line[1..], out var server);
        if (server is null)
        {
            var asked = AskServer(invocation, line[0], Chosen(arguments), "--server", out var error);
            if (asked is null) return error;
            server = asked;
        }

        var scoped = $"--server={Scoped(server, scope)}";
        return RunCommand.Become(invocation, [line[0], .. Insert(arguments, scoped)], invocation.Context.Environment);
    }

    internal static string Scoped(string server, string scope) => $"{server.TrimEnd('/')}/@{Uri.EscapeDataString(scope)}";

    internal static ImmutableArray<string> TakeServer(ImmutableArray<string> arguments, out string? server) =>
        TakeOption(arguments, ["--server", "-s"], out server);

    /// <summary>Takes an option out of the arguments, up to <c>--</c>, where those of another command begin.</summary>
    internal static ImmutableArray<string> TakeOption(ImmutableArray<string> arguments, string[] names, out string? value)
    {
        value = null;
        var left = ImmutableArray.CreateBuilder<string>();
        for (var i = 0; i < arguments.Length; i++)
        {
            var argument = arguments[i];
            if (argument == "--")
            {
                left.AddRange(arguments[i..]);
                break;
            }

            if (names.Contains(argument) && i + 1 < arguments.Length) value = arguments[++i];
            else if (argument.StartsWith($"{names[0]}=", StringComparison.Ordinal)) value = argument[(names[0].Length + 1)..];
            else left.Add(argument);
        }

        return left.ToImmutable();
    }

    /// <summary>The arguments that choose a kubeconfig, context or cluster.</summary>
    internal static ImmutableArray<string> Chosen(ImmutableArray<string> arguments)
    {
        var chosen = ImmutableArray.CreateBuilder<string>();
        for (var i = 0; i < arguments.Length && arguments[i] != "--"; i++)
        {
            if (Choosing.Contains(arguments[i]) && i + 1 < arguments.Length) chosen.AddRange(arguments[i], arguments[++i]);
            else if (Choosing.Any(option => arguments[i].StartsWith(option + "=", StringComparison.Ordinal))) chosen.Add(arguments[i]);
        }

        return chosen.ToImmutable();
    }

    // Behind the first word: in front of it, plug-ins of kubectl are not found any more.
    internal static ImmutableArray<string> Insert(ImmutableArray<string> arguments, string option)
    {
        for (var i = 0; i < arguments.Length && arguments[i] != "--"; i++)
        {
            if (!arguments[i].StartsWith('-')) return arguments.Insert(i + 1, option);
        }

        return arguments.Insert(0, option);
    }

    internal static string? AskServer(Invocation invocation, string kubectl, ImmutableArray<string> chosen, string option, out int exitCode)
    {
        var start = new ProcessStartInfo(
            kubectl, ["config", "view", "--minify", "--output=jsonpath={.clusters[0].cluster.server}", .. chosen])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            using var process = Process.Start(start)!;
            var errors = process.StandardError.ReadToEndAsync();
            var server = process.StandardOutput.ReadToEnd().Trim();
            process.WaitForExit();
            exitCode = ExitCode.Failed;
            if (process.ExitCode == 0 && server.Length > 0) return server;
            exitCode = invocation.Fail(ExitCode.Failed,
                $"the kubeconfig names no server. Choose a context, or give {option} URL. {errors.Result.Trim()}");
            return null;
        }
        catch (Win32Exception e)
        {
            exitCode = RunCommand.NotStarted(invocation, kubectl, e.NativeErrorCode);
            if (kubectl != invocation.Rest[0])
                invocation.Fail(exitCode, $"kubectl is needed to read the server from the kubeconfig. Install it, or give {option} URL");
            return null;
        }
    }
}
