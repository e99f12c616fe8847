using System.Text;
using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Linearizability;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The clients of the <see cref="Tallies"/>. They ask at any site and at any time, and tell the judge what they hear.</summary>
internal sealed class TallyClients(World world)
{
    private readonly Life _life = world.NewLife("tally clients");
    private int _waiting;
    private int _answered;
    private long _moment;

    /// <summary>Judges what they hear.</summary>
    public TallyJudge Judge { get; } = new();

    /// <summary>Whether nobody waits for a response.</summary>
    public bool AreQuiet => _waiting == 0;

    /// <summary>What they have done, for people.</summary>
    public string Counts => $" {_answered} answers about tallies,";

    /// <summary>Begins a request.</summary>
    public void Begin(AskOfTally ask) => _life.Run(() => world.Watch($"client of {ask.Tally}", AskAsync(ask)));

    private async Task AskAsync(AskOfTally ask)
    {
        _waiting++;
        try
        {
            var deed = new TallyDeed(ask.Act, $"t{ask.Number}");
            if (ask.Act != TallyAct.Swap)
            {
                await SendAsync(ask, deed);
            }
            else if (await SendAsync(ask with { Site = ask.ReadAt }, deed with { Act = TallyAct.Read }) is { Status: 200 } read)
            {
                var seen = JsonNode.Parse(read.Body)!;
                deed = deed with { Expected = (string)seen["value"]! };
                await (ask.ReadAt == ask.Site ? SendAsync(ask, deed, (string?)seen["rev"]) : SendAsync(ask, deed, tag: read.Field("ETag")));
            }
        }
        finally
        {
            _waiting--;
        }
    }

    private async Task<Message?> SendAsync(AskOfTally ask, TallyDeed deed, string? revision = null, string? tag = null)
    {
        if (!world.SiteNamed(ask.Site).IsUp) return null;
        var (item, body) = ($"{Tallies.Path}/{ask.Tally}", new JsonObject { ["name"] = ask.Tally, ["value"] = deed.Value });
        if (revision is not null) body["rev"] = revision;
        var line = deed.Act switch
        {
            TallyAct.Read => $"GET {item}",
            TallyAct.Make => $"POST {Tallies.Path}",
            TallyAct.Append => $"POST {item}/append",
            TallyAct.Remove => $"DELETE {item}",
            _ => $"PUT {item}",
        };
        List<(string, string)> headers = [("Host", Tallies.Service), ("Connection", "close"), ("Content-Type", "application/json")];
        headers.AddRange(("X-Operation", deed.Value), ("X-Thing", ask.Tally));
        if (tag is not null) headers.Add(("If-Match", tag));

        // Without a scope, the promise holds where the replicant is known.
        var isKnown = world.SiteNamed(ask.Site).Replication?.Index.Find(Tallies.Service, Encoding.ASCII.GetBytes(item)) is not null;
        var isScoped = !isKnown || ask.Number % 2 == 0 || deed.Act is TallyAct.Make or TallyAct.Put;
        if (isScoped) headers.Add(("Scope", string.Join(" && ", world.Scenario.Tallies[ask.Tally])));
        world.Tell(ask.Site, ask.Tally, $"a client asks {deed.Value}{(isScoped ? "" : " without a scope")}: {line} {revision}{tag}");

        var (begun, sent) = (++_moment, deed.Act is TallyAct.Read or TallyAct.Remove ? "" : body.ToJsonString());
        var request = Message.Encode($"{line} HTTP/1.1", sent, [.. headers]);
        var response = await Exchanges.AskAsync(world, ask.Site, Tallies.Service, deed.Value, request);
        world.Tell(ask.Site, ask.Tally, $"the client of {deed.Value} hears {response?.Status} {response?.Body}");
        var output = OutputOf(deed, response);
        if (output is not null) _answered++;
        if (output is not null || (deed.Act != TallyAct.Read && Clients.ToldBy(response) != Told.Refused))
            Judge.Add(ask.Tally, deed, begun, output, ++_moment);
        if (output is null && deed.Act == TallyAct.Read && Depots.IsCalm(world.Scenario) && ask.Tally != Tallies.Fussy)
            world.Violate("goes on", $"{ask.Tally} could not be read at {ask.Site} in a calm world");
        return response;
    }

    // Null when the response says nothing of the state. A revision may be refused only because another site has issued it.
    private static string? OutputOf(TallyDeed deed, Message? response) => (deed.Act, response?.Status) switch
    {
        (TallyAct.Remove, < 300) => "",
        (_, < 300) => (string?)JsonNode.Parse(response!.Body)!["value"],
        (TallyAct.Make, 409) or (_, 404 or 412) => TallyJudge.No,
        _ => null,
    };
}
