using System.Text;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// The sites' responses that are held whole while a page is joined. They tell what a site has before its turn has come, so that nobody
/// asks it for single elements. A response is read when it is first needed.
/// </summary>
/// <param name="pathOf">Gives the path of an element; null when that is not known.</param>
internal sealed class HeldLists(Func<IListed, byte[]?> pathOf)
{
    private readonly Dictionary<string, SiteList> _lists = [];
    private readonly Dictionary<string, Dictionary<string, byte[]>> _elements = [];

    /// <summary>Adds a second reader of a site's response.</summary>
    public void Add(SiteList list) => _lists[list.Site] = list;

    /// <summary>A site's list, which <see cref="Find"/> knows from then on; null when it is not held.</summary>
    /// <exception cref="IOException">It is no list.</exception>
    public async ValueTask<SiteList?> ReadAsync(string site)
    {
        if (!_lists.TryGetValue(site, out var list) || _elements.ContainsKey(site)) return list;
        var elements = _elements[site] = [];
        await list.PeekAsync();
        while (list.HasElement)
        {
            if (pathOf(list) is { } path) elements[Encoding.ASCII.GetString(path)] = list.Element.ToArray();
            list.Shown();
            await list.PeekAsync();
        }

        return list;
    }

    /// <summary>The element with a path in a list that was read; null for none.</summary>
    public byte[]? Find(string site, byte[]? path) =>
        path is null ? null : _elements.GetValueOrDefault(site)?.GetValueOrDefault(Encoding.ASCII.GetString(path));
}
