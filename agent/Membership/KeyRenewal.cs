using System.Collections.Immutable;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership;

/// <summary>Renews this site's certificates and keys, and accepts the new keys of other members.</summary>
/// <remarks>
/// Whoever holds a site's key can renew it, also a thief. Each site accepts the first renewal that it receives.
/// </remarks>
internal sealed class KeyRenewal(MembersParts parts, KeptMembership kept, MemberLinks links, MemberTalk talk)
{
    private const int PauseMinMs = 250, PauseMaxMs = 2_000;

    /// <summary>How long a renewal waits for a neighbour that was up lately, and does not respond.</summary>
    private static readonly TimeSpan LinkPatience = TimeSpan.FromSeconds(8);

    private readonly RenewalTurn _turn = new(parts.Time);

    /// <summary>Renews the certificates that this site shows, and those with which it dials others. Links stay up.</summary>
    /// <returns>The sites that gave some now, and those that gave none.</returns>
    /// <exception cref="JoinException">There is nothing to renew, or a clock is wrong.</exception>
    public async Task<(string[] Renewed, string[] Missing)> RenewAsync()
    {
        var state = Linked();
        var sites = await talk.RenewAllAsync(state);
        links.ShowAnew();
        await links.StepAsync();
        if (sites is not ([], [_, ..])) parts.Tell("the certificates of the links were renewed");
        return sites;
    }

