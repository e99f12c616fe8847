using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops groups</c> and <c>cheops replicants lead</c>.</summary>
internal static class GroupCommands
{
    /// <summary><c>cheops groups</c>.</summary>
    public static readonly Command Groups = new()
    {
        Name = "groups",
        Summary = "list the replicant groups of this site: members, leader, how far each is",
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops groups", "cheops groups -o json"],
        Run = invocation => ShowAsync(invocation, ReplicationPaths.Groups, GroupsTable),
    };

    /// <summary><c>cheops replicants lead</c>.</summary>
    public static readonly Command Lead = new()
    {
        Name = "replicants lead",
        Summary = "make a site lead a replicant group",
        Details = """
            The leader orders the group's operations. By itself the lead goes to the site that clearly sends most of them, and a
            group that nobody has used for a while is led by whoever uses it next. A leader that was asked for stays for ten minutes,
            as long as the group is in use and the site is reached.
            """,
        Positionals =
        [
            new("GROUP", "the group's sites, as 'cheops groups' prints them, such as 'Site1 & Site2'"),
            new("SITE", "the site that is to lead"),
        ],
        Options = [CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops replicants lead 'Site1 & Site2' Site2"],
        Run = RunLeadAsync,
    };

    private static async Task<int> RunLeadAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(ReplicationPaths.Groups);
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
        var wanted = invocation.Positionals[0].Split('&', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Order(StringComparer.Ordinal).ToArray();
        using var document = JsonDocument.Parse(reply.Body);
        foreach (var group in document.RootElement.GetProperty("groups").EnumerateArray())
        {
            if (!SitesOf(group).SequenceEqual(wanted) || Merges(group)) continue;
            return await ChangeAsync(
                invocation,
                $"{ReplicationPaths.Groups}/{group.GetProperty("id").GetString()}/lead/{Uri.EscapeDataString(invocation.Positionals[1])}",
                _ => $"{invocation.Positionals[1]} leads {string.Join(" & ", wanted)}\n");
        }

        return invocation.Fail(ExitCode.Mistake, $"this site has no group {string.Join(" & ", wanted)}; 'cheops groups' lists them");
    }

    private static bool Merges(JsonElement group) => Text(group, "operator") == "&~";

    private static string GroupsTable(JsonElement root) => TextTable.Format(
        ["GROUP", "WITNESS", "LEADER", "STATE", "TERM", "COMMITTED", "APPLIED", "OPEN", "DIVERGED", "PROBLEM"],
        [.. root.GetProperty("groups").EnumerateArray().Select(group => new[]
        {
            string.Join(Merges(group) ? " &~ " : " & ", SitesOf(group)),
            Text(group, "witness") is var witness && witness == "-" && SitesOf(group).Length == 2 && !Merges(group)
                ? "no witness"
                : witness,
            Text(group, "leader"),
            Merges(group) ? "-" : group.GetProperty("awake").GetBoolean() ? "awake" : "asleep",
            Number(group, "term"),
            Number(group, "commitIndex"),
            Number(group, "appliedIndex"),
            Number(group, "openOperations"),
            Number(group, "divergedOperations"),
            Text(group, "problem"),
        })]);
}
