using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants at-risk</c>.</summary>
internal static class AtRiskCommand
{
    private static readonly Option Service = new("--service", "SERVICE", "only this service") { Short = "-s" };

    private static readonly Option Limit = new("--limit", "N", "list at most N (default: 1000)") { IsNumber = true };

    public static readonly Command Command = new()
    {
        Name = "replicants at-risk",
        Summary = "list this site's resources that depend on a site that is down",
        Details = """
            Such a resource was created with a resource of another site, as a server is with an image. A change
            that uses the image again, such as a rebuild, fails until that site is up. To end the risk, run
            'cheops replicants add-site' there, and give this site a replica of the image.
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

        return rows.Count == 0 ? $"nothing at {list.Site} depends on a site that is down\n"
            : TextTable.Format(["SERVICE", "RESOURCE", "RELIES ON", "AWAY"], rows)
                + (list.More ? "there are more: --limit N shows them\n" : "");
    }
}
