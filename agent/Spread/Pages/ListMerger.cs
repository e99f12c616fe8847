using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Spread.Pages;

/// <summary>Asks a site for the page of its list that comes next.</summary>
/// <exception cref="IOException">It was not got.</exception>
internal delegate ValueTask<BodySource> FollowAsync(ListPlace place);

/// <summary>
/// Says at which sites an element is that one site has: itself alone, or more; null to leave it out, since another one shows it.
/// </summary>
internal delegate ValueTask<string?> SitesOfAsync(IListed of);

/// <summary>Begins to make of an element what is shown, where others have a share of it; null to show it as it is.</summary>
internal delegate ValueTask<Task<ReadOnlyMemory<byte>>?> AggregateAsync(IListed of, ReadOnlyMemory<byte> element);

/// <summary>What a merged list is made by.</summary>
internal sealed record MergeRules
{
    /// <summary>What is known of the service's lists.</summary>
    public required ListProfile Lists { get; init; }

    /// <summary>Where an element tells its sites; null where there is no place for it.</summary>
    public FieldPath? SiteField { get; init; }

    /// <summary>What the request asks for.</summary>
    public required ListQuery Query { get; init; }

    /// <summary>Whether elements are wrapped with what <see cref="SitesOf"/> says (<see cref="ReplicaMarks"/>).</summary>
    public bool IsMarked { get; init; }

    /// <summary>The page, where no profile says how lists continue and the sites' own pages are followed; else null.</summary>
    public JoinedPage? Page { get; init; }

    /// <summary>The number of elements that are passed over before the page.</summary>
    public long Skip { get; init; }

    /// <summary>The order in which a continuation names sites (<see cref="ListPage.Ranked"/>).</summary>
    public string[] Ranked { get; init; } = [];

    /// <summary>The most elements of the page; null for all that the sites answer with.</summary>
    public int? Limit { get; init; }

    /// <summary>The places of sites that were not asked for this page, and have not been shown.</summary>
    public ImmutableArray<ListPlace> Others { get; init; } = [];

    /// <summary>
    /// Sites of which the list has nothing, or what was heard of them before, on any page, since they did not answer for the first.
    /// </summary>
    public ImmutableArray<string> LeftOut { get; init; } = [];

    /// <summary>
    /// The id after which the list is to go on, where a client names an element instead of a continuation; empty for none.
    /// </summary>
    public string Marker { get; init; } = "";

    /// <summary>The places of sites of which all was shown on earlier pages.</summary>
    public ImmutableArray<ListPlace> Done { get; init; } = [];

    /// <summary>Gets the next page of a site.</summary>
    public required FollowAsync Follow { get; init; }

    /// <summary>Says whose an element is.</summary>
    public required SitesOfAsync SitesOf { get; init; }

    /// <summary>Gives elements as they are shown; null to show them as they are.</summary>
    public AggregateAsync? Aggregate { get; init; }
}

/// <summary>
/// Makes one page of several sites' lists, element by element, in constant memory.
/// </summary>
/// <remarks>
/// Where the order is known, the element that comes first of all sites' next; else one site after the other. The page ends when it has as
/// many elements as were asked for, or when a site that has more is at the end of its own page and its next element may be due. A page
/// without any element does not end while a site has more: clients would take it for the last. A <see cref="JoinedPage"/> is always filled,
/// because clients that count rely on its size.
/// What depends on where the page ends is written after the elements, since JSON's members have no order. 10,000 elements of 2.4 KB from
/// ten sites take 0.16 s of one core and 1.8 MB. If a client continues after an id that only one site knows, the agent joins the lists from
/// their start and leaves out everything before that id.
/// </remarks>
internal sealed class ListMerger(ImmutableArray<SiteList> lists, MergeRules rules)
{
    /// <summary>What an element that awaits other sites' shares counts for beside its size, so that at most 32 wait at once.</summary>
    private const int SummedAheadShare = SummedAheadSizeMax / 32;

    /// <summary>What is held of one list's elements while other sites are asked for their shares of them.</summary>
    private const int SummedAheadSizeMax = 1024 * 1024;

    private readonly FrameWriter _frame = new(rules.Lists, rules.Page is not null);
    private string _marker = rules.Marker;
    private readonly Queue<HeldElement> _held = [];
    private int _heldSize;
    private string _sites = "";
    private ReadOnlyMemory<byte> _element;
    private TableColumns? _ownColumns;
    private int _count;
    private long _skipped;
    private int _dropped;
    private bool _isBegun;
    private bool _isEnded;
    private bool _hasMore;
    private ListPlace[] _places = [];
    private Queue<NamedElement>? _names;
    private string _lastName = "";
    private TableColumns? _columns;

    // An element that waits for other sites' parts, or behind one that does.
    private sealed record HeldElement(Task<ReadOnlyMemory<byte>> Aggregate, string Sites, TableColumns? Columns, int Size);

