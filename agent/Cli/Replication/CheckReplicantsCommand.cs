using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.LongRunning;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants check</c>.</summary>
internal static class CheckReplicantsCommand
{
    // What an agent takes for --limit without one, and at most.
    private const int LimitDefault = 1_000, LimitMax = 100_000;

    private const string AtLimit = "there are more: --limit";
    private const string OutOfTime = "the time limit has ended the check before the others: --wait checks all";
    private const string OfOlderAgent = "this agent cannot check more in one run: upgrade it, or check by --service or by name";

    private static readonly Option Service = new("--service", "SERVICE", "only this service's") { Short = "-s" };

    private static readonly Option Limit = new("--limit", "N", "at most so many (default: 1000; with --wait, all)") { IsNumber = true };

    public static readonly Command Command = new()
    {
        Name = "replicants check",
        Summary = "compare the sites' replicas with those of this site, and change none",
        Details = """
            Lists what is not as it should be: differs (with the fields), missing, unconfirmed, behind, or unknown. What controllers
            such as an autoscaler have set is no difference. 'cheops replicants repair' brings the others to what this site has.
            A field that each site's service sets for itself belongs into the profile's "bookkeeping".
            A replicant whose replicas are gone at all sites is forgotten. Exit code 1 when there is anything to list.
            It ends after 60 s, with exit code 1 if it has not finished. --wait has no such limit.
            """,
        Positionals = [new("REPLICANT", "its path, or its meta-id (default: all)") { IsOptional = true }],
        Options = [Service, Limit, WaitOptions.Wait, WaitOptions.Timeout, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants check --wait", "cheops replicants check /api/v1/namespaces/default/configmaps/web"],
        Run = static invocation => LongCommand.RunAsync(invocation, command => RunAsync(invocation, command)),
    };

    private static async Task<int> RunAsync(Invocation invocation, LongCommand command)
    {
        var request = RequestOf(invocation, command, invocation.Value(Limit));
        var reply = await request.SendAsync();
        var wantsAll = command.Waits && !invocation.Has(Limit);
        if (wantsAll && request.IsAgentOlder && reply.Status == 200 && ApiJson.Format(reply.Body, Rest) == AtLimit)
            reply = await RequestOf(invocation, command, $"{LimitMax}").SendAsync();
        if (reply.Status != 200) return invocation.Fail(reply.Status == 422 ? ExitCode.Mistake : ExitCode.Failed, reply.Reason());

        // What the user has limited is complete at that limit. What is unchecked for any other reason may differ.
        var rest = ApiJson.Format(reply.Body, Rest);
        if (rest.Length > 0 && command.Waits && (wantsAll || rest != AtLimit)) rest = OfOlderAgent;
        var exitCode = await PrintAsync(invocation, reply, rest);
        if (rest == AtLimit) command.SuggestWaiting("--wait checks all of them");
        if (rest is "" or AtLimit) return exitCode;
        return invocation.WantsJson ? invocation.Fail(ExitCode.Failed, rest) : ExitCode.Failed;

        // Why some are not checked; empty when all are.
        string Rest(JsonElement root)
        {
            var limit = invocation.Value(Limit) is { } given ? int.Parse(given, CultureInfo.InvariantCulture) : LimitDefault;
            var count = ApiJson.Items(root, "replicants").Count() + ApiJson.Items(root, "forgotten").Count() + CountOf(root, "unlisted");
            return !root.GetProperty("more").GetBoolean() ? "" : count >= Math.Min(limit, LimitMax) ? AtLimit : OutOfTime;
        }
    }

    private static int CountOf(JsonElement root, string name) => root.TryGetProperty(name, out var count) ? count.GetInt32() : 0;

    private static LongRequest RequestOf(Invocation invocation, LongCommand command, string? limit)
    {
        string[] query =
        [
            .. invocation.Positionals.Select(name => $"name={Uri.EscapeDataString(name)}"),
            .. invocation.Value(Service) is { } service ? [$"service={Uri.EscapeDataString(service)}"] : (string[])[],
            .. limit is not null ? [$"limit={limit}"] : (string[])[],
        ];
        var target = $"{ReplicationPaths.Replicants}/check{(query.Length > 0 ? "?" : "")}{string.Join('&', query)}";
        return new(command, target, Bounds.CheckTimeMaxMs + Bounds.ApiTimeMaxMs)
        {
            Afterwards = "The check does not go on, and has no result. Repeat the command to start it again",
        };
    }

    private static async Task<int> PrintAsync(Invocation invocation, ApiReply reply, string rest)
    {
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
            var table = wrong.Length > 0 ? TextTable.Format(["REPLICANT", "SITE", "STATE", "DETAIL"], wrong) : "";
            Screen.Print(invocation, reply.Body, _ => table, ReplicantsScreen.Findings);
            foreach (var replicant in all) await invocation.Out.WriteAsync(RepairCommand.NotCompared(replicant));
            if (told.RootElement.TryGetProperty("forgotten", out var forgotten))
                await invocation.Out.WriteLineAsync($"{forgotten.GetArrayLength()} forgotten, since no site has a replica any more");
            await invocation.Out.WriteLineAsync(SummaryOf(told.RootElement, wrong.Select(row => row[0]).Distinct().Count(), rest));
        }

        return wrong.Length == 0 ? ExitCode.Ok : ExitCode.Failed;
    }

    private static string SummaryOf(JsonElement root, int listedWrong, string rest)
    {
        var count = ApiJson.Items(root, "replicants").Count() + CountOf(root, "unlisted");
        var unlisted = CountOf(root, "unlistedWithFindings");
        var result = listedWrong > 0 ? $", {listedWrong + unlisted} not as they should be"
            : count == 0 && rest.Length > 0 ? ""
            : ", all as they should be";
        if (unlisted > 0) result += $" ({unlisted} of them are not listed)";
        return $"{count} checked{result}{(rest.Length > 0 ? "; " : "")}{rest}";
    }
}
