using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Agent.Calls;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership;

internal sealed partial class Members
{
    /// <summary>Invites a site.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="life">How long the invitation is good.</param>
    /// <param name="addresses">Where this site is reached, beside the addresses that it finds by itself.</param>
    /// <param name="again">Whether it is known, and let in again: only with the key that it has, or one that this has signed.</param>
    /// <param name="by">The site behind NAT that asks for it; null for none. Where others do not reach this one, another site is asked.</param>
    /// <returns>The line, which is kept nowhere.</returns>
    /// <exception cref="JoinException">It cannot be invited.</exception>
    /// <exception cref="IOException">The port for it cannot be opened.</exception>
    public async Task<JoinLine> InviteAsync(string name, TimeSpan life, ImmutableArray<string> addresses, bool again = false, string? by = null)
    {
        var known = again ? _kept.State?.Other(name) : null;
        if (again && known is null) throw new JoinException($"no invited site is called {name}: leave out --again", isFinal: true);
        if (!again && SiteNames.Mistake(name, [_parts.Site, .. _kept.State?.Others.Select(one => one.Site) ?? []], _parts.Named()) is { } mistake) throw new JoinException(mistake, isFinal: true);
        if (_parts.Listed() is { } listed && !listed.Contains(name)) throw new JoinException($"{name} would not be linked: {Joining.Unlisted(name)}", isFinal: true);
        if (_parts.Missing() is { } missing) throw new IOException(missing);
        if (by is null && addresses.IsEmpty && _kept.State is { Own.IsReached: false } unreached && unreached.Others.Any()) return await InviteElsewhereAsync(unreached, name, life, again);
        var now = _parts.Time.GetUtcNow();
        var invitation = new Invitation { Id = RandomNumberGenerator.GetHexString(16, lowercase: true), Site = name, Until = now.Add(life).ToUnixTimeMilliseconds(), UsedBy = known?.Key ?? "" };

        // A line that was lost is replaced by another one for the same site.
        _kept.Change(state => state with
        {
            GivenAddresses = [.. addresses.Concat(state.GivenAddresses).Distinct().Take(Bounds.SiteAddressesMax / 2)],
            Invitations = [.. Remembered(state.Invitations, _kept.NowMs).Select(one => one.Site == name && one.IsOpen(_kept.NowMs) ? one with { EndedAt = _kept.NowMs, UsedBy = "" } : one), invitation],
        }, founds: true);
        try
        {
            await _links.StepAsync();
            await ListeningAsync();
            if (_kept.State is { Own.IsReached: false })
                throw new JoinException("others do not reach this machine (NAT, a firewall): invite at a site that they reach, or name an address that leads here, with --address HOST:PORT", isFinal: true);
        }
        catch (IOException)
        {
            if (!_kept.Change(state => state with { Invitations = state.Invitations.Remove(invitation) }).IsUsed) await _links.CloseAsync();
            throw;
        }

        Run();
        var own = _kept.State?.Own ?? throw new JoinException("this site was removed meanwhile", isFinal: true);
        if (by is not null) _parts.Tell($"{name} is invited to join here, by {by}, which others do not reach");
        var key = SiteAuthority.NewKey();
        return new JoinLine
        {
            Id = invitation.Id,
            Site = name,
            Inviter = own.Site,
            AskedBy = by ?? "",
            Addresses = own.Facts.Addresses,
            InviterKey = own.Key,
            Key = SiteAuthority.NumberOf(key),
            Certificate = _kept.Authority.IssueForClient(
                SiteAuthority.PublicKeyOf(key), MeshDoor.OfInvitation(invitation.Id).Name, now, now.Add(life).AddMilliseconds(Bounds.InvitationToldMs)),
        };
    }

    // The nearest that others reach take it, each with an invitation of its own: whoever comes to one of them ends those of the others.
    private async Task<JoinLine> InviteElsewhereAsync(MemberState state, string name, TimeSpan life, bool again)
    {
        var question = new EntryWriter().Text(name).Number((long)life.TotalMilliseconds).Byte((byte)(again ? 1 : 0)).Written;
        var up = _kept.UpNow(state).Where(other => other.IsReached).Select(other => other.Site).ToHashSet();
        var why = new List<string>();
        JoinLine? all = null;
        foreach (var other in _parts.Mesh.Sites.NearestFirst().Select(site => site.Name).Where(up.Contains).Take(Bounds.InvitersAskedMax).Reverse().ToArray())
        {
            try
            {
                var answer = await _parts.CallAsync(other, MemberCalls.InvitePath, question, InviteLimits);
                var reader = new EntryReader(answer.Body);
                var (isTaken, told) = (reader.Byte() == 1, reader.Text(Bounds.JoinLineLengthMax));
                if (answer.Status == 200 && isTaken && JoinLine.TryRead(told, out var line) is null) all = line! with { Else = all };
                else why.Add($"{other}: {(answer.Status == 200 ? told : $"answered {answer.Status}")}");
            }
            catch (IOException e)
            {
                why.Add($"{other}: {e.Message}");
            }
        }

        var reason = why.Count == 0 ? "no site is up that they reach" : string.Join("; ", why);
        return all ?? throw new JoinException($"others do not reach this machine (NAT, a firewall), and no other site takes {name} in its place ({reason}): say it again later, or name an address that leads here, with --address HOST:PORT", isFinal: false);
    }

