using System.Text;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Finds out whether a site lists a replicant on any of its pages. A joined page leaves a replica to the first of its sites, which a
/// filter, drift or a move may keep from listing it. That site's list is read again, up to the replica.
/// </summary>
/// <param name="openAsync">Gives a site's list from its start.</param>
/// <param name="follow">Asks for a further page of such a list.</param>
internal sealed class EarlierLists(SharedElements shared, Func<string, Task<SiteList>> openAsync, FollowAsync follow)
{
    private readonly Dictionary<string, Reading> _readings = [];

    private sealed class Reading
    {
        public SiteList? List { get; set; }

        public HashSet<string> Keys { get; } = new(StringComparer.Ordinal);

        public int Pages { get; set; } = 1;

        public bool HasFailed { get; set; }
    }

    /// <summary>The part of an element's path before its id, below which alone that id means something.</summary>
    public static string ParentOf(byte[]? path)
    {
        var item = Encoding.ASCII.GetString(path ?? []).TrimEnd('/');
        return item[..(item.LastIndexOf('/') + 1)];
    }

    /// <summary>Whether a site lists its replica; null if <paramref name="pagesMax"/> pages do not show that.</summary>
    public async ValueTask<bool?> HasAsync(string site, string parent, string id, string metaId, int pagesMax)
    {
        if (!_readings.TryGetValue(site, out var reading)) _readings[site] = reading = new Reading();
        try
        {
            while (!reading.Keys.Contains($"id {parent} {id}") && !reading.Keys.Contains($"replicant {parent} {metaId}"))
            {
                if (reading.HasFailed || reading.Keys.Count >= Bounds.ListIdsKeptMax) return null;
                var list = reading.List ??= await openAsync(site);
                await list.PeekAsync();
                if (list.HasElement) await NoteAsync(list, reading.Keys);
                else if (list.Place.IsDone) return false;
                else if (reading.Pages >= pagesMax) return null;
                else await FollowAsync(reading, list);
            }

            return true;
        }
        catch (IOException)
        {
            reading.HasFailed = true;
            return null;
        }
    }

    private ValueTask FollowAsync(Reading reading, SiteList list)
    {
        reading.Pages++;
        return list.FollowAsync(follow);
    }

    private async ValueTask NoteAsync(SiteList list, HashSet<string> keys)
    {
        var parent = ParentOf(shared.PathOf(list));
        keys.Add($"id {parent} {list.Id()}");
        if (await shared.ReplicasOfAsync(list) is { } replicas) keys.Add($"replicant {parent} {replicas.MetaId}");
        list.Shown();
    }
}
