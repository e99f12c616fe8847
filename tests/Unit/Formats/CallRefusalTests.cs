using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Pinging;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Thefts;
using Cheops.Proto;
using Cheops.Proto.Operations;
using static Cheops.Tests.Unit.Formats.Wire;

namespace Cheops.Tests.Unit.Formats;

/// <summary>How each call between agents is refused. Released agents tell the refusals apart by their statuses.</summary>
public sealed class CallRefusalTests : RecordedSites
{
    private sealed record Sample(string Service, int SizeMax, string Line, byte[] Body);

    [Fact]
    public async Task Each_call_responds_to_a_barred_site_a_malformed_or_oversized_body_and_an_unknown_path_as_released_agents_do()
    {
        await CreateAsync(Maps, Map("web"));
        var samples = Samples(Sites["Site1"].Replication!.Index.Find(new ReplicantKey("kube", Maps, "web"))!);
        Sites.HearsGrants = false;
        foreach (var (service, sizeMax, line, body) in samples)
        {
            if (OutsideOfReplication(service) is { } server) Sites["Site2"].HandleBy(_ => new Serving(server));
            var other = $"{line.Split(' ')[0]} /other";
            Sites["Site2"].Policy = SitePolicy.ReadRules("*:Site1=none");
            string[] barred =
            [
                await CallAsync("barred", service, line, body),
                await CallAsync("barred, malformed", service, line, [1]),
                await CallAsync("barred, an unknown path", service, other, body),
            ];
            Sites["Site2"].Policy = SitePolicy.Open;
            Golden.Add(
                $"{service} {line}",
                [
                    .. barred,
                    await CallAsync("allowed", service, line, body),
                    await CallAsync("malformed", service, line, [1]),
                    await CallAsync("a byte too many", service, line, [.. body, 0]),
                    await CallAsync("oversized", service, line, [.. body, .. new byte[sizeMax + 1]]),
                    await CallAsync("an unknown path", service, other, body),
                ]);
        }

        Golden.Check("calls-refusals");

        // Members need other sites than these: see MemberCallTests. A call for any path has had the unknown one.
        Assert.All(
            DeclaredCallTests.All.Where(call => call.Endpoint.Name != "cheops.members"),
            call => Assert.Contains(
                samples, sample => sample.Service == call.Endpoint.Name && (call.ServesAnyPath || sample.Line == $"POST {call.Path}")));
    }

