using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Health;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops status</c>: asks the agent whether all is well, and exits accordingly.</summary>
internal static class StatusCommand
{
    public static readonly Command Command = new()
    {
        Name = "status",
        Summary = "show whether all is well at this site, and what to do if not",
        Details = """
            The first line says whether all is well. The sites, the waiting operations and the alerts follow,
            each with the command to run next. A known cause, such as a snapshot, is shown in the place of its
            alerts, which -o json still lists. The agent asks no service or other site.

            The exit code suits a monitor:
              0  There is no alert.
              1  There is an alert. The alerts are those of prometheus-alerts.yml.
              3  The agent does not respond.
            """,
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops status", "cheops status -o wide", "cheops status -o json | jq '.alerts[].summary'"],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(StatusApi.Path);
        var sites = invocation.WantsJson || reply.Status != 200 ? reply : await client.GetAsync(AgentApi.SitesPath);

        // Exit code 1 means an alert and nothing else.
        if (reply.Status == 404)
            return invocation.Fail(ExitCode.Unreachable, "no agent of 0.2.0 or later responds; after an upgrade, restart the agent");
        if (sites.Status != 200) return invocation.Fail(ExitCode.Unreachable, sites.Reason());
        var isWhole = invocation.Value(CommonOptions.Output) == "wide";
        Screen.Print<StatusResponse>(
            invocation, reply, null, (screen, status) => new StatusScreen(screen, isWhole).Draw(status, sites.Read<SitesResponse>()));
        return reply.Read<StatusResponse>().Alerts.Any() ? ExitCode.Failed : ExitCode.Ok;
    }
}
