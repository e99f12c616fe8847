using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Support;

namespace Cheops.Agent.Cli.Running;

/// <summary>Runs any command behind a proxy of its own that adds the scope to its plain requests.</summary>
internal static class ProxyRun
{
    private const string Unused =
        "cheops run: no request passed the proxy, so none had the scope. Some clients ignore http_proxy, and Go programs do so for "
        + "localhost and 127.x.x.x. Use another name of the agent, a path prefix /@SCOPE, or a listener with a scope";

    private static readonly string[] ProxyVariables = ["http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"];

    /// <summary>With <paramref name="isWatched"/>, the agent tells the warnings, and whether any request has had the scope.</summary>
    public static async Task<int> RunAsync(Invocation invocation, string scope, bool isWatched = false)
    {
        await using var proxy = new ScopeProxy(scope, invocation.Error.WriteLine, invocation.Context.Time)
        {
            PrintsWarnings = !isWatched,
            ErrorsOf = (port, request) => ProxyErrors.FormOf(invocation.Context.Environment, port, request),
        };
        proxy.Start();
        var start = new ProcessStartInfo(invocation.Rest[0], invocation.Rest[1..]) { UseShellExecute = false };
        foreach (var name in ProxyVariables) start.Environment[name] = $"http://{proxy.Address}";
        if (invocation.Context.Environment.TryGetValue("TERM", out var terminal)) start.Environment["TERM"] = terminal;

        // What is not to go through a proxy would go without the scope.
        start.Environment.Remove("no_proxy");
        start.Environment.Remove("NO_PROXY");
        var exitCode = await AwaitAsync(invocation, start);
        var hasRun = exitCode is not (ExitCode.NotFound or ExitCode.CannotExecute);
        if (hasRun && !isWatched && !proxy.WasUsed && LooksLikeClient(invocation)) await invocation.Error.WriteLineAsync(Unused);
        return exitCode;
    }

    /// <summary>Starts a process that gets this one's signals, and returns its exit code.</summary>
    public static async Task<int> AwaitAsync(Invocation invocation, ProcessStartInfo start)
    {
        try
        {
            using var signals = new PassedSignals();
            using var process = signals.Start(start);
            await process.WaitForExitAsync();
            return process.ExitCode;
        }
        catch (Win32Exception e)
        {
            return RunCommand.NotStarted(invocation, invocation.Rest[0], e.NativeErrorCode);
        }
    }

    // A script may have had nothing to ask. A Go program may have its address in a file, and says by an ELF note what it is.
    private static bool LooksLikeClient(Invocation invocation)
    {
        if (invocation.Rest.Any(static argument => argument.Contains("://", StringComparison.Ordinal))) return true;
        try
        {
            using var program = File.OpenHandle(Programs.Find(invocation.Rest[0], invocation.Context.SearchPath) ?? invocation.Rest[0]);
            Span<byte> start = stackalloc byte[4096];
            return start[..RandomAccess.Read(program, start, 0)].IndexOf("\u0004\0\0\0Go\0\0"u8) >= 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    // Signals to us are meant for the command. What the terminal's keys send goes to both at once, and is passed on only
    // where there is no terminal.
    private sealed class PassedSignals : IDisposable
    {
        private readonly List<PosixSignalRegistration> _registrations = [];
        private int _process;

        public PassedSignals()
        {
            var hasTerminal = Posix.IsTerminal(0) == 1;
            Pass(PosixSignal.SIGTERM, Posix.SignalTerminate);
            Pass(PosixSignal.SIGHUP, Posix.SignalHangUp);
            Pass(PosixSignal.SIGINT, hasTerminal ? 0 : Posix.SignalInterrupt);
            Pass(PosixSignal.SIGQUIT, hasTerminal ? 0 : Posix.SignalQuit);
        }

        // A signal that comes while the command starts waits for it: ending here would leave the command without its proxy.
        public Process Start(ProcessStartInfo start)
        {
            lock (_registrations)
            {
                var process = Process.Start(start)!;
                _process = process.Id;
                return process;
            }
        }

        private void Pass(PosixSignal signal, int number) => _registrations.Add(PosixSignalRegistration.Create(signal, context =>
        {
            lock (_registrations)
            {
                context.Cancel = _process != 0;
                if (context.Cancel && number != 0) _ = Posix.Kill(_process, number);
            }
        }));

        public void Dispose() => _registrations.ForEach(registration => registration.Dispose());
    }
}
