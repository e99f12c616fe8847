using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>Questions about an operation's body, which its application's rules help to answer.</summary>
internal static class OperationBodies
{
    public static string MediaType(this Operation operation) => HeaderLines.MediaType(operation.Header("Content-Type"));

    public static bool IsJson(this Operation operation) => RequestBodies.IsJson(operation.MediaType());

    /// <summary>Whether the body is a JSON Patch (RFC 6902).</summary>
    public static bool IsJsonPatch(this Operation operation) => RequestBodies.IsJsonPatch(operation.MediaType());

    /// <summary>The application's binary format, if the body is in it; else null.</summary>
    public static IBodyFormat? BinaryFormatOf(this ReplicationContext context, Operation operation) =>
        context.RulesOf(operation).BinaryFormatOf(operation.Body.Span);

    /// <summary>
    /// The kind whose fields the body has. Null for a part below the item, whose fields may only have the same names as the item's.
    /// </summary>
    /// <remarks>A part is the item in another form if the profile or the kind's traits say so, or if it has the item's id.</remarks>
    public static ResourceProfile? KindOfBody(this ReplicationContext context, Operation operation)
    {
        var resource = context.ResourceOf(operation);
        if (resource is null or { Traits.ActionsHaveItemFields: true } || operation.Kind == OperationKind.Create) return resource;
        var match = context.ProfileOf(operation.Replicant).Paths.Match(Encoding.ASCII.GetBytes(operation.Target.Split('?')[0]));
        if (match.Kind != PathKind.Action || OperationRules.HasItemFields(match)) return resource;
        var ids = resource.Id is { } id ? [id] : resource.Rules.Fields.Ids;
        return ids.Any(field => JsonFields.Read(field, operation.Body.Span) == operation.Replicant.MetaId) ? resource : null;
    }

    /// <summary>Whether the body is JSON in the shape of the resource: a representation, or a patch that is merged with it.</summary>
    public static bool IsMerged(this ReplicationContext context, Operation operation) =>
        operation.IsJson() && context.BinaryFormatOf(operation) is null && !operation.IsJsonPatch();

    /// <summary>Whether a resource has everything that an operation's desired body sets; null when the two cannot be compared.</summary>
    public static bool? Covers(
        this ReplicationContext context, Operation operation, ReadOnlyMemory<byte> resource, ReadOnlyMemory<byte> desired) =>
        Representation.Covers(context.RulesOf(operation).Writes, resource, desired, operation.MediaType());

    /// <summary>The fields in which a resource of a create's name differs from it; null when the two cannot be compared.</summary>
    /// <remarks>A client's POST or PATCH says only the fields that it cares about. A PUT erases the others.</remarks>
    public static ImmutableArray<string>? DifferencesFrom(
        this ReplicationContext context, Operation create, ReadOnlyMemory<byte> resource, ReadOnlyMemory<byte> desired) =>
        create.Method == "PUT"
            ? ResourceDiff.ChangedByPut(context.ResourceOf(create), create.Replicant.MetaId, resource, desired)
            : ResourceDiff.Differences(context.ResourceOf(create), resource, desired, isWhole: false);

    /// <summary>Whether a response shows an operation's resource as terminating.</summary>
    public static bool IsTerminating(this ReplicationContext context, Operation operation, BufferedResponse response) =>
        Termination.IsTerminating(context.RulesOf(operation).Resources, response.Body);

    /// <summary>Whether the operation sets the resource itself to what its body says, however often it is executed.</summary>
    public static bool IsDeclarative(this Operation operation) =>
        operation is { RetrySafety: RetrySafety.Idempotent, Method: "PUT" or "PATCH" }
        && operation.Target.Split('?')[0].EndsWith($"/{operation.Replicant.MetaId}", StringComparison.Ordinal);

    /// <summary>The operation with another body in memory.</summary>
    public static Operation WithBody(this Operation operation, ReadOnlyMemory<byte> body) =>
        operation with { HasBody = true, Body = body, BodyHash = default, BodySize = body.Length };
}
