using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Verbatim;

/// <summary>What the steps for uploads and verbatim resources are made from.</summary>
internal sealed record VerbatimParts(
    ReplicationContext Context,
    GroupRegistry Groups,
    ResourceIndex Index,
    LocalInstance Instance,
    SealedCredentials Credentials,
    BlobStore Blobs,
    SiteClient SiteClient)
{
    public SiteContents Contents { get; } = new(Context, SiteClient);

    /// <summary>The verbatim resource that a URL or a path names; null when it names none of that kind.</summary>
    public static ReplicantKey? KeyAt(in PlannedRequest request, string url, string kind)
    {
        var bytes = Encoding.Latin1.GetBytes(url);
        if (UrlTranslator.PathStart(bytes) is not (>= 0 and var start)) return null;
        var path = bytes.AsSpan(start..UrlTranslator.PathEnd(bytes, start));

        // A service that heeds X-Forwarded-Prefix names the scope too.
        if (request.Prefix is not null && ScopePrefix.Split(path, out _, out var rest) == ScopePrefixResult.Found) path = path[rest..];
        var match = request.Profile.Paths.Match(path);
        if (match.Kind != PathKind.Item || match.Resource!.Name != kind) return null;
        var item = Encoding.ASCII.GetString(path).TrimEnd('/');
        var slash = item.LastIndexOf('/');
        return new ReplicantKey(request.Service, item[..slash], Uri.UnescapeDataString(item[(slash + 1)..]));
    }
}
