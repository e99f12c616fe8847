using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>How a <see cref="PagingService"/> pages.</summary>
public enum Paging
{
    /// <summary>All at once, whatever the query says.</summary>
    None,
    /// <summary><c>offset</c> and <c>limit</c>, with a total and nothing else.</summary>
    Offset,
    /// <summary>The same as a bare array, and never more than two elements.</summary>
    CappedOffset,
    /// <summary><c>page</c> from 1, three elements each, with <c>count</c> and <c>next</c>; 404 past the end.</summary>
    Numbers,
    /// <summary><c>page</c> from 1 and <c>limit</c>, with <c>Link</c> and <c>X-Total-Count</c>.</summary>
    Headers,
    /// <summary><c>page</c> from 0 and <c>limit</c>, as a bare array.</summary>
    FromZero,
    /// <summary><c>page</c> from 1 and <c>limit</c>, as a bare array; a page past the end is the last one.</summary>
    Clamped,
    /// <summary><c>offset</c> and <c>limit</c>, with a member <c>next</c> only where there is a next page.</summary>
    SparseLinks,
    /// <summary><c>page</c> from 0, three elements each, with <c>_links.next.href</c>.</summary>
    LinksFromZero,
    /// <summary><c>page</c> from 1, three elements each, with the next page's number or null in <c>meta.next</c>.</summary>
    NextNumber,
}

/// <summary>A service with one collection, which numbers its resources from 1.</summary>
internal sealed class PagingService
{
    public const string Path = "/v1/things";

    private readonly Lock _gate = new();

    public Paging Paging { get; set; }

    public List<JsonObject> Things { get; } = [];

    public JsonObject Add(string name)
    {
        lock (_gate)
        {
            Things.Add(new JsonObject { ["id"] = Things.Count + 1, ["name"] = name });
            return Things[^1];
        }
    }

    public Task<string?> AnswerAsync(Asked asked)
    {
        lock (_gate) return Task.FromResult<string?>(Answer(asked));
    }

    private static string Json(int status, JsonNode body, string fields = "") =>
        SimulatedSites.Answer(status, body.ToJsonString(), $"Content-Type: application/json\r\n{fields}");

    private string Answer(Asked asked)
    {
        var target = asked.FirstLine.Split(' ')[1].Split('?');
        if (asked.FirstLine.StartsWith("POST", StringComparison.Ordinal))
            return Json(201, Add((string)JsonNode.Parse(asked.Content)!["name"]!));
        if (target[0] != Path)
            return Things.Find(thing => target[0] == $"{Path}/{thing["id"]}") is { } one ? Json(200, one) : Json(404, new JsonObject());

        var query = (target.ElementAtOrDefault(1) ?? "").Split('&', StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('='))
            .ToDictionary(pair => pair[0], pair => int.Parse(pair[1], CultureInfo.InvariantCulture));
        var limit = Paging == Paging.Numbers ? 3 : Math.Min(query.GetValueOrDefault("limit", 3), Paging == Paging.CappedOffset ? 2 : 50);
        var page = query.GetValueOrDefault("page", Paging is Paging.FromZero or Paging.LinksFromZero ? 0 : 1);
        var offset = Paging switch
        {
            Paging.None => 0,
            Paging.Numbers or Paging.Headers or Paging.NextNumber => (page - 1) * limit,
            Paging.FromZero or Paging.LinksFromZero => page * limit,
            Paging.Clamped => Math.Min(page - 1, Math.Max(0, Things.Count - 1) / limit) * limit,
            _ => query.GetValueOrDefault("offset"),
        };
        var rows = new JsonArray([.. Things.Skip(offset).Take(Paging == Paging.None ? 999 : limit).Select(thing => thing.DeepClone())]);
        var hasMore = offset + limit < Things.Count;
        return Paging switch
        {
            Paging.Offset => Json(200, new JsonObject { ["offset"] = offset, ["rows"] = rows, ["total"] = Things.Count }),
            Paging.Numbers when rows.Count == 0 && page > 1 => Json(404, new JsonObject()),
            Paging.Numbers => Json(200, new JsonObject
            {
                ["count"] = Things.Count,
                ["next"] = hasMore ? $"http://here{Path}?page={page + 1}" : null,
                ["results"] = rows,
            }),
            Paging.Headers => Json(200, rows, $"X-Total-Count: {Things.Count}\r\n"
                + (hasMore ? $"Link: <http://here{Path}?limit={limit}&page={page + 1}>; rel=\"next\"\r\n" : "")),
            Paging.SparseLinks when hasMore => Json(
                200, new JsonObject { ["things"] = rows, ["next"] = $"{Path}?limit={limit}&offset={offset + limit}" }),
            Paging.SparseLinks => Json(200, new JsonObject { ["things"] = rows }),
            Paging.LinksFromZero => Json(200, new JsonObject
            {
                ["things"] = rows,
                ["_links"] = hasMore ? new JsonObject { ["next"] = new JsonObject { ["href"] = $"{Path}?page={page + 1}" } } : [],
            }),
            Paging.NextNumber => Json(
                200, new JsonObject { ["things"] = rows, ["meta"] = new JsonObject { ["next"] = hasMore ? page + 1 : null } }),
            _ => Json(200, rows),
        };
    }
}
