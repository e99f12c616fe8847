using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>The paths of replicants are kept without a trailing slash or a format suffix. Some services need one in each request.</summary>
internal static class PathEndings
{
    /// <summary>The ending with which the profile writes a target's path, if the target lacks it; else empty.</summary>
    public static string LackingIn(DecodedOperation operation, ReadOnlySpan<byte> target) =>
        !operation.Profile.Paths.Has(PathFeatures.TrailingSlash | PathFeatures.Suffix)
        || TargetParts.PathOf(target) is not ([.., not (byte)'/'] and var path) ? "" : operation.MatchedPath.MatchOf(path) switch
        {
            { Kind: PathKind.Item or PathKind.Collection, Template.Text: [.., '/'] } => "/",
            { Kind: PathKind.Item, Suffix: "", Template.Suffix: var suffix } => suffix,
            _ => "",
        };

    /// <summary>Whether a plain path may name the same resource with a trailing slash that its profile lacks.</summary>
    public static bool MayLackSlash(DecodedOperation operation, string target) =>
        operation.ResourceProfile is { Traits.NamesAllSiteFields: false, IsVerbatim: false, HasSlashes: false, Item.Text: [.., not '/'] }
        && !target.EndsWith('/') && !target.Contains('?', StringComparison.Ordinal);

    /// <summary>Whether a response only redirects to the same path with a trailing slash. The request was then not executed.</summary>
    public static bool IsSlashAskedFor(BufferedResponse? response, ReadOnlySpan<byte> target) =>
        response is not null && ServiceStatus.IsRedirect(response.Status) && TargetParts.PathOf(target) is [.., not (byte)'/'] path
        && response.Header("Location").Split('?')[0].EndsWith($"{Encoding.ASCII.GetString(path)}/", StringComparison.Ordinal);

    /// <summary>The request with an ending after its path.</summary>
    public static InstanceRequest AddTo(InstanceRequest request, string ending)
    {
        if (ending.Length == 0) return request;
        var target = request.Target.Span;
        var end = TargetParts.PathOf(target).Length;
        return request with { Target = (byte[])[.. target[..end], .. Encoding.ASCII.GetBytes(ending), .. target[end..]] };
    }
}
