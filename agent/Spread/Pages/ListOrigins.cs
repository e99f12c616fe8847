using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;

namespace Cheops.Agent.Spread.Pages;

/// <summary>Which site has which elements of a joined list, by digests, to recognize the list when a client sends it back.</summary>
/// <param name="lists">The profile by which the elements were read.</param>
internal sealed class ListOrigins(ListProfile lists, ResourceProfile? resource)
{
    private readonly Dictionary<string, List<int>> _keys = [];

    /// <summary>The sites that have elements.</summary>
    public IEnumerable<string> Sites => _keys.Keys;

    /// <summary>Notes the element that comes next in a site's list.</summary>
    public void Add(SiteList list)
    {
        if (!_keys.TryGetValue(list.Site, out var keys)) _keys[list.Site] = keys = [];
        keys.Add(KeyOf(list));
    }

    /// <summary>
    /// The sites that had all of the list's elements that a body has. Null if the body is not that list: it has less than half of them.
    /// </summary>
    public async Task<string[]?> SitesWithAllOfAsync(ReadOnlyMemory<byte> body)
    {
        var sent = _keys.Values.SelectMany(static keys => keys).Distinct().ToDictionary(static key => key, static _ => 0);
        await new SiteList(new ListPlace(""), HeldBody.Of(body), lists, resource, mayBeCut: false).ForEachAsync(int.MaxValue, list =>
        {
            if (KeyOf(list) is var key && sent.TryGetValue(key, out var count)) sent[key] = count + 1;
            return default;
        });
        var found = sent.Where(static one => one.Value > 0).ToArray();
        if (found.Length == 0 || found.Length * 2 < sent.Count) return null;
        return [.. Sites.Where(site => HasAll(_keys[site], found))];
    }

    // What two sites have under one id is in the joined list twice.
    private static bool HasAll(List<int> keys, KeyValuePair<int, int>[] sent)
    {
        var own = keys.CountBy(static key => key).ToDictionary();
        return Array.TrueForAll(sent, one => own.GetValueOrDefault(one.Key) >= one.Value);
    }

    // A number means another element at each site.
    private static int KeyOf(SiteList list) =>
        (list.Id() is { } id && ElementKeys.IsWord(id) ? ElementKeys.DigestOf(id) : ElementKeys.ContentOf(list.Element.Span)).GetHashCode();
}
