using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Formats;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Health;

/// <summary>Where a person types what <c>cheops status</c> advises into the real command line, at sites in this process.</summary>
internal partial class Terminals(SimulatedSites sites)
{
    public Task PassAsync(int seconds) => sites.PassAsync(seconds * 1000);

    public async Task<StatusResponse> StatusAsync(string site) =>
        ApiJson.TryRead<StatusResponse>((await RunAsync(site, "cheops status -o json")).Output)!;

    /// <summary>Lets time pass until a site has an alert.</summary>
    public Task UntilAsync(string site, string alert) =>
        UntilAsync(site, alert, alerts => alerts.Exists(one => one.Rule.Name == alert));

    /// <summary>Lets time pass until a site has an alert, and runs the commands that it advises, which must succeed.</summary>
    /// <returns>What they have printed.</returns>
    public async Task<string> FollowAdviceAsync(string alert, string site)
    {
        await UntilAsync(site, alert);
        var printed = "";
        foreach (var line in (await StatusAsync(site)).Alerts.First(one => one.Name == alert).Commands)
            printed += await FollowAsync(site, line);
        return printed;
    }

    /// <summary>Runs a command line at a site, which must succeed.</summary>
    public async Task<string> FollowAsync(string site, string line)
    {
        var (exitCode, output) = await RunAsync(site, line);
        Assert.True(exitCode == 0, $"'{line}' at {site} exits with {exitCode}: {output}");
        return output;
    }

    public async Task<(int ExitCode, string Output)> RunAsync(string site, string line)
    {
        using var output = new StringWriter();
        string[] words = [.. Word().Matches(line).Select(static word => word.Value.Trim('\''))];
        Assert.Equal("cheops", words[0]);
        var exitCode = await sites.WithTimeAsync(CommandLine.RunAsync(words[1..], new CliContext
        {
            Out = output,
            Error = output,
            Environment = new Dictionary<string, string>(),
            Time = sites.Time,
            AskAgent = (method, target) => AskAsync(site, method, target),
        }));
        return (exitCode, output.ToString());
    }

    [GeneratedRegex(@"'[^']*'|\S+")]
    private static partial Regex Word();

    protected async Task UntilAsync(string site, string what, Predicate<List<Alert>> holds)
    {
        for (var seconds = 0; AlertRules.Holding(VitalsOf(site)) is var alerts && !holds(alerts); seconds++)
        {
            Assert.True(seconds < 400, $"{site} does not come to {what}: {string.Join("; ", alerts.Select(one => one.Text.Summary))}");
            await PassAsync(1);
        }
    }

    private Vitals VitalsOf(string site) => new(site, sites.Time.GetUtcNow(), TimeSpan.FromSeconds(3))
    {
        Readiness = new(true, ["shop"], false),
        Sites = SitesAt(site),
        Incidents = sites[site].Incidents.All,
        Replication = sites[site].Replication!.Vitals.Read(),
    };

    private ImmutableArray<SiteStatus> SitesAt(string site) =>
        [.. sites[site].Sites.Select(one => one with { HeardAt = sites.Time.GetUtcNow() })];

    private async Task<ApiReply> AskAsync(string site, string method, string target)
    {
        var agent = sites[site];
        ImmutableArray<IApiSection> sections =
        [
            agent.Replication!.Api, agent.LongCommands!, new StatusApi(site, "1.0.0", () => VitalsOf(site)),
            new IncidentsApi(site, agent.Incidents),
        ];
        var api = new AgentApi(new RecordedSites.FixedStatus(site, SitesAt(site)), sites.Time, TimeSpan.FromSeconds(3), sections);
        var answer = await api.AnswerAsync(Enum.Parse<HttpMethod>(method, ignoreCase: true), Wire.Raw(target), true);
        return new(answer.Status, Encoding.UTF8.GetString(answer.Body.Span));
    }
}
