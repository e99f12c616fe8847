using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Senders;

/// <summary>
/// Values that the deciding site's service has generated for its client, such as a key pair (<see cref="ResourceProfile.HandedOn"/>).
/// The other sites must get the same values instead of generating their own.
/// </summary>
internal sealed class GeneratedValues(ReplicationContext context)
{
    /// <summary>Why a following site cannot make the same resource; null when it can.</summary>
    public string? WhyNotReproducible(ExecutionJob job) =>
        Generated(job.Operation).FirstOrDefault(field => ValueOf(job, field).Length == 0) is { } missing
            ? $"{job.View.Decider} did not report the '{missing.Text}' that its service generated, "
                + $"and {context.Site} would generate a different one"
            : null;

    public static ReadOnlyMemory<byte> Put(ExecutionJob job, ReadOnlyMemory<byte> body)
    {
        foreach (var field in Generated(job.Operation)) body = JsonFields.With(field, body.Span, ValueOf(job, field));
        return body;
    }

    private static FieldPath[] Generated(DecodedOperation operation) =>
        operation is { Kind: OperationKind.Create, Body.IsEmpty: false }
        && operation.ResourceProfile is { HandedOn.IsEmpty: false } resource && operation.IsMerged
            ? [.. resource.HandedOn.Where(field => JsonFields.Read(field, operation.Body.Span) is null)]
            : [];

    // The values travel in the replica's identity, which is recorded with the decision.
    private static string ValueOf(ExecutionJob job, FieldPath field) =>
        ResourceIdentity.ValueOf(job.Operation.ResourceProfile!, field, job.View.ResultAt(job.View.Decider)?.Identity ?? "");
}
