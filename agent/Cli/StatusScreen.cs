using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;

namespace Cheops.Agent.Cli;

/// <summary>Lays out <c>cheops status</c>. Each part is cut, so that a mesh of any size fits one screen.</summary>
/// <param name="screen">Where it is drawn.</param>
/// <param name="isWhole">Whether nothing is cut.</param>
internal sealed class StatusScreen(Screen screen, bool isWhole)
{
    private const int SitesMax = 6;
    private const int WaitingMax = 3;
    private const int AlikeMax = 3;

    // With more kinds of alerts, each gets only its first command.
    private const int ExplainedMax = 2;

    private readonly StyledText _text = screen.Text;

    public void Draw(JsonElement status, JsonElement sites)
    {
        var alerts = Items(status, "alerts").Select(static alert => new Element(alert)).ToList();
        var style = alerts.Count == 0 ? Style.Good : alerts.Exists(static alert => alert.IsCritical) ? Style.Error : Style.Warning;
        _text.Line(Text(status, "summary"), style).Line();
        AppendSites([.. Items(sites, "sites").Select(static site => new Element(site))], alerts);
        AppendWaiting([.. Items(status, "waiting").Select(static one => new Element(one))]);
        AppendAlerts(alerts);
    }

    private void AppendSites(List<Element> sites, List<Element> alerts)
    {
        var troubled = alerts.Select(static alert => alert["peer"]).ToHashSet();
        var table = new TerminalTable("SITE", "STATE", "LINK", "SERVICES") { CutColumn = 3 };
        var shown = sites.OrderBy(
            site => (site.IsSelf ? "a " : troubled.Contains(site["name"]) ? "b " : "c ") + site["name"], NaturalOrder.Instance);
        foreach (var site in shown.Take(Most(SitesMax)))
        {
            var state = new Styled(site["state"], site["state"] is "up" or "idle" ? Style.Plain : Style.Error);
            table.Add(site["name"], state, LinkOf(site), ServicesOf(site));
        }

        _text.Append(table.Render(screen.Width));
        AppendMore("", sites.Count, SitesMax);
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

    private void AppendWaiting(List<Element> waiting)
    {
        if (waiting.Count == 0) return;
        _text.Line().Line("Waiting:", Style.Strong);
        waiting.Sort(static (one, other) => Nullable.Compare(other.Number("oldestSeconds"), one.Number("oldestSeconds")));
        foreach (var one in waiting.Take(Most(WaitingMax)))
        {
            var (count, age) = (Number(one.Json, "operations"), Age.OfSeconds(one.Number("oldestSeconds") ?? 0));
            _text.Line(count == "1"
                ? $"  1 operation at {one["site"]}, for {age}"
                : $"  {count} operations at {one["site"]}, the oldest for {age}");
        }

        AppendMore("  ", waiting.Count, WaitingMax);
        AppendCommand(waiting[0]["command"]);
    }

    private void AppendAlerts(List<Element> alerts)
    {
        if (alerts.Count == 0) return;
        _text.Line().Line("Needs attention:", Style.Strong);
        var kinds = alerts.Select(static alert => alert["name"]).Distinct().ToList();
        foreach (var kind in kinds)
        {
            var alike = alerts.FindAll(alert => alert["name"] == kind);
            var (isExplained, most) = (kinds.Count <= Most(ExplainedMax), kinds.Count <= 2 * ExplainedMax ? AlikeMax : 1);
            foreach (var alert in alike.Take(Most(most)))
                _text.Append($"  {alert["severity"]}: ", alert.IsCritical ? Style.Error : Style.Warning).Line(alert["summary"]);
            AppendMore("  ", alike.Count, most);
            if (isExplained) AppendWrapped(alike[0]["advice"]);
            var commands = Texts(alike[0].Json, "commands");
            foreach (var command in commands.Take(isExplained ? commands.Length : 1)) AppendCommand(command);
        }

        if (kinds.Count > Most(ExplainedMax)) _text.Line("  -o wide shows the advice and all commands of each alert", Style.Quiet);
    }

    private int Most(int bound) => isWhole ? int.MaxValue : bound;

    private void AppendMore(string indent, int count, int bound)
    {
        if (count > Most(bound)) _text.Line($"{indent}and {count - bound} more, which -o wide shows", Style.Quiet);
    }

    private void AppendCommand(string command) => _text.Line($"    {screen.Addressed(command)}", Style.Strong);

    private void AppendWrapped(string sentence)
    {
        var line = "   ";
        foreach (var word in sentence.Split(' '))
        {
            if (line.Length + 1 + word.Length > screen.Width && line.Length > 3)
            {
                _text.Line(line, Style.Quiet);
                line = "   ";
            }

            line += " " + word;
        }

        _text.Line(line, Style.Quiet);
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
