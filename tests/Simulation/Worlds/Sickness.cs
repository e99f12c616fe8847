namespace Cheops.Tests.Simulation.Worlds;

/// <summary>What is wrong with a disk or a service. <c>DiskCondition</c> and <c>ServiceCondition</c> have the effects.</summary>
public enum Ailment
{
    Hanging,
    Slow,
    Full,
    Failing,
}

/// <summary>A part of a site is sick for a while, and its agent goes on running. A part has one ailment at a time.</summary>
internal abstract record Sickness(int AtMs, string Site, Ailment Ailment, int ForMs) : Step(AtMs)
{
    /// <summary>Whether it strikes the site that leads a group at that moment instead, if there is one.</summary>
    public bool PrefersLeader { get; init; }
}

/// <summary>A site's disk is sick. If a sync has failed, a person restarts the agent once the disk works again.</summary>
internal sealed record SickDisk(int AtMs, string Site, Ailment Ailment, int ForMs) : Sickness(AtMs, Site, Ailment, ForMs);

/// <summary>A site's service is sick. Unlike a <see cref="Trouble"/>, that meets every request.</summary>
internal sealed record SickService(int AtMs, string Site, Ailment Ailment, int ForMs) : Sickness(AtMs, Site, Ailment, ForMs);
