using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Tests.Unit.Formats;
using Cheops.Tests.Unit.Replication;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Health;

/// <summary>Three sites in this process, and a person who types what <c>cheops status</c> advises into the real command line.</summary>
internal sealed partial class AdvisedSites(RestorableShops shops)
{
    public const string X = "/v1/names/x";

    public static ImmutableArray<string> Names { get; } = ["Site1", "Site2", "Site3"];

    public RestorableShops Shops => shops;

    /// <summary>Creates <c>x</c> and some more at all sites.</summary>
    public async Task StockAsync(string by, int more = 2)
    {
        foreach (var name in Enumerable.Range(0, more).Select(static number => $"m{number}").Prepend("x"))
            await shops.ChangeAsync("POST", "/v1/names", $$"""{"name":"{{name}}","n":0}""", string.Join($" {by} ", Names));
        await PassAsync(2);
    }

    public Task PassAsync(int seconds) => shops.Sites.PassAsync(seconds * 1000);

    /// <summary>Has each of some sites allow another only to read; with null, everything again.</summary>
    public void Restrict(string? site, params string[] at)
    {
        var rules = Names.ToImmutableDictionary(static name => name, name => name == site ? "read" : "write");
        foreach (var one in at) shops.Sites[one].Policy = site is null ? SitePolicy.Open : new() { Rules = rules };
        shops.Sites.Groups!.Network.Bars = (one, other) => other == site && at.Contains(one);
    }

    public void CutOff(string site, bool isCut = true)
    {
        if (isCut) shops.Sites.Down.Add(site);
        else shops.Sites.Down.Remove(site);
        shops.Sites.Groups!.CutOff(site, isCut);
    }

    public async Task<StatusResponse> StatusAsync(string site) =>
        ApiJson.TryRead<StatusResponse>((await RunAsync(site, "cheops status -o json")).Output)!;

    /// <summary>Lets time pass until a site has an alert.</summary>
    public Task UntilAsync(string site, string alert) =>
        UntilAsync(site, alert, alerts => alerts.Exists(one => one.Rule.Name == alert));

    /// <summary>Lets time pass until no site that is up has an alert, but for those of sites that are down.</summary>
    public async Task UntilWellAsync()
    {
        foreach (var site in Names.Except(shops.Sites.Down))
            await UntilAsync(site, "no alert", alerts => alerts.TrueForAll(one => one.Rule.Name == "CheopsSiteDown"));
    }

    /// <summary>Runs a command line at a site, which must succeed.</summary>
    public async Task FollowAsync(string site, string line)
    {
        var (exitCode, output) = await RunAsync(site, line);
        Assert.True(exitCode == 0, $"'{line}' at {site} exits with {exitCode}: {output}");
    }

    public async Task<(int ExitCode, string Output)> RunAsync(string site, string line)
    {
        using var output = new StringWriter();
        string[] words = [.. Word().Matches(line).Select(static word => word.Value.Trim('\''))];
        Assert.Equal("cheops", words[0]);
        var exitCode = await shops.Sites.WithTimeAsync(CommandLine.RunAsync(words[1..], new CliContext
        {
            Out = output,
            Error = output,
            Environment = new Dictionary<string, string>(),
            Time = shops.Sites.Time,
            AskAgent = (method, target) => AskAsync(site, method, target),
        }));
        return (exitCode, output.ToString());
    }

    [GeneratedRegex(@"'[^']*'|\S+")]
    private static partial Regex Word();

    private async Task UntilAsync(string site, string what, Predicate<List<Alert>> holds)
    {
        for (var seconds = 0; AlertRules.Holding(VitalsOf(site)) is var alerts && !holds(alerts); seconds++)
        {
            Assert.True(seconds < 400, $"{site} does not come to {what}: {string.Join("; ", alerts.Select(one => one.Text.Summary))}");
            await PassAsync(1);
        }
    }

    private Vitals VitalsOf(string site) => new(site, shops.Sites.Time.GetUtcNow(), TimeSpan.FromSeconds(3))
    {
        Readiness = new(true, ["shop"], false),
        Sites = SitesAt(site),
        Incidents = shops.Sites[site].Incidents.All,
        Replication = shops.Sites[site].Replication!.Vitals.Read(),
    };

    private ImmutableArray<SiteStatus> SitesAt(string site) =>
        [.. shops.Sites[site].Sites.Select(one => one with { HeardAt = shops.Sites.Time.GetUtcNow() })];

    private async Task<ApiReply> AskAsync(string site, string method, string target)
    {
        var agent = shops.Sites[site];
        ImmutableArray<IApiSection> sections =
        [
            agent.Replication!.Api, agent.LongCommands!, new StatusApi(site, "1.0.0", () => VitalsOf(site)),
            new IncidentsApi(site, agent.Incidents),
        ];
        var api = new AgentApi(new RecordedSites.FixedStatus(site, SitesAt(site)), shops.Sites.Time, TimeSpan.FromSeconds(3), sections);
        var answer = await api.AnswerAsync(Enum.Parse<HttpMethod>(method, ignoreCase: true), Wire.Raw(target), true);
        return new(answer.Status, Encoding.UTF8.GetString(answer.Body.Span));
    }
}
