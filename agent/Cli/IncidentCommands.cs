using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.Replication;
using Cheops.Agent.Health;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops incidents</c>, and its <c>dismiss</c>.</summary>
internal static class IncidentCommands
{
    private const string None = "no incidents\n";

    private static readonly Option All = new("--all", "", "every incident of this site");

    /// <summary><c>cheops incidents</c>.</summary>
    public static readonly Command List = new()
    {
        Name = "incidents",
        Summary = "list damaged data and interrupted changes at this site",
        Details = "Each may have cost a change. It stays, also over restarts, until 'cheops incidents dismiss'.",
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops incidents", "cheops incidents -o json | jq '.incidents[].summary'"],
        Run = static invocation => ReplicationRequests.ShowAsync<IncidentsResponse>(invocation, IncidentsApi.Path, Describe),
    };

    /// <summary><c>cheops incidents dismiss</c>.</summary>
    public static readonly Command Dismiss = new()
    {
        Name = "incidents dismiss",
        Summary = "end an incident, and with the last one its alert",
        Details = "It repairs nothing. Run 'cheops replicants check --wait' first.",
        Positionals = [new("ID", "the incident's id, as 'cheops incidents' lists it") { IsOptional = true }],
        Options = [All, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops incidents dismiss 5c1e0a7b93d2", "cheops incidents dismiss --all"],
        Run = DismissAsync,
    };

    private static Task<int> DismissAsync(Invocation invocation)
    {
        // An empty id, as from an unset variable, must not come to mean all.
        var target = (invocation.Positionals, invocation.Has(All)) switch
        {
            ([{ Length: > 0 } id], false) => $"{IncidentsApi.Path}/{Uri.EscapeDataString(id)}/dismiss",
            ([], true) => $"{IncidentsApi.Path}/dismiss",
            _ => null,
        };
        return target is null
            ? Task.FromResult(invocation.Fail(ExitCode.Mistake, "give either an incident's ID or --all"))
            : ReplicationRequests.ChangeAsync(invocation, target, invocation.WantsJson ? null : DescribeEnded);
    }

    private static string DescribeEnded(ApiReply reply) => reply.Read<IncidentsEndedResponse>().Ended is [_, ..] ended
        ? string.Concat(ended.Select(static id => $"{id} is dismissed\n"))
        : None;

    private static string Describe(IncidentsResponse list) => list.Incidents.Any()
        ? TextTable.Format(
            ["INCIDENT", "AT", "SUMMARY"], [.. list.Incidents.Select(static one => new[] { one.Id, Time(one.At), one.Summary })])
        : None;
}
