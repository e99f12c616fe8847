using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>
/// A way in which an operator makes replicas differ on purpose, such as by shares. Everything that sends to a replica or compares one
/// goes through the variants, so an intended difference is never taken for drift or for a lost request.
/// </summary>
internal interface IReplicaVariant
{
    /// <summary>The operation as it applies to this site. An operation that the variant does not concern is returned as it is.</summary>
    /// <param name="operation">The operation, as it was ordered for all sites.</param>
    /// <param name="replicant">The index's record; null while there is none.</param>
    /// <param name="isDecided">Whether the record already reflects the operation.</param>
    DecodedOperation ForThisSite(DecodedOperation operation, ReplicantRecord? replicant, bool isDecided) => operation;

    /// <summary>The fields in which a replicant's replicas may differ.</summary>
    IEnumerable<FieldPath> VaryingFields(ReplicantRecord replicant) => [];

    /// <summary>A desired body with the varying values of an observed one. An earlier attempt may have sent other values.</summary>
    ReadOnlyMemory<byte> Align(DecodedOperation operation, ReadOnlyMemory<byte> desired, ReadOnlyMemory<byte> observed) => desired;

    /// <summary>Runs an attempt, for a variant that has to read the replica before or after it.</summary>
    Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run) => run(attempt);
}

/// <summary>Applies several variants in order.</summary>
internal sealed class ReplicaVariants(params IReplicaVariant[] variants) : IReplicaVariant
{
    /// <inheritdoc/>
    public DecodedOperation ForThisSite(DecodedOperation operation, ReplicantRecord? replicant, bool isDecided)
    {
        foreach (var variant in variants) operation = variant.ForThisSite(operation, replicant, isDecided);
        return operation;
    }

    /// <inheritdoc/>
    public IEnumerable<FieldPath> VaryingFields(ReplicantRecord replicant) =>
        variants.SelectMany(variant => variant.VaryingFields(replicant));

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Align(DecodedOperation operation, ReadOnlyMemory<byte> desired, ReadOnlyMemory<byte> observed) =>
        variants.Aggregate(desired, (body, variant) => variant.Align(operation, body, observed));

    /// <inheritdoc/>
    public Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run) => RunFrom(0, attempt, run);

    private Task<AttemptResult> RunFrom(int first, Attempt attempt, Func<Attempt, Task<AttemptResult>> run) =>
        first == variants.Length ? run(attempt) : variants[first].RunAsync(attempt, fitted => RunFrom(first + 1, fitted, run));
}
