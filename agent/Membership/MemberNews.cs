using System.Collections.Concurrent;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership;

/// <summary>
/// Tells other members what is new of all sites, and learns it from them (<see cref="Spreading"/>, <see cref="Telling"/>).
/// </summary>
/// <remarks>
/// A site lets one member at a time compare with it, else all neighbours would tell a newcomer the same. An agent that cannot compare is
/// given the whole catalog at each change. It reads at most 1,024 sites.
/// </remarks>
/// <param name="parts">What membership is made from.</param>
/// <param name="kept">The membership.</param>
internal sealed class MemberNews(MembersParts parts, KeptMembership kept)
{
    /// <summary>Questions in a row to one member until both know the same; the rest follows at the next comparison.</summary>
    private const int NewsStepsMax = 256;

    private readonly Spreading _spreading = new(Random.Shared.Next);
    private readonly Dictionary<string, Task<bool>> _telling = [];

    // Members of the version before take the whole catalog only: what each has of it.
    private readonly ConcurrentDictionary<string, long> _older = new();

    // For each member, how many keys were stolen when it was last told of the thefts.
    private readonly ConcurrentDictionary<string, int> _warned = new();

    // This site's place in the order of joining, as a member has heard it. It changes with a move.
    private long _toldJoined = kept.State?.Own.Joined ?? 0;

    /// <summary>Whether this site has moved, and nobody has heard where to. If the others move now too, it is lost.</summary>
    public bool OwesAddress => kept.State is { } state && state.Own.Joined != _toldJoined;

    /// <summary>What is still told to members that may not answer.</summary>
    public Task Told => Task.WhenAll(_telling.Values);

    /// <summary>How long the next look at what is new may wait.</summary>
    public TimeSpan Pause => TimeSpan.FromMilliseconds(_spreading.Waits ? Bounds.NewsPauseMs : Bounds.MemberTickMs);

    /// <summary>Begins to tell what is new. Who does not answer holds up nobody else. Not at once by several.</summary>
    /// <param name="state">The membership.</param>
    /// <param name="up">The members that are up.</param>
    public void Tell(MemberState state, IReadOnlyList<SiteEntry> up)
    {
        foreach (var (site, done) in _telling.Where(one => one.Value.IsCompleted).ToArray())
        {
            _telling.Remove(site);
            if (!done.IsCompletedSuccessfully || !done.Result) _spreading.Forget(site);
        }

        var names = up.Select(other => other.Site).ToHashSet();
        foreach (var gone in _older.Keys.Where(site => !names.Contains(site))) _older.TryRemove(gone, out _);
        var near = names.Where(site => !_telling.ContainsKey(site)).ToArray();
        foreach (var site in near.Where(site => _older.TryGetValue(site, out var has) && has != state.Heard.Plain.Digest))
            _telling[site] = TellAsync(site, Catalog.Empty, compares: true);

        // A site that was down goes on serving a stolen one until it hears of the theft. That must not wait for a comparison.
        foreach (var site in near.Where(site => IsUnwarned(state, site) && !_telling.ContainsKey(site)))
            _telling[site] = WarnAsync(site, state);
        near = Array.FindAll(near, site => !_telling.ContainsKey(site));
        parts.Mesh.Announce(digests => digests with { Catalog = state.Heard.Digest });
        kept.Clocks.Tick(kept.NowMs, parts.Time.GetElapsedTime(0));
        foreach (var one in _spreading.Next(state.Heard, [.. near.Where(site => !_older.ContainsKey(site))], names, kept.NowMs, IsAlike))
            _telling[one.Site] = TellAsync(one.Site, one.News, one.Compares);

        bool IsAlike(string name) => kept.HasHeard && kept.Clocks.IsCompared(name)
            && parts.Mesh.Sites.Any(site => site.Name == name && site.Digests.Catalog == state.Heard.Digest);
    }

    /// <summary>Whether a member may not know of a theft.</summary>
    public bool IsUnwarned(MemberState state, string other) => _warned.GetValueOrDefault(other) != state.Distrust.Stolen.Count;

