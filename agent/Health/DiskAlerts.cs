namespace Cheops.Agent.Health;

/// <summary>The words for a site whose disk takes no writes, at that site and at the others.</summary>
internal static class DiskAlerts
{
    public static AlertText Describe(Reading disk) => disk[Gauges.State] switch
    {
        "full" => new(
            $"the disk of {disk.Site} is full, so the other sites go on without it",
            $"Free some space in CHEOPS_DATA at {disk.Site}. The site then catches up by itself.",
            "cheops sites"),
        "stalled" => new(
            $"the disk of {disk.Site} is stalled, so the other sites go on without it",
            $"Check the disk and the kernel's log at {disk.Site}. The site catches up by itself once a write completes.",
            "cheops sites"),
        _ => new(
            $"the disk of {disk.Site} has failed, so the other sites go on without it",
            $"Check the disk and the kernel's log at {disk.Site}. Then restart its agent, or replace the disk and run 'cheops restore'.",
            "cheops sites"),
    };
}
