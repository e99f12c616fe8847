using System.Globalization;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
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
            such as an autoscaler have set is no difference. Where a site is known to be wrong, it is the one that is listed.
            A field that each site's service sets for itself belongs into the profile's "bookkeeping".
            A replicant whose replicas are gone at all sites is forgotten. Exit code 1 when there is anything to list.
            It ends after 60 s or 1000 replicants, with exit code 1 if it has not finished. --wait has no such limits.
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
        if (wantsAll && request.IsAgentOlder && reply.Status == 200 && RestOf(invocation, reply.Read<CheckResponse>()) == AtLimit)
            reply = await RequestOf(invocation, command, $"{LimitMax}").SendAsync();
        if (reply.Status != 200) return invocation.Fail(reply.Status == 422 ? ExitCode.Mistake : ExitCode.Failed, reply.Reason());

        // What the user has limited is complete at that limit. What is unchecked for any other reason may differ.
        var check = reply.Read<CheckResponse>();
        var rest = RestOf(invocation, check);
        if (rest.Length > 0 && command.Waits && (wantsAll || rest != AtLimit)) rest = OfOlderAgent;
        if (check.Incomplete is { } reason) rest = ApiText.Text(reason);
        var exitCode = await PrintAsync(invocation, reply, check, rest);
        if (rest == AtLimit) command.SuggestWaiting("--wait checks all of them");
        if (rest.Length == 0 || (rest == AtLimit && invocation.Has(Limit))) return exitCode;
        return invocation.WantsJson ? invocation.Fail(ExitCode.Failed, rest) : ExitCode.Failed;
    }

    // Why some are not checked; empty when all are.
    private static string RestOf(Invocation invocation, CheckResponse check)
    {
        if (!check.More) return "";
        var limit = invocation.Value(Limit) is { } given ? int.Parse(given, CultureInfo.InvariantCulture) : LimitDefault;
        return CountOf(check) + (check.Forgotten?.Count() ?? 0) >= Math.Min(limit, LimitMax) ? AtLimit : OutOfTime;
    }

    private static long CountOf(CheckResponse check) => check.Replicants.Count() + (check.Unlisted ?? 0);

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

    private static async Task<int> PrintAsync(Invocation invocation, ApiReply reply, CheckResponse check, string rest)
    {
        var wrong = new List<string[]>();
        foreach (var replicant in check.Replicants)
        {
            foreach (var (site, found) in replicant.Sites)
            {
                if (found.State != "same") wrong.Add([replicant.Path, site, found.State, found.Detail ?? ""]);
            }
        }

        if (invocation.WantsJson) await invocation.Out.WriteAsync(reply.Body);
        else
        {
            var table = wrong.Count > 0 ? TextTable.Format(["REPLICANT", "SITE", "STATE", "DETAIL"], wrong) : "";
            Screen.Print<CheckResponse>(invocation, reply, _ => table, ReplicantsScreen.Findings);
            foreach (var one in check.Replicants) await invocation.Out.WriteAsync(RepairCommand.NotCompared(one.Path, one.NotCompared));
            if (check.Forgotten is { } forgotten)
                await invocation.Out.WriteLineAsync($"{forgotten.Count()} forgotten, since no site has a replica any more");
            await invocation.Out.WriteLineAsync(SummaryOf(check, wrong.Select(row => row[0]).Distinct().Count(), rest));
        }

        return wrong.Count == 0 ? ExitCode.Ok : ExitCode.Failed;
    }

    private static string SummaryOf(CheckResponse check, int listedWrong, string rest)
    {
        var (count, unlisted) = (CountOf(check), check.UnlistedWithFindings ?? 0);
        var result = listedWrong > 0 ? $", {listedWrong + unlisted} not as they should be"
            : count == 0 && rest.Length > 0 ? ""
            : ", all as they should be";
        if (unlisted > 0) result += $" ({unlisted} of them are not listed)";
        return $"{count} checked{result}{(rest.Length > 0 ? "; " : "")}{rest}";
    }
}
