using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Items;

/// <summary>
/// What a request for one resource at several sites comes to, for each case of <c>ItemCases.txt</c>: the response, its warnings, and
/// the requests that the services get. The file says how a case is written.
/// </summary>
[InSimulatedTime]
public sealed class ItemCasesTests : IDisposable
{
    private const string Json = "Content-Type: application/json\r\n";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];
    private static readonly string[] ShownHeaders = ["Cheops-Site:", "Cheops-Plan:", "Cheops-Replicas:", "Warning:", "Retry-After:"];

    private static readonly Dictionary<string, string> Paths = new()
    {
        ["deployment"] = "/apis/apps/v1/namespaces/a/deployments/x",
        ["configmap"] = "/api/v1/namespaces/a/configmaps/x",
        ["pod"] = "/api/v1/namespaces/a/pods/x",
        ["node"] = "/api/v1/nodes/x",
        ["namespace"] = "/api/v1/namespaces/x",
        ["name"] = "/things/x",
        ["number"] = "/things/7",
        ["uuid"] = "/things/0f8fad5b-d9cb-469f-a165-70867728950e",
    };

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task Each_case_comes_to_what_the_table_says()
    {
        using var seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        var cases = File.ReadAllText(TablePath()).Split("\n\n", StringSplitOptions.TrimEntries)[1..];
        Assert.NotEmpty(cases);
        var different = new List<string>();
        foreach (var expected in cases)
        {
            var name = expected.Split('\n')[0];
            var actual = $"{name}\n{await RunAsync(name.Split(" | "), seal)}";
            if (actual != expected) different.Add($"expected {expected}\nbut got  {actual}");
        }

        Assert.True(different.Count == 0, string.Join("\n\n", different));
    }

    private static string TablePath([CallerFilePath] string source = "") => Path.Combine(Path.GetDirectoryName(source)!, "ItemCases.txt");

    private static async Task<string> RunAsync(string[] parts, CredentialSeal seal)
    {
        var (request, scope, before, states) = (parts[0].Split(' '), parts[1], parts[2], parts[3].Split(' '));
        var kind = request[1].Split('/')[0];
        var (item, below) = (Paths[kind], request[1][kind.Length..]);
        var service = item.StartsWith("/api", StringComparison.Ordinal) ? "kube" : "items";
        var instances = Names.Select(name => new Instance(name, item)).ToArray();

        await using var sites = new SimulatedSites(Names);
        foreach (var (i, name) in Names.Index()) sites[name].Services[service] = instances[i].RespondAsync;
        await sites.ReplicateAsync(1, seal);
        if (before != "-") await PrepareAsync(sites, service, instances, before);
        foreach (var (i, name) in Names.Index())
        {
            if (states[i] == "down") sites.Down.Add(name);
            if (states[i] != "-") instances[i].State = states[i];
            sites[name].Log.Clear();
        }

        var headers = (scope == "-" ? "" : $"Scope: {scope}\r\n") + (request is [.., "refuse"] ? "Cheops-Partial: refuse\r\n" : "");
        var body = request[0] is "PUT" or "POST" or "PATCH" ? instances[0].Body : "";
        var response = await sites.WithTimeAsync(
            sites["Site1"].AskAsync(service, request[0], item + below, headers + (body.Length > 0 ? Json : ""), body));
        Assert.Empty(Names.SelectMany(name => sites[name].Errors));
        var isReplicated = (body.Length > 0 || request[0] == "DELETE") && response.Field("Cheops-Replicas") is not null;
        var lines = Describe(response, sites, item).Where(line => !isReplicated || !TellsProgress(line));
        return string.Join('\n', lines.Select(line => $"  {line}"));
    }

    // How far the other sites have come with a replicated change at its response depends on the schedule.
    private static bool TellsProgress(string line) =>
        line.StartsWith("Cheops-Replicas:", StringComparison.Ordinal) || line.StartsWith("Site1 got ", StringComparison.Ordinal)
        || (line.StartsWith("Warning: 299 - ", StringComparison.Ordinal) && Names.Any(name => IsAbout(name, line)));

    private static bool IsAbout(string site, string warning) => warning.Contains($" at {site}: ", StringComparison.Ordinal);

    private static async Task PrepareAsync(SimulatedSites sites, string service, Instance[] instances, string before)
    {
        var scope = before.Replace("deleting ", "", StringComparison.Ordinal);
        var (at, headers, item) = (sites[scope[..5]], $"Scope: {scope}\r\n", instances[0].Item);
        await sites.WithTimeAsync(at.AskAsync(service, "POST", item[..item.LastIndexOf('/')], headers + Json, instances[0].Body));
        await sites.PassAsync(300);
        if (scope == before) return;
        instances[1].State = "503";
        await sites.WithTimeAsync(at.AskAsync(service, "DELETE", item, headers));
    }

    private static IEnumerable<string> Describe(Asked response, SimulatedSites sites, string item)
    {
        var body = response.Content.StartsWith('{') ? JsonNode.Parse(response.Content) : null;
        var content = body?["detail"] ?? body?["spec"];
        yield return $"{response.FirstLine.Split(' ')[1]} {content?.ToJsonString(new() { Encoder = Relaxed })}".TrimEnd();
        foreach (var line in response.Head.Split("\r\n"))
        {
            if (ShownHeaders.Any(name => line.StartsWith(name, StringComparison.Ordinal))) yield return line;
        }

        yield return string.Join("; ", Names.Select(name => $"{name} got [{string.Join(", ", sites[name].Log.Select(RequestLine))}]"));

        string RequestLine((string Service, Asked Asked) one) =>
            one.Asked.FirstLine[..^" HTTP/1.1".Length].Replace($" {item}", "", StringComparison.Ordinal);
    }

    private static JavaScriptEncoder Relaxed => JavaScriptEncoder.UnsafeRelaxedJsonEscaping;

    /// <summary>A service with one resource at most.</summary>
    private sealed class Instance(string site, string item)
    {
        private const string Owner = """
            ,"ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"r","uid":"u","controller":true}]
            """;

        public string State { get; set; } = "none";

        public string Item => item;

        public string Body => $$"""{"id":"{{item.Split('/')[^1]}}","metadata":{{Metadata}},"spec":{"replicas":2,"of":"{{site}}"} }""";

        private string Metadata => $$"""{"name":"x"{{(State == "owned" ? Owner : "")}}}""";

        public async Task<string?> RespondAsync(Asked asked)
        {
            if (State == "hangs") await new TaskCompletionSource().Task;
            var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ', '?')[1]);
            var status = StatusOf(method, path);
            var response = SimulatedSites.Answer(status, status < 300 ? Body : "{}", Json);
            return method == "HEAD" ? response[..(response.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4)] : response;
        }

        private int StatusOf(string method, string path)
        {
            if (int.TryParse(State, CultureInfo.InvariantCulture, out var status)) return status;
            if (method == "POST" && path == item[..item.LastIndexOf('/')])
            {
                State = "has";
                return 201;
            }

            if (State == "none" || (path != item && method == "GET" && !path.EndsWith("/log", StringComparison.Ordinal))) return 404;
            if (method == "DELETE") State = "none";
            return 200;
        }
    }
}
