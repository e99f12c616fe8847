using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Copies;

/// <summary>OpenStack's services as far as copies go: they show more than they take, and refuse what they have only shown.</summary>
internal sealed class StrictCloud(char digit)
{
    private static readonly string[] ReadOnly =
        ["links", "fingerprint", "deleted", "status", "checksum", "OS-FLV-DISABLED:disabled", "security_group_rules", "revision_number"];

    private readonly Lock _gate = new();
    private int _made;

    /// <summary>The resources by path. A key pair's path ends in its user.</summary>
    public Dictionary<string, JsonObject> Things { get; } = [];

    /// <summary>The extra specs of flavors and the members of images, by the path of their resource.</summary>
    public Dictionary<string, JsonObject> Parts { get; } = [];

    /// <summary>The beginning of the requests that it refuses; null for none.</summary>
    public string? Refuses { get; set; }

    public JsonObject PartsOf(string path) => Parts.TryGetValue(path, out var parts) ? parts : Parts[path] = [];

    public string NewId() => string.Create(CultureInfo.InvariantCulture, $"{new string(digit, 8)}-0000-4000-8000-{++_made:d12}");

    public JsonObject[] Rules => [.. Things.Values.Where(thing => thing.ContainsKey("direction"))];

    public Task<string?> AnswerAsync(Asked asked)
    {
        lock (_gate)
        {
            var (status, body) = Answer(asked);
            var type = body is JsonValue ? "application/octet-stream" : "application/json";
            return Task.FromResult<string?>(SimulatedSites.Answer(status, body?.ToString() ?? "", $"Content-Type: {type}\r\n"));
        }
    }

    private (int, JsonNode?) Answer(Asked asked)
    {
        if (Refuses is not null && asked.FirstLine.StartsWith(Refuses, StringComparison.Ordinal))
            return (400, new JsonObject { ["message"] = "not here" });
        var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?'));
        var segments = Uri.UnescapeDataString(target[0]).Split('/');
        var (collection, kind) = (string.Join('/', segments[..3]), segments[2].Replace("os-", "").Replace('-', '_')[..^1]);
        var body = asked.Content.StartsWith('{') || asked.Content.StartsWith('[') ? JsonNode.Parse(asked.Content) : null;
        if (segments.Length == 3)
        {
            if (method == "POST") return Create(collection, kind, (kind == "image" ? body : body![kind])!.DeepClone().AsObject());
            var all = Things.Where(thing => thing.Key.StartsWith($"{collection}/", StringComparison.Ordinal));
            return (200, new JsonObject { [$"{kind}s"] = new JsonArray([.. all.Select(thing => thing.Value.DeepClone())]) });
        }

        var path = string.Join('/', segments[..4]);
        var isForUser = target.Length > 1 && asked.Field("X-OpenStack-Nova-API-Version") is not null;
        if (kind == "keypair") path += "/" + (isForUser ? target[1]["user_id=".Length..] : asked.Field("X-Auth-Token") ?? "admin");
        if (!Things.TryGetValue(path, out var thing)) return (404, new JsonObject());
        var parts = PartsOf(path);
        switch (method, segments[4..])
        {
            case ("GET", []):
                return (200, Shown(kind, thing));
            case ("DELETE", []):
                return (Things.Remove(path) ? 204 : 404, null);
            case ("PATCH", []) when kind == "image" && body is JsonArray steps:
                foreach (var step in steps)
                {
                    if (step!["op"]!.ToString() == "remove") thing.Remove(step["path"]!.ToString()[1..]);
                    else thing[step["path"]!.ToString()[1..]] = step["value"]!.DeepClone();
                }

                return (200, thing);
            case ("GET", ["os-extra_specs"]):
                return (200, new JsonObject { ["extra_specs"] = parts.DeepClone() });
            case ("POST", ["os-extra_specs"]):
                foreach (var (key, value) in body!["extra_specs"]!.AsObject()) parts[key] = value!.DeepClone();
                return (200, body);
            case ("DELETE", ["os-extra_specs" or "members", var key]):
                return (parts.Remove(key) ? 204 : 404, null);
            case ("GET", ["members"]):
                var members = parts.Select(member => new JsonObject { ["member_id"] = member.Key, ["status"] = member.Value!.DeepClone() });
                return (200, new JsonObject { ["members"] = new JsonArray([.. members]) });
            case ("POST", ["members"]):
                parts[body!["member"]!.ToString()] = "pending";
                return (200, body);
            case ("PUT", ["members", var member]) when body!["status"] is { } status:
                parts[member] = status.DeepClone();
                return (200, body);
            case ("GET", ["file"]):
                return thing["checksum"] is { } data ? (200, data) : (204, null);
            case ("PUT", ["file"]):
                (thing["checksum"], thing["status"]) = (asked.Content, "active");
                return (204, null);
            case ("POST", ["actions", var action]):
                thing["status"] = action == "deactivate" ? "deactivated" : "active";
                return (204, null);
            default:
                return (405, new JsonObject());
        }
    }

    private (int, JsonNode?) Create(string collection, string kind, JsonObject made)
    {
        if (ReadOnly.Any(made.ContainsKey) || made["swap"]?.ToString() == "" || (kind == "keypair" && made.ContainsKey("id")))
            return (400, new JsonObject { ["message"] = "additional properties" });
        if (kind == "security_group_rule" && Rules.Any(rule => made.All(field => JsonNode.DeepEquals(field.Value, rule[field.Key]))))
            return (409, new JsonObject());
        if (kind == "keypair") (made["user_id"], made["fingerprint"]) = (made["user_id"]?.ToString() ?? "demo", "f");
        if (kind == "image") (made["status"], made["checksum"]) = ("queued", null);
        made["id"] ??= NewId();
        var path = kind == "keypair" ? $"{collection}/{made["name"]}/{made["user_id"]}" : $"{collection}/{made["id"]}";
        if (!Things.TryAdd(path, made)) return (409, new JsonObject());
        if (kind == "security_group")
        {
            var egress = new JsonObject { ["security_group_id"] = made["id"]!.DeepClone(), ["direction"] = "egress" };
            Create("/v2.0/security-group-rules", "security_group_rule", egress);
        }

        return (201, Shown(kind, made));
    }

    private JsonNode Shown(string kind, JsonObject thing)
    {
        var shown = thing.DeepClone();
        if (kind == "image") return shown;
        shown["links"] = new JsonArray($"http://cloud{digit}/{thing["id"]}");
        if (kind == "security_group") shown["security_group_rules"] = new JsonArray([.. Rules.Select(rule => rule.DeepClone())]);
        return new JsonObject { [kind] = shown };
    }
}
