using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Text;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops groups</c> and <c>cheops replicants lead</c>.</summary>
internal static class GroupCommands
{
    /// <summary><c>cheops groups</c>.</summary>
    public static readonly Command Groups = new()
    {
        Name = "groups",
        Summary = "list this site's groups with their members, leaders and progress",
        Details = """
            A group is the sites that share replicants. ROLE is one of:
              leader   The site orders the group's changes. A group that is asleep has no leader until its next
                       change.
              member   The site has replicas, and counts for the quorum.
              witness  The site counts for a pair's quorum, and has no replicas.
              peer     The site belongs to a group of &~, which needs no quorum.

            PROGRESS counts a site's pending, failed and in-doubt operations. At the leader it also shows how
            far a site's log is behind. -o wide adds whether the group is awake, the position of its log, and
            its id. TERM may jump by thousands after an election that a member has missed.
            """,
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops groups", "cheops groups -o json"],
        Run = invocation => ShowWithSitesAsync<GroupsResponse>(invocation, ReplicationPaths.Groups, GroupsTable, GroupsScreen.List),
    };

    /// <summary><c>cheops replicants lead</c>.</summary>
    public static readonly Command Lead = new()
    {
        Name = "replicants lead",
        Summary = "make a site the leader of a group",
        Details = """
            The leader orders the group's changes. You seldom need to choose it: the site that sends most of the
            changes becomes the leader by itself. A leader that you choose stays for ten minutes, as long as it
            is up and the group is in use.
            """,
        Positionals =
        [
            new("GROUP", "the group's sites, as 'cheops groups' prints them, such as 'Site1 & Site2'; or a prefix of its id"),
            new("SITE", "the new leader"),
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
        var groups = reply.Read<GroupsResponse>().Groups.Where(static group => !Merges(group)).ToList();
        var found = groups.Find(group => NameOf(group) == sites) is { } named
            ? [named]
            : groups.FindAll(group => IdAbbreviation.Matches(name, group.Id));
        return found switch
        {
            [] => invocation.Fail(ExitCode.Mistake, $"this site has no group {sites}; 'cheops groups' lists them"),
            [var group] => await ChangeAsync(
                invocation,
                $"{ReplicationPaths.Groups}/{Text(group.Id)}/lead/{Uri.EscapeDataString(leader)}",
                _ => $"{leader} leads {NameOf(group)}\n"),
            _ => invocation.Fail(
                ExitCode.Mistake,
                $"{name} fits {found.Count} groups: {string.Join(", ", found.Select(static one => $"{Text(one.Id)} ({NameOf(one)})"))}; "
                + "give more of the id"),
        };
    }

    /// <summary>Whether it is a group of <c>&amp;~</c>, which has no leader.</summary>
    public static bool Merges(GroupInfo group) => group.Operator == "&~";

    public static string NameOf(GroupInfo group) => string.Join(Merges(group) ? " &~ " : " & ", group.Sites);

    public static string StateOf(GroupInfo group) => Merges(group) ? "-" : group.Awake ? "awake" : "asleep";

    public static bool LacksWitness(GroupInfo group) => group is { Witness: null, Sites.Length: 2 } && !Merges(group);

    /// <summary>What a group's disks give away because of an earlier release; null for nothing.</summary>
    public static string? WhyUnsealed(GroupInfo group) => group.UnsealedBy is not { Length: > 0 } old ? null
        : Merges(group) ? $"not sealed: finished requests stay readable at {string.Join(" and ", old)} until the upgrade from 0.2.0"
        : $"not sealed: all members store requests unencrypted. Upgrade {string.Join(" and ", old)} from version 0.2.0";

    private static string GroupsTable(GroupsResponse list) => TextTable.Format(
        ["GROUP", "WITNESS", "LEADER", "STATE", "TERM", "COMMITTED", "APPLIED", "OPEN", "DIVERGED", "PROBLEM"],
        [.. list.Groups.Select(group => new[]
        {
            NameOf(group),
            LacksWitness(group) ? "no witness" : Text(group.Witness),
            Text(group.Leader),
            StateOf(group),
            Number(group.Term),
            Number(group.CommitIndex),
            Number(group.AppliedIndex),
            Number(group.OpenOperations),
            Number(group.DivergedOperations),
            Text(WhyUnsealed(group) is not { } unsealed ? group.Problem : $"{group.Problem}; {unsealed}".TrimStart(';', ' ')),
        })]);
}
