namespace Cheops.Agent.Settings;

/// <summary>What a site does about replicas that were changed or lost past its agent (<c>CHEOPS_DRIFT</c>).</summary>
public enum DriftMode
{
    /// <summary>It looks for them, and alerts.</summary>
    Report,

    /// <summary>It also has its own replicas repaired, where it is known to be the wrong site.</summary>
    Repair,

    /// <summary>It has no sweep. The effects of changes are still checked.</summary>
    Off,
}
