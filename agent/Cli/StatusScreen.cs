using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;

namespace Cheops.Agent.Cli;

/// <summary>Lays out <c>cheops status</c>. Each part is cut, so that a mesh of any size fits one screen.</summary>
internal static class StatusScreen
{
    private const int SitesMax = 6;
    private const int WaitingMax = 3;
    private const int AlikeMax = 3;

    // With more kinds of alerts, each gets only its first command.
    private const int ExplainedMax = 2;

    public static StyledText Of(JsonElement status, JsonElement sites, int width)
    {
        var alerts = Items(status, "alerts").Select(static alert => new Element(alert)).ToList();
        var style = alerts.Count == 0 ? Style.Good : alerts.Exists(static alert => alert.IsCritical) ? Style.Error : Style.Warning;
        var text = new StyledText().Line(Text(status, "summary"), style).Line();
        AppendSites(text, [.. Items(sites, "sites").Select(static site => new Element(site))], alerts, width);
        AppendWaiting(text, [.. Items(status, "waiting").Select(static one => new Element(one))]);
        AppendAlerts(text, alerts, width);
        return text;
    }

    private static void AppendSites(StyledText text, List<Element> sites, List<Element> alerts, int width)
    {
        var troubled = alerts.Select(static alert => alert["peer"]).ToHashSet();
        var table = new TerminalTable("SITE", "STATE", "LINK", "SERVICES") { CutColumn = 3 };
        var shown = sites.OrderBy(
            site => (site.IsSelf ? "a " : troubled.Contains(site["name"]) ? "b " : "c ") + site["name"], NaturalOrder.Instance);
        foreach (var site in shown.Take(SitesMax))
        {
            var state = new Styled(site["state"], site["state"] is "up" or "idle" ? Style.Plain : Style.Error);
            table.Add(site["name"], state, LinkOf(site), ServicesOf(site));
        }

        text.Append(table.Render(width));
        if (sites.Count > SitesMax) text.Line($"and {sites.Count - SitesMax} more: cheops sites", Style.Quiet);
    }

    private static string LinkOf(Element site)
    {
        if (site.IsSelf) return "this site";
        if (site["state"] == "idle") return "on demand";
        if (site["state"] is not ("up" or "draining"))
            return site.Number("heardSecondsAgo") is { } seconds ? $"heard {Age.OfSeconds(seconds)} ago" : "never heard";
        var way = Has(site.Json, "through") ? $"through {site["through"]}" : "direct";
        return site.Number("roundTripMs") is { } ms ? $"{way}, {ms.ToString(ms < 10 ? "0.0" : "0", CultureInfo.InvariantCulture)} ms" : way;
    }

    private static Styled ServicesOf(Element site)
    {
        if (!site.IsSelf && site["state"] != "up") return "-";
        var down = site.Json.TryGetProperty("notAnswering", out var troubles) ? NamesIn(troubles) : [];
        var names = NamesIn(site.Json.GetProperty("services")).Except(down).Concat(down.Select(static name => $"{name} (down)"));
        return new(string.Join(", ", names) is { Length: > 0 } all ? all : "-", down.Count > 0 ? Style.Error : Style.Plain);
    }

    private static List<string> NamesIn(JsonElement members)
    {
        var names = new List<string>();
        foreach (var member in members.EnumerateObject()) names.Add(member.Name);
        return names;
    }

    private static void AppendWaiting(StyledText text, List<Element> waiting)
    {
        if (waiting.Count == 0) return;
        text.Line().Line("Waiting:", Style.Strong);
        waiting.Sort(static (one, other) => Nullable.Compare(other.Number("oldestSeconds"), one.Number("oldestSeconds")));
        foreach (var one in waiting.Take(WaitingMax))
        {
            var (count, age) = (Number(one.Json, "operations"), Age.OfSeconds(one.Number("oldestSeconds") ?? 0));
            text.Line(count == "1"
                ? $"  1 operation at {one["site"]}, for {age}"
                : $"  {count} operations at {one["site"]}, the oldest for {age}");
        }

        if (waiting.Count > WaitingMax) text.Line($"  and operations at {waiting.Count - WaitingMax} more", Style.Quiet);
        text.Line($"    {waiting[0]["command"]}", Style.Strong);
    }

    private static void AppendAlerts(StyledText text, List<Element> alerts, int width)
    {
        if (alerts.Count == 0) return;
        text.Line().Line("Needs attention:", Style.Strong);
        var kinds = alerts.Select(static alert => alert["name"]).Distinct().ToList();
        foreach (var kind in kinds)
        {
            var alike = alerts.FindAll(alert => alert["name"] == kind);
            var (isExplained, most) = (kinds.Count <= ExplainedMax, kinds.Count <= 2 * ExplainedMax ? AlikeMax : 1);
            foreach (var alert in alike.Take(most))
                text.Append($"  {alert["severity"]}: ", alert.IsCritical ? Style.Error : Style.Warning).Line(alert["summary"]);
            if (alike.Count > most) text.Line($"  and {alike.Count - most} more like that: cheops status -o json", Style.Quiet);
            if (isExplained) AppendWrapped(text, alike[0]["advice"], width);
            var commands = Texts(alike[0].Json, "commands");
            foreach (var command in commands.Take(isExplained ? commands.Length : 1)) text.Line($"    {command}", Style.Strong);
        }
    }

    private static void AppendWrapped(StyledText text, string sentence, int width)
    {
        var line = "   ";
        foreach (var word in sentence.Split(' '))
        {
            if (line.Length + 1 + word.Length > width && line.Length > 3)
            {
                text.Line(line, Style.Quiet);
                line = "   ";
            }

            line += " " + word;
        }

        text.Line(line, Style.Quiet);
    }

    private sealed class Element(JsonElement json)
    {
        public JsonElement Json => json;

        public bool IsSelf => json.GetProperty("self").GetBoolean();

        public bool IsCritical => this["severity"] == "critical";

        public string this[string name] => Text(json, name);

        public double? Number(string name) =>
            json.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Number ? value.GetDouble() : null;
    }
}
