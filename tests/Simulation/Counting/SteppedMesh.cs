using System.Runtime.ExceptionServices;
using System.Text.Json.Nodes;
using Cheops.Agent.Transport;
using Cheops.Tests.Simulation.Worlds;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>What has become of requests that were sent at a fixed rate, without those of the first half.</summary>
internal sealed record Offered(double Carried, double Refused, TimeSpan Slowest, TimeSpan SlowestRefusal, double Exceptions);

/// <summary>Agents on a scheduler on which what is ready takes no time. So only lines and pauses do, and a count is exact.</summary>
internal sealed class SteppedMesh
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(1);

    private readonly Scheduler _scheduler = new(new Random(1), isInstant: true);
    private readonly Life _life;
    private readonly LifeClock _time;
    private readonly SteppedSite[] _sites;
    private readonly MemoryLinks _links;
    private readonly Setting _setting;
    private int _writes;

    public SteppedMesh(Setting setting)
    {
        (_setting, _life) = (setting, new Life(_scheduler, 0, "the mesh"));
        _time = new LifeClock(_scheduler, _life);
        _sites = [.. Enumerable.Range(1, setting.Sites).Select(number => new SteppedSite(number, setting, _time))];
        _links = new MemoryLinks(_time, new Random(1));
        foreach (var site in _sites)
        {
            var others = _sites.Where(other => other != site).Select(other => other.Name).ToArray();
            foreach (var other in others)
            {
                var way = _links.Way(site.Name, other);
                (way.Delay, way.BytesPerSecond) = (setting.RoundTripOf(site.Name, other) / 2, setting.BytesPerSecond);
            }

            Run(() => site.StartAsync(others, _links));
        }

        Pass(8_000);
        foreach (var site in _sites) site.Warnings.Clear();
    }

    private IEnumerable<Raft.GroupStatus> Groups => _sites.SelectMany(site => site.Host?.Groups ?? []).Select(group => group.Status);

    /// <summary>The round trips of the slowest write, when each client sends its writes without a pause.</summary>
    /// <exception cref="InvalidOperationException">A write has failed, or was answered before every site had executed it.</exception>
    public double Count(int site, Write write, int clients = 1, int each = 1)
    {
        var trips = new double[clients * each];
        Run(() => Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            for (var at = client * each; at < (client + 1) * each; at++)
            {
                var begun = _time.GetTimestamp();
                await WriteAsync(site, write, $"n{site}-{at}");
                trips[at] = TripsSince(begun);
            }
        })));
        if (_sites.Take(_setting.Members).Any(member => member.Executed != _writes))
            throw Failure($"of {_writes} writes, {string.Join(", ", _sites.Select(one => one.Executed))} are executed");
        Pass(3 * _setting.RoundTripMs);
        return trips.Max();
    }

    /// <summary>The round trips of a read at the last member, right after a create whose answer says that it is there.</summary>
    public double CountReadAfterCreate(int site)
    {
        var (trips, there) = (0.0, _sites[_setting.Members - 1].Name);
        Run(async () =>
        {
            var id = JsonNode.Parse((await WriteAsync(site, Write.All[0], $"read{site}")).Body)!["id"];
            var (begun, read) = (_time.GetTimestamp(), Message.Encode($"GET /things/{id} HTTP/1.1", "", ("Host", "h"), ("Scope", there)));
            var answer = await _sites[site - 1].AskAsync(read);
            trips = answer is { Status: 200 } ? TripsSince(begun) : throw Failure($"a reader at {there} {Clients.Describe(answer)}");
        });
        return trips;
    }

    /// <summary>What one request costs, when each client of Site1 sends its own over one connection, without a pause.</summary>
    public Cost Load(int clients, int each, Func<int, byte[]> request)
    {
        var requests = Enumerable.Range(0, clients * each).Select(request).ToArray();
        var channels = _life.Make(() => Enumerable.Range(0, clients).Select(_ => _sites[0].Connect()).ToArray());
        var cost = CostOf(requests.Length, () => Task.WhenAll(channels.Select(async (channel, client) =>
        {
            for (var at = client; at < requests.Length; at += clients)
            {
                await channel.Output.WriteAsync(requests[at]);
                if (await Message.ReadAsync(channel) is var answer and not { Status: < 300 }) throw Failure(Clients.Describe(answer));
            }
        })));
        Run(() => Task.WhenAll(channels.Select(static channel => channel.DisposeAsync().AsTask())));
        Pass(100);
        return cost;
    }

    /// <summary>Sends requests to Site1 at a fixed rate, whether or not earlier ones are answered.</summary>
    /// <exception cref="InvalidOperationException">One has failed otherwise than by a refusal that may be retried, or was lost.</exception>
    public Offered Offer(int perSecond, int seconds, Func<int, byte[]> request, int lagMs = 0)
    {
        var (answers, before) = (new (bool IsTaken, TimeSpan Took)[perSecond * seconds], _sites[0].Executed);
        var idle = new Stack<Channel>();
        var cost = CostOf(answers.Length, () => Task.WhenAll(answers.Select(async (_, at) =>
        {
            await Task.Delay(TimeSpan.FromSeconds(at) / perSecond, _time);
            var (begun, channel) = (_time.GetTimestamp(), idle.TryPop(out var open) ? open : _sites[0].Connect());
            await channel.Output.WriteAsync(request(at));
            var answer = await Message.ReadAsync(channel);
            idle.Push(channel);
            var isRefused = answer is { Status: 503 } && answer.Field("Retry-After") is not null;
            if (answer is null || answer.Field("Connection") == "close" || (answer.Status != 201 && !isRefused))
                throw Failure(Clients.Describe(answer));
            answers[at] = (answer.Status == 201, _time.GetElapsedTime(begun));
        })));
        if (lagMs > 0) Pass(lagMs);
        if (_sites.Any(site => site.Executed - before != answers.Count(static one => one.IsTaken)))
            throw Failure("the sites have not executed just the writes that were taken");
        var late = answers[(answers.Length / 2)..].ToLookup(static one => one.IsTaken, static one => one.Took);
        return new(late[true].Count(), late[false].Count(), late[true].Max(), late[false].DefaultIfEmpty().Max(), cost.Exceptions);
    }

    /// <summary>Lets clients of Site1 send the beginning of a request, and no more.</summary>
    public void Stall(int clients, ReadOnlyMemory<byte> beginning)
    {
        Run(() => Task.WhenAll(Enumerable.Range(0, clients).Select(async _ => await _sites[0].Connect().Output.WriteAsync(beginning))));
        Pass(2_000);
    }

    /// <summary>The heap that each site's replication holds after a rest.</summary>
    public long[] HeldAtRest()
    {
        Pass(20_000);
        return [.. _sites.Select(static site => site.HeldBytes)];
    }

    /// <summary>Has a site of a new mesh ask the others for their reports, some time from now.</summary>
    public void AskForReports(int site, int afterMs) => _ = _life.Make(async () =>
    {
        await Task.Delay(TimeSpan.FromMilliseconds(afterMs), _time);
        _sites[site - 1].BeginServing();
    });

    /// <summary>Founds the group at Site1, which then keeps the lead.</summary>
    public void Found()
    {
        Count(1, Write.All[0]);
        Lead();
    }

    /// <summary>Lets the group fall asleep with Site1 as its last leader.</summary>
    public void Sleep()
    {
        Lead();
        Until("the group sleeps", () => !Groups.Any(group => group.IsAwake));
        if (_setting.Heartbeat > TimeSpan.Zero) Pass(8_000);
    }

    // What the sites do after the last answer is part of it.
    private Cost CostOf(int operations, Func<Task> work)
    {
        var (thread, exceptions) = (Environment.CurrentManagedThreadId, 0);
        Cost Now() => _sites.Aggregate(
            new Cost
            {
                Kilobytes = GC.GetAllocatedBytesForCurrentThread() / 1000.0,
                Messages = _links.Messages,
                WorkItems = _scheduler.Steps,
                Exceptions = exceptions,
            },
            static (sum, site) => sum.Plus(site.Cost));
        void Note(object? sender, FirstChanceExceptionEventArgs e) => exceptions += Environment.CurrentManagedThreadId == thread ? 1 : 0;
        AppDomain.CurrentDomain.FirstChanceException += Note;
        try
        {
            var before = Now();
            Run(work);
            Pass(500);
            return Now().Since(before, operations);
        }
        finally
        {
            AppDomain.CurrentDomain.FirstChanceException -= Note;
        }
    }

    private void Lead() => Run(() => _sites[0].Host!.Groups.Single().LeadAsync("Site1").AsTask());

    private double TripsSince(long begun) => _time.GetElapsedTime(begun).TotalMilliseconds / _setting.RoundTripMs;

    private async Task<Message> WriteAsync(int site, Write write, string name)
    {
        var value = ++_writes;
        var members = _sites[.._setting.Members].Select(member => member.Name).ToArray();
        var answer = await _sites[site - 1].AskAsync(Message.Encode(
            $"{write.Method} {write.Collection}{(write.Method == "POST" ? "" : $"/{name}")} HTTP/1.1",
            write.Method == "DELETE" ? "" : $$"""{"name":"{{name}}","value":{{value}},"pad":"{{new string('x', write.Bytes)}}"}""",
            ("Host", World.Service), ("Content-Type", "application/json"), ("Scope", string.Join(" & ", members))));
        return answer is { Status: < 300 } && answer.Field("Cheops-Replicas") == string.Join("; ", members.Select(one => $"{one}=applied"))
            ? answer
            : throw Failure($"{write.What}: the client {Clients.Describe(answer)}");
    }

    private InvalidOperationException Failure(string what) =>
        new(string.Join("\n  ", _sites.SelectMany(site => site.Warnings).Prepend(what)));

    private void Run(Func<Task> begin)
    {
        var task = _life.Make(begin);
        Until("it is done", () => task.IsCompleted);
        task.GetAwaiter().GetResult();
    }

    private void Pass(int ms) => Run(() => Task.Delay(TimeSpan.FromMilliseconds(ms), _time));

    private void Until(string what, Func<bool> holds)
    {
        for (var end = _scheduler.Now + WaitMax.Ticks; !holds();)
        {
            if (!_scheduler.Next(end)) throw Failure($"not within a simulated minute: {what}; {string.Join("; ", Groups)}");
        }

        if (_scheduler.Escape is { } escape) throw Failure(escape);
    }
}
