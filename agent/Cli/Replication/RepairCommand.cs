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
    private static readonly Option Recreate = new("--recreate", "", "delete a replica that cannot be changed in place, and copy it anew");

    /// <summary><c>cheops replicants repair</c>.</summary>
    public static readonly Command Command = new()
    {
        Name = "replicants repair",
        Summary = "bring the other sites' replicas to what this site has",
        Details = """
            A site that has lost its replica gets a new one; one that was changed there alone is changed back. Run it at a site whose
            replica is right. Exit code 0 only when all sites were reached, and have what this site has.
            It ends after 50 s. --wait has no such limit, and waits for earlier operations and for sites that are unreachable.
            """,
        Positionals = [Replicant],
        Options = [Recreate, WaitOptions.Wait, WaitOptions.Timeout, Service, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants repair /api/v1/namespaces/default/configmaps/web"],
        Run = static invocation => LongCommand.RunAsync(invocation, command => RunAsync(invocation, command)),
    };

    private static async Task<int> RunAsync(Invocation invocation, LongCommand command)
    {
        var target = $"{PathOf(invocation)}/repair{Query(invocation, invocation.Has(Recreate) ? "stuck=recreate" : null)}";
        var request = new LongRequest(command, target, Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs)
        {
            Afterwards = "A repair that has started goes on in the agent. Repeat the command with --wait to follow it",
        };
        var reply = await request.SendAsync();
        if (reply.Status != 200) return request.Conclude(Fail(invocation, reply));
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
