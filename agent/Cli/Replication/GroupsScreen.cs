using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops groups</c> for a person: a row for each member, which says how far it is.</summary>
internal static class GroupsScreen
{
    public static void List(Screen screen, GroupsResponse list, SiteStates sites)
    {
        var table = new TerminalTable(screen.Columns(4, "GROUP", "MEMBER", "ROLE", "PROGRESS", "STATE", "TERM", "APPLIED", "ID"))
        {
            CutColumn = 0,
        };
        var hasOpen = false;
        foreach (var group in list.Groups)
        {
            var name = GroupCommands.NameOf(group);
            var members = group.Sites.Order(NaturalOrder.Instance).ToList();
            if (group.Witness is { } witness) members.Add(witness);
            for (var i = 0; i < members.Count; i++)
            {
                var row = table.Add(screen.Columns<Styled>(
                    4,
                    i == 0 ? name : "",
                    members[i],
                    RoleOf(group, members[i]),
                    ProgressOf(group, members[i], sites),
                    i == 0 ? GroupCommands.StateOf(group) : "",
                    i == 0 ? Number(group.Term) : "",
                    i == 0 ? $"{Number(group.AppliedIndex)}/{Number(group.CommitIndex)}" : "",
                    i == 0 ? group.Id : ""));
                row.Key = $"{name}\0{i}";
                if (i == members.Count - 1) AddNotes(row, group);
            }

            hasOpen |= group.OpenOperations + group.DivergedOperations > 0;
        }

        screen.Add(table, $"No groups at {Text(list.Site)}: it has no replicants yet.");
        if (!hasOpen) return;
        screen.Text.Line();
        screen.Advise("To see the unfinished operations:", screen.Command("operations"));
    }

    private static string RoleOf(GroupInfo group, string site) => GroupCommands.Merges(group) ? "peer"
        : site == group.Witness ? "witness"
        : site == group.Leader ? "leader"
        : "member";

    // An agent before 0.2.0 does not report its members.
    private static Styled ProgressOf(GroupInfo group, string site, SiteStates sites)
    {
        var (parts, style) = (new List<string>(), Style.Warning);
        if (sites.TroubleOf(site) is { Length: > 0 } state) parts.Add(state);
        if (group.Members is null) return parts is [var only] ? new Styled(only, style) : "-";
        if (!group.Members.TryGetValue(site, out var member)) return new Styled("removed", Style.Quiet);

        if (member.FailedOperations > 0) parts.Add($"{member.FailedOperations} failed");
        if (member.InDoubtOperations > 0) parts.Add($"{member.InDoubtOperations} in doubt");
        if (member.GivenUpOperations > 0) parts.Add($"{member.GivenUpOperations} given up");
        if (member.FailedOperations + member.InDoubtOperations + member.GivenUpOperations > 0) style = Style.Error;
        if (member.PendingOperations > 0) parts.Add($"{member.PendingOperations} pending for {Age.OfSeconds(member.OldestSeconds)}");
        if (member.LagEntries is > 0 and var lag) parts.Add($"log {lag} behind");
        return parts.Count == 0 ? "up to date" : new Styled(string.Join(", ", parts), style);
    }

    private static void AddNotes(TerminalTable.Row row, GroupInfo group)
    {
        var (open, diverged) = (group.OpenOperations, group.DivergedOperations);
        if (group.Members is null && open + diverged > 0)
            row.Note($"{Screen.Count(open, "open operation")}, {diverged} diverged", diverged > 0 ? Style.Error : Style.Warning);
        if (GroupCommands.LacksWitness(group)) row.Note("no witness: a change needs both sites", Style.Quiet);
        if (GroupCommands.WhyUnsealed(group) is { } unsealed) row.Note(unsealed, Style.Warning);
        if (group.Problem is { } problem) row.Note(problem, Style.Error);
    }
}
