using Cheops.Agent.Health;
using Cheops.Proto;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>Three sites with a <see cref="QuirkyShop"/> each, and no more of a profile than the REST convention.</summary>
public abstract class CheckedShops : CommandedSites
{
    protected const string Tea = "/items/tea";

    /// <summary>Long enough for a batch of the sweep, a verdict and a report.</summary>
    protected const int RoundMs = Bounds.SamplePauseMs + 15_000;

    private const string Convention = """{ "collection": "/{path+}", "item": "/{path+}/{id}" }""";

    private readonly Dictionary<string, QuirkyShop> _shops = Names.ToDictionary(name => name, name => new QuirkyShop(name));

    protected CheckedShops(string kind = Convention)
        : base(new SimulatedSites(ProfileReaderTests.Read(ProfileWith(kind)), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["shop"] = At(name).RespondAsync;
    }

    private protected QuirkyShop At(string site) => _shops[site];

    private protected void AtAll(Action<QuirkyShop> change) => Array.ForEach(Names, name => change(At(name)));

    protected string Prices(string name = "tea") =>
        string.Join(' ', Names.Select(site => At(site).Items.GetValueOrDefault(name)?["price"]?.ToString() ?? "-"));

    private protected async Task<Asked> SendAsync(string method, string path, string body = "", string headers = "", string site = "Site1")
    {
        var response = await Sites.WithTimeAsync(Sites[site].AskAsync("shop", method, path, Json + headers, body.Replace('\'', '"')));
        await Sites.PassAsync(500);
        return response;
    }

    private protected Task<Asked> CreateAsync(string by = "&", string path = Tea, string headers = "") =>
        SendAsync("PUT", path, "{'price':7,'note':'green'}", $"Scope: Site1 {by} Site2 {by} Site3\r\n{headers}");

    private protected ReplicationVitals VitalsAt(string site) => Sites[site].Replication!.Vitals.Read();

    /// <summary>The findings that a site knows, such as <c>Site2 wrong /items/tea price</c>.</summary>
    protected string FindingsAt(string site) => string.Join("; ", VitalsAt(site).Findings
        .Select(one => $"{one.Site} {(one.IsWrong ? "wrong" : "differs")} {one.Path} {one.Fields}".TrimEnd())
        .Order(StringComparer.Ordinal));

    protected void AssertFindings(string expected) => Assert.Equal(Names.Select(_ => expected), Names.Select(FindingsAt));

    private static string ProfileWith(string kind) =>
        $$"""{ "profile": "p", "services": { "shop": { "resources": { "resources": {{kind}} } } } }""";
}
