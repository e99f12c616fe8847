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

    private static readonly Option Recreate = new("--recreate", "", "delete a replica that cannot be changed in place, and copy it again");
    private static readonly Option Site = new("--site", "SITE", "the site whose wrong and missing replicas are repaired");
    private static readonly Option From = new("--from", "SITE", "the site whose replica is right (default: this one)");

    /// <summary><c>cheops replicants repair</c>.</summary>
    public static readonly Command Command = new()
    {
        Name = "replicants repair",
        Summary = "repair a site's replicas, or give all sites one site's replica",
        Details = """
            Choose by what you know:
              --site SITE            SITE is wrong. It gets its missing replicas and wrong fields from sites
                                     that still have what users wrote. Add REPLICANT to repair only one replica.
              REPLICANT --from SITE  SITE is right. All other sites get its replica. Use this when the agent
                                     names no wrong site, or to accept a change that bypassed the agent.
              REPLICANT              This site is right. All other sites get its replica.

            You can run --site at any site. It takes a removed site that has joined again back into its groups,
            and refills a replaced machine, where Jobs then run again. It repairs only the fields that users
            wrote, so run 'cheops replicants check' afterwards. It lists what no read can copy, such as passwords
            and volumes, and then exits with 1. It also lists the deleted resources that a snapshot has brought
            back: delete those directly at the site's service, and repeat the command.

            At a site of a fleet, --site also overwrites the resources that differ from the edition, runs a
            failed Job again, and deletes the resources that the edition lacks. That includes the site's own
            resources whose names the fleet needs, so read 'cheops fleets FLEET' first.

            Without --site, the exit code is 0 only if all sites are up and now have equal replicas. --recreate
            also repairs an immutable replica, such as a flavor. It skips resources that hold other resources or
            data.

            Without --wait, the command ends after 50 s, and fails while another operation on the replicant is
            unfinished. --wait waits for such operations, and for sites that are down. With --site, replicas
            that make no progress for 20 s are reported as postponed.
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
        : invocation.Has(From) ? "give either --site, the site to repair, or --from, the site that is right"
        : invocation.Has(Recreate) ? "--recreate does not work with --site: give --from with the site that is right"
        : null;

    private static async Task<int> MendAsync(Invocation invocation, LongCommand command)
    {
        var path = invocation.Positionals is [_] ? PathOf(invocation) : ReplicationPaths.Replicants;
        var request = new LongRequest(command, $"{path}/mend{Query(invocation, Parameter("site", invocation.Value(Site)))}", TimeMaxMs)
        {
            Afterwards = "Finished repairs are kept. Repeat the command for the rest",
        };
        var reply = await request.SendAsync();
        if (reply.Status != 200) return request.Conclude(FailOrOlder(invocation, reply));
        var result = reply.Read<SiteRepairResponse>();
        foreach (var one in result.Replicants.OrderBy(static one => one.Result != "repaired"))
            await invocation.Out.WriteAsync($"{Text(one.Service)} {Text(one.Path)}: {Text(one.Result)}: {Text(one.Detail)}\n");
        foreach (var fleet in result.Fleets ?? [])
            await invocation.Out.WriteAsync($"fleet {Text(fleet.Name)}: {FleetText(fleet.Here)}\n");
        foreach (var problem in result.Problems) await invocation.Out.WriteAsync($"{Text(problem)}\n");
        await invocation.Out.WriteAsync(SummaryOf(result));
        return result is { Left: 0, Problems: [] } ? ExitCode.Ok : ExitCode.Failed;
    }

    // The counts leave out the resources of fleets.
    private static string SummaryOf(SiteRepairResponse result)
    {
        if (result is { Fleets: not null, Checked: 0 }) return "";
        var (site, left) = (Text(result.Site), result.Left > 0 ? $", {Number(result.Left)} not in sync" : "");
        var others = result.Fleets is null ? "" : ", apart from its fleets";
        return $"{site}{others}: {Number(result.Checked)} checked, {Number(result.Repaired)} repaired{left}\n";
    }

    private static string FleetText(FleetSiteInfo? here) => here switch
    {
        { State: "ready", Detail.Length: > 0 } => $"has edition {here.Edition} after the repair, but {Text(here.Detail)}",
        { State: "ready" } => $"in sync with edition {here.Edition} after the repair",
        _ => Text($"{here?.State} {here?.Detail}".Trim()),
    };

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
            Afterwards = "A repair that has started continues in the agent. Repeat the command with --wait to follow it",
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
            + "To compare the other sites in those fields, run the command at one of them\n";

    private static string RepairedText(RepairedReplicaInfo replica) => (replica.Was, Text(replica.Detail)) switch
    {
        ("same", _) => "was already in sync",
        ("missing", _) => "had no replica, and has one now",
        ("different", var fields) => $"differed ({fields}), and is repaired",
        (_, var why) => $"is in an unknown state: {why}",
    };
}
