using System.Text.Json.Nodes;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The clients of the <see cref="Pantries"/>. Each goes on only while its requests are accepted.</summary>
internal sealed class PantryClients(World world, PantryScope scope)
{
    private readonly Life _life = world.NewLife("pantry clients");
    private int _waiting;
    private int _asked;
    private int _accepted;

    /// <summary>Whether nobody waits for a response.</summary>
    public bool AreQuiet => _waiting == 0;

    /// <summary>What they have done, for people.</summary>
    public string Counts => $" {_accepted} changes of pantries,";

    /// <summary>Begins a jar's life.</summary>
    public void Begin(UseJar use) => _life.Run(() => world.Watch($"client of {use.Jar}", UseAsync(use)));

    private async Task UseAsync(UseJar use)
    {
        var (jar, shelf) = ($"{Pantries.Jars}/{use.Jar}", $"{use.Jar}-shelf");
        _waiting++;
        try
        {
            if (!await SendAsync(use, use.MoveAt, $"{Pantries.Shelves}/{shelf}", new() { ["name"] = shelf })
                || !await PutAsync(use.MoveAt, shelf) || !await PutAsync(use.MoveAt, "table")
                || !await SendAsync(use, use.DeleteAt, $"{Pantries.Shelves}/{shelf}", null) || use.PutAfterMs < 0)
            {
                return;
            }

            var deletion = SendAsync(use, use.DeleteAt, jar, null);
            await Task.Delay(TimeSpan.FromMilliseconds(use.PutAfterMs), world.Clock);
            await PutAsync(use.PutAt, "floor");
            await deletion;
        }
        finally
        {
            _waiting--;
        }

        Task<bool> PutAsync(string site, string place) => SendAsync(use, site, jar, new() { ["name"] = use.Jar, ["shelf"] = place });
    }

    // Without a body it is a deletion.
    private async Task<bool> SendAsync(UseJar use, string site, string path, JsonObject? body)
    {
        if (!world.SiteNamed(site).IsUp) return false;
        var (deed, line) = ($"y{++_asked}", $"{(body is null ? "DELETE" : "PUT")} {path}");
        world.Tell(site, use.Jar, $"a client asks {deed}: {line} {body?.ToJsonString()}");
        var (sites, symbol) = path.StartsWith(Pantries.Jars, StringComparison.Ordinal) ? use.Scope ?? scope : scope;
        var response = await Exchanges.AskAsync(world, site, Pantries.Service, deed, Message.Encode(
            $"{line} HTTP/1.1",
            body?.ToJsonString() ?? "",
            [
                ("Host", Pantries.Service), ("Connection", "close"), ("Content-Type", "application/json"), ("X-Operation", deed),
                ("X-Thing", use.Jar), ("Scope", string.Join($" {symbol} ", sites)),
            ]));
        world.Tell(site, use.Jar, $"the client of {deed} hears {response?.Status} {response?.Body}");
        if (response is not { Status: < 300 }) return false;
        _accepted++;
        return true;
    }
}
