using System.Collections.Immutable;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes;

/// <summary>
/// Looks for what a tried write has done beside the item that the agent takes it to name. Both looks rest on the services' own lists and
/// on the run's earlier creates, so they also catch a write that the agent has misunderstood.
/// </summary>
internal sealed class TrialSurroundings(TrialReads reads, WriteContext write, Observation seen)
{
    /// <summary>How long a list may lag behind a write, or another request of the client may be on its way.</summary>
    private const int SettleMs = 2_000;

    /// <summary>Most of the run's resources that are read again after a write.</summary>
    private const int MadeMax = 8;

    /// <summary>Notes the sizes of the collections that the write may change.</summary>
    public async Task BeginAsync()
    {
        if (write.Sites.IsDefaultOrEmpty) return;
        var path = seen.Path.TrimEnd('/');
        List<string> near = [path[..Math.Max(0, path.LastIndexOf('/'))]];
        if (seen.Method == "POST" || write.Source == SiteSource.Collection) near.Add(path);
        foreach (var list in seen.Lists.Except(seen.Collections.Watched))
        {
            var elements = ObservedCollections.ElementsIn(await reads.ReadAsync(reads.Here, list), seen.Profile.Lists);
            if (ObservedLinks.ListedIn(list, elements, seen.Earlier) is not { } create) continue;
            seen.Listed = seen.Listed.Add((list, create));
            near.Add(list);
        }

        foreach (var collection in near.Where(static one => one.Length > 0).Except(seen.Collections.Watched))
            seen.Collections.Watch(collection, await SizesOfAsync(collection));
    }

    /// <summary>What the write has left unlike at the sites, for a person.</summary>
    public async Task<List<string>> FindDifferencesAsync()
    {
        var found = new List<string>();
        foreach (var create in Made())
        {
            if (!(await reads.ReadAsync(reads.Here, create.Item)).ShowsNothing) continue;
            create.IsGone = true;
            if (await reads.UntilAsync(SettleMs, () => HoldersOfAsync(create.Item), static sites => sites.Length == 0) is [_, ..] holders)
                found.Add($"{create.Item} is gone at {reads.Here}, but is left at {string.Join(" and ", holders)}");
        }

        foreach (var path in seen.Collections.Watched)
        {
            var sizes = await reads.UntilAsync(SettleMs, () => SizesOfAsync(path), now => seen.Collections.UnlikeChange(path, now) is null);
            if (seen.Collections.UnlikeChange(path, sizes) is { } unlike) found.Add(unlike);
            seen.Collections.Watch(path, sizes);
        }

        return found;
    }

    // A difference in the write's own item has been told already.
    private IEnumerable<Observation> Made() => seen.Earlier
        .Where(earlier => earlier is { IsCreate: true, HasPath: true, IsGone: false, Here.Document: not null })
        .Where(earlier => earlier.Item != seen.Item || seen.Ending == Ending.Equal).TakeLast(MadeMax);

    private async Task<string[]> HoldersOfAsync(string item)
    {
        var others = write.Sites.Remove(reads.Here);
        var shown = await Task.WhenAll(others.Select(site => reads.ReadAsync(site, item)));
        return [.. others.Where((_, at) => shown[at].Document is not null)];
    }

    private async Task<ImmutableArray<CollectionSize>> SizesOfAsync(string path) =>
    [
        .. await Task.WhenAll(
            write.Sites.Select(async site => ObservedCollections.SizeOf(site, await reads.ReadAsync(site, path), seen.Profile.Lists))),
    ];
}
