using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;

namespace Cheops.Tests.Unit.Rights;

/// <summary>Holds each built-in profile against its application's GET routes, which <c>Routes/SERVICE.routes</c> lists.</summary>
/// <remarks>
/// A line has a verdict and a path. <c>credential</c> is refused to a site with <c>read</c> and to a stand-in. <c>secret</c> and
/// <c>change</c> are refused to that site, and <c>plain</c> to neither. <c>refused</c> is harmless, but lies below a path that is not.
/// A secret that a user has put into ordinary data, such as a ConfigMap, leaves its route plain.
/// </remarks>
public sealed class RouteTableTests
{
    // To some service, each of these is one value: nothing, the root zone, an escape of DNS, a slash, or a matrix parameter.
    private static readonly string[] Values = ["x", "", ".", "%2E", "%20", @"ex\097mple", "ex%5C097mple", "a%2Fb", "a%252Fb", ";x"];

    public static TheoryData<string> Services =>
        [.. BuiltInProfiles.Names.SelectMany(static name => BuiltInProfiles.Find(name)!.Services.Keys).Except([Profile.AnyService])];

    [Theory]
    [MemberData(nameof(Services))]
    public void A_site_that_may_only_read_gets_no_credential_and_changes_nothing(string service) => Assert.Empty(
        from route in RoutesOf(service)
        where route.Verdict != "plain"
        from target in Spellings(route.Path)
        where Of(service).WhyNoRead(Encoding.ASCII.GetBytes(target)) is null
        select target);

    [Theory]
    [MemberData(nameof(Services))]
    public void A_stand_in_reaches_no_credential(string service) => Assert.Empty(
        from route in RoutesOf(service)
        where route.Verdict == "credential"
        from target in Spellings(route.Path)
        where Of(service).WhyNoStandIn(Encoding.ASCII.GetBytes(target)) is null
        select target);

    [Theory]
    [MemberData(nameof(Services))]
    public void The_other_routes_stay_open(string service) => Assert.Empty(
        from route in RoutesOf(service)
        let target = Encoding.ASCII.GetBytes(Fill(route.Path, "x"))
        where route.Verdict switch
        {
            "plain" => Of(service).WhyNoRead(target) is not null,
            "secret" => Of(service).WhyNoStandIn(target) is not null,
            _ => false,
        }
        select route.Path);

    private static ServiceProfile Of(string service) =>
        BuiltInProfiles.Names.Select(BuiltInProfiles.Find).Single(profile => profile!.Services.ContainsKey(service))!.Services[service];

    private static List<(string Verdict, string Path)> RoutesOf(string service)
    {
        using var stream = typeof(RouteTableTests).Assembly.GetManifestResourceStream($"routes/{service}");
        Assert.True(stream is not null, $"list the routes of {service} in Rights/Routes/{service}.routes");
        using var reader = new StreamReader(stream);
        var routes = reader.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(static line => line[0] != '#')
            .Select(static line => (Verdict: line.Split(' ')[0], Path: line.Split(' ')[1])).ToList();
        Assert.NotEmpty(routes);
        Assert.Empty(routes.Select(static route => route.Verdict).Except(["credential", "secret", "change", "refused", "plain"]));
        return routes;
    }

    private static IEnumerable<string> Spellings(string route)
    {
        var plain = Fill(route, "x");
        if (plain.Contains('?', StringComparison.Ordinal))
            return [plain, plain.Replace("?", "?a=1&", StringComparison.Ordinal), plain.Replace("re", "%72e", StringComparison.Ordinal)];

        var encoded = string.Concat(plain.Select(static c => c == '/' ? "/" : $"%{(int)c:X2}"));
        return
        [
            .. Values.Where(value => value.Length > 0 || !route.EndsWith('}')).Select(value => Fill(route, value)),

            // Only Kubernetes has proxies, and it takes no format at a path's end.
            plain.EndsWith("/proxy", StringComparison.Ordinal) ? plain : $"{plain}.json",
            $"{plain}/", $"{plain};v=2", $"{plain}?a=1", $"/prefix{plain}", plain.ToUpperInvariant(),
            encoded, encoded.Replace("%", "%25", StringComparison.Ordinal),
            .. ((string[])["//", "/./", "%2F"]).Select(slash => "/" + plain[1..].Replace("/", slash, StringComparison.Ordinal)),
        ];
    }

    private static string Fill(string route, string value) =>
        string.Join('/', route.Split('/').Select(segment => segment.StartsWith('{') ? value : segment));
}
