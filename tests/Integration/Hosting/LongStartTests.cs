using System.Net.Sockets;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Settings;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Integration.Hosting;

public sealed class LongStartTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-test-");
    private readonly Socket _socket =
        new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { ReceiveTimeout = Wait.MaxMs };
    private readonly FakeTimeProvider _time = new();

    public void Dispose()
    {
        _socket.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task The_manager_is_asked_for_more_time_while_a_recovery_gets_on_and_no_longer()
    {
        var path = Path.Combine(_directory.FullName, "notify");
        _socket.Bind(new UnixDomainSocketEndPoint(path));
        var log = new StringWriter();
        var settings = new AgentSettings { Site = "Site1", Services = [], DataDirectory = Path.Combine(_directory.FullName, "data") };
        var environment = new Dictionary<string, string> { ["NOTIFY_SOCKET"] = path, ["JOURNAL_STREAM"] = "1:1" };
        var process = new AgentProcess(context => new Recovering(this, context), _time);
        Assert.Equal(1, await process.RunAsync(settings, (out _) => throw new InvalidOperationException("no reload"), environment, log));
        Assert.Equal(0, _socket.Available);

        // The journal reads another stream.
        Assert.StartsWith("time=", log.ToString(), StringComparison.Ordinal);
        Assert.Contains("recovered, and no further", log.ToString(), StringComparison.Ordinal);
    }

    private string Receive()
    {
        var buffer = new byte[1024];
        return Encoding.UTF8.GetString(buffer, 0, _socket.Receive(buffer));
    }

    private sealed class Recovering(LongStartTests test, AgentContext context) : IAgent
    {
        public IAgentStatus Status => throw new NotSupportedException();

        public Task StartAsync(CancellationToken cancellation)
        {
            for (var i = 0; i < 3; i++)
            {
                context.Recovering();
                test._time.Advance(TimeSpan.FromSeconds(5));
                Assert.Equal("EXTEND_TIMEOUT_USEC=30000000\nSTATUS=Site1: loading its data", test.Receive());
            }

            test._time.Advance(TimeSpan.FromSeconds(20));
            throw new IOException("recovered, and no further");
        }

        public Task ReloadAsync(AgentSettings settings) => Task.CompletedTask;

        public void NoteReloadFailure(string reason) => throw new InvalidOperationException(reason);

        public Task DrainAsync() => Task.CompletedTask;

        public Task<bool> IsAliveAsync(CancellationToken cancellation) => Task.FromResult(true);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
