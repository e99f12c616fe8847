using System.Text.Json.Nodes;

namespace Cheops.Tests.Unit.Cli;

/// <summary>What commands make of the responses of earlier releases, of later ones, and of malformed ones.</summary>
public sealed class ResponseReadingTests : IDisposable
{
    private readonly ScriptedAgent _agent = new();

    public ResponseReadingTests()
    {
        foreach (var (path, body) in ListingSamples.Responses) _agent.Responses[path] = body;
        _agent.Responses["/status"] = """
            {"summary":"no","waiting":[{"site":"A","operations":2,"oldestSeconds":1,"command":"c"}],
            "alerts":[{"name":"N","severity":"critical","peer":"Site2","summary":"s","advice":"a","commands":["c"]}]}
            """;
        _agent.Responses["/ping"] = """
            {"ok":false,"way":"w","sending":{"bitsPerSecond":9,"atLeast":true},"bytes":1,"failed":{"step":"TLS","detail":"d"}}
            """;
        _agent.Responses["/removed-sites/A"] = """
            {"site":"A","done":false,"forGood":true,"groups":[{"sites":["A"],"removed":false}],"withoutAnswer":[{"site":"B","reason":"r"}]}
            """;
        _agent.Responses["/left"] = """{"away":["A"]}""";
        _agent.Responses["/renewed"] = """{"missing":["A"]}""";
    }

    public static TheoryData<string> AllReleases => [.. Releases.All];

    public static TheoryData<string, string> Commands => new()
    {
        { "status", "/status" },
        { "status", "/sites" },
        { "sites", "/sites" },
        { "ping A", "/ping" },
        { "sites remove A", "/removed-sites/A" },
        { "leave", "/left" },
        { "mesh renew", "/renewed" },
        { "invites", "/invitations" },
        { "replicants", "/replicants" },
        { "replicants 96dfdcd2", "/replicants/96dfdcd2" },
        { "replicants at-risk", "/replicants/at-risk" },
        { "replicants check", "/replicants/check" },
        { "operations", "/operations" },
        { "groups", "/groups" },
        { "conflicts", "/conflicts" },
    };

    public void Dispose() => _agent.Dispose();

    [Theory]
    [MemberData(nameof(AllReleases))]
    public async Task The_lists_of_a_release_are_shown(string release)
    {
        foreach (var (site, report) in Releases.Json(release, "reports.json").AsObject())
        {
            await ShowAsync(site, "replicants", report!["replicants"]!, "path");
            await ShowAsync(site, "operations", report["operations"]!, "id");
            await ShowAsync(site, "groups", report["groups"]!, "commitIndex");
        }

        if (release == Releases.First) return;
        var members = Releases.Json(release, "members.json");
        await ShowAsync("Member1", "invitations", members["invitations"]!, "site", command: "invites");
        foreach (var (site, sites) in members["sites"]!.AsObject()) await ShowAsync(site, "sites", sites!, "name");
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task An_unknown_member_changes_nothing(string line, string path)
    {
        var before = await RunAsync(line);
        _agent.Responses[path] = _agent.Responses[path].Insert(1, """ "later": [{"a": null}], """);
        Assert.Equal(before, await RunAsync(line));
    }

    [Fact]
    public async Task An_error_that_is_an_object_is_shown()
    {
        _agent.Responses["/sites"] = """{"status":401,"error":{"message":"no token"}}""";
        Assert.Contains("no token", (await RunAsync("sites")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Json_output_keeps_unknown_members()
    {
        _agent.Responses["/ping"] = """{"ok":true,"later":[1]}""";
        Assert.Equal((0, _agent.Responses["/ping"], ""), await RunAsync("ping A -o json"));
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task A_malformed_response_is_an_error(string line, string path)
    {
        foreach (var body in (string[])["", "<html>", "null", "[]", "{}", _agent.Responses[path][..^1]])
        {
            _agent.Responses[path] = body;
            var ran = await RunAsync(line);
            Assert.Equal((3, ""), (ran.ExitCode, ran.Output));
            Assert.Contains(Wording.NotAnAgent, ran.Error, StringComparison.Ordinal);
        }
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task No_missing_or_wrong_value_crashes_a_command(string line, string path)
    {
        foreach (var body in Damaged(_agent.Responses[path]))
        {
            foreach (var width in (int?[])[100, null])
            {
                (_agent.Responses[path], _agent.Width) = (body, width);
                var ran = await RunAsync(line);
                Assert.True(ran.ExitCode != 3 || ran.Error.Contains(Wording.NotAnAgent, StringComparison.Ordinal), body);
            }
        }
    }

    // The body without each of its values in turn, with null for it, and with an empty object.
    private static IEnumerable<string> Damaged(string body)
    {
        Action<JsonNode>[] damages = [Remove, node => node.ReplaceWith<string?>(null), node => node.ReplaceWith(new JsonObject())];
        for (var at = 1; at < NodesOf(JsonNode.Parse(body)).Count(); at++)
        {
            foreach (var damage in damages)
            {
                var root = JsonNode.Parse(body)!;
                damage(NodesOf(root).ElementAt(at));
                yield return root.ToJsonString();
            }
        }

        static void Remove(JsonNode node) =>
            _ = node.Parent is JsonArray array ? array.Remove(node) : node.Parent!.AsObject().Remove(node.GetPropertyName());
    }

    private static IEnumerable<JsonNode> NodesOf(JsonNode? node) => node switch
    {
        JsonObject members => members.SelectMany(member => NodesOf(member.Value)).Prepend(node),
        JsonArray elements => elements.SelectMany(NodesOf).Prepend(node),
        null => [],
        _ => [node],
    };

    // Both a pipe and a terminal must show one member of each element.
    private async Task ShowAsync(string site, string list, JsonNode elements, string shown, string? command = null)
    {
        _agent.Responses[$"/{list}"] = $$"""{"site":"{{site}}","more":false,"{{list}}":{{elements.ToJsonString()}}}""";
        foreach (var width in (int?[])[100, null])
        {
            _agent.Width = width;
            var ran = await RunAsync($"{command ?? list} -o wide");
            Assert.Equal((0, ""), (ran.ExitCode, ran.Error));
            Assert.All(elements.AsArray(), one => Assert.Contains(one![shown]!.ToString(), ran.Output, StringComparison.Ordinal));
        }
    }

    private Task<(int ExitCode, string Output, string Error)> RunAsync(string line) => _agent.RunAsync(line.Split(' '));
}
