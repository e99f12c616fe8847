namespace Cheops.Proto.Operations;

/// <summary>The limit on the sites of a new group, whatever its operator.</summary>
public static class GroupSize
{
    /// <summary>Why so many sites cannot share a replicant, for a person; null when they can.</summary>
    public static string? WhyTooLarge(int sites) => sites <= Bounds.GroupSitesMax
        ? null
        : $"a replicant has at most {Bounds.GroupSitesMax} sites, and this one would have {sites}: name fewer sites";

    /// <summary>Refuses a group that its members could not read.</summary>
    /// <exception cref="GroupException">It has too many sites.</exception>
    public static void Require(int sites)
    {
        if (WhyTooLarge(sites) is { } reason) throw new GroupException(GroupError.TooLarge, reason);
    }
}
