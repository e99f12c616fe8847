using System.Net;
using System.Net.Sockets;
using System.Text;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Cli;

/// <summary>Runs commands against an API on loopback that gives prepared responses.</summary>
internal sealed class ScriptedAgent : IDisposable
{
    private const string Root = "/_cheops/v1";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public ScriptedAgent()
    {
        _listener.Start();
        Environment["CHEOPS_API_LISTEN"] = Address;
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>By the path below the API's root. A body with a member <c>status</c> first is sent with that status.</summary>
    public Dictionary<string, string> Responses { get; } = [];

    public Dictionary<string, string> Environment { get; } = new() { ["NO_COLOR"] = "1" };

    public List<string> Requests { get; } = [];

    /// <summary>The terminal's columns; null for a pipe.</summary>
    public int? Width { get; set; } = 100;

    public string? InstalledSettings { get; set; }

    /// <summary>What a person types at the terminal; null for a script.</summary>
    public string? Typed { get; set; }

    public void Dispose() => _listener.Dispose();

    public async Task<(int ExitCode, string Output, string Error)> RunAsync(params string[] arguments)
    {
        using StringWriter output = new(), error = new();
        using var input = new StringReader(Typed ?? "");
        using var ended = new CancellationTokenSource();
        var serving = ServeAsync(ended.Token);
        var exitCode = await CommandLine.RunAsync(arguments, new CliContext
        {
            Out = output,
            Error = error,
            In = () => input,
            IsInTerminal = Typed is not null,
            OutTerminal = Width is { } width ? new Terminal(output, Environment, () => width) : null,
            Environment = Environment,
            InstalledSettings = InstalledSettings,
            Time = new FakeTimeProvider(new DateTimeOffset(2026, 1, 1, 12, 0, 0, TimeSpan.Zero)),
        });
        await ended.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => serving);
        return (exitCode, output.ToString(), error.ToString());
    }

    private async Task ServeAsync(CancellationToken ended)
    {
        while (true)
        {
            using var client = await _listener.AcceptTcpClientAsync(ended);
            using var reader = new StreamReader(client.GetStream());
            var line = (await reader.ReadLineAsync(ended))!.Replace(Root, "", StringComparison.Ordinal).Split(' ');
            Requests.Add($"{line[0]} {line[1]}");
            var body = Responses.GetValueOrDefault(line[1].Split('?')[0], """{"status":404,"detail":"no such thing"}""");
            var status = body.StartsWith("""{"status":""", StringComparison.Ordinal) ? body[10..13] : "200";
            await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes($"HTTP/1.1 {status} X\r\n\r\n{body}"), ended);
        }
    }
}
