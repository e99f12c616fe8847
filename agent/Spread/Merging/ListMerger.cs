using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Merging;

/// <summary>Asks a site for the page of its list that comes next.</summary>
/// <exception cref="IOException">It was not got.</exception>
internal delegate ValueTask<BodySource> FollowAsync(ListPlace place);

/// <summary>Says at which sites an element is that one site has: itself alone, or more; null to leave it out, since another one shows it.</summary>
internal delegate ValueTask<string?> SitesOfAsync(IListed of);

/// <summary>Begins to make of an element what is shown, where others have a share of it; null to show it as it is.</summary>
internal delegate ValueTask<Task<ReadOnlyMemory<byte>>?> WholeAsync(IListed of, ReadOnlyMemory<byte> element);

/// <summary>What a merged list is made by.</summary>
internal sealed record MergeRules
{
    /// <summary>What is known of the service's lists.</summary>
    public required ListProfile Lists { get; init; }

    /// <summary>Where an element tells its sites; null where there is no place for it.</summary>
    public FieldPath? SiteField { get; init; }

    /// <summary>What the request asks for.</summary>
    public required ListQuery Query { get; init; }

    /// <summary>Whether all is shown that the sites answer with, and their answers may tell by a URL what comes next.</summary>
    public bool FollowsUrls { get; init; }

    /// <summary>The most elements of the page; null for all that the sites answer with.</summary>
    public int? Limit { get; init; }

    /// <summary>The places of sites that were not asked for this page, and have not been shown.</summary>
    public ImmutableArray<ListPlace> Others { get; init; } = [];

    /// <summary>Sites of which the list has nothing, or what was heard of them before, on any page, since they did not answer for the first.</summary>
    public ImmutableArray<string> LeftOut { get; init; } = [];

    /// <summary>The id after which the list is to go on, where a client names an element instead of a continuation; empty for none.</summary>
    public string Marker { get; init; } = "";

    /// <summary>The places of sites of which all was shown on earlier pages.</summary>
    public ImmutableArray<ListPlace> Done { get; init; } = [];

    /// <summary>Gets the next page of a site.</summary>
    public required FollowAsync Follow { get; init; }

    /// <summary>Says whose an element is.</summary>
    public required SitesOfAsync SitesOf { get; init; }

    /// <summary>Gives elements as they are shown; null to show them as they are.</summary>
    public WholeAsync? Whole { get; init; }
}

/// <summary>
/// Makes one page of several sites' lists, element by element, in constant memory.
/// </summary>
/// <remarks>
/// Where the order is known, the element that comes first of all sites' next; else one site after the other. The page ends when it has as many
/// elements as were asked for, or when a site that has more is at the end of its own page and its next element may be due. A page without any element
/// does not end while a site has more: clients would take it for the last.
/// </remarks>
internal sealed class ListMerger(ImmutableArray<SiteList> lists, MergeRules rules)
{
    private readonly FrameWriter _frame = new(rules.Lists, rules.FollowsUrls);
    private string _marker = rules.Marker;
    private readonly Queue<HeldElement> _held = [];
    private int _heldSize;
    private string _sites = "";
    private ReadOnlyMemory<byte> _element;
    private bool _isRow;
    private int _count;
    private bool _isBegun;

    // One that waits for what others have of it, or for one before it that does.
    private sealed record HeldElement(Task<ReadOnlyMemory<byte>> Whole, string Sites, bool IsRow, int Size);

    /// <summary>Whether a client names an element after which to go on, and no site has it.</summary>
    public bool LacksMarker => _marker.Length > 0;

    /// <summary>Whether no element was found so far.</summary>
    public bool IsEmpty => _count == 0;

    /// <summary>Finds the element that comes next.</summary>
    /// <returns>False at the end of the page.</returns>
    /// <exception cref="IOException">A site's answer broke off.</exception>
    public async ValueTask<bool> MoveNextAsync()
    {
        if (rules.Whole is not { } begin) return await FindAsync() is not null;

        // While others are asked for their shares of one element, those after it are looked at, and asked for, too. Before the first is written, as many as
        // there is room for: then it is known who does not answer.
        while (_held.Count == 0 || (_heldSize < Bounds.SummedAheadSizeMax && !(_isBegun && _held.Peek().Whole.IsCompleted)))
        {
            if (await FindAsync() is not { } next) break;
            var whole = await begin(next, _element);
            var size = _element.Length + (whole is null ? 0 : Bounds.SummedAheadShare);
            _held.Enqueue(new HeldElement(whole ?? Task.FromResult<ReadOnlyMemory<byte>>(_element.ToArray()), _sites, _isRow, size));
            _heldSize += size;
        }

        if (!_isBegun) await Task.WhenAll(_held.Select(static one => one.Whole));
        if (!_held.TryDequeue(out var first)) return false;
        _heldSize -= first.Size;
        (_element, _sites, _isRow) = (await first.Whole, first.Sites, first.IsRow);
        return true;
    }