    /// <summary>Whether a client names an element after which to go on, and no site has it.</summary>
    public bool LacksMarker => _marker.Length > 0;

    /// <summary>Whether no element was found so far.</summary>
    public bool IsEmpty => _count == 0;

    /// <summary>Finds the element that comes next.</summary>
    /// <returns>False at the end of the page.</returns>
    /// <exception cref="IOException">A site's answer broke off.</exception>
    public async ValueTask<bool> MoveNextAsync()
    {
        if (rules.Aggregate is not { } begin || rules.Page is { IsOfNames: true }) return await FindAsync() is not null;

        // While others are asked for their shares of one element, those after it are looked at, and asked for, too. Before the first is
        // written, as many as there is room for: then it is known who does not answer.
        while (_held.Count == 0 || (_heldSize < SummedAheadSizeMax && !(_isBegun && _held.Peek().Aggregate.IsCompleted)))
        {
            if (await FindAsync() is not { } next) break;
            var aggregate = await begin(next, _element);
            var size = _element.Length + (aggregate is null ? 0 : SummedAheadShare);
            aggregate ??= Task.FromResult<ReadOnlyMemory<byte>>(_element.ToArray());
            _held.Enqueue(new HeldElement(aggregate, _sites, _ownColumns, size));
            _heldSize += size;
        }

        if (!_isBegun) await Task.WhenAll(_held.Select(static one => one.Aggregate));
        if (!_held.TryDequeue(out var first)) return false;
        _heldSize -= first.Size;
        (_element, _sites, _ownColumns) = (await first.Aggregate, first.Sites, first.Columns);
        return true;
    }

    // An element's bytes are valid until the next one is looked for.
    private async ValueTask<SiteList?> FindAsync()
    {
        if (_isEnded) return null;
        while (_count < (rules.Limit ?? int.MaxValue)
            && (rules.Page is { IsOfNames: true } ? await NextNameAsync() : await NextAsync()) is { } next)
        {
            if (_skipped++ < rules.Skip) continue;
            _count++;
            return next;
        }

        await FinishAsync();
        return null;
    }

    // The next element of the joined list, in the page or not.
    private async ValueTask<SiteList?> NextAsync()
    {
        while (await ChooseAsync() is { } next)
        {
            var sites = await rules.SitesOf(next);
            var isBeforeMarker = _marker.Length > 0;
            if (isBeforeMarker && next.Id() == _marker) _marker = "";
            next.Shown();
            if (sites is null) _dropped++;
            if (sites is null || isBeforeMarker) continue;
            (_element, _sites, _ownColumns) = (next.Element, sites, next.Columns);
            return next;
        }

        return null;
    }

    private async ValueTask<SiteList?> NextNameAsync()
    {
        if (_names is null)
        {
            var all = new NameList(rules.Lists.After.Length > 0 ? rules.Query.After : null);
            while (await NextAsync() is { } next)
            {
                if (!all.Add(next, _sites)) _dropped++;
            }

            _names = all.InOrder();
        }

        if (!_names.TryDequeue(out var name)) return null;
        (_element, _sites, _lastName) = (name.Element, name.Sites, name.Name);
        return lists[0];
    }

    private async Task FinishAsync()
    {
        _isEnded = true;

        // Whether anything is left is known only by looking.
        foreach (var list in lists) await list.PeekAsync();
        foreach (var list in lists) await list.FindVersionAsync();
        _hasMore = _names is null ? rules.Others.Length > 0 || lists.Any(IsLeft) : _names.Count > 0;
        _places = [.. rules.Done.Concat(lists.Select(static list => list.Place)).Concat(rules.Others).OrderBy(place => RankOf(place.Site))];
        if (rules.Page is { ReadsAll: true, IsOfNames: false }) await CountRestAsync();

        // Totals and links may stand after the elements.
        foreach (var list in rules.Page is null && rules.Lists.Counts.IsEmpty ? lists[..1] : lists) await list.DrainAsync();
    }

    private async Task CountRestAsync()
    {
        try
        {
            var rest = 0;
            while (await NextAsync() is not null) rest++;
            _hasMore = rest > 0;
        }
        catch (PageRefusedException)
        {
            // The page itself is whole. Its total may count a replicant more than once.
        }
    }

    private int RankOf(string site) => Array.IndexOf(rules.Ranked, site) is >= 0 and var rank ? rank : int.MaxValue;

    /// <summary>Writes the element that was found.</summary>
    public void Write(IBufferWriter<byte> output)
    {
        if (_isBegun) output.Write(","u8);
        else Begin(output);
        WriteMarked(output);
    }

