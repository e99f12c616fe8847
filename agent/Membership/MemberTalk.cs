using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership;

/// <summary>Tells other members what is known of all sites, learns what they know, and gets certificates to dial them.</summary>
/// <param name="parts">What membership is made from.</param>
/// <param name="kept">The membership.</param>
/// <param name="closing">Ends everything.</param>
internal sealed class MemberTalk(MembersParts parts, KeptMembership kept, CancellationToken closing)
{
    /// <summary>How often a site that reaches another one, and is not linked with it, asks why.</summary>
    private const int RefusedAskMs = 30_000;

    /// <summary>Of how many sites that dial it a site keeps certificates, to dial them when it has moved.</summary>
    private const int SpareCertificatesMax = 8;

    /// <summary>How often a site looks whether certificates are to be renewed.</summary>
    private const int CertificateLookMs = 3_600_000;

    /// <summary>How long a site counts as a newcomer.</summary>
    private const int NewcomerMs = 15_000;

    /// <summary>How long requests for newcomers' certificates are retried, and the pause between attempts.</summary>
    private const int GatherMs = 2_000, GatherPauseMs = 200;

    private readonly Dictionary<string, long> _askedAt = [];
    private readonly ConcurrentDictionary<string, bool> _refused = new();
    private readonly NearSearch _near = new(parts, kept, closing);
    private Task _asking = Task.CompletedTask;
    private Task _measuring = Task.CompletedTask;
    private long _askWhyAt;
    private long _agesLookedAt;
    private long _agesLookedFor;

    /// <summary>Finds out at which addresses this machine is reached.</summary>
    public Reach Reach { get; } = new(parts, kept, closing);

    /// <summary>Tells what is new of all sites, and learns it.</summary>
    public MemberNews News { get; } = new(parts, kept);

    /// <summary>What is still asked of sites that may not answer.</summary>
    public Task Asking => Task.WhenAll(_asking, _measuring, News.Told);

    /// <summary>Tells others what they may not know yet, and asks for what is missing here.</summary>
    public async Task TellAsync()
    {
        if (kept.State is not { } state) return;
        var up = kept.UpNow(state).ToArray();
        News.Tell(state, up);
        if (up.Length > 0) await RenewAsync();
        if (_measuring.IsCompleted) _measuring = _near.StepAsync(state);
        if (!_asking.IsCompleted) return;

        // Who does not answer holds up nobody else.
        var silent = state.Others.Where(other => !up.Contains(other) && (kept.IsLinked(state, other) || kept.IsShutOut(state, other)));
        _asking = AskAsync([.. silent.Where(other => state.Own.Dials(other) && state.Certificates.ContainsKey(other.Key))]);
    }

    private async Task AskAsync(SiteEntry[] silent)
    {
        try
        {
            await Reach.FindReachedAsync();
            await AskWhyAsync(silent);
        }
        catch (Exception e) when (e is IOException or CryptographicException)
        {
            parts.Warn($"updates from other sites could not be saved: {e.Message}");
        }
    }

    // Who was removed or struck off a list while it was away, or whose certificates have ended, is linked with nobody, and would never know
    // why; nor that it is listed again.
    private async Task AskWhyAsync(SiteEntry[] silent)
    {
        if (silent.Length == 0) _askWhyAt = 0;
        else if (_askWhyAt == 0) _askWhyAt = kept.NowMs + Bounds.MemberAnswerTimeMaxMs;
        if (silent.Length == 0 || kept.NowMs < _askWhyAt) return;
        var answered = await Task.WhenAll(silent.Take(Bounds.RemovedToldMax).Select(AskWhyAsync));

        // One that is not there may come at any time.
        _askWhyAt = kept.NowMs + (answered.All(one => one) ? RefusedAskMs : Bounds.MemberLookMs);
    }

