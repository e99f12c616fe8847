namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// All elements of a list of names, from all sites. A name that several sites have is in it once. It is sorted if the sites' lists are, so
/// that a client can continue after the last name of a page.
/// </summary>
/// <param name="after">The name after which the list begins; null where a request cannot say that.</param>
internal sealed class NameList(string? after)
{
    /// <summary>Largest joined list of names, which is held whole; each name counts 128 bytes more.</summary>
    private const int NameListSizeMax = 32 * 1024 * 1024;

    private readonly Dictionary<string, string> _firstSite = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _lastOfSite = new(StringComparer.Ordinal);
    private readonly List<NamedElement> _elements = [];
    private bool _isSorted = true;
    private bool _isSortedAsPaths = true;
    private long _size;

    /// <summary>Takes a site's next element; false when an earlier site has the name.</summary>
    /// <exception cref="NotJoinedException">The list is too large.</exception>
    public bool Add(SiteList list, string sites)
    {
        var isName = list.Element.Span[0] == '"';
        var name = (isName ? list.Value([], out _) : list.Id()) ?? "";
        var before = _lastOfSite.GetValueOrDefault(list.Site, "");
        _isSorted &= string.CompareOrdinal(before, name) <= 0;
        _isSortedAsPaths &= string.CompareOrdinal(AsPath(before), AsPath(name)) <= 0;
        _lastOfSite[list.Site] = name;
        if (isName && !_firstSite.TryAdd(name, list.Site) && _firstSite[name] != list.Site) return false;
        _size += list.Element.Length + 128;
        if (_size > NameListSizeMax) throw new NotJoinedException("the sites have too many names for one list. Name fewer sites");
        _elements.Add(new NamedElement(name, list.Element.ToArray(), sites));
        return true;
    }

    /// <summary>The elements in their order.</summary>
    public Queue<NamedElement> InOrder()
    {
        var isByBytes = _isSorted || after is not null;
        IEnumerable<NamedElement> all = _elements;
        if (isByBytes || _isSortedAsPaths) all = all.OrderBy(one => isByBytes ? one.Name : AsPath(one.Name), StringComparer.Ordinal);
        return new(after is { Length: > 0 } ? all.Where(one => string.CompareOrdinal(one.Name, after) > 0) : all);
    }

    // Paths are often sorted segment by segment.
    private static string AsPath(string name) => name.Replace('/', '\0');
}

/// <summary>An element of a <see cref="NameList"/>.</summary>
/// <param name="Name">The string that it is, or its id.</param>
internal sealed record NamedElement(string Name, byte[] Element, string Sites);
