namespace Cheops.Agent.Applications;

/// <summary>What a release's record says of its revision. The numbers are stored.</summary>
public enum ReleaseState : byte
{
    /// <summary>The resource is no such record.</summary>
    None,

    /// <summary>The revision is being installed.</summary>
    Pending,

    /// <summary>It is installed.</summary>
    Deployed,

    /// <summary>A later one is installed.</summary>
    Superseded,

    /// <summary>Its installation has failed.</summary>
    Failed,

    /// <summary>The release is being removed.</summary>
    Uninstalling,

    /// <summary>The release is removed.</summary>
    Uninstalled,
}

/// <summary>What a resource is to a tool that installs releases, such as Helm. The default value is nothing special.</summary>
public readonly record struct ReleaseRole
{
    /// <summary>For a release's own record: the release's name, with its container.</summary>
    public string? Release { get; init; }

    /// <summary>The revision of that record.</summary>
    public int Revision { get; init; }

    /// <summary>What that record says.</summary>
    public ReleaseState State { get; init; }

    /// <summary>Whether that revision rolls the release back.</summary>
    public bool IsRollback { get; init; }

    /// <summary>For any other resource of a release: that release's name, with its container.</summary>
    public string? MemberOf { get; init; }

    /// <summary>For a resource that a tool makes anew at each sync: the name that all its runs share.</summary>
    public string? SyncHook { get; init; }

    /// <summary>Whether it is a hook that only ever runs before an upgrade changes anything, as a migration does.</summary>
    public bool RunsFirst { get; init; }

    /// <summary>Whether it is a hook of an install, an upgrade or a rollback.</summary>
    public bool IsHook { get; init; }

    /// <summary>Whether it is a hook of anything else, such as a test or an uninstall.</summary>
    public bool IsOtherHook { get; init; }
}
