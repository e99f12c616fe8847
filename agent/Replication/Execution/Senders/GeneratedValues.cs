using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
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
            ? $"{job.View.Decider} did not report the '{missing.Text}' that its service generated, or {context.Site} cannot open it, "
                + $"and {context.Site} would generate a different one"
            : null;

    /// <summary>Whether an operation leaves a value to the deciding site's service that the other sites need.</summary>
    public static bool AreNeededBy(DecodedOperation operation) => Generated(operation).Length > 0;

    /// <summary>Whether a change gives such a value anew, as the rotation of a key does. The replica's identity changes with it.</summary>
    public static bool AreSetBy(DecodedOperation operation) =>
        operation is { Kind: OperationKind.Update, Body.IsEmpty: false, ResourceProfile: { HandedOn.IsEmpty: false } resource }
        && resource.HandedOn.Any(field => JsonFields.Read(field, operation.Body.Span) is { Length: > 0 });

    /// <summary>The identity of a create's result with the values in clear, from which the other sites take them.</summary>
    public static string IdentityWith(ServiceResult result) => result.Generated.Length > 0 && IdentityDigests.AreIn(result.Identity)
        && ResourceIdentity.WithMarkOf(result.Identity, result.Generated) is var clear
        && Encoding.UTF8.GetByteCount(clear) <= Bounds.IdentitySizeMax
            ? clear
            : result.Identity;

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

    // Earlier agents, and the records of &~, have the values in the replica's identity.
    private static string ValueOf(ExecutionJob job, FieldPath field) => ResourceIdentity.ValueOf(
        job.Operation.ResourceProfile!,
        field,
        job.View.ResultAt(job.View.Decider) switch
        {
            { Generated: { Length: > 0 } generated } => generated,
            { Identity: var identity and not (ServiceResult.Given or ServiceResult.OfOtherTenant) } => identity,
            _ => "",
        });
}