    /// <summary>
    /// Has other keys from now on, as after a leak: this site is another member with the same name and place, and whoever has the former
    /// keys is removed, for ever. Links are interrupted for a moment.
    /// </summary>
    /// <param name="sealing">Is begun once the other sites have agreed, so that the new links announce its key from their start.</param>
    /// <returns>The sites that need another site for the new keys, or for certificates to dial this one.</returns>
    /// <exception cref="JoinException">No other site would know the new keys, or others go on renewing theirs.</exception>
    public async Task<string[]> RenewKeyAsync(ISealingRenewal? sealing)
    {
        var (begun, calmSince) = (parts.Time.GetTimestamp(), parts.Time.GetTimestamp());
        while (true)
        {
            var (unserved, rival) = await TryRenewKeyAsync(sealing, isPatient: parts.Time.GetElapsedTime(calmSince) < LinkPatience);
            if (unserved is not null) return unserved;
            if (rival is not null) calmSince = parts.Time.GetTimestamp();
            if (rival is not null && parts.Time.GetElapsedTime(begun).TotalMilliseconds >= Bounds.RenewalWaitMaxMs)
                throw new JoinException($"the keys were not renewed, since {rival} is renewing its own. Retry", isFinal: false);

            // Sites that have got in each other's way must not meet again.
            await Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(PauseMinMs, PauseMaxMs)), parts.Time);
        }
    }

    // Without a result, nothing has changed. The rival is the site that has the turn, here or at a neighbour.
    private async Task<(string[]? Unserved, string? Rival)> TryRenewKeyAsync(ISealingRenewal? sealing, bool isPatient)
    {
        await links.Turn.WaitAsync();
        try
        {
            var state = Linked();
            if (_turn.Take(parts.Site) is { } holder) return (null, holder);

            using var authority = SiteAuthority.Make();
            var linkKey = SiteAuthority.NewKey();
            var own = SuccessorWith(state, authority, linkKey);
            var up = kept.UpNow(state).ToArray();
            var replies = await Task.WhenAll(up.Select(other => AskForTurnAsync(other, own)));
            var given = replies.Select(static one => one.Given).OfType<GivenCertificates>().ToImmutableDictionary(static one => one.By);
            var rival = replies.Select(static one => one.Rival).FirstOrDefault(static one => one is not null);
            if (rival is not null || (isPatient && Awaited(state).Any(other => !given.ContainsKey(other.Key))))
            {
                await Task.WhenAll(up.Where((_, at) => replies[at].Rival is null).Select(GiveTurnBackAsync));
                return (null, rival);
            }

            return (await ReplaceAsync(state, own, authority, linkKey, given, sealing), null);
        }
        finally
        {
            _turn.Release(parts.Site);
            links.Turn.Release();
            kept.Wake();
        }
    }

    private SiteEntry SuccessorWith(MemberState state, SiteAuthority authority, byte[] linkKey)
    {
        var facts = PlacedFor(state) with
        {
            Authority = authority.Certificate,
            LinkKey = SiteAuthority.PublicKeyOf(linkKey),
            At = kept.NowMs,
        };
        var succession = Succession.Make(facts, SiteAuthority.PublicKeyOf(state.AuthorityKey), kept.Authority.Sign);
        return SiteEntry.Make(facts with { Succession = succession }, authority.Sign);
    }

    // A link that has just dropped is about to come back, as after another site's renewal.
    private IEnumerable<SiteEntry> Awaited(MemberState state)
    {
        var lately = parts.Mesh.Sites.Where(site => parts.Time.GetUtcNow() - site.HeardAt < LinkPatience).Select(static site => site.Name);
        return kept.UpNow(state).Concat(lately.Select(state.Other).OfType<SiteEntry>().Where(other => kept.IsLinked(state, other)));
    }

    private async Task<(GivenCertificates? Given, string? Rival)> AskForTurnAsync(SiteEntry other, SiteEntry own)
    {
        try
        {
            var response = await parts.CallAsync(other.Site, MemberCalls.SuccessionPath, own.Written);
            if (response.Status != 200) return default;
            await Scheduling.Yield();
            var reader = new EntryReader(response.Body);
            return reader.Text(Bounds.SiteNameLengthMax) is var rival && reader.IsWhole
                ? (null, Printable.Line(rival))
                : (MemberTalk.ReadGiven(response.Body, other.Key), null);
        }
        catch (IOException)
        {
            return default;
        }
    }

    // Where that fails, the turn ends by its lease.
    private async Task GiveTurnBackAsync(SiteEntry other) => await parts.CallAsync(other.Site, MemberCalls.SuccessionPath, default).Ended();

    private async Task<string[]> ReplaceAsync(
        MemberState state, SiteEntry own, SiteAuthority authority, byte[] linkKey, ImmutableDictionary<string, GivenCertificates> given,
        ISealingRenewal? sealing)
    {
        if (given.IsEmpty)
            throw new JoinException("the keys cannot be renewed: all other sites are down. Retry when one is up", isFinal: false);

        sealing?.Begin();

        // Kept before anybody gives up the former ones: a full disk or a crash must not leave this site with keys that are removed.
        var former = state.Own.Key;
        Deed Renewed(MemberState now) =>
            Deed.Make(DeedKind.Renewed, former, own.Site, own.Facts.At, now.InEffectOf(former), own.Key, authority.Sign);
        kept.Reopen(now => now.Learn(Catalog.Unjudged.With(own).With([Renewed(now)]), parts.Mesh.Policy) with
        {
            AuthorityKey = authority.PrivateKey,
            LinkKey = linkKey,
            Own = own,
            Certificates = given,
            Invitations = [.. now.Invitations.Select(one => one.IsOpen(kept.NowMs) ? one with { EndedAt = kept.NowMs, UsedBy = "" } : one)],
        });
        links.ShowAnew();
        parts.Tell("this site has new keys, and the old ones were removed");
        var asked = state.Others.Where(other => given.ContainsKey(other.Key)).ToList();
        var told = await Task.WhenAll(asked.Select(other => TellSucceededAsync(other, own, authority)));
        if (!told.Any(static one => one.Knows))
            throw new JoinException(
                "this site has new keys, but no other site has confirmed them. If its links stay down, "
                    + $"run 'cheops invite {own.Site} --again' at another site and join here with that line. "
                    + "Then repeat this command, which has not finished with the sealing key",
                isFinal: false);
        var unserved = state.Others.Except(asked.Where((_, at) => told[at].CanLink));
        return [.. unserved.Select(other => other.Site).Order(StringComparer.Ordinal)];
    }

    private MemberState Linked() => kept.State is { } state && state.Others.Any() ? state : throw new JoinException(
        "no site is linked by invitation. To renew CHEOPS_MESH_CERT, replace its files and run 'systemctl reload cheops'",
        isFinal: true);

    // An earlier release takes no certificates with the new keys. So this site goes to the end of the order of joining, and dials it.
    private static SiteFacts PlacedFor(MemberState state)
    {
        var own = state.Own;
        return state.Others.Any(other => other.IsReached && other.Dials(own) && !PublicKeys.AreSeparate(other.Facts.ForGroups.SealingKey))
            ? own.Facts with
            {
                Joined = state.Catalog.Members.Max(static one => one.Joined) + 1,
                Place = own.Place > 0 ? own.Place : (int)Math.Min(own.Joined, int.MaxValue),
            }
            : own.Facts;
    }

    // Who dials this site needs certificates of the new authority, and may have no other link to ask for them.
    private async Task<(bool Knows, bool CanLink)> TellSucceededAsync(SiteEntry other, SiteEntry own, SiteAuthority authority)
    {
        try
        {
            if (other.Dials(own))
            {
                var both = authority.IssueFor(other, parts.Time.GetUtcNow()).Write(new EntryWriter().Bytes(own.Written.Span)).Written;
                if ((await parts.CallAsync(other.Site, MemberCalls.CertifiedPath, both)).Status == 200) return (true, true);
            }

            var knows = (await parts.CallAsync(other.Site, MemberCalls.SucceededPath, own.Written)).Status == 200;
            return (knows, knows && !other.Dials(own));
        }
        catch (IOException)
        {
            return default;
        }
    }

    // Having a site's link is not enough to replace its keys.
    private SiteEntry? SuccessorOf(string site, ReadOnlyMemory<byte> request) =>
        SiteEntry.Read(request.ToArray()) is { } entry && entry.Site == site && kept.State?.Catalog is { } known
            && (known.FormerOf(entry) ?? known.Of(entry.Key)) is not null
            ? entry
            : null;

    /// <summary>Responds to <see cref="MemberCalls.SuccessionPath"/>.</summary>
    public ReadOnlyMemory<byte>? HandleSuccession(string from, ReadOnlyMemory<byte> request)
    {
        if (request.IsEmpty)
        {
            _turn.Release(from);
            return ReadOnlyMemory<byte>.Empty;
        }

        if (SuccessorOf(from, request) is not { } entry) return null;
        if (_turn.Take(from) is { } holder) return new EntryWriter().Text(holder).Written;
        return kept.Authority.IssueFor(entry, parts.Time.GetUtcNow()).Write(new EntryWriter()).Written;
    }

    /// <summary>Takes over the new keys of another site, with certificates to dial it.</summary>
    public ReadOnlyMemory<byte>? HandleCertified(string from, ReadOnlyMemory<byte> request)
    {
        var reader = new EntryReader(request);
        return SuccessorOf(from, reader.Bytes(request.Length)) is { } entry && MemberTalk.ReadGiven(reader.Rest, entry.Key) is { } given
            && kept.State is { } state && given.AreFor(state.Own)
            ? Accept(from, entry, given)
            : Absent.Bytes;
    }

    /// <summary>Takes over the new keys of another site.</summary>
    public ReadOnlyMemory<byte>? HandleSucceeded(string from, ReadOnlyMemory<byte> request) =>
        SuccessorOf(from, request) is { } entry ? Accept(from, entry, null) : Absent.Bytes;

    private ReadOnlyMemory<byte> Accept(string from, SiteEntry entry, GivenCertificates? given)
    {
        var news = Catalog.Empty.With(entry);
        var endPromise = kept.Promise(state => state.Learn(news, parts.Mesh.Policy).With(given));
        _ = LearnSoonAsync();
        return ReadOnlyMemory<byte>.Empty;

        async Task LearnSoonAsync()
        {
            // The response is sent before the link ends.
            await Task.Delay(parts.TimeFor(from, Bounds.MemberTickMs, roundTrips: 1), parts.Time);
            try
            {
                talk.News.Learn(news);
                if (given is not null) talk.Keep(given);
            }
            catch (IOException e)
            {
                parts.Warn($"the new keys of {from} could not be saved: {e.Message}");
            }

            endPromise();
            _turn.Finish(from);
        }
    }
}
