using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The clients of the <see cref="Markets"/>: one for each offer, which reads and changes it at its first site.</summary>
internal sealed class MarketClients(World world, Markets markets)
{
    private readonly Life _life = world.NewLife("market clients");
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);

    // The offers that were told to exist, and those of which the client cannot know that.
    private readonly HashSet<string> _there = new(StringComparer.Ordinal);
    private readonly HashSet<string> _inDoubt = new(StringComparer.Ordinal);
    private int _waiting;
    private int _accepted;

    /// <summary>Whether nobody waits for a response, or for a turn.</summary>
    public bool AreQuiet => _waiting == 0;

    /// <summary>What they have done, for people.</summary>
    public string Counts => $" {_accepted} changes of offers,";

    /// <summary>Begins a request when its client is done with the one before.</summary>
    public void Begin(AskOfOffer ask) => _life.Run(() =>
    {
        _waiting++;
        world.Watch($"client of {ask.Offer}", _last[ask.Offer] = AskAsync(ask, _last.GetValueOrDefault(ask.Offer, Task.CompletedTask)));
    });

    private async Task AskAsync(AskOfOffer ask, Task before)
    {
        try
        {
            await before;
            if (_inDoubt.Contains(ask.Offer)) return;
            if (!_there.Contains(ask.Offer)) await ChangeAsync(ask with { Act = OfferAct.Make, IsStale = false }, "");
            else if (await SendAsync(ask, "GET", $"{Markets.Offers}/{ask.Offer}", "") is { Status: 200 } read)
                await ChangeAsync(ask, ask.IsStale ? "outdated" : (string)JsonNode.Parse(read.Body)!["rev"]!);
        }
        finally
        {
            _waiting--;
        }
    }

    private async Task ChangeAsync(AskOfOffer ask, string revision)
    {
        var (sites, path) = (world.Scenario.Offers[ask.Offer], $"{Markets.Offers}/{ask.Offer}");
        var meant = markets.VendorAt(sites[0], $"{ask.Vendor}");
        string[] unfit = [.. sites.Where(site => ask.Act != OfferAct.Remove && markets.VendorAt(site, $"{ask.Vendor}") != meant)];
        var deed = new OfferDeed($"o{ask.Number}", ask.Offer, ask.Act, sites, unfit)
        {
            IsStale = ask.IsStale,
            IsAskable = Depots.IsCalm(world.Scenario),
        };
        markets.Judge.OnAsked(deed);
        var fields = $$""" "name":"{{ask.Offer}}","value":"{{deed.Id}}","vendor":{{ask.Vendor}},"meant":"{{meant}}" """;
        var response = await (ask.Act switch
        {
            OfferAct.Make => SendAsync(ask, "POST", Markets.Offers, $"{{{fields}}}"),
            OfferAct.Change => SendAsync(ask, "PUT", path, $"{{{fields},\"rev\":\"{revision}\"}}"),
            _ => SendAsync(ask, "DELETE", $"{path}?rev={revision}", ""),
        });

        deed.Told = Clients.ToldBy(response);
        world.Tell(sites[0], ask.Offer, $"the client {Clients.Describe(response)} for {deed.Id}");
        if (deed.Told == Told.Accepted) _accepted++;
        if (ask.Act == OfferAct.Change || deed.Told == Told.Refused) return;
        if (deed.Told != Told.Accepted) _inDoubt.Add(ask.Offer);
        else if (!_there.Add(ask.Offer)) _there.Remove(ask.Offer);
    }

    private Task<Message?> SendAsync(AskOfOffer ask, string method, string target, string body)
    {
        var (sites, deed) = (world.Scenario.Offers[ask.Offer], $"o{ask.Number}");
        (string, string)[] scope = method == "GET" ? [] : [("Scope", $"{Markets.Service}: {string.Join(" & ", sites)}")];
        world.Tell(sites[0], ask.Offer, $"a client asks {deed}: {method} {target} {body}");
        return Exchanges.AskAsync(world, sites[0], Markets.Service, deed, Message.Encode(
            $"{method} {target} HTTP/1.1",
            body,
            [
                ("Host", Markets.Service), ("Connection", "close"), ("Content-Type", "application/json"), ("X-Operation", deed),
                ("X-Thing", ask.Offer), .. scope,
            ]));
    }
}
