using System.Text.Json.Nodes;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>The part of a <see cref="Store"/> that shows secrets in a wrapper, and makes up a key for each new one.</summary>
internal sealed class Safe(string site)
{
    public const string Collection = "/v1/secrets";

    private int _reads;

    /// <summary>The secrets as they were written.</summary>
    public Dictionary<string, string> Secrets { get; } = [];

    public static bool Has(string path) => $"{path}/".StartsWith($"{Collection}/", StringComparison.Ordinal);

    public (int Status, string Body) Answer(string method, string name, JsonNode? body)
    {
        var secret = Secrets.GetValueOrDefault(name);
        if (method == "GET" && secret is not null) return (200, $$"""{"data":{{secret}},"read":"{{site}} {{++_reads}}"}""");
        if (method != "PUT" || body is null) return (secret is null ? 404 : 405, "{}");
        Secrets[name] = body.ToJsonString();
        return secret is null ? (201, $$"""{"key":"made up by {{site}}"}""") : (200, "{}");
    }
}
