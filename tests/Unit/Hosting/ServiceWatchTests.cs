using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Hosting;

[InSimulatedTime]
public sealed class ServiceWatchTests : IServiceClient, IAsyncDisposable
{
    private readonly FakeTimeProvider _time = SimulatedTime.NewClock();
    private readonly Deadlines _deadlines;
    private readonly LocalService _service;
    private readonly System.Threading.Channels.Channel<ImmutableDictionary<string, string>> _published =
        System.Threading.Channels.Channel.CreateUnbounded<ImmutableDictionary<string, string>>();
    private readonly ServiceWatch _watch;
    private volatile bool _refuses;
    private volatile bool _hangs;

    public ServiceWatchTests()
    {
        _deadlines = new Deadlines(_time);
        var pool = new UpstreamPool(ConnectAsync, _deadlines, _time);
        _service = new LocalService("shop", ProfileLoader.Combine([], out _).For("shop"), pool);
        _watch = new ServiceWatch([_service], _ => ConnectAsync, this, _time, troubles => _published.Writer.TryWrite(troubles));
    }

    public async ValueTask DisposeAsync()
    {
        await _watch.DisposeAsync();
        await _service.Pool.DisposeAsync();
        _deadlines.Dispose();
    }

    private ValueTask<Channel> ConnectAsync(bool asFrontProxy, CancellationToken cancellation) =>
        _refuses ? throw new IOException("the connection was refused") : new(MemoryTransport.Pair().Client);

    public Task<ServiceResponse> CallAsync(ServiceRequest request, CancellationToken cancellation) =>
        _hangs ? new TaskCompletionSource<ServiceResponse>().Task : Task.FromResult(new ServiceResponse(404, default));

    // Time goes on in small steps until it has told.
    private async Task<string> ToldAsync()
    {
        await SimulatedTime.IdleAsync();
        var from = _time.GetTimestamp();
        while (!_published.Reader.TryPeek(out _))
        {
            Assert.True(_time.GetElapsedTime(from) < TimeSpan.FromDays(1), "nothing is told");
            await SimulatedTime.PassAsync(_time, 100, 100);
        }

        return (await _published.Reader.ReadAsync()).GetValueOrDefault("shop", "");
    }

    [Fact]
    public async Task A_service_that_is_gone_is_told_and_so_is_its_return()
    {
        _refuses = true;
        _watch.Start();
        Assert.Equal("the connection was refused", await ToldAsync());
        _refuses = false;
        Assert.Equal("", await ToldAsync());
    }

    [Fact]
    public async Task A_service_that_takes_connections_and_answers_nobody_is_told()
    {
        _hangs = true;
        _service.Counters.RequestBegun(Proto.Http.HttpMethod.Get, isSecure: false);
        _watch.Start();
        Assert.Equal($"no response within {Timeouts.ServiceLookTimeMaxMs / 1000} s", await ToldAsync());

        // The client gives up, and the service hangs on.
        _service.Counters.RequestEnded(Proto.Http.HttpMethod.Get, isSecure: false, 504, isCut: false, TimeSpan.FromSeconds(9));
        await SimulatedTime.PassAsync(_time, 30_000, 100);
        Assert.False(_published.Reader.TryPeek(out _));
        _hangs = false;
        Assert.Equal("", await ToldAsync());
    }
}
