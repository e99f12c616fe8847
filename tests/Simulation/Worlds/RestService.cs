using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Translation.Text;
using Cheops.Agent.Transport;
using Cheops.Tests.Simulation.Coverage;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// A site's instance of the application: names that clients choose, numbers and marks whose ids it chooses itself. Every POST
/// makes another thing, except of a name that is taken. Data are put below a thing once; those of names can be read again. It
/// outlives its site's agent, and misbehaves to order.
/// </summary>
internal sealed class RestService(World world, string site, int number)
{
    private readonly Layout _layout = world.Scenario.Layout;

    private readonly Dictionary<string, SortedDictionary<string, Thing>> _things =
        world.Scenario.Layout.Collections.ToDictionary(path => path, _ => new SortedDictionary<string, Thing>(StringComparer.Ordinal));

    private readonly Dictionary<(string Collection, string Id), string> _given = [];
    private readonly Dictionary<(SortedDictionary<string, Thing> Things, string Id), string> _deleted = [];
    private readonly Random _chance = world.ChanceFor($"service of {site}");
    private readonly Random _gateway = world.ChanceFor($"gateway of {site}");
    private readonly Life _life = world.NewLife($"service of {site}");
    private readonly List<(Mishap Mishap, TaskCompletionSource Ends)> _mishaps = [];
    private readonly Dictionary<string, int> _counts = [];

    public ServiceCondition Condition { get; } = new(world.Clock, world.ChanceFor($"sick service of {site}"));

    /// <summary>One thing.</summary>
    /// <param name="Key">Its name in the history.</param>
    /// <param name="Value">The operations that it has seen, joined by <c>+</c>, from the last that replaced it.</param>
    internal sealed record Thing(string Key, string Value)
    {
        public string Last => Value[(Value.LastIndexOf('+') + 1)..];

        /// <summary>The operation that has put its data, and the data; null before.</summary>
        public (string Operation, string Data)? File { get; init; }
    }

    /// <summary>All that it holds of a key, in the order of ids.</summary>
    public IEnumerable<(string Id, Thing Thing)> Of(string key) =>
        _things.Values.SelectMany(all => all).Where(one => one.Value.Key == key).Select(one => (one.Key, one.Value));

    /// <summary>Finds a thing.</summary>
    public Thing? Find(string collection, string id) => _things[collection].GetValueOrDefault(ReplicaAddress.Parse(id).Id);

    /// <summary>The key of what was ever made under an id; null for nothing.</summary>
    public string? KeyGiven(string collection, string id) =>
        Depots.Has(collection) || Farms.Has(collection) || Markets.Has(collection) || Vaults.Has(collection) || Tallies.Has(collection)
        || Pantries.Has(collection)
            ? id
            : _given.GetValueOrDefault((collection, id));

    /// <summary>Whether something was put below a thing of this key.</summary>
    public bool HasFile(string key) => Of(key).Any(one => one.Thing.File is not null);

    /// <summary>Takes a backup of its things and of the numbers that it has counted.</summary>
    /// <returns>Puts the backup back.</returns>
    public Action Backup()
    {
        var (things, counts) = (_things.ToDictionary(all => all.Key, all => all.Value.ToArray()), _counts.ToArray());
        var others = world.ServiceBackups.ConvertAll(backUp => backUp(site));
        return () =>
        {
            foreach (var restore in others) restore();
            foreach (var (collection, held) in things) _things[collection] = new(held.ToDictionary(), StringComparer.Ordinal);
            _counts.Clear();
            foreach (var (name, count) in counts) _counts[name] = count;
        };
    }

    /// <summary>Lets it misbehave until the mishap is ended.</summary>
    public Action Misbehave(Mishap mishap)
    {
        var one = (mishap, new TaskCompletionSource());
        _mishaps.Add(one);
        return () =>
        {
            _mishaps.Remove(one);
            one.Item2.TrySetResult();
        };
    }

    /// <summary>A person takes back what an operation did, after which it may be tried again.</summary>
    public void Undo(string operation)
    {
        foreach (var all in _things.Values)
        {
            foreach (var (id, thing) in
                all.Where(one => one.Value.Value.Split('+').Contains(operation) || one.Value.File?.Operation == operation).ToArray())
            {
                var left = string.Join('+', thing.Value.Split('+').TakeWhile(one => one != operation));
                if (left.Length > 0) all[id] = thing with { Value = left, File = thing.File?.Operation == operation ? null : thing.File };
                else all.Remove(id);
            }
        }

        world.History.OnUndone(site, operation);
    }

