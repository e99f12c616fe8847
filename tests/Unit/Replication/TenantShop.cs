using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Keeps items by tenant and name. A parameter, a header or a field chooses the tenant. Writes respond without a body.</summary>
/// <remarks>A deleted item with <c>held</c> stays until a PATCH releases it.</remarks>
internal sealed class TenantShop
{
    public SortedDictionary<string, JsonObject> Items { get; } = new(StringComparer.Ordinal);

    /// <summary>The methods of the writes that it has executed.</summary>
    public List<string> Executed { get; } = [];

    /// <summary>The status with which a method is refused; 0 for none.</summary>
    public Func<string, int> Refuses { get; set; } = static _ => 0;

    /// <summary>Whether a POST replaces an item of its name.</summary>
    public bool Upserts { get; set; }

    /// <summary>Each item as <c>tenant/name=price</c>.</summary>
    public string State => string.Join(' ', Items.Select(static item => $"{item.Key}={item.Value["price"]}"));

    public Task<string?> AnswerAsync(Asked asked)
    {
        var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?', '='));
        var sent = asked.Content.Length > 0 ? JsonNode.Parse(asked.Content)!.AsObject() : [];
        var tenant = target is [_, "namespace", var named]
            ? named
            : asked.Field("X-Shop-Namespace") ?? asked.Field("X-Tenant") ?? $"{sent["namespace"] ?? "default"}";
        var name = target[0].Split('/') is [_, _, _, var last] ? last : $"{sent["name"]}";
        var (status, item) = Refuses(method) is > 0 and var refusal ? (refusal, null) : Answer(method, $"{tenant}/{name}", sent);
        if (method != "GET" && status < 300) Executed.Add(method);
        var location = status == 201 || (status, method) is (200, "POST") ? $"Location: /v1/items/{name}\r\n" : "";
        return Task.FromResult<string?>(PairOfSites.Answer(status, item?.ToJsonString() ?? "", location));
    }

    private (int, JsonObject?) Answer(string method, string key, JsonObject sent)
    {
        var old = Items.GetValueOrDefault(key);
        if (method is "POST" or "PUT")
        {
            if (old is not null && method == "POST" && !Upserts) return (409, null);
            Items[key] = sent;
            return (old is null ? 201 : 200, null);
        }

        if (old is null) return (404, null);
        if (method == "GET") return (200, old);
        foreach (var (name, value) in sent) old[name] = value?.DeepClone();
        if (method == "DELETE") old["deleted"] = true;
        if (old["deleted"] is not null && old["held"] is null) Items.Remove(key);
        return (method == "DELETE" && Items.ContainsKey(key) ? 202 : 200, null);
    }
}