    private static readonly CallLimits InviteLimits = new(2 * Bounds.JoinLineLengthMax, 3 * Bounds.JoinConnectTimeMaxMs);

    /// <summary>Invites a site for a member that others do not reach; null for what is no question.</summary>
    public async Task<ReadOnlyMemory<byte>?> AnswerInviteAsync(string from, ReadOnlyMemory<byte> question)
    {
        var reader = new EntryReader(question);
        var (name, life, again) = (reader.Text(Bounds.SiteNameLengthMax), reader.Number(), reader.Byte() == 1);
        if (reader.Failed || life is <= 0 or > 31L * 86_400_000) return null;
        try
        {
            return new EntryWriter().Byte(1).Text((await InviteAsync(name, TimeSpan.FromMilliseconds(life), [], again, from)).Text()).Written;
        }
        catch (IOException e)
        {
            return JoinTalk.Refuse(e.Message);
        }
    }

    private static IEnumerable<Invitation> Remembered(ImmutableArray<Invitation> all, long now)
    {
        var told = all.Where(one => one.IsTold(now)).ToArray();
        if (told.Length < Bounds.InvitationsMax) return told;
        var over = told.Where(one => !one.IsOpen(now)).MinBy(one => one.Until)
            ?? throw new JoinException($"{told.Length} invitations are open; withdraw some: cheops invites withdraw SITE", isFinal: true);
        return told.Where(one => one != over);
    }

    private async Task ListeningAsync()
    {
        for (var start = _parts.Time.GetTimestamp(); _parts.Port() is not ""; await Task.Delay(20))
        {
            var listen = _kept.State?.Listen;
            if (_parts.Port() is { } problem) throw new IOException($"nats-server does not listen at {listen} for other sites ({problem}); CHEOPS_MESH_LISTEN=ADDRESS:PORT names another address");
            if (_parts.Time.GetElapsedTime(start) > TimeSpan.FromMilliseconds(Bounds.JoinConnectTimeMaxMs)) throw new IOException($"nats-server does not listen at {listen} yet; the agent's log has what it says");
        }
    }

    /// <summary>Withdraws the open invitation of a site; false when there is none.</summary>
    public bool Withdraw(string name)
    {
        var isOpen = _kept.State?.Invitations.Any(one => one.Site == name && one.IsOpen(_kept.NowMs)) ?? false;
        if (isOpen) _kept.Change(state => state with { Invitations = [.. state.Invitations.Select(one => one.Site == name && one.IsOpen(_kept.NowMs) ? one with { EndedAt = _kept.NowMs, UsedBy = "" } : one)] });
        return isOpen;
    }

    // ---- taking newcomers -------------------------------------------------------------------------------------------------