    /// <summary>A person takes a change out of a thing, and leaves the later ones.</summary>
    public void TakeBack(string key, string operation)
    {
        // A change that has replaced the value has left the earlier ones only in the history.
        var others = world.History.Applied.Where(one => one.Site == site && one.Replicant == key && one.Operation != operation).ToList();
        var sound = world.Scenario.Sites.Where(other => !world.History.HasApplied(other, operation))
            .SelectMany(other => world.SiteNamed(other).Service.Of(key)).Select(one => one.Thing)
            .FirstOrDefault(thing => others.Count > 0 && thing.Value.Split('+')[^1] == others[^1].Operation);
        foreach (var all in _things.Values)
        {
            foreach (var (id, thing) in all.Where(one => one.Value.Key == key).ToArray())
            {
                var left = thing.Value.Split('+')[0] == operation && sound is not null
                    ? sound.Value
                    : string.Join('+', thing.Value.Split('+').Where(one => one != operation));
                all[id] = thing with { Value = left, File = thing.File?.Operation == operation ? null : thing.File };
            }
        }
    }

    /// <summary>A person takes back what may have been made as a copy of another site's replica.</summary>
    public void UndoCopy(string key)
    {
        foreach (var all in _things.Values)
        {
            foreach (var id in all.Where(one => one.Value.Key == key).Select(one => one.Key).ToArray()) all.Remove(id);
        }

        world.History.OnUndoneCopy(site, key);
    }

    /// <summary>Takes a connection.</summary>
    /// <exception cref="IOException">It takes none.</exception>
    public Channel Connect()
    {
        if (_mishaps.Any(one => one.Mishap == Mishap.Refuses))
        {
            world.OnFault(Fault.FailingService, site);
            throw new IOException("the connection was refused");
        }

        var (ours, theirs) = MemoryTransport.Pair();
        _life.Run(() => _ = ServeAsync(theirs));
        return ours;
    }

    private async Task ServeAsync(Channel channel)
    {
        await using var ending = channel;
        try
        {
            while (await Message.ReadAsync(channel) is { } asked)
            {
                if (await AnswerAsync(asked, channel) is not { } answer) return;
                await channel.Output.WriteAsync(answer);
            }
        }
        catch (IOException)
        {
            // Whoever asked is gone: what was done is done.
        }
    }

    private async Task<byte[]?> AnswerAsync(Message asked, Channel channel)
    {
        await Task.Delay(TimeSpan.FromMicroseconds(_chance.Next(100, 20_000)), world.Clock);
        if (Condition.Ailment is not null) return await AnswerSickAsync(asked);
        if (_mishaps.Count == 0 || _chance.Next(10) < 3) return Encoded(Execute(asked));
        var (mishap, ends) = _mishaps[_chance.Next(_mishaps.Count)];
        world.Tell(site, asked.Field("X-Thing"), $"its service {Describe(mishap)} at {asked.First}");
        world.OnFault(Fault.FailingService, site);
        switch (mishap)
        {
            case Mishap.IsBusy:
                return Encoded((503, """{"error":"busy"}"""));
            case Mishap.Fails:
                return Encoded((500, """{"error":"failed"}"""));
            case Mishap.FailsAfterwards:
                Execute(asked);
                return Encoded((500, """{"error":"failed afterwards"}"""));
            case Mishap.DropsAfterwards:
                Execute(asked);
                return null;
            case Mishap.Hangs:
                return await HangAsync(asked, channel, ends.Task);
            default:
                return Abandon(asked);
        }
    }

    private async Task<byte[]?> AnswerSickAsync(Message asked)
    {
        var isWrite = asked.First.Split(' ')[0] is not ("GET" or "HEAD");
        if (isWrite) world.Tell(site, asked.Field("X-Thing"), $"its sick service takes {asked.First}");
        if (isWrite || (Condition.Ailment != Ailment.Full && !IsProbe(asked)))
            world.OnFault(Sicknesses.FaultOf(isDisk: false, Condition.Ailment!.Value), site);
        return await Condition.RespondAsync(isWrite, () => Execute(asked)) is { } response
            ? Encoded(IsProbe(asked) ? (response.Status, "") : response)
            : null;
    }

