using System.Globalization;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>Carries out <c>cheops fleets set</c>, <c>pause</c>, <c>resume</c>, <c>pin</c> and <c>unpin</c>, in the fleet's turn.</summary>
internal sealed class SettingCommands(FleetParts parts, Author author)
{
    public const string Unchanged = "nothing changes: the fleet has these settings already";

    private const int SoakMaxSeconds = 31 * 86_400, NamedMax = 5;

    private Head Head => author.Head;

    /// <summary>Some settings with those of a request.</summary>
    /// <exception cref="FleetException">A value is malformed.</exception>
    public static FleetSettings Of(FleetSettings settings, FleetChangeRequest request)
    {
        var window = request.Window is null ? settings.Window : null;
        if (request.Window is not (null or "none") && Window.TryParse(request.Window, out window) is { } mistake)
            throw new FleetException(422, $"{mistake}, or none");
        return settings with
        {
            Window = window,
            SoakSeconds = request.Soak is null ? settings.SoakSeconds : SecondsOf(request.Soak),
            AtOnce = request.AtOnce switch
            {
                null => settings.AtOnce,
                "all" => 0,
                var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
                    && count is > 0 and <= FleetSettings.AtOnceMax => count,
                _ => throw new FleetException(422, $"the sites that work at once are a number from 1 to {FleetSettings.AtOnceMax}, or all"),
            },
        };
    }

    /// <summary>Each setting as a command takes it.</summary>
    public static FleetSettingsInfo Describe(FleetSettings settings) => new()
    {
        Soak = settings.SoakSeconds switch
        {
            FleetSettings.AutoSoak => "auto",
            0 => "none",
            var seconds when seconds % 3_600 == 0 => $"{seconds / 3_600}h",
            var seconds => seconds % 60 == 0 ? $"{seconds / 60}m" : $"{seconds}s",
        },
        AtOnce = settings.AtOnce == 0 ? "all" : $"{settings.AtOnce}",
        Window = settings.Window?.ToString() ?? "none",
        Paused = settings.IsPaused,
    };

    /// <summary>The first few of some sites, for people.</summary>
    public static string Some(IReadOnlyCollection<string> sites) =>
        string.Join(", ", sites.Take(NamedMax)) + (sites.Count > NamedMax ? $" and {sites.Count - NamedMax} more" : "");

    /// <summary>The warning for those of some sites whose agents are too old; none when there are none.</summary>
    public static string[] OfEarlier(FleetParts parts, IEnumerable<string> sites, string consequence) =>
        sites.Where(parts.Links.IsEarlier).ToList() is [_, ..] earlier
            ? [$"{Plural.Of(earlier.Count, "site")} must be upgraded from 0.3.0 ({Some(earlier)}). {consequence}"]
            : [];

    /// <exception cref="FleetException">A value is malformed.</exception>
    public FleetChangedResponse Set(FleetChangeRequest request)
    {
        var (before, selector) = (Head, Head.Selector);
        if (request.Service is { } service && service != before.Service)
            throw new FleetException(409, $"the fleet {before.Name} belongs to the service {before.Service}, and that cannot change");
        if (request.Labels is { } labels && Selector.TryParse(labels, out selector) is { } mistake) throw new FleetException(422, mistake);

        var next = before with { Selector = selector, Settings = Of(before.Settings, request) };
        var (was, now, sites) = (Describe(before.Settings), Describe(next.Settings), Matching(next));
        Setting[] settings =
            [new("soak", was.Soak, now.Soak), new("at once", was.AtOnce, now.AtOnce), new("window", was.Window, now.Window)];
        List<string> changes =
        [
            .. selector == before.Selector ? [] : LabelChanges(before, next),
            .. from one in settings
               where one.Before != one.After
               select $"{one.Name}: {one.After} instead of {one.Before}, for {Plural.Of(sites.Count, "site")}",
        ];
        if (changes.Count == 0) return new() { Changes = [Unchanged], Sites = sites.Count };

        // Sites that match only now get their time to begin.
        author.Publish(next with { Admitted = [], OpenedUnixMs = next.Wave == 0 ? 0 : parts.NowUnixMs });
        return new()
        {
            Changes = [.. changes],
            Sites = sites.Count,
            Warnings = !selector.IsPlain ? OfEarlier(parts, sites, "Until then, they leave the fleet and keep its resources")
                : next.Settings.GatesSites ? OfEarlier(parts, sites, "Until then, they get no new edition")
                : [],
        };
    }

