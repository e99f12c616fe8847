using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// The clients of the <see cref="Depots"/>: of each box one, which does one thing after the other, and never where the site's people
/// meddle.
/// </summary>
internal sealed class DepotClients(World world, Depots depots)
{
    private readonly Life _life = world.NewLife("depot clients");
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);
    private readonly HashSet<string> _there = new(StringComparer.Ordinal);
    private readonly HashSet<string> _asked = new(StringComparer.Ordinal);
    private int _waiting;

    /// <summary>Whether nobody waits for an answer, or for a turn.</summary>
    public bool AreQuiet => _waiting == 0;

    /// <summary>Begins what a client does, when it is done with what it does now.</summary>
    public void Begin(AskOfBox ask) => _life.Run(() =>
    {
        _waiting++;
        world.Watch($"client of {ask.Box}", _last[ask.Box] = AskAsync(ask, _last.GetValueOrDefault(ask.Box, Task.CompletedTask)));
    });

    private async Task AskAsync(AskOfBox ask, Task before)
    {
        try
        {
            await before;

            // Nobody changes or removes what was never told to be there.
            var makes = ask.Act is BoxAct.Make or BoxAct.MakeUnwanted;
            if (makes != _there.Contains(ask.Box)) await TryAsync(ask, makes);
        }
        finally
        {
            _waiting--;
        }
    }

    private async Task TryAsync(AskOfBox ask, bool makes)
    {
        var (sites, deed) = (world.Scenario.Boxes[ask.Box], $"d{ask.Number}");

        // Sites are asked when nothing else is open there that it may need. One that does not know the user never comes to say that it does
        // not want it.
        var isFirst = _asked.Add(ask.Box);
        depots.Judge.OnAsked(new BoxDeed(deed, ask.Box, ask.Act, sites, depots.RefusedBy(ask))
        {
            IsAskable = isFirst && ask.Act == BoxAct.MakeUnwanted && ask.Box.StartsWith(Depots.Tried, StringComparison.Ordinal)
                && Depots.IsCalm(world.Scenario) && !depots.IsClosed(depots.Unwanting(ask.Box), ask),
        });
        var collection = ask.Box.StartsWith(Depots.Tried, StringComparison.Ordinal) ? "/v1/boxes" : "/v1/crates";
        var notAt = ask.Act == BoxAct.MakeUnwanted ? $",\"notAt\":\"{depots.Unwanting(ask.Box)}\"" : "";
        var (method, target, body) = ask.Act switch
        {
            BoxAct.Change => ("PATCH", $"{collection}/{ask.Box}", $$"""{"value":"{{deed}}"}"""),
            BoxAct.Remove => ("DELETE", $"{collection}/{ask.Box}", ""),
            _ => ("POST", collection, $$"""{"name":"{{ask.Box}}","value":"{{deed}}"{{notAt}}}"""),
        };
        var scope = makes || ask.SaysScope ? string.Join(" & ", sites) : "";
        var user = ask.IsStranger ? Depots.Stranger : "ann";
        world.Tell(sites[0], ask.Box, $"{user} asks {deed}: {method} {target} {{{scope}}}");
        var answer = await Exchanges.AskAsync(world, sites[0], Depots.Service, deed, Message.Encode(
            $"{method} {target} HTTP/1.1", body,
            [("Host", Depots.Service), ("Connection", "close"),
                ("Content-Type", method == "PATCH" ? "application/merge-patch+json" : "application/json"), ("X-Operation", deed),
                ("X-Thing", ask.Box), ("Authorization", $"Bearer {user}"),
                .. scope.Length > 0 ? [("Scope", $"{Depots.Service}: {scope}")] : Array.Empty<(string, string)>()]));
        var told = Clients.ToldBy(answer);
        world.Tell(sites[0], ask.Box, $"{user} {Clients.Describe(answer)} for {deed}: {told.ToString().ToLowerInvariant()}");
        depots.Judge.OnTold(deed, told);
        if (makes && told == Told.Accepted) _there.Add(ask.Box);
        if (ask.Act == BoxAct.Remove && told != Told.Refused) _there.Remove(ask.Box);
    }
}
