using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Support;
using Cheops.Tests.Simulation.Worlds;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>How a person uses the API of an agent.</summary>
internal static class Commands
{
    private const string Api = "/_cheops/v1/";

    // Longer than any command takes, since only an agent that has ended gives no response.
    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(60);

    /// <summary>The route of a command for one replicant.</summary>
    public static string Of(string path, string command) => $"replicants/{Uri.EscapeDataString(path)}/{command}";

    /// <summary>Runs a command. The status is 0 without a response.</summary>
    public static async Task<(int Status, JsonNode? Body)> RunAsync(
        World world, string site, string? about, string route, params (string Name, string Value)[] query)
    {
        var parameters = query.ToImmutableDictionary(one => one.Name, one => one.Value);
        var asked = world.SiteNamed(site).AskApiAsync(new(HttpMethod.Post, Api + route, parameters, MayChange: true));
        var answer = await asked.EndsWithinAsync(AnswerMax, world.Clock) ? await asked : null;
        var body = answer is null ? null : JsonNode.Parse(Encoding.UTF8.GetString(answer.Body.Span));
        world.Tell(site, about, $"a person says {route} {string.Join(' ', query)}: {answer?.Status} {body?.ToJsonString()}");
        return (answer?.Status ?? 0, body);
    }

    /// <summary>What a site lists at this moment, such as its <c>operations</c>.</summary>
    public static JsonNode[] List(Site site, string what)
    {
        using var told = site.LookAt($"{Api}{what}?look=0&limit=1000");
        return told is null ? [] : [.. JsonNode.Parse(told.RootElement.GetProperty(what).GetRawText())!.AsArray().OfType<JsonNode>()];
    }
}
