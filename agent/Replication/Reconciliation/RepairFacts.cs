using System.Collections.Immutable;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>What a reconciliation has observed, and on whose behalf.</summary>
/// <param name="Request">The occasion.</param>
/// <param name="Principal">The user or operator for whom it reads and writes.</param>
/// <param name="Original">The resource at this site.</param>
/// <param name="Record">The replicant, or the record that the resource would get.</param>
internal sealed record RepairFacts(RepairRequest Request, Principal Principal, Original Original, ReplicantRecord Record)
{
    public ISiteGroup Group => Request.Group;

    /// <summary>Whether the resource is no replicant yet.</summary>
    public bool IsNew { get; init; }

    /// <summary>What the other sites have.</summary>
    public ImmutableArray<ReplicaObservation> Observations { get; init; } = [];

    /// <summary>The operations that had failed before the read. The original makes up for no later ones.</summary>
    public ImmutableArray<OperationView> Failed { get; init; } = [];

    /// <summary>Why no resource of the kind is copied; empty when one may be.</summary>
    public string WhyNeverCopied { get; init; } = "";

    /// <summary>An operation with the credentials of <see cref="Principal"/>.</summary>
    public DecodedOperation Authorize(DecodedOperation operation) =>
        operation with { Credentials = Principal.CredentialsFor(operation.Id) };
}
