using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Pages;

/// <summary>A site answers with something else than a list.</summary>
internal sealed class NoListException(string site) : IOException($"the response from {site} is not a list");

/// <summary>An element of a list, or a change of one, as a site tells it.</summary>
internal interface IListed
{
    /// <summary>The site's name.</summary>
    string Site { get; }

    /// <summary>A value of the element; null when it has none.</summary>
    string? Value(ImmutableArray<string> field, out bool isNumber);

    /// <summary>Its id.</summary>
    string? Id();

    /// <summary>What its site's agent says of its replicas (<see cref="ReplicaMarks"/>); null where that agent says nothing.</summary>
    string? Mark => null;
}

/// <summary>
/// One site's list while it is read: the element that comes next, and the place after the ones that were shown. Follows the site's own
/// pages when it is told to.
/// </summary>
internal sealed class SiteList : IListed
{
    /// <summary>Largest page that is compared as a whole with the page before it.</summary>
    private const int PageComparedSizeMax = 1024 * 1024;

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
    private byte[]? _firstFrame;
    private string? _firstName;
    private string? _firstOfPage;
    private PageDigest _page;
    private PageDigest _pageBefore;
    private HeldBody? _guessed;
    private HashSet<UInt128>? _ofFirstPage;
    private int _inPage;
    private string _beginsAfter = "";
    private bool _isUnlimited;
    private TableColumns? _columns;

