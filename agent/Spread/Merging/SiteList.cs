using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Merging;

/// <summary>A site answers with something else than a list.</summary>
/// <param name="site">The site.</param>
internal sealed class NoListException(string site) : IOException($"what {site} answers is no list");

/// <summary>An element of a list, or a change of one, as a site tells it.</summary>
internal interface IListed
{
    /// <summary>The site's name.</summary>
    string Site { get; }

    /// <summary>A value of the element; null when it has none.</summary>
    string? Value(ImmutableArray<string> field, out bool isNumber);

    /// <summary>Its id.</summary>
    string? Id();
}

/// <summary>
/// One site's list while it is read: the element that comes next, and the place after the ones that were shown. Follows the site's own pages
/// when it is told to.
/// </summary>
internal sealed class SiteList : IListed
{
    private readonly ListProfile _lists;
    private readonly ResourceProfile? _resource;
    private readonly ImmutableArray<string> _prefix;
    private readonly bool _mayBeCut;
    private BodySource _answer;
    private ReadOnlyMemory<byte> _piece;
    private int _at;
    private int _passed;
    private int _skip;
    private string _after;
    private bool _hasVersion;

    /// <summary>A site's list.</summary>
    /// <param name="place">What was shown of it before.</param>
    /// <param name="answer">Its answer to a question for what comes after <see cref="ListPlace.From"/>.</param>
    /// <param name="lists">What is known of the service's lists.</param>
    /// <param name="resource">What is known of the elements; null for conventions.</param>
    /// <param name="mayBeCut">Whether our page may end within one of the site's.</param>
    public SiteList(ListPlace place, BodySource answer, ListProfile lists, ResourceProfile? resource, bool mayBeCut)
    {
        (Place, _answer, _lists, _resource, _mayBeCut) = (place, answer, lists, resource, mayBeCut);
        (_skip, _after) = (place.Skipped, place.After);
        _prefix = lists.Table is { } table ? [table.Resource] : [];
        Reader = new AnswerReader(lists.Elements);
    }

    /// <inheritdoc/>
    public string Site => Place.Site;

    /// <summary>How far the list has come here.</summary>
    public ListPlace Place { get; private set; }

    /// <summary>What takes the answer apart; another one for each page.</summary>
    public AnswerReader Reader { get; private set; }

    /// <summary>Whether <see cref="Element"/> has the element that comes next.</summary>
    public bool HasElement { get; private set; }

    /// <summary>Whether the page was read to its end; what comes then, if anything, <see cref="Place"/> says.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>The element that comes next.</summary>
    public ReadOnlyMemory<byte> Element => Reader.Element;

    /// <summary>Whether elements are rows of a table.</summary>
    public bool IsTable => _lists.Table is { } table && Reader.Name == table.Rows;

    /// <inheritdoc/>
    public string? Value(ImmutableArray<string> field, out bool isNumber) =>
        ElementFields.Read(Element.Span, IsTable ? [.. _prefix, .. field] : field.AsSpan(), out isNumber);

    /// <inheritdoc/>
    public string? Id() =>
        IsTable ? _resource?.Id is { } id ? Value(id.Segments, out _) : null : ElementIds.Of(Element.Span, _resource, _lists);

    /// <summary>Finds the element that comes next, if it is not there yet; at the end of the page, none.</summary>
    /// <exception cref="IOException">The answer broke off, or is no list.</exception>
    public async ValueTask PeekAsync()
    {
        while (!HasElement && !IsAtEnd)
        {
            var isElement = await TryReadAsync();
            if (!_hasVersion) NoteVersion();
            if (!isElement) End();
            else if (!IsPassedOver()) HasElement = true;
        }
    }

    /// <summary>The element that comes next was shown, or is not to be.</summary>
    public void Shown()
    {
        HasElement = false;
        _passed++;
        if (_lists.Next is { IsMarker: true } && Id() is { } id) Place = Place with { From = id };
        else Place = Place with { Skipped = _passed, After = _mayBeCut ? OrderOf() : "" };
    }

    /// <summary>Goes on with the site's next page.</summary>
    public void Follow(BodySource answer)
    {
        (_answer, _piece, _at, _passed, _skip, _after) = (answer, default, 0, 0, 0, "");
        Reader = new AnswerReader(_lists.Elements);
        IsAtEnd = false;
    }

    /// <summary>Reads to the end of the page, past all elements.</summary>
    public async ValueTask DrainAsync()
    {
        while (!Reader.IsWhole && await TryReadAsync())
        {
        }
    }

    private async ValueTask<bool> TryReadAsync()
    {
        while (true)
        {
            if (Reader.TryNext(_piece.Span, ref _at)) return true;
            if (Reader.Mistake is { } mistake) throw new IOException($"what {Site} answers {mistake}");
            if (Reader.IsResource) throw new NoListException(Site);
            (_piece, _at) = (await _answer.ReadAsync(), 0);
            if (!_piece.IsEmpty) continue;
            if (!Reader.IsWhole) throw new IOException($"what {Site} answers ends too early");
            if (!Reader.IsList) throw new NoListException(Site);
            return false;
        }
    }

    // Of a page in which the one before ended, what was shown then: by its order, since others may have come or gone since.
    private bool IsPassedOver()
    {
        if (_skip == 0) return false;
        var order = _after.Length == 0 ? "" : OrderOf();
        if (order.Length > 0 ? string.CompareOrdinal(order, _after) > 0 : _passed >= _skip)
        {
            _skip = 0;
            return false;
        }

        _passed++;
        return true;
    }

    // As bytes, so that it is what the site's own order is.
    private string OrderOf()
    {
        if (_lists.Order.IsEmpty) return "";
        var values = _lists.Order.Select(field => Value(field.Segments, out _)).ToArray();
        return values[^1] is null ? "" : Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(string.Join('/', values.Where(value => value is not null))));
    }

    // What was said when the first page was made stays.
    private void NoteVersion()
    {
        _hasVersion = true;
        if (_lists.Events is { } format && Place.Version.Length == 0)
            Place = Place with { Version = ElementFields.Read(Reader.Frame, format.VersionField.AsSpan(), out _) ?? "" };
    }

    private void End()
    {
        IsAtEnd = true;
        var next = _lists.Next is { } own ? FrameWriter.NextOf(Reader.Frame, Reader.Name, own) : null;
        Place = next is null ? new ListPlace(Site) { IsDone = true, Version = Place.Version }
            : next.Length == 0 ? Place with { Skipped = 0, After = "" }
            : new ListPlace(Site) { From = next, Version = Place.Version };
    }
}
