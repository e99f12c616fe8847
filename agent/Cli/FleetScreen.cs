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
        text.Append(StateOf(fleet)).Append(stable).Append('\n');
        if (fleet.Reason.Length > 0) text.Append(Text(fleet.Reason)).Append('\n');
        text.Append(SettingsOf(fleet));
        if (fleet.Conflicts > 0) text.Append("writes of a former author are missing: see 'cheops conflicts'\n");
        if (fleet.Here is { } here && (fleet.Waves is null || here.Detail.Length > 0))
            text.Append(Text($"{here.Site} has edition {here.Edition}: {here.State}: {DetailOf(here)}".TrimEnd(' ', ':'))).Append('\n');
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
                + $"{open.Failed} failed{(fleet.SoakSeconds is null ? "" : ", soaking")}"
            : fleet.State == FleetInfo.Writing ? "the author waits for the end of the writes"
            : fleet.State == FleetInfo.Deleting ? StateOf(fleet)
            : $"edition {fleet.Edition}: {fleet.State}";

    public static string Some(string[] sites) =>
        Text(string.Join(", ", sites.Take(NamedMax))) + (sites.Length > NamedMax ? $" and {sites.Length - NamedMax} more" : "");

    private static string StateOf(FleetInfo fleet) => fleet.State switch
    {
        FleetInfo.Deleted => "the fleet is deleted",
        FleetInfo.Deleting => "the fleet is deleted"
            + (fleet.Waves?.Sum(static wave => wave.Sites) is > 0 and var left
                ? $", but has not ended at {Screen.Count(left, "site")} yet"
                : ""),
        FleetInfo.Writing or FleetInfo.Held => $"the next edition: {fleet.State}",
        _ => $"edition {fleet.Edition}: {Text(fleet.State)}"
            + (fleet.SoakSeconds is { } left ? $", the wave soaks for {Age.OfSeconds(left)} more" : ""),
    };

    private static string SettingsOf(FleetInfo fleet) =>
        (fleet.Settings is not { } settings ? "" : Text(
            $"soak: {settings.Soak}; at once: {settings.AtOnce}; window: {settings.Window}; overrides: {fleet.Overrides}"
            + (settings.Paused ? "; paused" : "")) + "\n")
        + string.Concat(fleet.Hooks.Select(static hook => $"kept hook: {Text(hook)}\n"));

    private static string WavesOf(FleetInfo fleet)
    {
        if (fleet.Waves is not { } waves || fleet.State == FleetInfo.Deleted) return "";
        if (fleet.State == FleetInfo.Deleting) return SitesOf(fleet.Sites);
        if (waves.Length == 0)
            return $"no {(fleet.SiteCount > 0 ? "other " : "")}site has {Text(fleet.Labels)} yet\n{EditionsOf(fleet.Editions)}";

        // An author of an earlier release does not tell which sites are down.
        string[] unheard = fleet.SiteCount is null ? ["NOT HEARD"] : ["WAITING", "DOWN"];
        var counts = TextTable.Format(
            ["WAVE", "STATE", "SITES", "READY", "WORKING", "FAILED", "DIFFERS", .. unheard],
            [.. waves.Select(one => new[] { one.Wave, one.State, $"{one.Sites}", $"{one.Ready}", $"{one.Working}", $"{one.Failed}",
                $"{one.Differs}", $"{one.NotHeard - one.Down}", $"{one.Down}" }[..(7 + unheard.Length)])]);
        return $"\n{counts}{EditionsOf(fleet.Editions)}{SitesOf(fleet.Sites)}";
    }

    private static string EditionsOf(EditionInfo[]? editions) => editions is not [_, ..] ? "" : "\n" + TextTable.Format(
        ["EDITION", "STATE", "TIME", "USER", "CHART", "SITES", "DOWN", "NAMES"],
        [
            .. editions.Select(static one => new[]
            {
                one.Edition == 0 ? "-" : $"{one.Edition}", one.State, one.Edition == 0 ? "-" : Time(one.Time),
                OrDash(one.Users), OrDash(one.Charts),
                $"{one.Sites}", $"{one.Down}", OrDash(string.Join(", ", one.Names.Take(NamedMax)) + (one.Sites > NamedMax ? ", ..." : "")),
            }),
        ]);

    private static string SitesOf(FleetSiteInfo[]? sites) => sites is not [_, ..] ? "" : "\n" + TextTable.Format(
        ["SITE", "STATE", "EDITION", "DETAIL"],
        [
            .. sites.Select(static one => new[]
            {
                one.Site,
                one.State != "not heard" || one.Down is null ? one.State + (one.Down == true ? ", down" : "")
                    : one.Down.Value ? "down" : "waiting",
                one.Edition is > 0 ? $"{one.Edition}" : "-",
                OrDash(DetailOf(one)),
            }),
        ]);

    private static string DetailOf(FleetSiteInfo site) => site.Waits is not { } cause ? site.Detail
        : (site.Detail.Length > 0 ? $"{site.Detail}; " : "") + (cause == FleetSiteInfo.Pinned ? "pinned" : $"waits for its {cause}");

    private static string OrDash(string text) => text.Length > 0 ? text : "-";
}
