using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Spread.Lists;

/// <summary>Says of the elements of a joined list which are replicants: those are shown once, with all their sites.</summary>
/// <remarks>
/// <c>kubectl delete</c> compares UIDs only in its first read, and then waits while a list by name has any element. Hence
/// <c>SitesOutlivingAsync</c>.
/// </remarks>
/// <param name="shown">
/// Gives the sites whose elements are in the list: first those of earlier pages, which have shown what they share.
/// </param>
/// <param name="marking">Those whose elements tell it themselves (<see cref="SharedLists"/>).</param>
/// <param name="others">What of other sites is in the list at all; null for everything.</param>
internal sealed class SharedElements(
    IReplicantIndex replicants, PlannedRequest request, Func<IEnumerable<string>> shown,
    ImmutableArray<string> marking = default, ShownHere? others = null)
{
    private readonly ImmutableArray<string> _marking = marking.IsDefault ? [] : marking;
    private readonly byte[] _path = request.Exchange.Path.ToArray();

    private static ReadOnlySpan<byte> Suffix => ".json"u8;

    /// <summary>Null where replicas are shown as they are.</summary>
    public AggregateReads? Reads { get; init; }

    /// <summary>Whether this site knows of no unfinished change of any replicant.</summary>
    public bool IsQuiet { get; init; }

    /// <summary>The sites of the element that comes next; null when it is left out, since another site shows it.</summary>
    public async ValueTask<string?> SitesOfAsync(IListed list) =>
        !await IsSeenAsync(list) ? null : await ReplicasOfAsync(list) is { } replicas ? SitesOf(list, replicas.Sites) : list.Site;

    /// <summary>What this site's agent says of one of its elements to an agent that joins lists.</summary>
    public async ValueTask<string?> MarkOfAsync(IListed list) => ReplicaMarks.Write(
        await ReplicasOfAsync(list) is { } replicas ? replicas with { IsChanging = await FindChangingAsync(list) is not null } : null);

    /// <summary>The replicas of an element, as its site's agent or this one knows them; null for a site's own resource.</summary>
    public async Task<Replicas?> ReplicasOfAsync(IListed list)
    {
        var told = ToldOf(list);
        if (await FindAsync(list) is not { } replicant) return told;

        // A site that has still to make its replica shows none.
        var ids = replicant.Record is { LocalIds.IsEmpty: false } record ? record.LocalIds : null;
        var sites = ids is null ? replicant.Sites : [.. ids.Keys];

        // This site knows of its new replica before the others do.
        if (told is not null && (told.MetaId != replicant.MetaId || told.Sites.Length >= sites.Length || !sites.Contains(list.Site)))
            return told;
        return new Replicas(replicant.MetaId, sites, [.. sites.Select(site => ids is null ? replicant.MetaId : IdOf(ids[site]))]);
    }

    /// <summary>Whether the element belongs to what is listed at all, where only a part of what other sites have does.</summary>
    public async Task<bool> IsSeenAsync(IListed list) =>
        others is null || list.Site == others.Here || (PathOf(list) is { } path && await others.Shows(list.Site, path));

    /// <summary>Whether another site of those that are shown has a replica of what is gone at its own.</summary>
    public async Task<bool> IsElsewhereAsync(IListed gone) =>
        await FindAsync(gone) is { } replicant && !replicant.Sites.Contains(gone.Site) && shown().Any(replicant.Sites.Contains);

    /// <summary>
    /// The sites whose elements of this name are left out. To a client that follows the name of a deleted replicant, another site's own
    /// resource would look like a replica that never goes. A new replicant of the name ends that.
    /// </summary>
    public async Task<string[]> SitesOutlivingAsync(IListed list) =>
        Reads is { FollowsName: true } && PathOf(list) is { } path && Reads.SitesOutliving(request.Service, path) is { Length: > 0 } sites
        && await FindAsync(path) is null or { Record.IsTerminating: true } ? sites : [];

    private static string IdOf(string localId) => ReplicaAddress.Parse(localId).Id;

    // A number that a service has chosen means a replica only at the site where the replica has it. A site whose agent calls an element
    // its own may have lost its table, but then it has not put the meta-id in either.
    private static bool IsReplica(Replicant replicant, IListed list, string id) =>
        replicant.Record?.LocalIds.GetValueOrDefault(list.Site) is { } local
            ? IdOf(local) == id || (replicant.MetaId == id && (list.Mark is null || IdShape.IsUnique(id)))
            : replicant.MetaId == id;

    /// <summary>The replicas of an element as its site's agent tells them; null where it tells none.</summary>
    public Replicas? ToldOf(IListed list)
    {
        if (list.Mark is { } mark) return ReplicaMarks.Read(mark);
        if (!_marking.Contains(list.Site) || request.Profile.SiteField is not { } field || list.Id() is not { } id) return null;
        return list.Value(field.Segments, out _)?.Split(',') is { Length: > 1 } sites
            ? new(id, [.. sites], [.. sites.Select(_ => id)]) : null;
    }

    /// <summary>The replicant that this site's index has for an element; null for none.</summary>
    public async ValueTask<Replicant?> FindAsync(IListed list)
    {
        if (!replicants.Any) return null;
        var (id, isConvention) = (list.Id(), IsByConvention());
        if (id is not null && await FindAsync(list, id, PathOf(list, id)) is { } replicant) return replicant;
        if (!isConvention) return null;

        // What '/users.json' lists is at '/users/ID.json', or at '/users/ID'.
        if (id is not null && _path.AsSpan().EndsWith(Suffix))
        {
            byte[] item = [.. _path[..^Suffix.Length], (byte)'/', .. Encode(id)];
            if ((await FindAsync(list, id, [.. item, .. Suffix]) ?? await FindAsync(list, id, item)) is { } formatted) return formatted;
        }

        // Without a profile, a path may have the element's name. And a list may stand beside its elements, as '/db/_all_docs' does, which
        // only an id that is no service's number can show.
        if (id is null || id.All(char.IsAsciiDigit))
            return await FindByNameAsync(list);
        var parent = _path.AsSpan().TrimEnd((byte)'/').LastIndexOf((byte)'/');
        return parent > 0 ? await FindAsync(list, id, [.. _path[..(parent + 1)], .. Encode(id)]) : null;
    }

    /// <summary>The element's replicant, if a site has still to execute a change of it; else null.</summary>
    public async ValueTask<Replicant?> FindChangingAsync(IListed list) =>
        !IsQuiet && await FindAsync(list) is { Operator: not ReplicationOperator.Fleet } replicant
        && PathOf(list, replicant.MetaId) is { } path && replicants.IsUnderWay(request.Service, path) ? replicant : null;

    /// <summary>Whether this site or the element's knows of an unfinished change of its replicant.</summary>
    public async ValueTask<bool> IsChangingAsync(IListed list) =>
        ToldOf(list) is { IsChanging: true } || await FindChangingAsync(list) is not null;

    /// <summary>The replicant that this site's index has at a path; null for none.</summary>
    public async ValueTask<Replicant?> FindAsync(byte[]? item)
    {
        if (item is null || !replicants.MayName(request.Service, item)) return null;

        // The index may read the disk: not on a thread that serves sockets.
        await Scheduling.Yield();
        return replicants.Find(request.Service, item);
    }

    private async Task<Replicant?> FindAsync(IListed list, string id, byte[]? item) =>
        await FindAsync(item) is { } replicant && IsReplica(replicant, list, id) ? replicant : null;

    private async Task<Replicant?> FindByNameAsync(IListed list)
    {
        foreach (var member in ElementKeys.Addresses)
        {
            if (list.Value([member], out _) is { Length: > 0 } name && await FindAsync(list, name, PathOf(list, name)) is { } replicant)
                return replicant;
        }

        return null;
    }

    private bool IsByConvention() => request.Profile.Paths.Match(_path).Kind is PathKind.None or PathKind.Convention;

    // The first of its sites that is in the list shows it.
    private string? SitesOf(IListed list, IReadOnlyCollection<string> sites) =>
        !sites.Contains(list.Site) ? list.Site
        : shown().FirstOrDefault(sites.Contains, list.Site) == list.Site ? string.Join(',', sites.Order(StringComparer.Ordinal))
        : null;

    /// <summary>The path that an element has as a resource of its own; null when that is not known.</summary>
    public byte[]? PathOf(IListed list) => list.Id() is { } id ? PathOf(list, id) : null;

    /// <summary>The path that an element would have with an id.</summary>
    public byte[]? PathOf(IListed list, string id)
    {
        var profile = request.Profile;
        var match = profile.Paths.Match(_path);
        var resource = match.Resource;
        if (resource is null || match.Kind == PathKind.Convention) return [.. _path.AsSpan().TrimEnd((byte)'/'), (byte)'/', .. Encode(id)];
        var item = resource.ListsOf is { } other && profile.Resources.TryGetValue(other, out var listed)
            && Variables(listed, match, list, id) is { } all ? (listed.Item, all)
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
            var value = name == "id" ? [.. FoldersOf(resource, list), .. Encode(id)]
                : !inPath.IsEmpty ? inPath.ToArray()
                : (ValueOf(name, match.Resource!, list) ?? ValueOf(name, resource, list)) is { } found ? Encode(found) : null;
            if (value is null) return null;
            values[i] = value;
        }

        return values;
    }

    // What an id with slashes has before its last segment.
    private static IEnumerable<byte> FoldersOf(ResourceProfile resource, IListed list) =>
        resource is { HasSlashes: true, Id: { } field } && list.Value(field.Segments, out _) is { } whole
            ? whole.Split('/')[..^1].SelectMany(static folder => Encode(folder).Append((byte)'/'))
            : [];

    // A variable that the list's path lacks is a field of the natural key, or what a create takes it from: 'owner.login' for {owner}.
    private static string? ValueOf(string variable, ResourceProfile resource, IListed list)
    {
        if (resource.NaturalKey.FirstOrDefault(field => field.Segments[^1] == variable) is { } key) return list.Value(key.Segments, out _);
        if (resource.Variables.GetValueOrDefault(variable) is not { } source) return null;
        return list.Value(source.Read.Length == 0 ? source.Field.Segments : [variable, .. source.Field.Segments], out _);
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

        if (item.Text.EndsWith('/')) path.Add((byte)'/');
        return [.. path];
    }

    private static byte[] Encode(string id)
    {
        var output = new System.Buffers.ArrayBufferWriter<byte>(id.Length + 8);
        PercentEncoding.Write(id, output, inQuery: false);
        return output.WrittenSpan.ToArray();
    }
}
