using System.Text;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Tells which writes may be <see cref="BroadWrites"/>, by their heads and their responses. No body is read.</summary>
/// <remarks>Without a profile, an action looks like a create or an item. So a write is broad unless something shows otherwise.</remarks>
internal sealed class WriteReach(ResourceIndex index, TimeProvider time)
{
    /// <summary>Most collections without replicants that are remembered from creates.</summary>
    private const int CollectionsMax = 1_024;

    /// <summary>From this length on, a segment with a digit may be a token.</summary>
    private const int TokenLengthMin = 16;

    /// <summary>Most bytes of a path that are looked at for its name, which shows fewer.</summary>
    private const int NamedLengthMax = 512;

    private readonly ExpiringMap<(string Service, string Path), bool> _collections = new(CollectionsMax, TimeSpan.MaxValue, time);

    /// <summary>The method and the path of a write, without anything that may be a secret.</summary>
    public static string NameOf(ServiceProfile profile, ReadOnlySpan<byte> method, ReadOnlySpan<byte> path)
    {
        var name = new StringBuilder(Encoding.ASCII.GetString(method)).Append(' ');
        var hasCredentials = profile.MayHoldCredentials(path = path[..Math.Min(path.Length, NamedLengthMax)]);
        foreach (var range in path.Split((byte)'/'))
        {
            if (range.Start.Value == 0) continue;
            var segment = path[range];
            if (segment.IndexOfAny(";="u8) is >= 0 and var parameter) segment = segment[..parameter];
            var isSecret = (segment.Length >= TokenLengthMin && segment.ContainsAnyInRange((byte)'0', (byte)'9'))
                || (hasCredentials && range.Start.Value > 1 && profile.MayHoldCredentials(path[..(range.Start.Value - 1)]));
            name.Append('/').Append(isSecret ? "*" : Encoding.ASCII.GetString(segment));
        }

        return Shown.Of(name.ToString());
    }

    /// <summary>Whether a write may be broad, as far as its head tells. It never blocks.</summary>
    public bool MayBeBroad(string service, in PathMatch match, ReadOnlySpan<byte> method, ReadOnlySpan<byte> path, bool hasQuery)
    {
        var isPost = OperationRules.IsPost(match, method);
        path = path.TrimEnd((byte)'/');
        if (match.Kind is PathKind.None or PathKind.Convention) return isPost || !IsItem(service, path);
        if (match.Resource is not { Visibility: not Visibility.None, Upload: null, HasNoItems: false } kind) return false;

        // A kind that is never replicated may be a transaction on those that are, as PUT /v1/txn is.
        if (kind.Visibility == Visibility.Local) return match.Kind == PathKind.Collection && !kind.Traits.NamesAllSiteFields;

        // A profile's paths also match batches, such as POST /db/_bulk_docs and POST /bucket?delete.
        return match.Kind switch
        {
            PathKind.Collection when isPost => kind.Instead.Length > 0 || (hasQuery && !kind.Traits.NamesAllSiteFields),
            PathKind.Collection => !method.SequenceEqual("DELETE"u8) || index.MayBeCollection(service, path),
            PathKind.Item => !kind.Traits.NamesAllSiteFields && ((isPost && !kind.PutsByPost) || MayMeanMany(service, IdIn(path))),
            _ => false,
        };
    }

    /// <summary>Whether a response shows that a write was a create. A batch may respond with 201 too, but names no location.</summary>
    public bool IsCreate(string service, in PathMatch match, ReadOnlySpan<byte> method, ReadOnlySpan<byte> path, int status, bool isLocated)
    {
        path = path.TrimEnd((byte)'/');
        var isPost = OperationRules.IsPost(match, method);
        var isCreate = isPost
            ? (status is 200 or 201 && isLocated) || (status == 201 && (match.Kind == PathKind.Collection || IsCollection(service, path)))
            : status == 201 && !IsCollection(service, path);
        if (isCreate) _collections.Set((service, Encoding.Latin1.GetString(isPost ? path : Above(path))), true);
        return isCreate;
    }

    /// <summary>Whether a write is an action of one of a group's replicants, and no batch of a collection. It may read the disk.</summary>
    public bool IsActionIn(GroupId group, string service, ReadOnlySpan<byte> path) =>
        index.FindParent(service, path = path.TrimEnd((byte)'/'))?.Record?.Group == group
        && !index.MayBeCollection(service, path) && !index.MayBeCollection(service, Above(path));

    private static ReadOnlySpan<byte> Above(ReadOnlySpan<byte> path) => path[..Math.Max(0, path.LastIndexOf((byte)'/'))];

    private static string IdIn(ReadOnlySpan<byte> path) =>
        Uri.UnescapeDataString(Encoding.Latin1.GetString(path[(path.LastIndexOf((byte)'/') + 1)..]));

    // A word such as _all, a pattern or a list in an item's place.
    private bool MayMeanMany(string service, string id) =>
        (id is "all" or "bulk" or "batch" or ['_', ..] || id.AsSpan().ContainsAny("*,;")) && !index.Store.Hints.MayHaveId(service, id);

    private bool IsItem(string service, ReadOnlySpan<byte> path)
    {
        var id = IdIn(path);
        if (IsCollection(service, path)) return false;
        return IdShape.Of(id) != IdKind.Name || index.Store.Hints.MayHaveId(service, id)
            || (!MayMeanMany(service, id) && IsCollection(service, Above(path)));
    }

    private bool IsCollection(string service, ReadOnlySpan<byte> path) => !path.IsEmpty
        && (index.Store.IsCollection(service, path) || _collections.Find((service, Encoding.Latin1.GetString(path))));
}
