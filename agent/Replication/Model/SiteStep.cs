namespace Cheops.Agent.Replication.Model;

/// <summary>The state of an operation at one site. Snapshots store the numbers.</summary>
public enum SiteStep : byte
{
    /// <summary>The operation waits for its decision, or for its execution at the site.</summary>
    Pending,

    /// <summary>The site's service has executed it.</summary>
    Applied,

    /// <summary>The site's service has refused it, or may have executed what was given up. It stays open until it is resolved.</summary>
    Failed,

    /// <summary>The site leaves it out: it was refused for all, the site has no replica, or a person has said so.</summary>
    Skipped,

    /// <summary>The service may have executed it, and no read can show that. A person decides; later operations wait.</summary>
    InDoubt,

    /// <summary>The site was removed from the group.</summary>
    Removed,

    /// <summary>Another site decides in the place of this one, which may have executed it.</summary>
    Replaced,
}
