using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>The data of one attempt to execute an operation at this site.</summary>
/// <param name="Group">The operation's group. With the view's position, it says how long the journal keeps its notes.</param>
/// <param name="Operation">The request, with meta-ids.</param>
/// <param name="View">The operation's progress when the attempt began.</param>
/// <param name="Replicant">The index's record; null while the replicant is not created.</param>
/// <param name="Decides">Whether this site decides. The deciding site's service gets the request as the client sent it.</param>
/// <param name="MayBeExecuted">Whether an earlier run may have executed the operation here.</param>
internal sealed record ExecutionJob(
    GroupId Group, DecodedOperation Operation, OperationView View, ReplicantRecord? Replicant, bool Decides, bool MayBeExecuted)
{
    /// <summary>A job for a request that belongs to no group: a dry run, or a write that stays at this site.</summary>
    public static ExecutionJob Direct(DecodedOperation operation, string site, ReplicantRecord? replicant, bool asSent = true) =>
        new(default, operation, new OperationView(operation, 0, site, [site]), replicant, asSent, MayBeExecuted: false);

    /// <summary>Whether this site has lost its journal since the operation was ordered, so that a missing note proves nothing.</summary>
    public bool IsForgotten { get; init; }

    /// <summary>A time before this site first sent a create; null where the origin's clock is trusted for that.</summary>
    public long? BegunAtUnixMs { get; init; }

    /// <summary>Whether the protocol finds the request's effect by a read and never repeats it, so that it needs no note.</summary>
    public bool IsVerifiedByRead { get; init; }

    /// <summary>Whether the protocol records what the request has changed, so that this is observed also at a site that is alone.</summary>
    public bool RecordsChange { get; init; }

    /// <summary>A replicant above a create's path of which this site has no replica; null for none.</summary>
    public ReplicantKey? LackingParent { get; init; }

    /// <summary>Whether this site is still to create the replica of <see cref="LackingParent"/>.</summary>
    public bool IsParentAwaited { get; init; }

    /// <summary>Whether a person has said that the resource under the replica's name is the replica.</summary>
    public bool IsConfirmed { get; init; }

    /// <summary>Whether a doubt of this deciding site holds up no later change, so that it need not keep trying to end it.</summary>
    public bool MayGiveUp { get; init; }

    /// <summary>The replicant's changes that were given up, and that some replica may have.</summary>
    public IReadOnlyList<OperationView> GivenUp { get; init; } = [];

    /// <summary>Whether a person has allowed the site's own credential, should the user's be refused.</summary>
    public bool MayUseSiteCredential { get; init; }

    /// <summary>The sites that may have the operation's large body.</summary>
    public IReadOnlyList<string> BodyHolders { get; init; } = [];

    /// <summary>The replica's identity, sent as a precondition so that the service refuses another resource; empty for none.</summary>
    public string Precondition { get; init; } = "";

    /// <inheritdoc cref="RetryState.Namesakes"/>
    public IReadOnlyCollection<string>? Namesakes { get; init; }

    /// <summary>A create's collection as it was just before the request; null when it was not read.</summary>
    public CollectionSnapshot? Collection { get; init; }

    /// <inheritdoc cref="RetryState.DropsPreferences"/>
    public bool DropsPreferences { get; init; }

    /// <inheritdoc cref="RetryState.IsTagDemanded"/>
    public bool IsTagDemanded { get; init; }

    /// <summary>The replica's revision, for the places that the profile names; null for none.</summary>
    public OwnRevision? Revision { get; init; }

    /// <summary>The replica's entity tag, for a service that has demanded it; null for none.</summary>
    public OwnRevision? Tag { get; init; }

    /// <summary>What the operation has done at its deciding site, if this site's replica is to come out alike; else empty.</summary>
    public ReadOnlyMemory<byte> Effect { get; init; }

    /// <summary>The replica as it was read for this attempt, before any request; null when it was not.</summary>
    public ContentRead? Before { get; init; }

    /// <summary>The read to which the request was fitted, within the replica's turn. It may show an earlier attempt's work.</summary>
    public ContentRead? FittedTo { get; init; }

    /// <inheritdoc cref="RetryState.Unchanged"/>
    public BufferedResponse? Unchanged { get; init; }

    /// <summary>Whether it is a create whose resource is found by a natural key, which the site's own resource may have too.</summary>
    public bool IsFoundByKey => Operation is { Kind: OperationKind.Create, RetrySafety: RetrySafety.VerifyByLookup }
        && Operation.ResourceProfile is { IdChosenBy: IdChooser.Service, SharesNames: false };

    /// <summary>The path of the replica at a site, or of whatever has the replicant's name there.</summary>
    public string ItemPathAt(string site) => View.Key.ItemPath(Replicant?.LocalIds.GetValueOrDefault(site) ?? View.Key.MetaId);
}