    private static Sample[] Samples(ReplicantRecord record)
    {
        const int Entry = Bounds.GroupEntrySizeMax, Compared = Entry + Bounds.ComparedSizeMax, Part = Bounds.MergePartSize;
        byte[] create = [1, 1, .. OperationOn("new", 7, 1, "POST", Maps, Map("new"))];
        byte[] read = [1, 1, .. OperationOn("web", 7, 2, "GET", Web, Map("web"))];
        byte[] both = Texts("Site1", "Site2"), group = Group("Site1", "Site2"), key = Key("kube", Maps, "web");
        byte[] replicant = [.. Bytes(read), .. new EntryWriter().Id(record.CreatedBy).Written.Span];
        var handover = new Handover(new(7), record, ["Site1", "Site2"], ["Site1", "Site2"], Operation.Strong, default, "Site1", Time);
        byte[] mirror = [1, .. Text("Site1"), .. Text("kube"), .. Text($"{Maps}/other"), .. Texts(), .. Long(5), .. Long(Time), 0];
        string[] ofFleets = ["news", "labels", "objects", "reports", "awake", "status", "restore", "repair", "here", "history", "command"];
        return
        [
            new("cheops.trials", Entry, "POST /", create),
            new("cheops.trials", Entry, "POST /references", read),
            new("cheops.trials", Entry, "POST /dry-run", read),
            new("cheops.looks", Compared, "POST /said", read),
            new("cheops.looks", Compared, "POST /whole", read),
            new("cheops.looks", Compared, "POST /content", [0, .. Bytes(read), .. Bytes([])]),
            new("cheops.verdicts", Entry, "POST /look", [.. Key("kube", Maps, "none"), .. Bytes(Id(7))]),
            new("cheops.verdicts", Entry, "POST /judge", key),
            new("cheops.verdicts", Entry, "POST /cause", key),
            new("cheops.verdicts", Entry, "POST /copy", key),
            new("cheops.verdicts", Entry, "POST /values", [.. key, .. Texts("/data/of")]),
            new("cheops.repairs", Entry, "POST /list", [.. Text("Site1"), .. Text("other"), .. both, .. Long(0)]),
            new("cheops.repairs", Entry, "POST /mend", [.. key, .. Text("Site1"), 0]),
            new("cheops.repairs", Entry, "POST /from", [.. Key("kube", Maps, "none"), 0]),
            new("cheops.findings", 0, "POST /", []),
            new("cheops.reports", 0, "GET /", []),
            new("cheops.replicants", 0, $"GET /kube{Web}", []),
            new("cheops.keys", SealedPart.KeysSizeMax, "POST /", [.. group, .. Id(7), .. Text("")]),
            new("cheops.moves", Bounds.MoveCallSizeMax, "POST /where", [.. group, .. Texts(), .. Int(0), .. key]),
            new("cheops.moves", Bounds.MoveCallSizeMax, "POST /found", both),
            new("cheops.restores", Entry, "POST /common", [.. replicant, .. Int(0), .. Texts("/data/of")]),
            new("cheops.restores", Entry, "POST /kept", [.. replicant, .. Int(0), .. Texts()]),
            new("cheops.restores", Entry, "POST /known", [.. replicant, .. Int(0), .. Texts("data.of")]),
            new("cheops.differences", Entry, "POST /names", [.. replicant, .. Texts()]),
            new("cheops.differences", Entry, "POST /reset", [.. replicant, .. Texts()]),
            new("cheops.differences", Entry, "POST /again", [.. Bytes(read), .. Id(7), .. Texts()]),
            new("cheops.refusals", 2 * Bounds.ResponseExcerptSizeMax, "POST /", [.. Id(7), .. Text("unknown")]),
            new("cheops.waits", 32, "POST /", Raw(Printed(Id(7)))),
            new("cheops.loans", 1024 * 1024, "POST /", []),
            new("cheops.values", 256 * 1024, "POST /", [.. group, .. key, .. Int(1), .. Long(7)]),
            new("cheops.merges", 2 * Part, "POST /", [1, .. both, .. Long(7), .. Int(2), .. Int(0), .. Bytes([0])]),
            new("cheops.rosters", Part, "POST /remove", [.. Text("Site9"), 0]),
            new("cheops.rosters", Part, "POST /exchange", [.. Texts("Site2", "Site3"), .. Bytes([])]),
            new("cheops.known", 256 * 1024, "POST /states", Raw("name 5")),
            new("cheops.known", 256 * 1024, "POST /thing", [.. mirror, .. Text(""), .. Text("{}")]),
            .. ofFleets.Select(path => new Sample("cheops.fleets", Edition.ContentSizeMax + Bounds.HeadSizeMax, $"POST /{path}", [])),
            new("cheops.handovers", Entry, "POST /", [4, .. Bytes(handover.Encode().ToArray()), .. Text("")]),
            new("cheops.ping", Bounds.PingBodySizeMax, "POST /4097", []),
            new("cheops.thefts", 4 * 1000 * 2048, "POST /", [.. Text(""), .. Texts("Site9")]),
        ];
    }

    // Only a whole agent offers these, so they take the place of the site's handler, and their samples come last.
    private IAgentService? OutsideOfReplication(string service) => service switch
    {
        "cheops.ping" => new Echoes(Sites["Site2"]),
        "cheops.thefts" => new TheftCalls(new()
        {
            Members = null!,
            Trust = Sites["Site2"].Replication!.Fleets.Site.Parts.Trust,
            Labels = null!,
            Mesh = Sites["Site2"],
            Fleets = static () => null,
            Unproven = static () => [],
            SharedWith = static _ => ["kube /web"],
            RemoveFromGroups = null!,
            Deadlines = null!,
            Time = Sites.Time,
        }),
        _ => null,
    };

    // The status, the media type and the body, on one line.
    private async Task<string> CallAsync(string title, string service, string line, byte[] body)
    {
        var sending = LinkTap.SendRawAsync(Sites["Site1"], "Site2", new StreamOpening { Service = service }, line, body);
        if (await Sites.WithTimeAsync(sending) is not { } response) return $"{title}: the stream ends";
        var type = response.Field("Content-Type");
        var shown = service == "cheops.ping" ? $"{response.Content.Length} bytes"
            : type == "text/plain" ? string.Concat(response.Content.Select(static c => c == '\n' ? ',' : c < ' ' ? '.' : c))
            : string.Join(' ', Encoding.Latin1.GetBytes(response.Content).Chunk(4).Select(Convert.ToHexStringLower));
        return $"{title}: {response.FirstLine.Split(' ')[1]} {type} {shown}";
    }

    private sealed class Serving(IAgentService service) : IExchangeHandler
    {
        public ValueTask HandleAsync(Exchange exchange) => service.ServeAsync(exchange);
    }
}
