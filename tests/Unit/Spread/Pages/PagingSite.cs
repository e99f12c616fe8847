using System.Buffers.Text;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Http;

namespace Cheops.Tests.Unit.Spread.Pages;

/// <summary>What a site has: elements in its own order.</summary>
internal sealed record Thing(string Name, int Size)
{
    public string Id => $"id-{Name}";
}

/// <summary>
/// A site's service that answers a target with a page of its list: as Kubernetes, with a word of its own for where it goes on, or as
/// OpenStack, after an id and sorted.
/// </summary>
internal sealed class PagingSite(string name, bool isKubernetes, IEnumerable<Thing> things, int pageMax)
{
    public string Name => name;

    public List<Thing> Things { get; } = [.. things];

    public int Asked { get; private set; }

    public string Answer(string target)
    {
        Asked++;
        var query = target.Split('?', 2).ElementAtOrDefault(1) ?? "";
        var parameters = query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('=', 2))
            .ToLookup(pair => pair[0], pair => Uri.UnescapeDataString(pair[1]));
        var limit = Math.Min(pageMax,
            int.Parse(parameters["limit"].FirstOrDefault() ?? "1000000", System.Globalization.CultureInfo.InvariantCulture));
        return isKubernetes ? Kubernetes(parameters["continue"].FirstOrDefault() ?? "",
            limit) : OpenStack(parameters["marker"].FirstOrDefault() ?? "", limit, parameters["sort_key"].FirstOrDefault());
    }

    private string Kubernetes(string from, int limit)
    {
        var start = from.Length == 0 ? "" : Encoding.UTF8.GetString(Base64Url.DecodeFromChars(from));
        var rest = Things.OrderBy(thing => thing.Name, StringComparer.Ordinal).Where(thing => string.CompareOrdinal(thing.Name, start) > 0)
            .ToList();
        var page = rest.Take(limit).ToList();
        var metadata = new JsonObject { ["resourceVersion"] = "7" };
        if (rest.Count > limit)
            (metadata["continue"], metadata["remainingItemCount"]) =
                (Base64Url.EncodeToString(Encoding.UTF8.GetBytes(page[^1].Name)), rest.Count - limit);
        return new JsonObject
        {
            ["kind"] = "ThingList",
            ["apiVersion"] = "v1",
            ["metadata"] = metadata,
            ["items"] = new JsonArray([.. page.Select(thing =>
                new JsonObject { ["metadata"] = new JsonObject { ["name"] = thing.Name, ["namespace"] = "n" }, ["size"] = thing.Size })]),
        }.ToJsonString();
    }

    private string OpenStack(string marker, int limit, string? key)
    {
        var all = (key == "size" ? Things.OrderByDescending(thing => thing.Size).ThenByDescending(thing => thing.Id, StringComparer.Ordinal)
            : Things.OrderByDescending(thing => thing.Id, StringComparer.Ordinal)).ToList();
        var at = marker.Length == 0 ? 0 : all.FindIndex(thing => thing.Id == marker) + 1;
        Assert.True(marker.Length == 0 || at > 0, $"{name} does not know {marker}");
        var page = all.Skip(at).Take(limit).ToList();
        var things = page.Select(thing => new JsonObject { ["id"] = thing.Id, ["name"] = thing.Name, ["size"] = thing.Size });
        var answer = new JsonObject { ["things"] = new JsonArray([.. things]) };
        if (all.Count > at + limit)
            answer["things_links"] =
                new JsonArray(new JsonObject { ["rel"] = "next", ["href"] = $"http://{name}/things?marker={page[^1].Id}" });
        return answer.ToJsonString();
    }

    public static ListProfile Kube { get; } = BuiltInProfiles.Find("kubernetes")!.Services["kube"].Lists;

    public static ListProfile Nova { get; } = BuiltInProfiles.Find("openstack")!.Services["nova"].Lists with
    {
        Sort = new ListSort("sort_key", "sort_dir", "", ["-id"], System.Collections.Immutable.ImmutableDictionary<string, FieldPath>.Empty),
    };
}

/// <summary>A text as a body that comes in pieces, some of them at once and some later.</summary>
internal sealed class PiecewiseBody(byte[] bytes, int seed) : BodySource
{
    private readonly byte[] _bytes = bytes;
    private readonly Random _chance = new(seed);
    private int _at;

    public PiecewiseBody(string text, int seed)
        : this(Encoding.UTF8.GetBytes(text), seed)
    {
    }

    public override BodyFraming Framing => BodyFraming.Chunked;

    public override bool IsComplete => _at == _bytes.Length;

    public override bool IsTouched => _at > 0;

    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        if (_chance.Next(4) == 0) await Task.Yield();
        var size = Math.Min(_chance.Next(1, seed % 3 == 0 ? 4 : 4096), _bytes.Length - _at);
        var piece = _bytes.AsMemory(_at, size);
        _at += size;
        return piece;
    }
}
