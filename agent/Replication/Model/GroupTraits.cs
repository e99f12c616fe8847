namespace Cheops.Agent.Replication.Model;

/// <summary>What other layers may rely on in a protocol's groups. The defaults are those of a log that a majority keeps.</summary>
internal sealed record GroupTraits
{
    public static GroupTraits Default { get; } = new();

    /// <summary>Whether a change is recorded only with a majority of sites. Otherwise each site records its own, also in a cut.</summary>
    public bool NeedsMajority { get; init; } = true;

    /// <summary>Whether all sites execute the same operations in one order, so that after a barrier this site knows of each.</summary>
    public bool HasOneOrder { get; init; } = true;

    /// <summary>Whether a change that alters nothing reaches the other sites too. Otherwise it is finished at once.</summary>
    public bool RecordsIdleChanges { get; init; } = true;

    /// <summary>Whether a retry writes only what still wins, and so may come after later changes.</summary>
    public bool MayRetryLate { get; init; }

    /// <summary>Whether a replicant changes its sites by a handover. Otherwise the groups move it, and pass its writes on.</summary>
    public bool MovesByHandover { get; init; }
}
