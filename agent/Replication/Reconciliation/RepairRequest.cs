using System.Collections.Immutable;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Asks the <see cref="RepairExecutor"/> to bring a group's sites to what this site has of one resource.</summary>
/// <param name="Trigger">The occasion, which chooses the <see cref="RepairPolicy"/>.</param>
/// <param name="Group">The group.</param>
/// <param name="Key">The replicant; or a resource of this site that is none yet, by its local id.</param>
/// <param name="Resource">The kind of resource.</param>
internal sealed record RepairRequest(RepairTrigger Trigger, ISiteGroup Group, ReplicantKey Key, string Resource)
{
    public RepairRequest(RepairTrigger trigger, ISiteGroup group, ReplicantRecord record)
        : this(trigger, group, record.Key, record.Resource) => (Record, Operator) = (record, record.Operator);

    /// <summary>The replicant as the caller knows it; null when it knows none.</summary>
    public ReplicantRecord? Record { get; }

    /// <summary>The replication operator of a resource that becomes a replicant, and of the copies.</summary>
    public byte Operator { get; init; }

    /// <summary>The user, unless the policy's actor is the operator.</summary>
    public Principal? User { get; init; }

    /// <summary>The verdict on the client's write; null where that is accepted already, or there is none.</summary>
    public IClientVerdict? Verdict { get; init; }

    /// <summary>The client's read of this site's replica, if that has just found all replicas equal; else null.</summary>
    public ServiceReply? FoundEqual { get; init; }

    /// <summary>The refused changes, for <see cref="RepairTrigger.RefusedChange"/>.</summary>
    public ImmutableArray<OperationView> Refused { get; init; } = [];

    /// <summary>Whether the operator has said <c>--replace</c>.</summary>
    public bool ReplacesOthers { get; init; }

    /// <summary>Whether the operator has said <c>--recreate</c>: a replica that cannot be changed in place is deleted.</summary>
    public bool Recreates { get; init; }

    /// <summary>The sites that an operator adds. Nothing is done unless all of them can be asked.</summary>
    public ImmutableArray<string> Added { get; init; } = [];

    /// <summary>The only site that is compared and repaired; empty for all.</summary>
    public string Target { get; init; } = "";

    /// <summary>The names of the only fields that are repaired, or compared after a copy; null for all.</summary>
    public uint[]? Fields { get; init; }

    /// <summary>Whether the target is known to have its replica.</summary>
    public bool IsInPlace { get; init; }

    /// <summary>Whether changes may be under way. The group's order keeps a repair of some fields from undoing a change of those.</summary>
    public bool MayRunBesideChanges => IsInPlace && Fields is not null && !Recreates;

    /// <summary>Whether the request has entered at another site, so that it confirms no container of this one.</summary>
    public bool IsForwarded { get; init; }

    /// <summary>The operator's command that this is part of; null for none.</summary>
    public CommandProgress? Progress { get; init; }

    /// <summary>How long a repair at the other sites is awaited.</summary>
    public int RepairWaitMs => Progress is { IsUnlimited: true } ? Bounds.UnlimitedCommandTimeMaxMs : Bounds.OperationWaitMaxMs;

    /// <summary>Whether a person waits for the outcome, or a site in their place.</summary>
    public bool IsCommand => Trigger is not (RepairTrigger.ScopedWrite or RepairTrigger.RefusedCreate or RepairTrigger.RefusedChange);
}

/// <summary>The result of a <see cref="RepairRequest"/>.</summary>
/// <param name="Record">The replicant; null when this site has no such resource, or when nothing was adopted.</param>
/// <param name="Problem">Why the repair was refused or is incomplete; null when it was not.</param>
/// <param name="Observations">What the other sites had; the default value when they were not asked.</param>
internal sealed record RepairResult(
    ReplicantRecord? Record, Problem? Problem = null, ImmutableArray<ReplicaObservation> Observations = default)
{
    /// <summary>The create that was made of this site's replica. It is in the group's order only if some site needed it.</summary>
    public OperationId? Copy { get; init; }

    /// <summary>The repair of the replicas that differed, as far as it has come; null when none was needed.</summary>
    public OperationView? Repair { get; init; }

    /// <summary>What this site has; null when it was not read.</summary>
    public Original? Original { get; init; }

    /// <summary>This site's read, if all replicas were equal and nothing was done; else null. After anything else it may be old.</summary>
    public ContentRead? ReadOfEqual
    {
        get => field ?? (this is { IsNew: false, Copy: null, Repair: null, Observations.IsDefault: false }
            && Observations.All(static seen => seen is { Condition: ReplicaCondition.Same, IsReplica: true }) ? Original?.Read : null);
        init;
    }

    /// <summary>Whether the resource was no replicant before.</summary>
    public bool IsNew { get; init; }

    /// <summary>Whether the resource belongs to this site and can be no replicant. <see cref="Problem"/> says why.</summary>
    public bool IsSiteLocal { get; init; }

    /// <summary>Which sites may lack a change that came during the adoption, and what to do; empty for none.</summary>
    public string Warning { get; init; } = "";

    /// <summary>Whether this site's service does not let the user read the resource. <see cref="Problem"/> says so.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>What gives <see cref="Warning"/> once the client's write has its place in the order; null when nothing is left.</summary>
    public Func<Task<string>>? CatchUp { get; init; }
}