    public FleetChangedResponse Pause(bool pauses)
    {
        if (Head.Settings.IsPaused == pauses)
            return new() { Changes = [$"nothing changes: the fleet {Head.Name} is {(pauses ? "paused already" : "not paused")}"] };
        author.Publish(
            Head with { Settings = Head.Settings with { IsPaused = pauses }, OpenedUnixMs = Head.Wave == 0 ? 0 : parts.NowUnixMs });

        var sites = author.Waves.Sites(Head);
        var (lacking, edition) = (sites.Count(static site => site.State == FollowState.NotHeard), Head.Newest.Number);
        var effect = (pauses, Head.IsStable) switch
        {
            (true, true) => $"{Plural.Of(sites.Count, "site")} will begin no new edition",
            (true, false) => $"{lacking} of {Plural.Of(sites.Count, "site")} will not begin edition {edition}, or a later one",
            (false, true) => $"{Plural.Of(sites.Count, "site")} will follow new editions",
            _ => $"edition {edition} {(Head.Halt == Halt.None ? "goes on" : "is still halted")} for {lacking} of "
                + $"{Plural.Of(sites.Count, "site")}",
        };
        return new()
        {
            Changes = [$"the fleet {Head.Name} is {(pauses ? "paused" : "resumed")}: {effect}"],
            Sites = Head.IsStable ? sites.Count : lacking,
        };
    }

    /// <exception cref="FleetException">A site cannot be pinned.</exception>
    public FleetChangedResponse Pin(string[] sites, bool pins)
    {
        if (sites.Length == 0) throw new FleetException(422, "name at least one site");
        foreach (var site in sites.Where(site => !Head.Settings.IsPinned(site)))
        {
            if (WhyNotPinned(site, pins) is { } reason) throw new FleetException(422, $"nothing was changed: {reason}");
        }

        var changed = sites.Distinct().Where(site => Head.Settings.IsPinned(site) != pins).ToList();
        if (changed.Count == 0) return new() { Changes = [$"nothing changes: the sites are {(pins ? "pinned already" : "not pinned")}"] };

        // The pin of a removed site waits for the box that replaces it, unless its place is needed.
        var (names, kept) = (changed.ConvertAll(Entry.NameOf), Head.Settings.Pins.ToList());
        if (pins && kept.Count + names.Count > FleetSettings.PinsMax) kept = [.. kept.Intersect(parts.Trust.Members.Select(Entry.NameOf))];
        kept = pins ? [.. kept, .. names] : [.. kept.Except(names)];
        if (kept.Count > FleetSettings.PinsMax)
            throw new FleetException(
                422, $"a fleet has at most {FleetSettings.PinsMax} pinned sites. Pause it, or leave sites out by a label");

        author.Publish(Head with { Settings = Head.Settings with { Pins = [.. kept] } });
        return new()
        {
            Changes = [.. changed.Select(site => pins ? $"{site} is pinned {Position(site)}" : $"{site} follows the fleet again")
                .Append($"{Plural.Of(changed.Count, "site")} changed; the fleet has {Plural.Of(kept.Count, "pin")}")],
            Sites = changed.Count,
        };
    }

    private sealed record Setting(string Name, string Before, string After);

    private static int SecondsOf(string soak) => soak switch
    {
        "auto" => FleetSettings.AutoSoak,
        "none" or "0" => 0,
        [.. var digits, ('s' or 'm' or 'h' or 'd') and var unit]
            when int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number * unit switch { 's' => 1L, 'm' => 60, 'h' => 3_600, _ => 86_400 } is <= SoakMaxSeconds and var seconds =>
                (int)seconds,
        _ => throw new FleetException(422, "a soak is a number and s, m, h or d, such as 10m, up to 31d. Or it is auto, or none"),
    };

    private string Position(string site) => author.Waves.Reports.Of(site)?.Report.Edition is { IsNone: false } edition
        ? $"at the edition that it has, last reported as {edition.Number}"
        : "without a reported edition. If it has none, it gets none";

    private string? WhyNotPinned(string site, bool pins) =>
        !parts.Trust.Members.Contains(site)
            ? $"no invited site is called '{Printable.Line(site)}'{NearestName.Hint(site, [.. parts.Trust.Members])}"
        : !pins ? null
        : site == parts.Site ? $"{site} is the author, which always has the newest writes"
        : !Head.Matches(parts.Labels.Of(site)) ? $"{site} is no site of the fleet {Head.Name}, which is for {Head.Selector}"
        : parts.Links.IsEarlier(site) ? $"the agent at {site} would ignore a pin. Upgrade it first"
        : null;

    private List<string> Matching(Head head) =>
        [.. parts.Trust.Members.Where(site => head.Matches(parts.Labels.Of(site))).Order(StringComparer.Ordinal)];

    private IEnumerable<string> LabelChanges(Head before, Head next)
    {
        var (was, now) = (Matching(before), Matching(next));
        yield return $"labels: {next.Selector} instead of {before.Selector}, which {Plural.Of(now.Count, "site")} match";
        if (now.Except(was).ToList() is [_, ..] added)
            yield return $"the fleet's resources go to {Plural.Of(added.Count, "more site")}: {Some(added)}";
        if (was.Except(now).ToList() is [_, ..] left)
            yield return $"the resources stay as their own at {Plural.Of(left.Count, "site")} that no longer match: {Some(left)}";
    }
}