    /// <summary>A site's list.</summary>
    /// <param name="place">What was shown of it before.</param>
    /// <param name="answer">Its answer to a question for what comes after <see cref="ListPlace.From"/>.</param>
    /// <param name="resource">What is known of the elements; null for conventions.</param>
    /// <param name="mayBeCut">Whether our page may end within one of the site's.</param>
    public SiteList(ListPlace place, BodySource answer, ListProfile lists, ResourceProfile? resource, bool mayBeCut)
    {
        (Place, _answer, _lists, _resource, _mayBeCut) = (place, answer, lists, resource, mayBeCut);
        (_skip, _after) = (place.Skipped, place.After);
        _prefix = lists.Table is { } table ? [table.Resource] : [];
        Reader = new AnswerReader(lists.Elements);
        IsFromStart = !place.HasBegun;
        StatedTotal = PageNumbers.TotalIn(answer as HeldBody);
        NoteMarker();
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

    /// <summary>Finds the site's next page where no profile has <c>next</c>; null when only this page is read.</summary>
    public SitePages? Pages { get; init; }

    /// <summary>Is told why the list may miss or repeat elements.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>The limit that the site was asked with; null for none.</summary>
    public int? Limit { get; init; }

    /// <summary>The element that comes next.</summary>
    public ReadOnlyMemory<byte> Element { get; private set; }

    /// <inheritdoc/>
    public string? Mark { get; private set; }

    /// <summary>The site's first response without its elements, as far as it was read.</summary>
    public byte[] Frame => _firstFrame ?? Reader.Frame;

    /// <summary>The member that has the elements; empty when the response is the array itself.</summary>
    public string Name => _firstName ?? Reader.Name;

    /// <summary>The number of elements in the first response, once that was read.</summary>
    public int FirstPageCount { get; private set; }

    /// <summary>Whether the first response, once it was read, announces another page.</summary>
    public bool HasPages { get; private set; }

    /// <summary>The number of elements on all pages that the first response's headers state; null for none.</summary>
    public long? StatedTotal { get; }

    /// <summary>Whether no earlier page has shown anything of the site.</summary>
    public bool IsFromStart { get; }

    /// <summary>Whether every element of the site's list has passed.</summary>
    public bool IsReadToEnd => IsFromStart && !HasElement && (Place.IsDone || (IsAtEnd && Pages is { IsDoubtful: true }));

    /// <summary>Whether elements are rows of a table.</summary>
    public bool IsTable => _lists.Table is { } table && Name == table.Rows;

    /// <summary>The columns of its rows, once an element was looked for; null when it is no table.</summary>
    public TableColumns? Columns => IsTable ? _columns ??= new TableColumns(_lists.Table!, Frame) : null;

    /// <inheritdoc/>
    public string? Value(ImmutableArray<string> field, out bool isNumber) =>
        ElementFields.Read(Element.Span, IsTable ? [.. _prefix, .. field] : field.AsSpan(), out isNumber);

    /// <inheritdoc/>
    public string? Id() =>
        IsTable ? _resource?.Id is { } id ? Value(id.Segments, out _) : null
        : ElementIds.Of(Element.Span, _resource, _lists) ?? (_resource?.Id is null ? null : ElementIds.Of(Element.Span, null, _lists));

    /// <summary>What tells the element from the others of its site: its id, else all of it.</summary>
    public string Identity() => Id() ?? Encoding.UTF8.GetString(Element.Span);

    /// <summary>Finds the element that comes next, if it is not there yet; at the end of the page, none.</summary>
    /// <exception cref="IOException">The answer broke off, or is no list.</exception>
    public async ValueTask PeekAsync()
    {
        while (!HasElement && !IsAtEnd)
        {
            var isElement = await TryReadAsync();
            if (!_hasVersion) NoteVersion();
            if (!isElement) End();
            else if (BeginsLikePageBefore() && await IsRepeatedAsync()) EndList();
            else if (RepeatsWholeList()) _passed++;
            else if (!IsPassedOver()) HasElement = true;
        }
    }

    /// <summary>Visits the elements of a body that is at hand, as far as it has any, and at most <paramref name="countMax"/>.</summary>
    public async ValueTask ForEachAsync(int countMax, Func<SiteList, ValueTask> visit)
    {
        try
        {
            for (var count = 0; count < countMax && await TryReadAsync(); count++) await visit(this);
        }
        catch (IOException)
        {
            // Only the beginning of a long body is at hand.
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

    /// <summary>Goes on with the site's next page, and finds its first element.</summary>
    /// <exception cref="IOException">The page was not got.</exception>
    public async ValueTask FollowAsync(FollowAsync follow)
    {
        try
        {
            _answer = await follow(Place);
            (_piece, _at, _passed, _inPage, _skip, _after) = (default, 0, 0, 0, Place.Skipped, "");
            Reader = new AnswerReader(_lists.Elements);
            (IsAtEnd, _pageBefore, _page) = (false, _page, default);
            _guessed = Pages is { IsGuess: true } ? _answer as HeldBody : null;
            if (_guessed is not null) await _guessed.FillAsync(PageComparedSizeMax);
            if (_guessed is { HasEnded: false }) _guessed = null;
            NoteMarker();
            await PeekAsync();
        }
        catch (IOException e) when (e is PageRefusedException refused ? Pages?.IsPastEnd(refused.Status) == true : IsEmptyGuess(e))
        {
            EndList();
        }
    }

    /// <summary>Reads on until the list's version is known. In lists of custom resources it stands after the elements.</summary>
    public ValueTask FindVersionAsync() => _lists.Events is not null && Place.Version.Length == 0 ? DrainAsync() : default;

    /// <summary>Reads to the end of the first page, past all elements.</summary>
    public async ValueTask DrainAsync()
    {
        if (_firstFrame is not null) return;
        while (!Reader.IsComplete && await TryReadAsync())
        {
        }

        NoteFirstPage();
    }

    // A page without elements may lack their member, or be null.
    private bool IsEmptyGuess(IOException e) => Pages is { IsGuess: true } && _inPage == 0 && e is NoListException;

    private void NoteMarker()
    {
        _beginsAfter = (_answer as HeldBody)?.BeginsAfter ?? "";
        _isUnlimited = _beginsAfter.Length > 0;
    }

    private async ValueTask<bool> TryReadAsync()
    {
        while (true)
        {
            if (Reader.TryNext(_piece.Span, ref _at))
            {
                _inPage++;
                string? mark = null;
                Element = _answer is HeldBody { IsMarked: true } ? ReplicaMarks.Unwrap(Reader.Element, out mark) : Reader.Element;
                Mark = mark;
                if (Pages is { MayGuess: true }) _page = _page.With(this);
                return true;
            }

            if (Reader.Mistake is { } mistake) throw new IOException($"the response from {Site} {mistake}");
            if (Reader.IsResource) throw new NoListException(Site);
            (_piece, _at) = (await _answer.ReadAsync(), 0);
            if (!_piece.IsEmpty) continue;
            if (!Reader.IsComplete && Reader.IsOpen) throw new IOException($"the response from {Site} ends too early");
            if (!Reader.IsList) throw new NoListException(Site);
            return false;
        }
    }

    private bool BeginsLikePageBefore()
    {
        if (_inPage > 1 || (Pages is null && _lists.Next is not { IsMarker: true })) return false;
        var before = _firstOfPage;
        _firstOfPage = Identity();
        if (_isUnlimited) Place = Place with { After = Id() ?? "" };
        return Pages is { IsGuess: true } && _skip == 0 && before == _firstOfPage;
    }

    // A service that ignores the position, or takes a page past the end for the last, gives the same page again. But the elements of a
    // list across parents may have equal ids, and those of a repeated page may have changed meanwhile.
    private async ValueTask<bool> IsRepeatedAsync()
    {
        if (Pages!.HasReachedTotal) return true;
        var page = await DigestOfGuessedAsync();
        if (page == _pageBefore)
        {
            return !Pages.IsShortOfTotal ? true : throw new NotJoinedException(
                $"{Site} has more elements, but its next page repeats the previous one. "
                + "Ask for a page that holds all elements, or name one site");
        }

        var hasOtherIds = page is { } known && known.Ids != _pageBefore.Ids;
        if (page?.BeginsLike(_pageBefore) == false && (hasOtherIds || _lists.NamesPosition)) return false;
        var goesOn = hasOtherIds || Pages.IsShortOfTotal;
        Warn?.Invoke($"two pages from {Site} begin with the same id, so this list may {(goesOn ? "repeat" : "miss")} elements. "
            + $"Ask for a page that holds all elements, or name one site in the scope{Pages.AdviceOnPosition}");
        return !goesOn;
    }

    // Null for a page that is too large to be held.
    private async ValueTask<PageDigest?> DigestOfGuessedAsync()
    {
        if (_guessed is null) return null;
        var digest = default(PageDigest);
        await new SiteList(new ListPlace(Site), _guessed.Copy(), _lists, _resource, mayBeCut: false).ForEachAsync(int.MaxValue, list =>
        {
            digest = digest.With(list);
            return default;
        });
        return digest;
    }

    // A service may return its whole list, and still link to a second page that repeats a part of it. Gitea does so without 'page'.
    private bool RepeatsWholeList()
    {
        if (Pages is null || StatedTotal is not (> 0 and <= Bounds.ListIdsKeptMax)) return false;
        if (_firstFrame is not null) return FirstPageCount == StatedTotal && _ofFirstPage?.Contains(Digest()) == true;
        if (_inPage <= StatedTotal) (_ofFirstPage ??= []).Add(Digest());
        return false;
    }

    private UInt128 Digest() => BitConverter.ToUInt128(SHA256.HashData(Element.Span));

    // Of a page in which the one before ended, what was shown then: by its order, since others may have come or gone since.
    private bool IsPassedOver()
    {
        if (_beginsAfter.Length > 0)
        {
            if (Id() == _beginsAfter) _beginsAfter = "";
            return true;
        }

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

    // The key is compared as bytes, which is the site's own order.
    private string OrderOf()
    {
        if (_lists.Order.IsEmpty) return "";
        var values = _lists.Order.Select(field => Value(field.Segments, out _)).ToArray();
        return values[^1] is null
            ? "" : Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(string.Join('/', values.Where(value => value is not null))));
    }

    // The first page's version holds for all pages.
    private void NoteVersion()
    {
        _hasVersion = true;
        if (_lists.Events is { } format && Place.Version.Length == 0)
            Place = Place with { Version = ElementFields.Read(Reader.Frame, format.VersionField.AsSpan(), out _) ?? "" };
    }

    private void NoteFirstPage()
    {
        if (_firstFrame is not null) return;
        NoteVersion();
        (_firstName, _firstFrame, FirstPageCount) = (Reader.Name, Reader.Frame, _inPage);
        HasPages = Pages is not null && (NextUrl.Of(_firstFrame, _answer as HeldBody).HasMore || _inPage == Limit);
    }

    private void EndList() => (IsAtEnd, Place) = (true, new ListPlace(Site) { IsDone = true, Version = Place.Version });

    private void End()
    {
        IsAtEnd = true;
        NoteFirstPage();
        if (Pages is not null)
        {
            Place = Pages.After(Site, Reader.Frame, _answer as HeldBody, _inPage);
            return;
        }

        var next = _lists.Next is { } own ? FrameWriter.NextOf(Reader.Frame, Reader.Name, own) : null;
        if (_isUnlimited && (next is not null || _beginsAfter.Length > 0))
            throw new NotJoinedException(
                $"{Site} ignores '{_lists.Next!.Parameter}', and does not return its whole list at once. Name one site in the scope");

        // A service that cuts a list at the limit need not say so.
        if (next is null && _lists.Next is { IsMarker: true } && !_isUnlimited && _inPage == Limit && Place.From.Length > 0)
            Place = Place with { Skipped = 0, After = _firstOfPage is { Length: <= 256 } first ? first : "" };
        else if (next is null) EndList();
        else
            Place = next.Length == 0
                ? Place with { Skipped = 0, After = "" } : new ListPlace(Site) { From = next, Version = Place.Version };
    }
}
