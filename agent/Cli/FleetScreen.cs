using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli;

/// <summary>What the commands for fleets print.</summary>
internal static class FleetScreen
{
    private const int NamedMax = 5;

    public static string Of(FleetsResponse list) => list.Fleets.Length == 0 ? "no fleets\n" : TextTable.Format(
        ["FLEET", "SERVICE", "SITES WITH", "AUTHOR", "EDITION", "STATE", "HERE"],
        [
            .. list.Fleets.Select(static one =>
                new[] { one.Name, one.Service, one.Labels, one.Author, $"{one.Edition}", one.State, one.Here?.State ?? "-" }),
        ]);

    public static string Of(FleetInfo fleet)
    {
        var text = new StringBuilder(
            $"{Text(fleet.Name)}: {Text(fleet.Service)} at the sites with {Text(fleet.Labels)}, written at {Text(fleet.Author)}\n");
        var stable = fleet.Stable == fleet.Edition ? ""
            : fleet.Stable == 0 ? "; none is stable yet"
            : $"; edition {fleet.Stable} is stable";
        text.Append(fleet.State is FleetInfo.Writing or FleetInfo.Held ? "the next edition" : $"edition {fleet.Edition}").Append(": ")
            .Append(fleet.State).Append(stable).Append('\n');
        if (fleet.Reason.Length > 0) text.Append(Text(fleet.Reason)).Append('\n');
        if (fleet.Conflicts > 0) text.Append("writes of a former author are missing: see 'cheops conflicts'\n");
        if (fleet.Here is { } here && (fleet.Waves is null || here.Detail.Length > 0))
            text.Append(Text($"{here.Site} has edition {here.Edition}: {here.State}: {here.Detail}".TrimEnd(' ', ':'))).Append('\n');
        text.Append(WavesOf(fleet));
        var sites = (fleet.Sites ?? []).Append(fleet.Here);
        if (sites.FirstOrDefault(static one => one?.Detail.Contains(Quotes.Placeholder, StringComparison.Ordinal) == true) is { } site)
            text.Append(Text($"To see a service's text, run 'cheops fleets {fleet.Name} --site {site.Site}'")).Append('\n');
        return text.ToString();
    }

    public static string Of(FleetTakenResponse taken)
    {
        var fleet = taken.Fleet;
        if (taken.FormerAuthor.Length == 0) return $"{Text(fleet.Author)} is the author already\n\n{Of(fleet)}";
        var from = fleet.Edition == 0 ? "without an edition: apply the fleet's resources again" : $"from edition {fleet.Edition}";
        return $"{Text(fleet.Author)} is the author now, and continues {from}\n"
            + (taken.Unavailable > 0
            ? $"no site that is up has edition {taken.Unavailable}. Sites that have it keep it until the next edition\n" : "")
            + (taken.NotHonouredBy.Length > 0
                ? $"{Screen.Count(taken.NotHonouredBy.Length, "site")} will not follow, since CHEOPS_ADMINS there lacks this site: "
                    + $"{Some(taken.NotHonouredBy)}\n"
                : "")
            + $"\n{Of(fleet)}";
    }

    /// <summary>One line on the open wave.</summary>
    public static string ProgressOf(FleetInfo fleet) =>
        fleet.State == FleetInfo.Rolling && fleet.Waves?.FirstOrDefault(static wave => wave.State == "open") is { } open
            ? $"edition {fleet.Edition}, {(open.Wave == "last" ? "last wave" : $"wave {open.Wave}")}: {open.Ready} of {open.Sites} ready, "
                + $"{open.Failed} failed"
            : fleet.State == FleetInfo.Writing ? "the author waits for the end of the writes" : $"edition {fleet.Edition}: {fleet.State}";

    public static string Some(string[] sites) =>
        Text(string.Join(", ", sites.Take(NamedMax))) + (sites.Length > NamedMax ? $" and {sites.Length - NamedMax} more" : "");

    private static string WavesOf(FleetInfo fleet)
    {
        if (fleet.Waves is not { } waves) return "";
        if (waves.Length == 0) return $"no site has {Text(fleet.Labels)} yet\n";
        var counts = TextTable.Format(
            ["WAVE", "STATE", "SITES", "READY", "WORKING", "FAILED", "DIFFERS", "NOT HEARD"],
            [.. waves.Select(static one => new[] { one.Wave, one.State, $"{one.Sites}", $"{one.Ready}", $"{one.Working}", $"{one.Failed}",
                $"{one.Differs}", $"{one.NotHeard}" })]);
        return fleet.Sites is not [_, ..] sites ? $"\n{counts}" : $"\n{counts}\n" + TextTable.Format(
            ["SITE", "STATE", "DETAIL"],
            [.. sites.Select(static one => new[] { Text(one.Site), Text(one.State), one.Detail.Length > 0 ? Text(one.Detail) : "-" })]);
    }
}
