using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>The paths of replicants are kept without a trailing slash. Some services need one in every request.</summary>
internal static class TrailingSlash
{
    /// <summary>Whether the profile writes a target's path with a trailing slash that the target lacks.</summary>
    public static bool IsInProfile(DecodedOperation operation, ReadOnlySpan<byte> target) =>
        operation.Profile.Paths.Has(PathFeatures.TrailingSlash) && TargetParts.PathOf(target) is [.., not (byte)'/'] path
        && operation.MatchedPath.MatchOf(path) is { Kind: PathKind.Item or PathKind.Collection, Template.Text: [.., '/'] };

    /// <summary>Whether a response only redirects to the same path with a trailing slash. The request was then not executed.</summary>
    public static bool IsAskedFor(BufferedResponse? response, ReadOnlySpan<byte> target) =>
        response is not null && ServiceStatus.IsRedirect(response.Status) && TargetParts.PathOf(target) is [.., not (byte)'/'] path
        && response.Header("Location").Split('?')[0].EndsWith($"{Encoding.ASCII.GetString(path)}/", StringComparison.Ordinal);

    /// <summary>The request with a slash at the end of its path.</summary>
    public static InstanceRequest AddTo(InstanceRequest request)
    {
        var end = TargetParts.PathOf(request.Target.Span).Length;
        return request with { Target = (byte[])[.. request.Target.Span[..end], (byte)'/', .. request.Target.Span[end..]] };
    }
}