    /// <summary>Writes the end of the page.</summary>
    /// <param name="urlOf">
    /// Gives the URL of the next page: for its continuation, or for the target that a <see cref="JoinedPage"/> has.
    /// </param>
    /// <exception cref="IOException">What would have to be said of where the list goes on is too long.</exception>
    public void End(Func<string, string> urlOf, IBufferWriter<byte> output)
    {
        if (!_isBegun) Begin(output);
        if (rules.Page is { } page)
        {
            page.End(lists, _hasMore ? _places : [], _count, _dropped, _lastName);
            _frame.End(lists[0].Frame, page.Edits(urlOf), output);
            return;
        }

        // In a sorted list, a site of which nothing was shown yet may still be the one that shows a replicant.
        var continuation = rules.Lists.Next is null || !_hasMore ? null
            : (rules.Lists.Events is not null || !rules.Query.Sort.IsEmpty ? Continuation.Write(_places) : null)
            ?? Continuation.WriteOrRefuse(
                rules.Lists.Events is null ? [.. _places.Where(place => place.HasBegun || RankOf(place.Site) == 0)] : _places);
        var url = continuation is null ? "" : urlOf(continuation);
        var edits = _frame.Edits([.. lists.Select(static list => list.Frame)], _dropped, continuation, url, VersionOf(_places));
        _frame.End(lists[0].Frame, edits, output);
    }

    // The list has no version where one site's is no number.
    private string VersionOf(ListPlace[] places)
    {
        if (rules.Lists.Events is null) return "";
        var version = rules.LeftOut.Aggregate(JointVersion.None, (version, site) => version.With(site, default));
        foreach (var place in places.Where(place => !rules.LeftOut.Contains(place.Site)))
        {
            if (!long.TryParse(place.Version, NumberStyles.None, CultureInfo.InvariantCulture, out var number)) return "";
            version = version.With(place.Site, new SiteVersion(Shown.All, number));
        }

        return version.ToString();
    }

    private static bool IsLeft(SiteList list) => list.HasElement || !list.Place.IsDone;

    private void Begin(IBufferWriter<byte> output)
    {
        _isBegun = true;
        if (lists[0].IsTable) _columns = new TableColumns(rules.Lists.Table!, lists.Select(static list => list.Frame));
        _frame.Begin(lists[0].Frame, lists[0].Name, _columns, output);
    }

    private void WriteMarked(IBufferWriter<byte> output)
    {
        if (_ownColumns is not null && _columns is not null) _element = _columns.Fit(_element, _ownColumns);
        if (rules.IsMarked)
        {
            ReplicaMarks.Wrap(_element.Span, _sites, output);
            return;
        }

        if (rules.SiteField is not { } field)
        {
            output.Write(_element.Span);
            return;
        }

        if (_ownColumns is null)
        {
            ElementMark.Write(_element.Span, field.Segments.AsSpan(), _sites, output);
            return;
        }

        var table = rules.Lists.Table!;
        var row = new ArrayBufferWriter<byte>(_element.Length + 256);
        if (table.SiteColumn.Length > 0) ElementMark.Append(_element.Span, table.Cells, _sites, row);
        else row.Write(_element.Span);
        ElementMark.Write(row.WrittenSpan, [table.Resource, .. field.Segments], _sites, output);
    }

    private async ValueTask<SiteList?> ChooseAsync()
    {
        while (true)
        {
            SiteList? first = null;
            foreach (var list in lists)
            {
                await list.PeekAsync();
                while (list is { HasElement: false, Place.IsDone: false, Pages: not { IsDoubtful: true } })
                {
                    if (_count > 0 && rules is { Page: null, Query.Position: null }) return null;
                    await list.FollowAsync(rules.Follow);
                }

                if (!list.HasElement) continue;
                if (list.Name != lists[0].Name) throw new IOException($"{list.Site} responded in a different format than {lists[0].Site}");
                if (first is null || ComesBefore(list, first)) first = list;

                // The columns of all sites are needed before the first row is written.
                if (rules.Query.Sort.IsEmpty && rules.Page is not { IsById: true } && (_count > 0 || !list.IsTable)) break;
            }

            if (first is not null || !lists.Any(IsLeft)) return first;
            foreach (var list in lists.Where(IsLeft)) await list.FollowAsync(rules.Follow);
        }
    }

    // Where one of them lacks what is sorted by, the order is not known: the earlier site's comes first.
    private bool ComesBefore(SiteList list, SiteList other)
    {
        if (rules.Page is { IsById: true } && list.Id() is { } id && other.Id() is { } otherId)
            return rules.Query.IsDescending ? string.CompareOrdinal(id, otherId) > 0 : string.CompareOrdinal(id, otherId) < 0;
        foreach (var key in rules.Query.Sort)
        {
            if (list.Value(key.Field, out var isNumber) is not { } value
                || other.Value(key.Field, out var isOtherNumber) is not { } otherValue) return false;
            var order = isNumber && isOtherNumber
                ? double.Parse(value, CultureInfo.InvariantCulture).CompareTo(double.Parse(otherValue, CultureInfo.InvariantCulture))
                : string.CompareOrdinal(value, otherValue);
            if (order != 0) return key.Falls ? order > 0 : order < 0;
        }

        return false;
    }
}
