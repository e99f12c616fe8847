using System.Globalization;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;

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

    public void Draw(StatusResponse status, SitesResponse sites)
    {
        var alerts = status.Alerts.ToList();
        var style = alerts.Count == 0 ? Style.Good : alerts.Exists(IsCritical) ? Style.Error : Style.Warning;
        _text.Line(Text(status.Summary), style).Line();
        AppendSites([.. sites.Sites], alerts);
        if (status.Checks is { } checks) AppendChecks(checks);
        AppendSettings(status.SettingWarnings ?? []);
        AppendWaiting([.. status.Waiting]);
        if (alerts.Count > 0) _text.Line().Line("Needs attention:", Style.Strong);
        AppendEvents(status.Events ?? []);
        AppendAlerts(alerts.FindAll(static alert => alert.Event is null));
    }

    private static bool IsCritical(AlertInfo alert) => alert.Severity == "critical";

    private void AppendSites(List<SiteInfo> sites, List<AlertInfo> alerts)
    {
        var troubled = alerts.Select(static alert => alert.Peer).ToHashSet();
        var table = new TerminalTable("SITE", "STATE", "LINK", "SERVICES") { CutColumn = 3 };
        var shown = sites.OrderBy(
            site => (site.Self ? "a " : troubled.Contains(site.Name) ? "b " : "c ") + site.Name, NaturalOrder.Instance);
        foreach (var site in shown.Take(Most(SitesMax)))
        {
            var word = SiteStates.WordFor(site.State, screen.IsTerminal);
            var state = new Styled(word, word is "up" or "idle" ? Style.Plain : Style.Error);
            table.Add(site.Name, state, LinkOf(site), ServicesOf(site));
        }

        _text.Append(table.Render(screen.Width));
        AppendMore("", sites.Count, SitesMax);
    }

    private static string LinkOf(SiteInfo site)
    {
        if (site.Self) return "this site";
        if (site.State == "idle") return "on demand";
        if (site.State is not ("up" or "draining"))
            return site.HeardSecondsAgo?.Seconds is { } seconds ? $"heard {Age.OfSeconds(seconds)} ago" : "never heard";
        var way = site.Through is { } relay ? $"through {relay}" : "direct";
        return site.RoundTripMs is { } ms ? $"{way}, {ms.ToString(ms < 10 ? "0.0" : "0", CultureInfo.InvariantCulture)} ms" : way;
    }

    private static Styled ServicesOf(SiteInfo site)
    {
        if (!site.Self && site.State != "up") return "-";
        var down = (site.NotAnswering ?? []).Keys;
        var names = site.Services.Keys.Except(down).Concat(down.Select(static name => $"{name} (down)"))
            .Concat((site.WithoutInstance ?? []).Select(static name => $"{name} (no instance)"));
        return new(string.Join(", ", names) is { Length: > 0 } all ? all : "-", down.Count > 0 ? Style.Error : Style.Plain);
    }

    private void AppendChecks(ChecksInfo checks)
    {
        var round = checks.RoundEndedAt == default ? "so far" : $"in the round that ended {screen.AgeOf(checks.RoundEndedAt)} ago";
        _text.Line().Line($"{Screen.Count((int)checks.Checked, "replica")} checked {round}");
        if (checks.RoundSeconds > 0) _text.Line($"A round takes about {Age.OfSeconds(checks.RoundSeconds)}");
        if (checks.Unchecked > 0) _text.Line($"{Number(checks.Unchecked)} unchecked: {Text(checks.Advice)}", Style.Warning);
    }

    private void AppendSettings(string[] warnings)
    {
        if (warnings.Length == 0) return;
        _text.Line().Line("Settings:", Style.Strong);
        foreach (var warning in warnings.Take(Most(AlikeMax))) _text.Append("  warning: ", Style.Warning).Line(Text(warning));
        AppendMore("  ", warnings.Length, AlikeMax);
    }

    private void AppendWaiting(List<WaitingInfo> waiting)
    {
        if (waiting.Count == 0) return;
        _text.Line().Line("Waiting:", Style.Strong);
        waiting.Sort(static (one, other) => other.OldestSeconds.CompareTo(one.OldestSeconds));
        foreach (var one in waiting.Take(Most(WaitingMax)))
        {
            var (site, age) = (Text(one.Site), Age.OfSeconds(one.OldestSeconds));
            _text.Line(one.Operations == 1
                ? $"  1 operation at {site}, for {age}"
                : $"  {Number(one.Operations)} operations at {site}, the oldest for {age}");
        }

        AppendMore("  ", waiting.Count, WaitingMax);
        AppendCommand(Text(waiting[0].Command));
    }

    private void AppendEvents(EventInfo[] events)
    {
        foreach (var one in events.Take(Most(AlikeMax)))
        {
            _text.Append($"  {Text(one.Severity)}: ", one.Severity == "critical" ? Style.Error : Style.Warning).Line(Text(one.Summary));
            AppendWrapped(Text(one.Advice));
            foreach (var command in one.Commands) AppendCommand(Text(command));
        }

        AppendMore("  ", events.Length, AlikeMax);
    }

    private void AppendAlerts(List<AlertInfo> alerts)
    {
        var kinds = alerts.Select(static alert => alert.Name).Distinct().ToList();
        foreach (var kind in kinds)
        {
            var alike = alerts.FindAll(alert => alert.Name == kind);
            var (isExplained, most) = (kinds.Count <= Most(ExplainedMax), kinds.Count <= 2 * ExplainedMax ? AlikeMax : 1);
            foreach (var alert in alike.Take(Most(most)))
                _text.Append($"  {Text(alert.Severity)}: ", IsCritical(alert) ? Style.Error : Style.Warning).Line(Text(alert.Summary));
            AppendMore("  ", alike.Count, most);
            if (isExplained) AppendWrapped(Text(alike[0].Advice));
            var commands = alike[0].Commands;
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
}