    // Its bytes are there until the next one is looked for.
    private async ValueTask<SiteList?> FindAsync()
    {
        while (_count < (rules.Limit ?? int.MaxValue) && await ChooseAsync() is { } next)
        {
            if (_marker.Length > 0)
            {
                if (next.Id() == _marker) _marker = "";
                next.Shown();
            }
            else if (await rules.SitesOf(next) is { } sites)
            {
                (_element, _sites, _isRow) = (next.Element, sites, next.IsTable);
                next.Shown();
                _count++;
                return next;
            }
            else
            {
                next.Shown();
            }
        }

        // Whether anything is left is known only by looking.
        foreach (var list in lists) await list.PeekAsync();
        await lists[0].DrainAsync();
        return null;
    }

    /// <summary>Writes the element that was found.</summary>
    public void Write(IBufferWriter<byte> output)
    {
        if (_isBegun) output.Write(","u8);
        else Begin(output);
        WriteMarked(output);
    }

    /// <summary>Writes the end of the page.</summary>
    /// <param name="urlOf">Gives the URL of the page after this one.</param>
    /// <param name="output">Gets it.</param>
    /// <exception cref="IOException">What would have to be said of where the list goes on is too long.</exception>
    public void End(Func<string, string> urlOf, IBufferWriter<byte> output)
    {
        if (!_isBegun) Begin(output);
        string? continuation = null;
        byte[][] frames = [.. lists.Select(list => list.Reader.Frame)];
        var next = rules.FollowsUrls ? NextUrl.PlaceIn(frames) : null;
        var places = rules.Done.Concat(lists.Select((list, i) => next is { } at ? NextUrl.After(list.Site, frames[i], at) : list.Place)).Concat(rules.Others).ToArray();
        if (next is null ? rules.Lists.Next is not null && (rules.Others.Length > 0 || lists.Any(IsLeft)) : places.Any(place => !place.IsDone))
            continuation = Continuation.Write(rules.Lists.Events is null ? [.. places.Where(place => place.HasBegun)] : places)
                ?? throw new IOException(
                    "the list goes on at more sites than a continuation can name; ask for fewer sites, or for larger pages");
        _frame.End(frames, continuation, continuation is null ? "" : urlOf(continuation), VersionOf(places), output, next);
    }

    // Where one of them has none that is a number, the list has none either.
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
        _frame.Begin(lists[0].Reader.Frame, lists[0].Reader.Name, output);
    }

    private void WriteMarked(IBufferWriter<byte> output)
    {
        if (rules.SiteField is not { } field)
        {
            output.Write(_element.Span);
            return;
        }

        if (!_isRow)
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
        SiteList? first = null;
        foreach (var list in lists)
        {
            await list.PeekAsync();
            while (list is { HasElement: false, Place.IsDone: false })
            {
                if (_count > 0) return null;
                list.Follow(await rules.Follow(list.Place));
                await list.PeekAsync();
            }

            if (!list.HasElement) continue;
            if (list.Reader.Name != lists[0].Reader.Name) throw new IOException($"{list.Site} answers in another form than {lists[0].Site}");
            if (rules.Query.Sort.IsEmpty) return list;
            if (first is null || ComesBefore(list, first)) first = list;
        }

        return first;
    }

    // Where one of them lacks what is sorted by, the order is not known: the earlier site's comes first.
    private bool ComesBefore(SiteList list, SiteList other)
    {
        foreach (var key in rules.Query.Sort)
        {
            if (list.Value(key.Field, out var isNumber) is not { } value || other.Value(key.Field, out var isOtherNumber) is not { } otherValue) return false;
            var order = isNumber && isOtherNumber
                ? double.Parse(value, CultureInfo.InvariantCulture).CompareTo(double.Parse(otherValue, CultureInfo.InvariantCulture))
                : string.CompareOrdinal(value, otherValue);
            if (order != 0) return key.Falls ? order > 0 : order < 0;
        }

        return false;
    }
}
