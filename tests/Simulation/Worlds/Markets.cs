using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// An application whose instances issue revisions and numbers of their own. A change of an offer must name its revision at that site. An
/// offer names a vendor by a number: 1 is the same vendor at all sites, 2 at all but the last, and 3 at no two.
/// </summary>
internal sealed class Markets(World world)
{
    /// <summary>The service's name.</summary>
    public const string Service = "market";

    /// <summary>The collection of offers.</summary>
    public const string Offers = "/v1/offers";

    /// <summary>Its profile.</summary>
    public const string Profile = """
        { "profile": "m", "services": { "market": { "resources": {
            "vendors": { "collection": "/v1/vendors", "naturalKey": "name" },
            "offers": { "collection": "/v1/offers", "id": "name", "idChosenBy": "client", "naturalKey": "name", "sameness": "uid",
                        "alsoSiteSpecific": "uid", "revision": { "field": "rev", "parameter": "rev" },
                        "references": { "vendor": { "resource": "vendors", "dependency": "reliance" } } } } } } }
        """;

    private const string None = """{"error":"there is none"}""";

    private readonly Dictionary<(string Site, string Name), JsonObject> _offers = [];
    private int _issued;

    /// <summary>Judges what happens.</summary>
    public OfferJudge Judge { get; } = new(world.Allowances);

    /// <summary>Whether a path is one of its.</summary>
    public static bool Has(string path) =>
        path.StartsWith(Offers, StringComparison.Ordinal) || path.StartsWith("/v1/vendors", StringComparison.Ordinal);

    /// <summary>The name of the vendor that has a number at a site.</summary>
    public string VendorAt(string site, string number) =>
        number == "1" || (number == "2" && site != world.Scenario.Sites[^1]) ? $"vendor-{number}" : $"vendor-{number}-of-{site}";

    /// <summary>The response of the instance at a site; null for a request to another application.</summary>
    public (int Status, string Body)? Answer(string site, Message asked)
    {
        var (method, target) = (asked.First.Split(' ')[0], asked.First.Split(' ')[1]);
        if (!Has(target)) return null;
        var (deed, sent) = (asked.Field("X-Operation") ?? "", asked.Body.Length > 0 ? JsonNode.Parse(asked.Body)!.AsObject() : []);
        var revision = target.Split("?rev=") is [_, var inQuery] ? inQuery : (string?)sent["rev"];
        var response = (method, target.Split('?')[0].Split('/')) switch
        {
            ("GET", [_, _, "vendors", var number]) => (200, $$"""{"id":{{number}},"name":"{{VendorAt(site, number)}}"}"""),
            ("GET", [_, _, _]) => (200, $"[{string.Join(',', _offers.Where(one => one.Key.Site == site).Select(one => one.Value))}]"),
            ("POST", [_, _, _]) when _offers.ContainsKey((site, (string)sent["name"]!)) => (409, """{"error":"there is one"}"""),
            ("POST", [_, _, _]) => (201, Store(site, (string)sent["name"]!, deed, sent)),
            (_, [_, _, _, var name]) when !_offers.ContainsKey((site, name)) => (404, None),
            ("GET", [_, _, _, var name]) => (200, _offers[(site, name)].ToJsonString()),

            // As in PouchDB, a deletion does not find a revision that it does not know.
            (_, [_, _, _, var name]) when revision != (string?)_offers[(site, name)]["rev"] =>
                method == "DELETE" ? (404, None) : (409, """{"error":"the revision is outdated"}"""),
            ("DELETE", [_, _, _, var name]) => (200, Remove(site, name, deed)),
            (_, [_, _, _, var name]) => (200, Store(site, name, deed, sent)),
            _ => (405, """{"error":"not allowed"}"""),
        };
        if (method != "GET") world.Tell(site, asked.Field("X-Thing"), $"its market answers {response.Item1} to {deed}: {method} {target}");
        return response;
    }

    private string Store(string site, string name, string deed, JsonObject sent)
    {
        sent["uid"] = _offers.TryGetValue((site, name), out var before) ? (string?)before["uid"] : $"{site}-{++_issued}";
        sent["rev"] = $"{site}-{++_issued}";
        _offers[(site, name)] = sent;
        Judge.OnStored(site, name, (string)sent["meant"]!, VendorAt(site, sent["vendor"]!.ToString()));
        Judge.OnDone(site, deed);
        return sent.ToJsonString();
    }

    private string Remove(string site, string name, string deed)
    {
        _offers.Remove((site, name));
        Judge.OnDone(site, deed);
        return "{}";
    }
}
