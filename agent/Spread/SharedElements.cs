using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread;

/// <summary>Says of the elements of a joined list which are replicants: those are shown once, with all their sites.</summary>
/// <param name="replicants">The replicants.</param>
/// <param name="request">The request for the list.</param>
/// <param name="shown">Gives the sites whose elements are in the list: first those of earlier pages, which have shown what they share.</param>
/// <param name="telling">Those whose elements tell it themselves (<see cref="SharedLists"/>).</param>
/// <param name="others">What of other sites is in the list at all; null for everything.</param>
internal sealed class SharedElements(
    IReplicantIndex replicants, PlannedRequest request, Func<IEnumerable<string>> shown, ImmutableArray<string> telling = default, ShownHere? others = null)
{
    private readonly ImmutableArray<string> _telling = telling.IsDefault ? [] : telling;
    private readonly byte[] _path = request.Exchange.Path.ToArray();

    /// <summary>The sites of the element that comes next; null when it is left out, since another site shows it.</summary>
    public async ValueTask<string?> SitesOfAsync(IListed list)
    {
        if (!await IsSeenAsync(list)) return null;
        if (_telling.Contains(list.Site))
        {
            var told = list.Value(request.Profile.SiteField!.Segments, out _) ?? "";
            return told.Contains(',', StringComparison.Ordinal) ? SitesOf(list, told.Split(',')) : list.Site;
        }

        // A site that has still to make its replica shows none.
        return await FindAsync(list) is { } replicant ? SitesOf(list, replicant.Record is { LocalIds.IsEmpty: false } record ? [.. record.LocalIds.Keys] : replicant.Sites) : list.Site;
    }

    /// <summary>Whether the element belongs to what is listed at all, where only a part of what other sites have does.</summary>
    public async ValueTask<bool> IsSeenAsync(IListed list) => others is null || list.Site == others.Here || (PathOf(list) is { } path && await others.Shows(list.Site, path));

    /// <summary>Whether another site of those that are shown has a replica of what is gone at its own.</summary>
    public async ValueTask<bool> IsElsewhereAsync(IListed gone) =>
        await FindAsync(gone) is { } replicant && !replicant.Sites.Contains(gone.Site) && shown().Any(replicant.Sites.Contains);

    /// <summary>The path of the element that comes next, and how it is divided between sites; null when it is not, or its site has told the whole.</summary>
    public async ValueTask<Tuple<byte[], Division>?> DividedAsync(IListed list) =>
        !_telling.Contains(list.Site) && DividedResources.DivisionOf(await FindAsync(list)) is { } division ? Tuple.Create(PathOf(list)!, division) : null;

    private async ValueTask<Replicant?> FindAsync(IListed list)
    {
        if (replicants is EmptyReplicantIndex || PathOf(list) is not { } item || !replicants.MayName(request.Service, item)) return null;

        // The index may read the disk: not on a thread that serves sockets.
        await Scheduling.Yield();
        return replicants.Find(request.Service, item);
    }

    // The first of its sites that is in the list shows it.
    private string? SitesOf(IListed list, IReadOnlyCollection<string> sites) =>
        !sites.Contains(list.Site) ? list.Site : shown().FirstOrDefault(sites.Contains, list.Site) == list.Site ? string.Join(',', sites.Order(StringComparer.Ordinal)) : null;

    /// <summary>The path that an element has as a resource of its own; null when that is not known.</summary>
    public byte[]? PathOf(IListed list)
    {
        if (list.Id() is not { } id) return null;
        var profile = request.Profile;
        var match = profile.Paths.Match(_path);
        var resource = match.Resource;
        if (resource is null || match.Kind == PathKind.Convention) return [.. _path.AsSpan().TrimEnd((byte)'/'), (byte)'/', .. Encode(id)];
        var item = resource.ListsOf is { } other && profile.Resources.TryGetValue(other, out var listed) && Variables(listed, match, list, id) is { } all ? (listed.Item, all)
            : (resource.Item, Variables(resource, match, list, id));
        return item.Item2 is { } values ? Expand(item.Item1, values) : null;
    }

    private static byte[][]? Variables(ResourceProfile resource, in PathMatch match, IListed list, string id)
    {
        var values = new byte[resource.Item.Variables.Length][];
        for (var i = 0; i < values.Length; i++)
        {
            var name = resource.Item.Variables[i];
            var inPath = match.Variable(name);
            var value = name == "id" ? Encode(id)
                : !inPath.IsEmpty ? inPath.ToArray()
                : resource.NaturalKey.FirstOrDefault(field => field.Segments[^1] == name) is { } field && list.Value(field.Segments, out _) is { } found ? Encode(found) : null;
            if (value is null) return null;
            values[i] = value;
        }

        return values;
    }

    private static byte[] Expand(PathTemplate item, byte[][] values)
    {
        var path = new List<byte>(128);
        var next = 0;
        foreach (var segment in item.Segments)
        {
            path.Add((byte)'/');
            path.AddRange(segment == PathTemplate.VariableSegment ? values[next++] : Encoding.ASCII.GetBytes(segment));
        }

        return [.. path];
    }

    private static byte[] Encode(string id)
    {
        var output = new System.Buffers.ArrayBufferWriter<byte>(id.Length + 8);
        PercentEncoding.Write(id, output, inQuery: false);
        return output.WrittenSpan.ToArray();
    }
}
