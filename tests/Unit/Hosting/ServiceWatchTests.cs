using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Transport;
using Cheops.Proto.Http;
using Cheops.Tests.Unit.Collaboration;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Hosting;

[InSimulatedTime]
public sealed class ServiceWatchTests : IAsyncDisposable
{
    private const string Hanging = "no response within 3 s";

    private readonly FakeTimeProvider _time = SimulatedTime.NewClock();
    private readonly Deadlines _deadlines;
    private readonly LocalService _service;
    private readonly ServiceWatch _watch;
    private readonly List<string> _told = [];
    private readonly Task _never = new TaskCompletionSource().Task;
    private Func<string, Task> _work = static _ => Task.CompletedTask;
    private bool _refuses, _closesOnProbe;
    private int _probes;

    public ServiceWatchTests()
    {
        _deadlines = new Deadlines(_time);
        var pool = new UpstreamPool(ConnectAsync, _deadlines, _time);
        _service = new LocalService("shop", ProfileLoader.Combine([], out _).For("shop"), pool);
        _watch = new ServiceWatch([_service], _time, troubles => _told.Add(troubles.GetValueOrDefault("shop", "")));
    }

    public async ValueTask DisposeAsync()
    {
        await _watch.DisposeAsync();
        await _service.Pool.DisposeAsync();
        _deadlines.Dispose();
    }

    private ValueTask<Channel> ConnectAsync(bool asFrontProxy, CancellationToken cancellation)
    {
        if (_refuses) throw new IOException("the connection was refused");
        var (ours, theirs) = MemoryTransport.Pair();
        _ = ServeAsync(theirs);
        return new(ours);
    }

    private async Task ServeAsync(Channel channel)
    {
        await using var ending = channel;
        if (await RawHttp.ReadAsync(channel) is not { } asked) return;
        var target = asked.FirstLine.Split(' ')[1];
        if (target == "/") _probes++;
        if (target == "/" && _closesOnProbe) return;
        await _work(target);
        await channel.Output.WriteAsync(Encoding.ASCII.GetBytes(SimulatedSites.Answer(404, "")));
        await RawHttp.ReadAsync(channel);
    }

    // As replication sends it: no listener counts it.
    private async Task SendAsync(string target, int patienceMs = 600_000)
    {
        await using var connection = await _service.Pool.AcquireAsync(asFrontProxy: false);
        try
        {
            await connection.AskAsync(new OwnRequest("GET", target, new FieldLines()), new CallLimits(100, patienceMs));
        }
        catch (IOException)
        {
            // The sender has given up.
        }
    }

    private Task PassAsync(int ms) => SimulatedTime.PassAsync(_time, ms, 50);

    private async Task SendEachAsync(int pauseMs, int count)
    {
        for (var i = 0; i < count; i++)
        {
            _ = SendAsync("/item");
            await PassAsync(pauseMs);
        }
    }

    [Fact]
    public async Task A_service_that_is_gone_is_told_and_so_is_its_return()
    {
        _refuses = true;
        _watch.Start();
        await PassAsync(10_000);
        _refuses = false;
        await PassAsync(1_100);
        Assert.Equal(["the connection was refused", ""], _told);
    }

    [Theory]
    [InlineData(600_000)]
    [InlineData(100)]
    public async Task A_hang_is_told_within_five_seconds_of_the_first_request_and_until_a_probe_gets_a_response(int patienceMs)
    {
        _watch.Start();
        await PassAsync(3_100);
        _work = _ => _never;
        _ = SendAsync("/item", patienceMs);
        await PassAsync(5_000);
        Assert.Equal([Hanging], _told);
        await PassAsync(30_000);
        Assert.Equal([Hanging], _told);
        _work = _ => Task.CompletedTask;
        await PassAsync(4_100);
        Assert.Equal([Hanging, ""], _told);
    }

    [Fact]
    public async Task A_long_poll_costs_few_probes_and_delays_no_news_of_a_hang()
    {
        _work = target => target == "/poll" ? _never : Task.CompletedTask;
        _watch.Start();
        _ = SendAsync("/poll");
        await PassAsync(200_000);
        Assert.Empty(_told);
        Assert.InRange(_probes, 6, 12);

        _probes = 0;
        await SendEachAsync(2_500, 20);
        Assert.Equal(0, _probes);

        _work = _ => _never;
        _ = SendAsync("/item");
        await PassAsync(5_100);
        Assert.Equal([Hanging], _told);
    }

    [Fact]
    public async Task A_service_that_responds_to_others_while_the_probe_waits_is_only_busy()
    {
        _work = target => target == "/" ? _never : Task.Delay(TimeSpan.FromMilliseconds(2_400), _time);
        _watch.Start();
        await SendEachAsync(2_500, 20);
        Assert.NotEqual(0, _probes);
        Assert.Empty(_told);
    }

    [Fact]
    public async Task A_service_that_closes_the_probes_connection_does_not_hang()
    {
        (_closesOnProbe, _work) = (true, _ => _never);
        _watch.Start();
        _ = SendAsync("/poll");
        await PassAsync(20_000);
        Assert.NotEqual(0, _probes);
        Assert.Empty(_told);
    }

    [Fact]
    public async Task A_healthy_service_gets_no_probe()
    {
        _work = _ => Task.Delay(TimeSpan.FromMilliseconds(900), _time);
        _watch.Start();
        foreach (var pauseMs in (int[])[100, 950, 1_700, 4_300]) await SendEachAsync(pauseMs, 10);
        Assert.Equal(0, _probes);
        Assert.Empty(_told);
    }
}
