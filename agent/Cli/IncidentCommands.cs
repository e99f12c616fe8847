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
        Details = """
            An incident is an event that may have cost an acknowledged change. It raises the alert
            CheopsIncident, and stays until you dismiss it. After any incident, run
            'cheops replicants check --wait', repair the replicas that differ, and run
            'cheops incidents dismiss'.

            Some kinds need more:
              damaged operation log  The other sites send the lost part. Resolve the operations that are in
                                     doubt.
              damaged table          The agent rebuilds the table. Set this site's own fields again, with the
                                     scope only(SITE).
              damaged log of &~      Do not restart the agent until all sites have been up. If a resource that
                                     the incident names has stayed local, run 'cheops replicants add-site'.
              different histories    At the site without a quorum, save the values that the others lack. Then
                                     back it up, move its data away, restore it, and write those values again.
              lost keyring           Set the own fields again, or move the data away and run 'cheops restore'.
                                     Check the changes of &~ that no other site had yet.
              lost own fields        Repair the replicants, and then set the own fields again.
              damaged stored body    The agent fetches the body from another site. If no site has it, skip the
                                     operation and repair the replicant.
              data changed on disk   Restart the agent, and check the disk.
              interrupted change     Check the replicant. Report the stack trace in the log as a bug.
              unrecorded change      No other site knows of the change. Repeat it, or repair the replicant.
              this site was removed  The site now serves alone. Invite it again.
              unreadable group       The group's replicants get 503 here. Report it as a bug, and upgrade. To
                                     give the data up instead, stop the agent, and move the folder log (for &~,
                                     merge) out of the data directory. That loses the changes that only this
                                     site had, in all groups.
            """,
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops incidents", "cheops incidents -o json | jq '.incidents[].summary'"],
        Run = static invocation => ReplicationRequests.ShowAsync<IncidentsResponse>(invocation, IncidentsApi.Path, Describe),
    };

    /// <summary><c>cheops incidents dismiss</c>.</summary>
    public static readonly Command Dismiss = new()
    {
        Name = "incidents dismiss",
        Summary = "dismiss an incident; the alert ends with the last one",
        Details = """
            The command repairs nothing. Run 'cheops replicants check --wait' first.
            """,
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
