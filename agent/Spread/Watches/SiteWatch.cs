using System.Globalization;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Watches;

/// <summary>
/// Follows one site for a watch: tells what is there where the client has not seen it, then what changes. When the site goes away nothing
/// is told, and it is asked again from where it was.
/// </summary>
/// <remarks>
/// A site of which the client has seen nothing is listed, page by page, and then watched. <c>sendInitialEvents</c> is made so too, also for
/// API servers that do not know it.
/// </remarks>
/// <param name="from">Up to where the client has seen what the site has; null when its version does not stand for the site.</param>
/// <param name="questions">What the site is asked.</param>
/// <param name="stream">Where the news go.</param>
internal sealed class SiteWatch(string site, SiteVersion? from, WatchQuestions questions, WatchStream stream)
{
    /// <summary>
    /// How long a site's watch may be silent before it is asked anew from where it was; services send a bookmark each minute.
    /// </summary>
    private const int WatchSilenceMaxMs = 600_000;

    private readonly Lock _gate = new();
    private SiteVersion? _at = from;
    private Patience? _asking;
    private AskedSite? _asked;
    private bool _wasLetIn;

    private enum Came
    {
        /// <summary>All that there was; it ended, as every watch does at some time.</summary>
        All,
        /// <summary>An answer, and nothing to follow.</summary>
        Nothing,
        /// <summary>No answer, or a part of one.</summary>
        Failure,
    }

    /// <summary>Follows the site until the stream ends.</summary>
    /// <param name="first">The site as it was asked first, of which the watch becomes the owner; null when it was not asked.</param>
    public async Task RunAsync(AskedSite? first)
    {
        using var ending = stream.Ending.Register(End);
        var (came, pause) = (Came.Failure, Bounds.WatchPauseMinMs);
        try
        {
            using (first)
            {
                if (first is { IsLate: false, HasResponse: true }) came = await FollowAsync(first.Take());
            }

            while (true)
            {
                if (came == Came.Failure) await stream.TellAsync(new SiteNews(site, NewsKind.Silent));
                else pause = Bounds.WatchPauseMinMs;
                await stream.PauseAsync(came == Came.Nothing ? Bounds.WatchPauseMaxMs : pause);
                pause = new Backoff(Bounds.WatchPauseMinMs, Bounds.WatchPauseMaxMs).After(pause);
                came = await FollowAsync(null);
            }
        }
        catch (OperationCanceledException)
        {
            // The watch is over.
        }
    }

    private async Task<Came> FollowAsync(AskedSite? answered)
    {
        try
        {
            if (answered is null) await AskAsync(questions.For(_at));
            else Hold(answered);
            return await ReadAsync();
        }
        catch (IOException)
        {
            return Came.Failure;
        }
        finally
        {
            Hold(null);
        }
    }

    private async Task<Came> ReadAsync()
    {
        var asked = _asked!;
        var status = asked.Status;
        if (status == 410) return Forgotten();

        // A client that was admitted and is refused now has to authenticate again.
        if (_wasLetIn && status is 401 or 403) stream.End();
        if (asked.IsMissing) return Came.Failure;
        _wasLetIn |= asked.Has;
        await stream.TellAsync(new SiteNews(site, _at is { Shown: Shown.Part } ? NewsKind.Forgot : NewsKind.Answers));
        return _at is null || !asked.Has ? Came.Nothing : _at is { Shown: Shown.All } ? await ReadChangesAsync() : await ReadStateAsync();
    }

    // The site has no events after the client's version any more, so the client gets its present state.
    private Came Forgotten()
    {
        _at = new SiteVersion(Shown.Part, 0);
        return Came.All;
    }

    private async Task<Came> ReadStateAsync()
    {
        var list = questions.Open(site, _asked!.Call);
        await list.PeekAsync();
        var frame = list.Reader.Frame;
        while (!questions.IsFromNow)
        {
            if (list.HasElement)
            {
                _at = new SiteVersion(Shown.Part, 0);
                var added = questions.Format.OfElement(list.Element.Span, frame, list.IsTable ? questions.Table : null);
                await stream.TellAsync(new SiteNews(site, NewsKind.Element) { Event = added });
                list.Shown();
            }
            else if (!list.Place.IsDone)
            {
                await AskAsync(questions.After(list.Place.From));
                if (!_asked!.Has) return Came.Failure;
                await list.FollowAsync(_ => new(new TimedBody(_asked!.Call)));
            }
            else
            {
                break;
            }

            await list.PeekAsync();
        }

        await list.FindVersionAsync();
        if (!long.TryParse(list.Place.Version, NumberStyles.None, CultureInfo.InvariantCulture, out var version))
        {
            // A list without a version cannot be watched on.
            stream.End();
            return Came.Nothing;
        }

        _at = new SiteVersion(Shown.All, version);
        await stream.TellAsync(new SiteNews(site, NewsKind.StateEnd) { Version = version, Frame = list.Frame });
        await AskAsync(questions.For(_at));
        return await ReadAsync();
    }

    private async Task<Came> ReadChangesAsync()
    {
        var call = _asked!.Call;
        var body = call.OpenAnswer();
        var events = new EventReader();
        while (true)
        {
            call.AwaitBody(WatchSilenceMaxMs);
            var piece = await body.ReadAsync();
            call.AwaitBody(int.MaxValue);
            if (piece.IsEmpty) return Came.All;
            for (var at = 0; events.TryNext(piece.Span, ref at);)
            {
                if (questions.Format.Read(events.Event.ToArray()) is not { } change) return Came.Failure;
                if (change.Kind == WatchEventKind.Expired) return Forgotten();
                if (change.Kind == WatchEventKind.Error) return Came.Failure;
                if (change.Version is { } version) _at = new SiteVersion(Shown.All, version);
                await stream.TellAsync(new SiteNews(site, NewsKind.Change) { Event = change });
            }

            if (events.Mistake is not null) return Came.Failure;
        }
    }

    // ---- the call that is under way, which ends with the stream ------------------------------------------------------

    private async Task AskAsync(Question question)
    {
        Hold(null);
        var asking = new Patience();
        lock (_gate) _asking = asking;
        if (stream.Ending.IsCancellationRequested) asking.End();
        var call = await questions.AskAsync(site, question with { Patience = asking, TimeMaxMs = Bounds.ListPieceTimeMaxMs });
        asking.TryKeep();
        Hold(new AskedSite(site, call));
    }

    // The watch holds one call at a time. The lock keeps End from breaking off a call that serves another request by then.
    private void Hold(AskedSite? next)
    {
        lock (_gate)
        {
            _asked?.Dispose();
            (_asking, _asked) = (null, next);
        }

        if (stream.Ending.IsCancellationRequested) End();
    }

    private void End()
    {
        lock (_gate)
        {
            _asking?.End();
            if (_asked is { HasResponse: true }) _asked.Call.Break();
        }
    }
}