    /// <summary>Answers a newcomer, or a site that is refused. Which invitation or key it has, its connection has proven.</summary>
    public async Task<ReadOnlyMemory<byte>> AnswerNewcomerAsync(string id, string what, ReadOnlyMemory<byte> question)
    {
        if (what == JoinTalk.Sites && _kept.State?.WhyRefused(id) is { } reason) return JoinTalk.Answer(new Welcome(reason, []));
        if (_kept.State is not { } state || state.Invitations.FirstOrDefault(one => one.Id == id) is not { } invitation) return JoinTalk.Refuse("");
        var entry = what == JoinTalk.Enter ? SiteEntry.Read(question) : null;
        if (entry is null && what != JoinTalk.Greet) return JoinTalk.Refuse("");
        if (invitation.Refusal(entry is null ? "" : KnownKeyOf(state, entry), _kept.NowMs, _parts.Site) is { } refusal) return JoinTalk.Refuse(refusal);
        if (entry is null) return JoinTalk.Answer(new Greeting(_kept.NowMs, state.Catalog.Members.Max(one => one.Joined) + 1));
        if (entry.Site != invitation.Site) return JoinTalk.Refuse($"the invitation is for {invitation.Site}, not for {entry.Site}");
        try
        {
            // Once, whoever comes at the same time: only what was kept counts.
            var why = "";
            state = _kept.Change(now =>
            {
                why = Obstacle(now, id, entry) ?? "";
                return why.Length > 0 ? now : now.Learn(Catalog.Empty.With(entry)) with
                {
                    Invitations = [.. now.Invitations.Select(one => one.Id == id && one.EndedAt == 0 ? one with { UsedBy = entry.Key, EndedAt = _kept.NowMs } : one)],
                };
            });
            if (why.Length > 0) return JoinTalk.Refuse(why);
            await _links.StepAsync();
            _parts.Tell($"{entry.Site} has joined");
            var certificates = (await _talk.CertificatesForAsync(state, entry)).OfType<GivenCertificates>().ToArray();
            _kept.Wake();

            // Of thousands it hears the rest when it is linked.
            var told = certificates.Aggregate(state.Catalog.Part(static _ => true, Bounds.ToldSizeMax, out _).With(state.Own), (all, one) => all.With(state.Catalog.Of(one.By)!));
            return JoinTalk.Answer(new Welcome(told, [_kept.Authority.IssueFor(entry, _parts.Time.GetUtcNow()), .. certificates]));
        }
        catch (IOException e)
        {
            _parts.Warn($"{entry.Site} could not be let in: {e.Message}");
            return JoinTalk.Refuse($"{_parts.Site} cannot take it in now: {e.Message}");
        }
    }

    // A site may have new keys that nobody has heard of.
    private static string KnownKeyOf(MemberState state, SiteEntry entry) => (state.Catalog.FormerOf(entry) ?? entry).Key;

    private string? Obstacle(MemberState state, string id, SiteEntry entry)
    {
        if (state.Invitations.First(one => one.Id == id).Refusal(KnownKeyOf(state, entry), _kept.NowMs, _parts.Site) is { } refusal) return refusal;
        if (state.Catalog.RemovalOf(entry.Key) is { } removal)
            return $"this machine was removed from the mesh as {removal.Site} by {removal.By}; say cheops leave at it, so that it begins anew, then join with a new invitation";
        return state.Catalog.Of(KnownKeyOf(state, entry)) is not null
            ? null
            : SiteNames.Mistake(entry.Site, [_parts.Site, .. state.Others.Select(one => one.Site)], _parts.Named());
    }

    // ---- being one ----------------------------------------------------------------------------------------------------------

    /// <summary>Joins with a line.</summary>
    /// <param name="line">The line.</param>
    /// <param name="addresses">Where this site is reached, beside the addresses that it finds by itself.</param>
    /// <param name="cancellation">Ends the waiting for the other site.</param>
    /// <returns>False when this site was there already.</returns>
    /// <exception cref="JoinException">It was not let in.</exception>
    /// <exception cref="IOException">It was, and the links cannot be made.</exception>
    public async Task<bool> JoinAsync(JoinLine line, ImmutableArray<string> addresses, CancellationToken cancellation)
    {
        if (Joining.Mistake(_parts.Site, line) is { } mistake) throw new JoinException(mistake, isFinal: true);
        if (Joining.HasEntered(_kept.State, line)) return false;
        if (Joining.Obstacle(_kept.State, _parts.Listed(), line) is { } obstacle) throw new JoinException(obstacle, isFinal: true);

        if (_parts.Missing() is { } missing) throw new JoinException(missing, isFinal: false);

        // Its key is kept before it is told to anybody: whoever asks again after a crash is the same.
        var state = _kept.Change(now => now with { GivenAddresses = [.. addresses.Concat(now.GivenAddresses).Distinct().Take(Bounds.SiteAddressesMax / 2)] }, founds: true);

        // Meanwhile no other entry of this site is made: the one that is told there is to be the last.
        await _links.Turn.WaitAsync(cancellation);
        try
        {
            var entered = await Joining.EnterAsync(_kept.State ?? state, line, _parts.Time, _parts.Warn, cancellation);
            _kept.Change(now => now.WithOwn(entered.Own).Learn(entered.Catalog) with { EnteredBy = entered.EnteredBy, Certificates = entered.Certificates });
        }
        finally
        {
            _links.Turn.Release();
        }

        _parts.Tell($"joined the mesh of {line.Inviter}");
        await _links.StepAsync();
        Run();
        return true;
    }
}
