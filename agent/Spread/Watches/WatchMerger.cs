using System.Buffers;
using System.Globalization;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Spread.Watches;

/// <summary>What a site's part of a watch tells.</summary>
internal enum NewsKind
{
    /// <summary>The site answers.</summary>
    Answers,
    /// <summary>It does not, and is asked again.</summary>
    Silent,
    /// <summary>Something was there when the site was first asked.</summary>
    Element,
    /// <summary>All that was there has been told, as of a version.</summary>
    StateEnd,
    /// <summary>Something has changed.</summary>
    Change,
    /// <summary>Another site's share or replica of something of this site has changed.</summary>
    Share,
    /// <summary>The site has forgotten what has changed since the client's version. What it has comes anew, without what is gone.</summary>
    Forgot,
}

/// <summary>News of one site. The news of each come in its own order.</summary>
internal sealed record SiteNews(string Site, NewsKind Kind)
{
    /// <summary>The change, or the element as one.</summary>
    public WatchEvent? Event { get; init; }

    /// <summary>The path of a resource that is to be looked at again, in the place of an event.</summary>
    public byte[]? Again { get; init; }

    /// <summary>The version up to which all has been told.</summary>
    public long Version { get; init; }

    /// <summary>The site's list without its elements, which shows the watched kind.</summary>
    public ReadOnlyMemory<byte> Frame { get; init; }
}

/// <summary>The sites and options of one joined watch.</summary>
internal sealed record WatchRules
{
    /// <summary>The sites of the scope.</summary>
    public required IReadOnlyCollection<string> Sites { get; init; }

    /// <summary>The sites whose initial events come before the bookmark that ends them.</summary>
    public required IReadOnlyCollection<string> SendingState { get; init; }

    /// <summary>The sites that respond when the watch begins.</summary>
    public IReadOnlyCollection<string> Answering { get; init; } = [];

    /// <summary>Up to where the client has seen what each has.</summary>
    public required JointVersion From { get; init; }

    /// <summary>Whether the client's version stands for other sites than those of the scope.</summary>
    public bool HasOtherSites { get; init; }

    /// <summary>The one site whose own versions the client knows; null when its versions stand for all.</summary>
    public string? VersionsOf { get; init; }

    /// <summary>Whether the client wants to be told new versions without a change.</summary>
    public bool WantsBookmarks { get; init; }

    /// <summary>Whether it wants to be told when it has all that was there.</summary>
    public bool TellsState { get; init; }
}

/// <summary>
/// Makes one stream of what several sites tell. Pure: the same news give the same bytes.
/// </summary>
/// <remarks>
/// What is told has the version that stands for all sites up to then, so that a client can go on after any of it. A client that has to list
/// anew, since a site has forgotten what has changed or the scope has other sites, is told so only while all sites answer: until then its
/// list could not be whole, and it goes on with what there is.
/// After a 410 to a list, client-go lists without a version, and would accept a part. So only continuations and <c>Exact</c> get a 410.
/// </remarks>
internal sealed class WatchMerger(WatchRules rules, IEventWriter writer)
{
    private readonly HashSet<string> _answering = [.. rules.Answering];
    private readonly HashSet<string> _sendingState = [.. rules.SendingState];
    private readonly HashSet<string> _forgot = [];
    private bool _tellsState = rules.TellsState;

    /// <summary>Up to where the client has seen what each site has.</summary>
    public JointVersion Version { get; private set; } = rules.From;

    /// <summary>Whether nothing more is to be told: the client comes back, or lists anew.</summary>
    public bool IsOver { get; private set; }

    /// <summary>The sites that answer at this moment.</summary>
    public IReadOnlyCollection<string> Answering => _answering;

    /// <summary>Takes the next news.</summary>
    /// <param name="sites">What a change is to tell of its sites; null when it is not to be shown, since another site shows it.</param>
    /// <param name="output">Gets what the client is told.</param>
    public void Take(SiteNews news, string? sites, IBufferWriter<byte> output)
    {
        switch (news.Kind)
        {
            case NewsKind.Silent:
                _answering.Remove(news.Site);

                // The site's initial events are incomplete, and must not look complete.
                if (_tellsState && _sendingState.Contains(news.Site)) IsOver = true;
                return;
            case NewsKind.Forgot:
                _forgot.Add(news.Site);
                Note(news.Site, null);
                break;
            case NewsKind.Element:
                Note(news.Site, null);
                Show(news, sites, output);
                break;
            case NewsKind.Share when sites is null:
                return;
            case NewsKind.Share:
                // Nothing is new at the site itself: the client goes on after what it was told before.
                if (Version.Of(news.Site) is { Shown: Shown.All }) writer.Write(news.Site, news.Event!, sites, TextOf(Version), output);
                else Show(news, sites, output);
                return;
            case NewsKind.StateEnd:
                Note(news.Site, news.Version);
                _sendingState.Remove(news.Site);
                TellVersion(news.Frame.Span, output);
                break;
            case NewsKind.Change when news.Event!.Kind == WatchEventKind.Bookmark:
                Note(news.Site, news.Event.Version);
                TellVersion(news.Event.Resource.Span, output);
                break;
            case NewsKind.Change:
                Note(news.Site, news.Event!.Version);
                Show(news, sites, output);
                break;
        }

        _answering.Add(news.Site);
        if ((_forgot.Count == 0 && !rules.HasOtherSites) || !rules.Sites.All(_answering.Contains)) return;
        IsOver = true;

        // A client that gets the 410 event during its initial events would repeat the request without its version, and accept a part.
        if (_tellsState) return;
        var forgot = string.Join(", ", _forgot.Order(StringComparer.Ordinal));
        writer.WriteExpired(rules.HasOtherSites ? "this version belongs to a list of other sites" : $"too old for {forgot}", output);
    }

    // Up to null: the client has a part, after which it cannot go on.
    private void Note(string site, long? upTo) =>
        Version = Version.With(site, upTo is { } number && !_forgot.Contains(site)
            ? new SiteVersion(Shown.All, number) : new SiteVersion(Shown.Part, 0));

    // An event's version holds the resource's own version at its site, so that the client can write the resource back.
    private void Show(SiteNews news, string? sites, IBufferWriter<byte> output)
    {
        if (sites is null) return;
        var told = Version.With(news.Site, new SiteVersion(Version.Of(news.Site)!.Value.Shown, news.Event!.Version ?? 0));
        writer.Write(news.Site, news.Event, sites, TextOf(told), output);
    }

    private string TextOf(JointVersion version) =>
        rules.VersionsOf is { } one ? version.Of(one)!.Value.Number.ToString(CultureInfo.InvariantCulture) : version.ToString();

    private void TellVersion(ReadOnlySpan<byte> sample, IBufferWriter<byte> output)
    {
        if (!rules.WantsBookmarks || (_tellsState && _sendingState.Count > 0)) return;
        writer.WriteBookmark(sample, TextOf(Version), endsState: _tellsState, output);
        _tellsState = false;
    }
}
