using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>A store of documents at <c>/items/NAME</c>, with the habits of real applications that a status code does not show.</summary>
internal sealed class QuirkyShop(string site)
{
    private int _writes;

    public Dictionary<string, JsonObject> Items { get; } = [];

    /// <summary>Whether it responds to a write with <c>200 false</c>, and changes nothing.</summary>
    public bool Declines { get; set; }

    /// <summary>Whether a read shows the document inside <c>data</c>, beside a number of its own.</summary>
    public bool Wraps { get; set; }

    /// <summary>Whether the response to a create has a key of the service's own making.</summary>
    public bool MakesKeys { get; set; }

    /// <summary>Whether a POST to the collection creates the item that it names.</summary>
    public bool TakesPosts { get; set; }

    /// <summary>The header without which it responds with 401; empty for none.</summary>
    public string Demands { get; set; } = "";

    /// <summary>Alters each document that is written, as a webhook does.</summary>
    public Action<JsonObject> Alters { get; set; } = static _ => { };

    public int Reads { get; private set; }

    /// <summary>What each request waits for.</summary>
    public Func<Task> Delay { get; set; } = static () => Task.CompletedTask;

    public async Task<string?> RespondAsync(Asked asked)
    {
        await Delay();
        lock (Items) return Respond(asked);
    }

    private string Respond(Asked asked)
    {
        if (Demands.Length > 0 && asked.Field(Demands) is null) return PairOfSites.Answer(401, "{}");
        var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('?')[0]);
        if (TakesPosts && (method, path) is ("POST", "/items") && JsonNode.Parse(asked.Content) is JsonObject made)
            return PairOfSites.Answer(201, (Items[(string)made["name"]!] = made).ToJsonString());
        if (path.Split('/') is ["", "items", var of, var below] && Items.GetValueOrDefault(of) is { } parent)
            return RespondBelow(parent, below, method, asked.Content);

        var (name, item) = (path[(path.LastIndexOf('/') + 1)..], Items.GetValueOrDefault(path[(path.LastIndexOf('/') + 1)..]));
        if (method is "GET" or "HEAD") Reads++;
        if (path == "/items") return PairOfSites.Answer(200, "[]");
        if (item is null && method != "PUT") return PairOfSites.Answer(404, "{}");
        if (method is "GET" or "HEAD") return PairOfSites.Answer(200, Shown(item!));
        if (Declines) return PairOfSites.Answer(200, "false");

        // Each of these is also served at a second path.
        if (method == "DELETE") return PairOfSites.Answer(Items.Remove(name) ? 204 : 404, "");
        var written = method == "PUT" ? [] : item!;
        foreach (var (member, value) in JsonNode.Parse(asked.Content)!.AsObject()) written[member] = value?.DeepClone();
        Alters(Items[name] = written);
        _writes++;
        return item is null && MakesKeys ? PairOfSites.Answer(201, $$"""{"key":"made up by {{site}}"}""")
            : PairOfSites.Answer(item is null ? 201 : 200, "true");
    }

    // A sale is an action, and each field has a path of its own.
    private static string RespondBelow(JsonObject item, string below, string method, string body)
    {
        if (method == "POST" && below == "sell") item["stock"] = (int)item["stock"]! - 1;
        else if (method == "PUT") item[below] = JsonNode.Parse(body);
        else return PairOfSites.Answer(404, "{}");
        return PairOfSites.Answer(200, "true");
    }

    private string Shown(JsonObject item) => Wraps ? $$"""{"data":{{item.ToJsonString()}},"writes":{{_writes}}}""" : item.ToJsonString();
}
