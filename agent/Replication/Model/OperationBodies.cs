using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>Compares an operation's body with a resource, by its application's rules.</summary>
internal static class OperationBodies
{
    /// <summary>Whether a resource has everything that an operation's desired body sets; null when the two cannot be compared.</summary>
    public static bool? IsCoveredBy(this DecodedOperation operation, ReadOnlyMemory<byte> resource, ReadOnlyMemory<byte> desired) =>
        Representation.Covers(operation.Rules.Writes, resource, desired, operation.MediaType());

    /// <summary>The fields in which a resource of a create's name differs from it; null when the two cannot be compared.</summary>
    /// <remarks>A client's POST or PATCH says only the fields that it cares about. A PUT erases the others.</remarks>
    public static ImmutableArray<string>? DifferencesFrom(
        this DecodedOperation create, ReadOnlyMemory<byte> resource, ReadOnlyMemory<byte> desired) =>
        create.Method == "PUT"
            ? ResourceDiff.ChangedByPut(create.ResourceProfile, create.Replicant.MetaId, resource, desired)
            : ResourceDiff.Differences(create.ResourceProfile, resource, desired, isWhole: false);

    /// <summary>Whether a response shows an operation's resource as terminating.</summary>
    public static bool IsTerminating(this ReplicationContext context, Operation operation, BufferedResponse response) =>
        Termination.IsTerminating(context.RulesOf(operation).Resources, response.Body);

    /// <summary>The operation with another body in memory.</summary>
    public static T WithBody<T>(this T operation, ReadOnlyMemory<byte> body) where T : Operation =>
        operation with { HasBody = true, Body = body, BodyHash = default, BodySize = body.Length };
}
