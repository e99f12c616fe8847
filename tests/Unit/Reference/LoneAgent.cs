using System.Net;
using System.Reflection;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Reference;

/// <summary>A whole agent with tracing, composed as in production. It is never started, so it neither listens nor connects.</summary>
internal sealed class LoneAgent : IAsyncDisposable
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly DataDirectory _data;
    private readonly Agent.Hosting.Agent _agent;

    public LoneAgent()
    {
        _data = DataDirectory.Open(_directory.FullName);
        var unused = new UpstreamAddress(false, "127.0.0.1", 1);
        var settings = new AgentSettings
        {
            Site = "Site1",
            DataDirectory = _data.PathOf(""),
            Services = [new() { Name = "shop", Listen = [new(IPAddress.Loopback, 0)], Upstream = unused }],
            Tracing = new()
            {
                Collector = unused,
                Target = "/",
                TimeoutMs = 1000,
                BatchTimeoutMs = 1000,
                DelayMs = 5000,
                QueueSize = 8,
                BatchSize = 8,
            },
        };
        _agent = new(new AgentContext { Settings = settings, Log = NullLoggerFactory.Instance, Time = Time, Data = _data });

        // The agent gives its API only to its listener.
        var dashboard = _agent.GetType().GetMethod("MakeApi", Private)!.Invoke(_agent, null)!;
        Api = PartOf<AgentApi>(PartOf<ApiHandler>(dashboard));
    }

    public FakeTimeProvider Time { get; } = new(DateTimeOffset.UtcNow);

    public AgentApi Api { get; }

    public IEnumerable<IApiSection> Sections => PartOf<IEnumerable<IApiSection>>(Api);

    public Task OpenReplicationAsync() => PartOf<AgentReplication>(_agent).OpenAsync();

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        _data.Dispose();
        _directory.Delete(recursive: true);
    }

    private static T PartOf<T>(object whole) => whole.GetType().GetFields(Private).Select(one => one.GetValue(whole)).OfType<T>().Single();
}
