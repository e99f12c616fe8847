using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.LongRunning;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants repair</c>.</summary>
internal static class RepairCommand
{
    private const int TimeMaxMs = Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs;

    private static readonly Option Recreate = new("--recreate", "", "delete a replica that cannot be changed in place, and copy it anew");
    private static readonly Option Site = new("--site", "SITE", "the site whose wrong and missing replicas get the acknowledged state");
    private static readonly Option From = new("--from", "SITE", "the site whose replica is right (default: this one)");

    /// <summary><c>cheops replicants repair</c>.</summary>
    public static readonly Command Command = new()
    {
        Name = "replicants repair",
        Summary = "mend the replicas of a wrong site, or give all sites one site's replica",
        Details = """
            --site mends or refills a site: all of its replicas, or the one that is named. Each comes from a site that still has what
            users wrote. Run it at any site. It lists what it cannot mend, or no read can copy, and then ends with exit code 1.
            Without --site, the other sites get the replica of this site, or of --from, in all fields: say which is right only if you
            know. Exit code 0 only when all sites were reached, and have that replica.
            It ends after 50 s. --wait has no such limit, and waits for earlier operations and for sites that are unreachable.
            With --site it reports the replicas that are still busy as postponed, once none has advanced for 20 s.
            """,
        Positionals = [Replicant with { IsOptional = true }],
        Options = [Site, From, Recreate, WaitOptions.Wait, WaitOptions.Timeout, Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples =
        [
            "cheops replicants repair --site Site2 --wait",
            "cheops replicants repair /api/v1/namespaces/default/configmaps/web --from Site1",
        ],
        Run = static invocation => WhyNot(invocation) is { } mistake
            ? Task.FromResult(invocation.Fail(ExitCode.Mistake, mistake))
            : LongCommand.RunAsync(
                invocation, command => invocation.Has(Site) ? MendAsync(invocation, command) : RunAsync(invocation, command)),
    };

    private static string? WhyNot(Invocation invocation) =>
        invocation.Value(Site) is "" || invocation.Value(From) is "" ? "--site and --from take the name of a site"
        : !invocation.Has(Site) && invocation.Positionals is [{ Length: > 0 }] ? null
        : !invocation.Has(Site) ? "give a REPLICANT, or --site SITE for all replicas of a site"
        : invocation.Has(From) ? "give either --site, which is mended, or --from, which is right"
        : invocation.Has(Recreate) ? "--recreate does not go with --site: say --from and the site that is right"
        : null;

    private static async Task<int> MendAsync(Invocation invocation, LongCommand command)
    {
        var path = invocation.Positionals is [_] ? PathOf(invocation) : ReplicationPaths.Replicants;
        var request = new LongRequest(command, $"{path}/mend{Query(invocation, Parameter("site", invocation.Value(Site)))}", TimeMaxMs)
        {
            Afterwards = "What is repaired stays so. Repeat the command for the rest",
        };
        var reply = await request.SendAsync();
        if (reply.Status != 200) return request.Conclude(FailOrOlder(invocation, reply));
        var result = reply.Read<SiteRepairResponse>();
        foreach (var one in result.Replicants.OrderBy(static one => one.Result != "repaired"))
            await invocation.Out.WriteAsync($"{Text(one.Service)} {Text(one.Path)}: {Text(one.Result)}: {Text(one.Detail)}\n");
        foreach (var fleet in result.Fleets ?? [])
            await invocation.Out.WriteAsync($"fleet {Text(fleet.Name)}: {Text($"{fleet.Here?.State} {fleet.Here?.Detail}".Trim())}\n");
        foreach (var problem in result.Problems) await invocation.Out.WriteAsync($"{Text(problem)}\n");
        var left = result.Left > 0 ? $", {Number(result.Left)} not as they should be" : "";
        await invocation.Out.WriteAsync(
            $"{Text(result.Site)}: {Number(result.Checked)} checked, {Number(result.Repaired)} repaired{left}\n");
        return result is { Left: 0, Problems: [] } ? ExitCode.Ok : ExitCode.Failed;
    }

    private static int FailOrOlder(Invocation invocation, ApiReply reply) =>
        reply.TryRead<ErrorResponse>() is { Type: "urn:cheops:problem:not-found" }
            ? invocation.Fail(ExitCode.Failed, "the agent is older than this command; after an upgrade, restart the agent")
            : Fail(invocation, reply);

    // --site and --from have a route of their own: an earlier agent would pass over them, and give all sites its own replica.
    private static async Task<int> RunAsync(Invocation invocation, LongCommand command)
    {
        var query = Query(invocation, invocation.Has(Recreate) ? "stuck=recreate" : null, Parameter("from", invocation.Value(From)));
        var target = $"{PathOf(invocation)}/{(invocation.Has(From) ? "mend" : "repair")}{query}";
        var request = new LongRequest(command, target, TimeMaxMs)
        {
            Afterwards = "A repair that has started goes on in the agent. Repeat the command with --wait to follow it",
        };
        var reply = await request.SendAsync();
        if (reply.Status != 200) return request.Conclude(FailOrOlder(invocation, reply));
        var repair = reply.Read<RepairResponse>();
        await invocation.Out.WriteAsync(NotCompared(repair.Path, repair.NotCompared));
        foreach (var (site, replica) in repair.Sites) await invocation.Out.WriteAsync($"{site}: {RepairedText(replica)}\n");
        return ExitCode.Ok;
    }

    /// <summary>The line on a replicant's fields that are this site's own; empty for none.</summary>
    public static string NotCompared(string path, string[]? fields) => fields is null ? ""
        : $"{Text(path)}: this site keeps its own {string.Join(", ", fields)}. "
            + "To compare that between the others, run this at one of them\n";

    private static string RepairedText(RepairedReplicaInfo replica) => (replica.Was, Text(replica.Detail)) switch
    {
        ("same", _) => "was as it should be",
        ("missing", _) => "had none, and has one now",
        ("different", var fields) => $"was different ({fields}), and is changed",
        (_, var why) => $"is not known: {why}",
    };
}
