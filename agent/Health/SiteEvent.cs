namespace Cheops.Agent.Health;

/// <summary>
/// Something that has happened to a site, and explains alerts. A person is shown the event in their place. It exists only while one of
/// them holds, so it needs neither a metric nor an end of its own.
/// </summary>
/// <param name="Name">Its kind, as the API names it.</param>
/// <param name="Site">The site that it has happened to.</param>
/// <param name="Headline">What has happened, for the first line of the status.</param>
/// <param name="Detail">What has come of it; empty where the headline says all.</param>
internal sealed record SiteEvent(string Name, string Site, string Headline, string Detail = "")
{
    public const string Snapshot = "snapshot", Replaced = "replaced", Removed = "removed", Restricted = "restricted";
    public const string DiskFull = "disk-full", WrongClock = "wrong-clock";

    public required string Advice { get; init; }

    /// <summary>One or two commands, in their order, quoted for a shell.</summary>
    public required string[] Commands { get; init; }

    /// <summary>Whether an alert follows from it. That alert must end with the event's advice, or it would stay hidden for good.</summary>
    public required Predicate<Alert> Explains { get; init; }

    public string Summary => Detail.Length == 0 ? Headline : $"{Headline}: {Detail}";

    /// <summary>The events that the vitals may show, in the order in which they are to be dealt with.</summary>
    public static List<SiteEvent> In(Vitals now) =>
        [.. DiskAlerts.EventsIn(now), .. ClockEvents.In(now), .. LeftOutEvents.In(now), .. DataEvents.In(now)];
}
