using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>A POST that puts the item at its path is recorded as a PUT. A service without that method gets the POST again.</summary>
internal static class PutByPost
{
    public static InstanceRequest Fit(DecodedOperation operation, InstanceRequest request) =>
        request.Method == "PUT" && operation.ResourceProfile is { Operations.IsEmpty: false, PutsByPost: true } kind
        && !kind.Operations.Any(static declared => declared is { Method: "PUT", Action: "" })
        && operation.MatchedPath.MatchOf(TargetParts.PathOf(request.Target.Span)).Kind == PathKind.Item
            ? request with { Method = "POST" }
            : request;
}
