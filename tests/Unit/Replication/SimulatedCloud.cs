using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>
/// A site's OpenStack services in memory: each chooses ids of its own, and refuses a request that names what this site does not have.
/// </summary>
/// <param name="digit">What its ids are made of.</param>
/// <param name="time">The clock.</param>
internal sealed class SimulatedCloud(char digit, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, (string Kind, JsonObject Of)> _all = [];
    private readonly List<(string Path, string Body)> _done = [];
    private int _made;

    /// <summary>Ids that it never gives out again.</summary>
    public HashSet<string> Spent { get; } = [];

    /// <summary>What it has of a kind.</summary>
    public JsonObject[] Of(string kind)
    {
        lock (_gate) return [.. _all.Values.Where(one => one.Kind == kind).Select(one => one.Of)];
    }

    /// <summary>What it did to things, and below them.</summary>
    public (string Path, string Body)[] Done
    {
        get
        {
            lock (_gate) return [.. _done];
        }
    }

    public Task<string?> AnswerAsync(Asked asked)
    {
        lock (_gate) return Task.FromResult<string?>(Answer(asked));
    }

    private string Answer(Asked asked)
    {
        var words = asked.FirstLine.Split(' ');
        var path = words[1].Split('?')[0];
        var (kind, id, below) =
            path.Split('/') is [_, _, var first, .. var rest] ? (first, rest.FirstOrDefault(""), rest.Length > 1) : ("", "", false);
        var body = asked.Content.Length > 0 ? JsonNode.Parse(asked.Content) : null;
        var name = kind == "images" ? null : kind == "volume-transfers" ? "transfer" : kind.Replace('-', '_')[..^1];
        if (id.Length == 0 && words[0] == "GET")
            return Said(200, new JsonObject { [kind.Replace('-', '_')] = new JsonArray([.. Of(kind).Select(one => one.DeepClone())]) });
        var told = (name is null ? body : body?[name]) as JsonObject;
        var chosen = kind is "images" or "flavors" ? told?["id"]?.ToString() : null;
        if (Strange(body, chosen) is { } strange) return Said(404, new JsonObject { ["unknown"] = strange });
        if (id.Length == 0)
        {
            if (chosen is not null && (_all.ContainsKey(chosen) || Spent.Contains(chosen))) return Said(409, []);
            if (kind == "flavors" && Of(kind).Any(one => one["name"]!.ToString() == told!["name"]!.ToString())) return Said(409, []);
            id = chosen
                ?? string.Create(CultureInfo.InvariantCulture, $"{new string(digit, 8)}-{new string(digit, 4)}-4000-8000-{++_made:d12}");
            var at = time.GetUtcNow().ToString("O", CultureInfo.InvariantCulture);
            var made = told!.DeepClone().AsObject();
            (made["id"], made["created_at"], made["created"], made["status"]) =
                (id, at, at, kind == "servers" ? "ACTIVE" : kind == "volumes" ? "available" : "active");
            _all[id] = (kind, made);
            return Said(201, Shown(made));
        }

        if (!_all.TryGetValue(id, out var known) || known.Kind != kind) return Said(404, []);
        if (words[0] == "GET") return below ? SimulatedSites.Answer(204, "") : Said(200, Shown(known.Of));
        _done.Add((path, asked.Content));
        if (words[0] == "DELETE" && !below) _all.Remove(id);
        return Said(200, below && body is JsonObject answered ? answered : Shown(known.Of));

        JsonObject Shown(JsonObject one) => name is null ? one : new JsonObject { [name] = one.DeepClone() };
    }

    private string? Strange(JsonNode? node, string? chosen) => node switch
    {
        JsonObject one => one.Select(member => Strange(member.Value, chosen)).FirstOrDefault(found => found is not null),
        JsonArray all => all.Select(one => Strange(one, chosen)).FirstOrDefault(found => found is not null),
        JsonValue value when value.TryGetValue(out string? text) && Guid.TryParse(text, out _) && text != chosen
            && !_all.ContainsKey(text) => text,
        _ => null,
    };

    private static string Said(int status, JsonObject body) =>
        SimulatedSites.Answer(status, body.ToJsonString(), "Content-Type: application/json\r\n");
}
