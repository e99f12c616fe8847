using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants check</c>.</summary>
internal static class CheckReplicantsCommand
{
    private static readonly Option Service = new("--service", "SERVICE", "only this service's") { Short = "-s" };

    private static readonly Option Limit = new("--limit", "N", "at most so many (default: 1000)") { IsNumber = true };

    public static readonly Command Command = new()
    {
        Name = "replicants check",
        Summary = "compare the sites' replicas with those of this site, and change none",
        Details = """
            Lists what is not as it should be: differs (with the fields), missing, unconfirmed, behind, or unknown. What controllers
            such as an autoscaler have set is no difference. 'cheops replicants repair' brings the others to what this site has.
            A field that each site's service sets for itself belongs into the profile's "bookkeeping".
            A replicant whose replicas are gone at all sites is forgotten. Exit code 1 when there is anything to list.
            """,
        Positionals = [new("REPLICANT", "its path, or its meta-id (default: all)") { IsOptional = true }],
        Options = [Service, Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants check", "cheops replicants check /api/v1/namespaces/default/configmaps/web"],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        string[] query =
        [
            .. invocation.Positionals.Select(name => $"name={Uri.EscapeDataString(name)}"),
            .. invocation.Value(Service) is { } service ? [$"service={Uri.EscapeDataString(service)}"] : (string[])[],
            .. invocation.Value(Limit) is { } limit ? [$"limit={limit}"] : (string[])[],
        ];
        var reply = await client.PostAsync(
            $"{ReplicationPaths.Replicants}/check{(query.Length > 0 ? "?" : "")}{string.Join('&', query)}",
            Bounds.CheckTimeMaxMs + Bounds.ApiTimeMaxMs);
        if (reply.Status != 200) return invocation.Fail(reply.Status == 422 ? ExitCode.Mistake : ExitCode.Failed, reply.Reason());
        using var told = JsonDocument.Parse(reply.Body);
        var all = told.RootElement.GetProperty("replicants").EnumerateArray().ToArray();
        string[][] wrong =
        [
            .. from replicant in all
               from at in replicant.GetProperty("sites").EnumerateObject()
               let state = at.Value.GetProperty("state").GetString()!
               where state != "same"
               select (string[])[replicant.GetProperty("path").GetString()!, at.Name, state,
                   at.Value.TryGetProperty("detail", out var detail) ? detail.GetString()! : ""],
        ];
        if (invocation.WantsJson) await invocation.Out.WriteAsync(reply.Body);
        else
        {
            if (wrong.Length > 0) await invocation.Out.WriteAsync(TextTable.Format(["REPLICANT", "SITE", "STATE", "DETAIL"], wrong));
            foreach (var replicant in all) await invocation.Out.WriteAsync(RepairCommand.NotCompared(replicant));
            if (told.RootElement.TryGetProperty("forgotten", out var forgotten))
                await invocation.Out.WriteLineAsync($"{forgotten.GetArrayLength()} forgotten, since no site has a replica any more");
            var result = wrong.Length == 0 ? "all" : $"{wrong.Select(row => row[0]).Distinct().Count()} not";
            var more = told.RootElement.GetProperty("more").GetBoolean() ? "; there are more: --limit" : "";
            await invocation.Out.WriteLineAsync($"{all.Length} checked, {result} as they should be{more}");
        }

        return wrong.Length == 0 ? ExitCode.Ok : ExitCode.Failed;
    }
}