    private async Task<bool> AskWhyAsync(SiteEntry other)
    {
        if (kept.State is not { } state || !state.Certificates.TryGetValue(other.Key, out var given)
            || HostPort.TryParse(other.Facts.Addresses.FirstOrDefault(""), out var at) is not null)
            return true;
        using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(2 * Bounds.JoinAnswerTimeMaxMs), parts.Time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(bound.Token, closing);
        try
        {
            using var certificate = SiteAuthority.Pair(given.Control, state.LinkKey);
            await using var call = await parts.Connect(
                at.Host, at.Port, certificate, authority => SiteEntry.KeyOf(authority) == other.Key, both.Token);
            var answer = await call.AskAsync(JoinTalk.Sites, state.Own.Written, both.Token);
            if (JoinTalk.ReadWelcome(answer, out _) is not { } told) return true;
            News.Learn(told.Catalog);
            if (told.Catalog.RemovalOf(state.Own.Key) is not null && kept.State is { Removal: null }) kept.NoteRemoval(other);
        }
        catch (LeafException e) when (e.Failure == LeafFailure.NoAgent && kept.IsShutOut(state, other))
        {
            // It comes where the links of sites end that are taken.
            kept.NoteWelcome(other);
        }
        catch (LeafException e) when (e.Failure == LeafFailure.Refused)
        {
            if (!kept.IsShutOut(state, other) && _refused.TryAdd(other.Key, true))
                parts.Warn(
                    $"{other.Site} refuses this site's certificate ({e.Message}). Run 'cheops sites' there to see why. If {parts.Site} "
                    + $"was down for long, run 'cheops invite {parts.Site} --again' there and join here with that line");
        }
        catch (LeafException e) when (e.Failure == LeafFailure.WrongSite && !kept.UpNow(state).Any())
        {
            if (_refused.TryAdd(other.Key, true))
                parts.Warn(
                    $"the address of {other.Site} shows another key. If {other.Site} has renewed its keys while {parts.Site} was down, "
                    + $"run 'cheops invite {parts.Site} --again' there and join here with that line");
            return false;
        }
        catch (LeafException)
        {
            // It is not there, or its link comes just now.
            return false;
        }

        return true;
    }

    // ---- certificates ---------------------------------------------------------------------------------------------------

    // A site that this one is to dial, and has no certificate of, or an old one: asked itself, or through whoever hears it.
    private async Task RenewAsync()
    {
        if (kept.State is not { } state) return;
        var now = parts.Time.GetUtcNow();

        // A site that has moved dials others, for some of which it has certificates of long ago.
        var looksAtAges = kept.NowMs - _agesLookedAt is < 0 or >= CertificateLookMs || _agesLookedFor != state.Own.Joined;
        if (looksAtAges) (_agesLookedAt, _agesLookedFor) = (kept.NowMs, state.Own.Joined);
        var wanted = Needed(state).Where(other => !state.Certificates.ContainsKey(other.Key) || (looksAtAges && IsDue(state, other, now)));
        var asked = wanted.Where(other => TryBeginAsking(state, other)).ToArray();
        foreach (var (other, isGiven) in asked.Zip(await GatherAsync(state, asked)))
        {
            if (isGiven) _askedAt.Remove(other.Key);
            else if (looksAtAges) _agesLookedAt = kept.NowMs - CertificateLookMs + RefusedAskMs;
        }
    }

    // Sites that have joined together may not know each other yet, and the next attempt would come seconds later.
    private async Task<bool[]> GatherAsync(MemberState state, SiteEntry[] others)
    {
        var (given, begun) = (new bool[others.Length], parts.Time.GetTimestamp());
        while (true)
        {
            given = await Task.WhenAll(others.Select(async (other, at) => given[at] || await RenewAsync(state, other)));
            var isLacking = others.Where((other, at) => !given[at] && kept.NowMs - other.Facts.Since is >= 0 and < NewcomerMs).Any();
            if (!isLacking || closing.IsCancellationRequested || parts.Time.GetElapsedTime(begun).TotalMilliseconds >= GatherMs)
                return given;
            await Task.Delay(TimeSpan.FromMilliseconds(GatherPauseMs), parts.Time);
        }
    }

    private bool TryBeginAsking(MemberState state, SiteEntry other)
    {
        // One that is up through another site is asked soon again: without its certificate there is no way to it once that site is gone.
        var pause = (kept.UpNow(state).Contains(other) ? 1 : 5) * Bounds.MemberTickMs;
        if (_askedAt.TryGetValue(other.Key, out var asked) && kept.NowMs >= asked && kept.NowMs - asked < pause) return false;
        _askedAt[other.Key] = kept.NowMs;
        return true;
    }

    // Those that it dials, and some that it would dial if it moved: then it is too late to ask.
    private IEnumerable<SiteEntry> Needed(MemberState state) =>
        state.Others.Where(other => kept.IsLinked(state, other) && state.Own.Dials(other))
            .Concat(kept.UpNow(state).Where(other => other.IsReached && !state.Own.Dials(other)).OrderBy(other => other.Joined)
                .Take(SpareCertificatesMax));

    private async Task<bool> RenewAsync(MemberState state, SiteEntry other)
    {
        foreach (var through in WaysTo(state, other, kept.UpNow(state)).Take(Bounds.RelaysAskedMax))
        {
            if (await CertificatesAsync(through, state.Own, other.Key) is not { } given) continue;
            Keep(given);
            return true;
        }

        return false;
    }

