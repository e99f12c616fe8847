using System.Collections.Immutable;
using Cheops.Agent.Membership.State;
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
    /// <summary>Renews the certificates that this site shows, and those with which it dials others. Links stay up.</summary>
    /// <returns>The sites that gave none now.</returns>
    /// <exception cref="JoinException">There is nothing to renew.</exception>
    public async Task<string[]> RenewAsync()
    {
        var state = Linked();
        var missing = await talk.RenewAllAsync(state);
        links.ShowAnew();
        await links.StepAsync();
        parts.Tell("the certificates of the links were renewed");
        return missing;
    }

    /// <summary>
    /// Has other keys from now on, as after a leak: this site is another member with the same name and place, and whoever has the former
    /// keys is removed, for ever. Links are interrupted for a moment.
    /// </summary>
    /// <param name="sealing">Is begun once the other sites have agreed, so that the new links announce its key from their start.</param>
    /// <returns>The sites that need another site for the new keys, or for certificates to dial this one.</returns>
    /// <exception cref="JoinException">No other site would know the new keys.</exception>
    public async Task<string[]> RenewKeyAsync(ISealingRenewal? sealing)
    {
        await links.Turn.WaitAsync();
        try
        {
            var state = Linked();
            using var authority = SiteAuthority.Make();
            var linkKey = SiteAuthority.NewKey();
            var facts = PlacedFor(state) with
            {
                Authority = authority.Certificate,
                LinkKey = SiteAuthority.PublicKeyOf(linkKey),
                At = kept.NowMs,
            };
            var succession = Succession.Make(facts, SiteAuthority.PublicKeyOf(state.AuthorityKey), kept.Authority.Sign);
            var own = SiteEntry.Make(facts with { Succession = succession }, authority.Sign);
            var given = (await Task.WhenAll(kept.UpNow(state).Select(other => talk.SucceedAsync(other, own)))).OfType<GivenCertificates>()
                .ToDictionary(one => one.By);
            if (given.Count == 0)
                throw new JoinException("the keys cannot be renewed: all other sites are down. Retry when one is up", isFinal: false);

            sealing?.Begin();

            // Kept before anybody gives up the former ones: a full disk or a crash must not leave this site with keys that are removed.
            var former = state.Own.Key;
            Deed Renewed(MemberState now) =>
                Deed.Make(DeedKind.Renewed, former, own.Site, facts.At, now.InEffectOf(former), own.Key, authority.Sign);
            kept.Reopen(now => now.Learn(Catalog.Unjudged.With(own).With([Renewed(now)]), parts.Mesh.Policy) with
            {
                AuthorityKey = authority.PrivateKey,
                LinkKey = linkKey,
                Own = own,
                Certificates = given.ToImmutableDictionary(),
                Invitations =
                    [.. now.Invitations.Select(one => one.IsOpen(kept.NowMs) ? one with { EndedAt = kept.NowMs, UsedBy = "" } : one)],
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
        finally
        {
            links.Turn.Release();
            kept.Wake();
        }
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

    /// <summary>Gives certificates to another site for the keys that it is going to have.</summary>
    public ReadOnlyMemory<byte>? HandleSuccession(string from, ReadOnlyMemory<byte> request)
    {
        if (SuccessorOf(from, request) is not { } entry) return null;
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
        _ = LearnSoonAsync();
        return ReadOnlyMemory<byte>.Empty;

        async Task LearnSoonAsync()
        {
            // The response is sent before the link ends.
            await Task.Delay(parts.TimeFor(from, Bounds.MemberTickMs, roundTrips: 1), parts.Time);
            try
            {
                talk.News.Learn(Catalog.Empty.With(entry));
                if (given is not null) talk.Keep(given);
            }
            catch (IOException e)
            {
                parts.Warn($"the new keys of {from} could not be saved: {e.Message}");
            }
        }
    }
}
