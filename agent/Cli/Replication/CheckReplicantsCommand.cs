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

    private const string AtLimit = "more replicants are unchecked: raise --limit";
    private const string OutOfTime = "the time limit has ended the check early: --wait checks all replicants";
    private const string OfOlderAgent = "this agent cannot check more in one run: upgrade it, or check by --service or by name";

    private static readonly Option Service = new("--service", "SERVICE", "only this service") { Short = "-s" };

    private static readonly Option Limit =
        new("--limit", "N", "check at most N replicants (default: 1000; with --wait, all)") { IsNumber = true };

    public static readonly Command Command = new()
    {
        Name = "replicants check",
        Summary = "compare the replicas at all sites, and change none",
        Details = """
            The command lists each replica that is not in sync: differs (with the fields), missing, unconfirmed
            or behind. A replica that cannot be compared, as at a site that is down, is unknown. If the agent
            knows which site is wrong, it lists that site.
              - A site's own fields, and values that its controllers have set, are no difference.
              - If each service sets a field for itself, add the field to the profile's "bookkeeping".
              - A replicant that was deleted at all its sites is forgotten.
              - At a site of a fleet, the fleet's resources are compared with their edition.

            Without --wait, the check ends after 60 s or 1000 replicants. The exit code is 1 if a replica is
            listed, or if the check has ended early. Reaching a --limit that you gave is not early.
            """,
        Positionals = [new("REPLICANT", "the replicant's path or meta-id (default: all)") { IsOptional = true }],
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
            Afterwards = "The check has stopped without a result. Repeat the command to start it again",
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
                await invocation.Out.WriteLineAsync($"{Screen.Count(forgotten.Count(), "replicant")} forgotten: no site has a replica");
            await invocation.Out.WriteLineAsync(SummaryOf(check, wrong.Select(row => row[0]).Distinct().Count(), rest));
        }

        return wrong.Count == 0 ? ExitCode.Ok : ExitCode.Failed;
    }

    private static string SummaryOf(CheckResponse check, int listedWrong, string rest)
    {
        var (count, unlisted) = (CountOf(check), check.UnlistedWithFindings ?? 0);
        // The count leaves out the fleet or the group that the reason is about.
        if (check.Incomplete is not null && count == 0) return rest;
        var result = listedWrong > 0 ? $", {listedWrong + unlisted} not in sync"
            : count == 0 && rest.Length > 0 ? ""
            : ", all in sync";
        if (unlisted > 0) result += $" ({unlisted} of them are not listed)";
        return check.Incomplete is not null
            ? $"{rest}\nApart from that: {count} checked{result}"
            : $"{count} checked{result}{(rest.Length > 0 ? "; " : "")}{rest}";
    }
}