    // Itself, else its neighbours: any other one would have to make a link for it. Among equals, another one each time.
    private IOrderedEnumerable<SiteEntry> WaysTo(MemberState state, SiteEntry other, IEnumerable<SiteEntry> up)
    {
        var (neighbourhood, all) = (kept.NeighbourhoodOf(state), up.ToArray());
        Random.Shared.Shuffle(all);
        return all.OrderBy(one => one.Key == other.Key ? 0 : neighbourhood.AreLinked(one, other) ? 1 : 2);
    }

    /// <summary>
    /// Certificates for a newcomer, of those of its neighbours that answer now. Any that it gets later interrupts its links.
    /// </summary>
    public Task<GivenCertificates?[]> CertificatesForAsync(MemberState state, SiteEntry newcomer)
    {
        var (neighbourhood, up) = (kept.NeighbourhoodOf(state), kept.UpNow(state).Where(one => one.Key != newcomer.Key).ToArray());
        return Task.WhenAll(state.Others
            .Where(other => up.Length > 0 && neighbourhood.AreLinked(newcomer, other)
                && (up.Contains(other) || (other.IsReached && !kept.IsLinked(state, other))))
            .Select(other => CertificatesAsync(WaysTo(state, other, up).First(), newcomer, other.Key)));
    }

    /// <summary>Keeps certificates with which a site is dialed.</summary>
    public void Keep(GivenCertificates given)
    {
        kept.Note(one => one.With(given));
        kept.Wake();
    }

    /// <summary>Gets all certificates anew.</summary>
    /// <returns>The sites that gave some, and those that gave none.</returns>
    /// <exception cref="JoinException">A new one is old already by the clock here, so no renewal helps.</exception>
    public async Task<(string[] Renewed, string[] Missing)> RenewAllAsync(MemberState state)
    {
        var others = Needed(state).ToArray();
        var given = await Task.WhenAll(others.Select(other => RenewAsync(state, other)));
        var (renewed, now) = (kept.State ?? state, parts.Time.GetUtcNow());
        if (others.Where((other, at) => given[at] && renewed.Certificates.ContainsKey(other.Key) && IsDue(renewed, other, now))
            .FirstOrDefault() is { } issuer)
        {
            throw new JoinException(
                $"the new certificate from {issuer.Site} is old already by the clock here, so one of the two clocks is wrong. "
                + "Set that clock: see 'cheops status'",
                isFinal: false);
        }

        return (Sites(hasGiven: true), Sites(hasGiven: false));

        string[] Sites(bool hasGiven) =>
            [.. others.Where((_, at) => given[at] == hasGiven).Select(other => other.Site).Order(StringComparer.Ordinal)];
    }

    private static bool IsDue(MemberState state, SiteEntry other, DateTimeOffset now)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(state.Certificates[other.Key].Control.Span);
        return certificate.NotAfter.ToUniversalTime() - now.UtcDateTime < TimeSpan.FromDays(Bounds.SiteCertificateDays / 2);
    }

    /// <summary>Certificates for a site to dial another one; null when that one, or who is asked, does not give any now.</summary>
    /// <param name="asked">Who is asked.</param>
    /// <param name="entry">Who is to have them.</param>
    /// <param name="by">The key of the site that is to give them; null for the one that is asked.</param>
    public async Task<GivenCertificates?> CertificatesAsync(SiteEntry asked, SiteEntry entry, string? by = null)
    {
        // The other site may hear of a newcomer by this question first, and then needs its invitation.
        var invited = Catalog.Unjudged.With(kept.State?.DeedsAbout(entry.Key, DeedKind.Invited) ?? []);
        var question = new EntryWriter().Text(by ?? asked.Key).Bytes(entry.Written.Span);
        if (!invited.IsEmpty) invited.WriteDeeds(question);
        try
        {
            var answer = await parts.CallAsync(asked.Site, MemberCalls.CertificatesPath, question.Written);
            if (answer.Status != 200) return null;
            await Scheduling.Yield();
            return ReadGiven(answer.Body, by ?? asked.Key);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Reads the certificates that a key has given; null when they are none.</summary>
    public static GivenCertificates? ReadGiven(ReadOnlyMemory<byte> written, string by)
    {
        var reader = new EntryReader(written);
        var given = GivenCertificates.Read(ref reader);
        return !reader.Failed && given.By == by && IsCertificate(given.Control) && IsCertificate(given.Bulk) ? given : null;
    }

    private static bool IsCertificate(ReadOnlyMemory<byte> der)
    {
        try
        {
            using var certificate = X509CertificateLoader.LoadCertificate(der.Span);
            return true;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }
}
