namespace Cheops.Agent.Spread.Pages;

/// <summary>What shows whether a site has sent the same page twice.</summary>
/// <param name="Ids">A digest of the elements' ids, in their order.</param>
/// <param name="Content">A digest of the elements themselves.</param>
/// <param name="First">A digest of the first element, if that has an id; else 0.</param>
internal readonly record struct PageDigest(ulong Ids, ulong Content, ulong First)
{
    /// <summary>Whether two pages begin with the same resource.</summary>
    public bool BeginsLike(PageDigest other) => First != 0 && First == other.First;

    /// <summary>The digest with the element that comes next in a list.</summary>
    public PageDigest With(SiteList list)
    {
        var content = ElementKeys.DigestOf(list.Element.Span, Content);
        return list.Id() is { } id
            ? new(ElementKeys.DigestOf(id, Ids), content, this == default ? content : First)
            : new(ElementKeys.DigestOf(list.Element.Span, Ids), content, First);
    }
}
