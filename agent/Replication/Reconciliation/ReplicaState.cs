using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>The state of one site's replica, as the API reports it.</summary>
internal enum ReplicaState
{
    /// <summary>The site has a replica, and its identity is on record.</summary>
    Known,

    /// <summary>The site has a replica, which nothing but its name identifies.</summary>
    KnownByNameOnly,

    /// <summary>The site has a replica whose identity is not on record yet, or a container that it had before.</summary>
    Unconfirmed,

    /// <summary>The site is still to create its replica.</summary>
    Awaited,

    /// <summary>The site has operations on the replicant left.</summary>
    Behind,

    Missing,

    /// <summary>A comparison has found the replica equal to this site's.</summary>
    Same,

    Differs,

    /// <summary>The replica could not be compared.</summary>
    Unknown,
}

/// <summary>The result of checking one site's replica.</summary>
internal sealed record ReplicaCheck(string Site, ReplicaState State, string Detail = "")
{
    public DateTimeOffset At { get; init; }

    /// <summary>Whether the site certainly has no replica.</summary>
    public bool IsGone { get; init; }

    public bool IsWrong => State is ReplicaState.Differs or ReplicaState.Missing;

    /// <summary>What the index and the backlog say of a site's replica, without asking any service.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="backlog">Its backlog; null when its group is not known here.</param>
    /// <param name="site">The site.</param>
    public static ReplicaState RecordedState(ReplicantRecord record, ReplicantBacklog? backlog, string site)
    {
        if (!record.LocalIds.TryGetValue(site, out var localId))
            return backlog?.IsAwaitedAt(site) == false ? ReplicaState.Missing : ReplicaState.Awaited;
        if (record.IsUnconfirmedAt(site)) return ReplicaState.Unconfirmed;
        var identity = ResourceIdentity.WithoutAdoption(record.Identities.GetValueOrDefault(site, ""));
        return ReplicaIds.IsUnique(null, localId) ? ReplicaState.Known : identity switch
        {
            "" => ReplicaState.Unconfirmed,
            ResourceIdentity.ByName => ReplicaState.KnownByNameOnly,
            _ => ReplicaState.Known,
        };
    }
}
