using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>
/// An operation has PUT for a write to an item's path, and POST for a create in a collection. A service that has it the other way round
/// gets its own method.
/// </summary>
internal static class ServiceMethods
{
    public static InstanceRequest Fit(DecodedOperation operation, InstanceRequest request) => request.Method switch
    {
        "PUT" when operation.ResourceProfile is { Operations.IsEmpty: false, PutsByPost: true } kind
            && !kind.Operations.Any(static declared => declared is { Method: "PUT", Action: "" })
            && MatchOf(operation, request).Kind == PathKind.Item => request with { Method = "POST" },
        "POST" when operation.Profile.Paths.Has(PathFeatures.Aliases)
            && MatchOf(operation, request) is { Kind: PathKind.Collection, Resource.IsCreatedByPut: true } =>
            request with { Method = "PUT" },
        _ => request,
    };

    private static PathMatch MatchOf(DecodedOperation operation, InstanceRequest request) =>
        operation.MatchedPath.MatchOf(TargetParts.PathOf(request.Target.Span));
}