    private static bool IsProbe(Message asked) => asked.First.StartsWith("HEAD / ", StringComparison.Ordinal);

    // The connection breaks, or a gateway gives up. The service behind it may still execute the request, but not for ever.
    private byte[]? Abandon(Message asked)
    {
        if (_gateway.Next(2) == 0) _ = ExecuteLateAsync(asked);
        return _gateway.Next(4) switch
        {
            0 => Encoded((502, """{"error":"bad gateway"}""")),
            1 => Encoded((504, """{"error":"gateway time-out"}""")),
            _ => null,
        };
    }

    private async Task ExecuteLateAsync(Message asked)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(_gateway.Next(RequestsInFlight.AbandonedTimeMaxMs * 19 / 20)), world.Clock);
        world.Tell(site, asked.Field("X-Thing"), $"its service gets to the abandoned {asked.First}");
        Execute(asked);
    }

    // Before it does what it is asked, or after. When whoever asked goes away, it may still do it, but not for ever.
    private async Task<byte[]?> HangAsync(Message asked, Channel channel, Task ends)
    {
        (int Status, string Body)? done = _chance.Next(2) == 0 ? Execute(asked) : null;
        var gone = channel.Input.ReadAsync().AsTask();
        if (await Task.WhenAny(ends, gone) == gone)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(_chance.Next(RequestsInFlight.AbandonedTimeMaxMs * 19 / 20)), world.Clock);
            if (done is null && _chance.Next(2) == 0) Execute(asked);
            return null;
        }

        await channel.Output.WriteAsync(Encoded(done ?? Execute(asked), ("Connection", "close")));
        return null;
    }

    private static string Describe(Mishap mishap) => mishap switch
    {
        Mishap.IsBusy => "is busy",
        Mishap.Fails => "fails",
        Mishap.FailsAfterwards => "fails after doing it",
        Mishap.DropsAfterwards => "does it and drops the connection",
        Mishap.Hangs => "hangs",
        _ => "drops the connection",
    };

    private static byte[] Encoded((int Status, string Body) answer, params ReadOnlySpan<(string, string)> fields) =>
        Message.Encode(string.Create(CultureInfo.InvariantCulture, $"HTTP/1.1 {answer.Status} Said"), answer.Body,
            [("Content-Type", "application/json"), .. fields]);

    // ---- what it does -----------------------------------------------------------------------------------------------

    private (int Status, string Body) Execute(Message asked)
    {
        if (IsProbe(asked)) return (404, "");
        if (world.Stores is { } stores) return stores[site].Answer(asked);
        if (world.Tills is { } tills) return tills.Chain?[site].Answer(asked) ?? tills[site].Answer(asked);
        if (world.Ledgers is { } ledgers) return ledgers.Answer(site, asked);
        if ((world.Depots?.Answer(site, asked) ?? world.Farms?.Answer(site, asked) ?? world.Markets?.Answer(site, asked)) is { } other)
            return other;
        if (world.Tallies?.Answer(site, asked) is { } tallied) return tallied;
        if (world.Pantries?.Answer(site, asked) is { } stocked) return stocked;
        if (world.Vaults?.Answer(site, asked) is { } guarded) return guarded;
        var parts = asked.First.Split(' ');
        var whole = parts[1].Split('?')[0];
        if (_things.Keys.FirstOrDefault(known => $"{whole}/".StartsWith($"{known}/", StringComparison.Ordinal)) is not { } collection)
            return (404, """{"error":"no such path"}""");
        var (things, path) = (_things[collection], whole[collection.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries));
        if (path.Length > 0) path[0] = _layout.IdAt(collection, path[0], number);
        var operation = asked.Field("X-Operation") ?? "";
        var answer = (parts[0], path) switch
        {
            ("POST", []) => Make(collection, things, operation, asked.Body),
            ("GET", []) => (200, $"[{string.Join(',', things.Select(one => Show(collection, one.Key, one.Value)))}]"),
            ("GET", [var id]) => things.TryGetValue(id, out var thing) ? (200, Show(collection, id, thing)) : NotFound(id),
            ("PUT", [var id]) => Change(collection, things, id, operation, _ => operation),
            ("PATCH", [var id]) => Change(collection, things, id, operation, before => $"{before}+{operation}"),
            ("PUT", [var id, "file"]) => Upload(things, id, operation, asked.Body),
            ("GET", [var id, "file"]) when collection == "/v1/names" =>
                things.TryGetValue(id, out var thing) && thing.File is var (_, data) ? (200, data) : NotFound(id),
            ("DELETE", [var id]) => Remove(things, id, operation),
            _ => (405, """{"error":"not allowed"}"""),
        };
        if (parts[0] != "GET")
            world.Tell(site, asked.Field("X-Thing"), $"its service answers {answer.Item1} to {operation}: {parts[0]} {parts[1]}");
        return answer;
    }

    private static (int, string) NotFound(string id) => (404, $$"""{"error":"there is no {{id}}"}""");

    private (int, string) Make(string collection, SortedDictionary<string, Thing> things, string operation, string body)
    {
        using var sent = JsonDocument.Parse(body);
        var key = sent.RootElement.GetProperty("key").GetString()!;
        if (sent.RootElement.TryGetProperty("refuse", out _)) return (422, """{"error":"nobody wants it"}""");
        var id = collection == "/v1/names" ? sent.RootElement.GetProperty("name").GetString()! : NextId(collection);
        if (things.ContainsKey(id)) return (409, $$"""{"error":"{{id}} is taken"}""");
        things[id] = new Thing(key, operation.Length > 0 ? operation : sent.RootElement.GetProperty("value").GetString()!);
        _given[(collection, id)] = key;
        if (operation.Length > 0) world.Applied(site, key, operation);
        else world.History.OnCopied(site, key, things[id].Value.Split('+'));
        return (201, Show(collection, id, things[id]));
    }

    private string NextId(string collection)
    {
        var counter = _layout.IsReal ? collection : "";
        var count = _counts[counter] = _counts.GetValueOrDefault(counter) + 1;
        return _layout.IdAt(collection, $"{(_layout.IsReal ? count : (1000 * number) + count - 1)}", number);
    }

    private (int, string) Change(
        string collection, SortedDictionary<string, Thing> things, string id, string operation, Func<string, string> change)
    {
        if (!things.TryGetValue(id, out var thing)) return NotFound(id);
        var changed = thing with { Value = change(thing.Value) };
        if (changed != thing) world.Applied(site, thing.Key, operation);
        things[id] = changed;
        return (200, Show(collection, id, changed));
    }

    private (int, string) Upload(SortedDictionary<string, Thing> things, string id, string operation, string data)
    {
        if (!things.TryGetValue(id, out var thing)) return NotFound(id);
        if (thing.File is not null) return (409, $$"""{"error":"{{id}} has its data"}""");
        things[id] = thing with { Value = $"{thing.Value}+{operation}", File = (operation, data) };
        world.Applied(site, thing.Key, operation);
        return (204, "");
    }

    private (int, string) Remove(SortedDictionary<string, Thing> things, string id, string operation)
    {
        if (!things.Remove(id, out var thing))
        {
            // Where a deletion that was given up has run, the one that the other sites execute has nothing left to do.
            if (_deleted.TryGetValue((things, id), out var key) && world.IsApplied(operation) && !world.IsApplied(operation, site))
                world.Applied(site, key, operation);
            return NotFound(id);
        }

        if (operation.Length > 0) _deleted[(things, id)] = thing.Key;
        if (operation.Length > 0) world.Applied(site, thing.Key, operation);
        return (204, "");
    }

    private string Show(string collection, string id, Thing thing) => collection == "/v1/names"
        ? $$"""{"name":"{{id}}","key":"{{thing.Key}}","value":"{{thing.Value}}"}"""
        : $$"""{"id":{{id}},{{NumberOf(collection, id)}}"key":"{{thing.Key}}","value":"{{thing.Value}}"}""";

    private string NumberOf(string collection, string id) =>
        _layout.IsReal && collection == "/v1/marks" ? $"\"number\":{int.Parse(id, CultureInfo.InvariantCulture) - number + 1}," : "";
}