    private async Task<bool> WarnAsync(string other, MemberState state)
    {
        var knows = parts.Mesh.Sites.Any(site => site.Name == other && site.Digests.Catalog == state.Heard.Digest);
        if (!knows && !await TellAsync(other, state.Thefts(parts.Mesh.Policy), compares: false)) return false;
        _warned[other] = state.Distrust.Stolen.Count;
        return true;
    }

    /// <summary>Tells a member, and learns from it.</summary>
    /// <param name="other">The member.</param>
    /// <param name="news">What it may not know.</param>
    /// <param name="compares">Whether all that both know is compared.</param>
    /// <returns>False when it did not answer, or compares with another one now.</returns>
    public async Task<bool> TellAsync(string other, Catalog news, bool compares)
    {
        var hasCompared = false;
        try
        {
            if (kept.State is not { } state) return !compares;
            var question = Telling.Of(state.Heard, OwesAddress ? news.With(state.Own) : news, compares);
            for (var left = NewsStepsMax; question is not null && left > 0; left--)
            {
                var answer = await parts.CallAsync(other, MemberCalls.NewsPath, question.Write(kept.NowMs));
                if (answer.Status == 403) return await ExchangeAsync(other);
                if (answer.Status != 200) return false;
                _older.TryRemove(other, out _);
                _toldJoined = state.Own.Joined;
                await Scheduling.Yield();
                if (kept.State is null || Telling.Read(answer.Body, kept.State.Heard) is not { } told) return false;
                kept.Clocks.Note(other, told.Time, kept.NowMs);
                Learn(told.News);
                if (kept.State?.Heard is not { } heard) return false;
                hasCompared |= compares && (told.OfParts.Length > 0 || told.IsSameAs(heard));
                question = question.Next(told, heard);
            }

            kept.HasHeard |= hasCompared;
            return hasCompared || !compares;
        }
        catch (IOException)
        {
            // It is compared with as soon as it is up.
            return false;
        }
    }

    // As the version before does it.
    private async Task<bool> ExchangeAsync(string other)
    {
        try
        {
            if (kept.State is not { } state) return false;
            var answer = await parts.CallAsync(other, MemberCalls.CatalogPath, state.Heard.Plain.Write(new EntryWriter()).Written);
            if (answer.Status != 200) return false;
            await Scheduling.Yield();
            var reader = new EntryReader(answer.Body);
            var theirs = Catalog.Read(ref reader, state.Heard);
            if (reader.Failed) return false;
            Learn(theirs);
            kept.HasHeard = true;
            _toldJoined = state.Own.Joined;
            _older[other] = theirs.Digest;
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Takes in what another site knows.</summary>
    public void Learn(Catalog news)
    {
        if (kept.State is not { } state) return;
        var now = kept.Learn(news);
        if (ReferenceEquals(now, state)) return;
        var (before, after) = (state.Catalog, now.Catalog);
        foreach (var other in news.Members.Where(other => before.Of(other.Key) is null && after.ContestFor(other.Site) is not null))
            parts.Warn(after.ContestFor(other.Site)!);
        kept.Wake();
    }

    /// <summary>Answers a member that tells what is new; null for what is no question.</summary>
    public ReadOnlyMemory<byte>? Answer(string from, ReadOnlyMemory<byte> written)
    {
        if (kept.State is not { } state || Telling.Read(written, state.Heard) is not { } question) return null;
        kept.Clocks.Note(from, question.Time, kept.NowMs);
        Learn(question.News);
        if (kept.State is not { } now) return null;
        var isSame = question.IsSameAs(now.Heard);
        kept.HasHeard |= isSame;
        return question.Answer(now.Heard, !isSame && question.Compares && _spreading.TakesPart(from, kept.NowMs)).Write(kept.NowMs);
    }

    /// <summary>
    /// Answers a member of the version before, which gives all that it knows for all that is known here; null for what is no question.
    /// </summary>
    public ReadOnlyMemory<byte>? AnswerWhole(string from, ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        var theirs = Catalog.Read(ref reader, kept.State?.Heard);
        if (reader.Failed) return null;
        Learn(theirs);
        kept.HasHeard = true;
        var both = kept.State?.Heard.Plain ?? Catalog.Empty;
        _older[from] = both.Digest;
        return both.Write(new EntryWriter()).Written;
    }
}
