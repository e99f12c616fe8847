using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants at-risk</c>.</summary>
internal static class AtRiskCommand
{
    private static readonly Option Service = new("--service", "SERVICE", "only this service's") { Short = "-s" };

    private static readonly Option Limit = new("--limit", "N", "at most so many (default: 1000)") { IsNumber = true };

    public static readonly Command Command = new()
    {
        Name = "replicants at-risk",
        Summary = "list the resources of this site that rely on a site that is away",
        Details = """
            These are replicas and ordinary resources that were made with something of that site, such as a server with its image.
            A change that needs it again fails until the site is back. A replica of it here ends the risk: 'cheops replicants add-site'.
            """,
        Options = [Service, Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants at-risk", "cheops replicants at-risk -o json | jq '.resources[].path'"],
        Run = static invocation => ReplicationRequests.ShowAsync<AtRiskResponse>(
            invocation,
            $"{ReplicationPaths.Replicants}/at-risk?service={Uri.EscapeDataString(invocation.Value(Service) ?? "")}"
            + $"&limit={Uri.EscapeDataString(invocation.Value(Limit) ?? "")}",
            Table,
            ReplicantsScreen.AtRisk),
    };

    private static string Table(AtRiskResponse list)
    {
        var rows = new List<string[]>();
        foreach (var resource in list.Resources)
        {
            foreach (var loan in resource.ReliesOn) rows.Add([resource.Service, resource.Path, $"{loan.Service} {loan.Path}", loan.Site]);
        }

        return rows.Count == 0 ? $"nothing at {list.Site} relies on a site that is away\n"
            : TextTable.Format(["SERVICE", "RESOURCE", "RELIES ON", "AWAY"], rows) + (list.More ? "there are more: --limit\n" : "");
    }
}
