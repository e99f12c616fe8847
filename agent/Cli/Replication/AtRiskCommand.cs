using System.Text.Json;
using Cheops.Agent.Api;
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
        Run = static invocation => ReplicationRequests.ShowAsync(
            invocation,
            $"{ReplicationPaths.Replicants}/at-risk?service={Uri.EscapeDataString(invocation.Value(Service) ?? "")}"
            + $"&limit={Uri.EscapeDataString(invocation.Value(Limit) ?? "")}",
            Table,
            ReplicantsScreen.AtRisk),
    };

    private static string Table(JsonElement list)
    {
        var rows = new List<string[]>();
        foreach (var resource in list.GetProperty("resources").EnumerateArray())
        {
            foreach (var need in resource.GetProperty("reliesOn").EnumerateArray())
                rows.Add([Of(resource, "service"), Of(resource, "path"), $"{Of(need, "service")} {Of(need, "path")}", Of(need, "site")]);
        }

        return rows.Count == 0 ? $"nothing at {Of(list, "site")} relies on a site that is away\n"
            : TextTable.Format(["SERVICE", "RESOURCE", "RELIES ON", "AWAY"], rows)
            + (list.GetProperty("more").GetBoolean() ? "there are more: --limit\n" : "");

        static string Of(JsonElement holder, string member) => holder.GetProperty(member).GetString()!;
    }
}
