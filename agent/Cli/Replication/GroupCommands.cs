using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Text;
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
        Details = """
            On a terminal each member has a row with its pending, failed and in-doubt operations. The leader also knows by how
            many entries a member's log is behind.
            """,
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops groups", "cheops groups -o json"],
        Run = invocation => ShowWithSitesAsync(invocation, ReplicationPaths.Groups, GroupsTable, GroupsScreen.List),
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
            new("GROUP", "the group's sites, as 'cheops groups' prints them, such as 'Site1 & Site2'; or the beginning of its id"),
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
        var (name, leader) = (invocation.Positionals[0], invocation.Positionals[1]);
        var wanted = name.Split('&', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal);
        var sites = string.Join(" & ", wanted);
        var found = Format(reply.Body, root => Find(root, group => NameOf(group) == sites) is [var named, ..]
            ? [named]
            : Find(root, group => IdAbbreviation.Matches(name, Text(group, "id"))));
        return found switch
        {
            [] => invocation.Fail(ExitCode.Mistake, $"this site has no group {sites}; 'cheops groups' lists them"),
            [[var id, var members]] => await ChangeAsync(
                invocation, $"{ReplicationPaths.Groups}/{id}/lead/{Uri.EscapeDataString(leader)}", _ => $"{leader} leads {members}\n"),
            _ => invocation.Fail(
                ExitCode.Mistake,
                $"{name} fits {found.Count} groups: {string.Join(", ", found.ConvertAll(static one => $"{one[0]} ({one[1]})"))}; "
                + "give more of the id"),
        };
    }

    // The id and the name of each group that can have a leader, and passes the filter.
    private static List<string[]> Find(JsonElement root, Func<JsonElement, bool> filter)
    {
        var found = new List<string[]>();
        foreach (var group in root.GetProperty("groups").EnumerateArray())
        {
            if (!Merges(group) && filter(group)) found.Add([Text(group, "id"), NameOf(group)]);
        }

        return found;
    }

    public static bool Merges(JsonElement group) => Text(group, "operator") == "&~";

    public static string NameOf(JsonElement group) => string.Join(Merges(group) ? " &~ " : " & ", SitesOf(group));

    public static string StateOf(JsonElement group) => Merges(group) ? "-" : group.GetProperty("awake").GetBoolean() ? "awake" : "asleep";

    public static bool LacksWitness(JsonElement group) => Text(group, "witness") == "-" && SitesOf(group).Length == 2 && !Merges(group);

    private static string GroupsTable(JsonElement root) => TextTable.Format(
        ["GROUP", "WITNESS", "LEADER", "STATE", "TERM", "COMMITTED", "APPLIED", "OPEN", "DIVERGED", "PROBLEM"],
        [.. root.GetProperty("groups").EnumerateArray().Select(group => new[]
        {
            NameOf(group),
            LacksWitness(group) ? "no witness" : Text(group, "witness"),
            Text(group, "leader"),
            StateOf(group),
            Number(group, "term"),
            Number(group, "commitIndex"),
            Number(group, "appliedIndex"),
            Number(group, "openOperations"),
            Number(group, "divergedOperations"),
            Text(group, "problem"),
        })]);
}
