using System.Globalization;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>How the first application numbers its resources, and where it has them.</summary>
/// <param name="IsReal">
/// Whether it does so as real services do. Each site then counts from 1, so the same number means another resource at each. Numbers are on
/// two shelves, which each count their own. The path of a mark has its <c>number</c>, which is not its <c>id</c>.
/// </param>
internal sealed record Layout(bool IsReal)
{
    private const int Salt = 0x1D5_0024;

    /// <summary>The application's profile. It says nothing of the paths of marks, so agents must find those.</summary>
    public string Profile => $$"""
        { "profile": "p", "services": { "shop": { "resources": {
            "names": { "collection": "/v1/names", "id": "name", "idChosenBy": "client" },
            "numbers": { "collection": "{{(IsReal ? "/v1/shelves/{shelf}/numbers" : "/v1/numbers")}}", "naturalKey": ["key"] },
            "marks": { "collection": "/v1/marks" } } } } }
        """;

    /// <summary>The paths of all collections.</summary>
    public string[] Collections => ["/v1/names", .. new[] { "number1", "number2" }.Select(CollectionOf).Distinct(), "/v1/marks"];

    /// <summary>Whether a seed's world is real, where nobody says so. It draws from chance of its own.</summary>
    public static bool IsDrawn(int seed) => new Random(unchecked((seed * 48_271) ^ Salt)).Next(3) == 0;

    /// <summary>The path of the collection in which a thing is.</summary>
    public string CollectionOf(string thing) => thing.TrimEnd([.. "0123456789"]) switch
    {
        "number" when IsReal => $"/v1/shelves/{(thing[^1] % 2 == 0 ? "even" : "odd")}/numbers",
        var kind => $"/v1/{kind}s",
    };

    /// <summary>The id that a site's path ends in, or stands for. At the first site the two are equal, by chance.</summary>
    public string IdAt(string collection, string segment, int site) =>
        IsReal && collection == "/v1/marks" && long.TryParse(segment, CultureInfo.InvariantCulture, out var number)
            ? (number + site - 1).ToString(CultureInfo.InvariantCulture)
            : segment;
}
