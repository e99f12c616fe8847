using Cheops.Agent.Membership.State;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>Admits the sites that come with an invitation of this site.</summary>
internal sealed class Newcomers(MembersParts parts, KeptMembership kept, MemberLinks links, MemberTalk talk)
{
    /// <summary>How long after a start the invitations of earlier starts wait for the first news of another site.</summary>
    private const int FirstNewsMs = 5_000, FirstNewsPauseMs = 100;

    private readonly SharedReplies _shared = new(parts.Site, parts.Time);
    private readonly long _startedAt = parts.Time.GetTimestamp();

    /// <summary>Responds to a newcomer, or a site that is refused. Which invitation or key it has, its connection has proven.</summary>
    public Task<ReadOnlyMemory<byte>> HandleAsync(string id, string what, ReadOnlyMemory<byte> request, bool isShared) =>
        isShared && kept.State?.Invitations.Any(one => one.Id == id && one.IsForMany) == true
            ? _shared.HandleAsync(what, () => RespondAsync(id, what, request))
            : RespondAsync(id, what, request);

    private async Task<ReadOnlyMemory<byte>> RespondAsync(string id, string what, ReadOnlyMemory<byte> request)
    {
        if (what == JoinTalk.Sites && kept.State?.WhyRefused(id, parts.Mesh.Policy) is { } reason)
        {
            LearnOfRefused(id, request);
            return JoinTalk.Answer(new Welcome(reason, []));
        }

        await AwaitFirstNewsAsync(id, what);
        if (kept.State is not { } state || state.Invitations.FirstOrDefault(one => one.Id == id) is not { } invitation)
            return JoinTalk.Refuse("");
        var entry = JoinTalk.ReadEntry(what, request, out var offered);
        if (entry is null && what != JoinTalk.Greet) return JoinTalk.Refuse("");
        if (invitation.Refusal(entry is null ? "" : KnownKeyOf(state, entry), kept.NowMs, parts.Site) is { } refusal)
            return JoinTalk.Refuse(refusal);
        if (entry is null)
        {
            var place = state.Catalog.Members.Max(one => one.Joined) + 1;
            return JoinTalk.Answer(new Greeting(kept.NowMs, place) { Entry = state.Own.Written });
        }

        if (!SiteNames.Fits(entry.Site, invitation.Site))
            return JoinTalk.Refuse($"the invitation is for {invitation.Site}, not for {entry.Site}");
        try
        {
            // Once, whoever comes at the same time: only what was kept counts.
            var why = "";
            var asksAgain = HasJoined(state, entry);
            state = kept.Change(now =>
            {
                why = Obstacle(now, id, entry) ?? "";
                return why.Length > 0 ? now : invitation.IsForMany ? AdmitOneOfMany(now, id, entry) : Admit(now, invitation, entry) with
                {
                    Invitations =
                    [
                        .. now.Invitations.Select(one =>
                            one.Id == id && one.EndedAt == 0 ? one with { UsedBy = entry.Key, EndedAt = kept.NowMs } : one),
                    ],
                };
            });
            if (why.Length > 0) return JoinTalk.Refuse(why);
            if (MemberTalk.ReadGiven(offered, entry.Key) is { } given) talk.Keep(given);
            await links.StepAsync();
            if (!asksAgain) parts.Tell($"{entry.Site} has joined");
            var certificates = (await talk.CertificatesForAsync(state, entry)).OfType<GivenCertificates>().ToArray();
            kept.Wake();

            return JoinTalk.Answer(WelcomeOf(state, entry, [kept.Authority.IssueFor(entry, parts.Time.GetUtcNow()), .. certificates]));
        }
        catch (IOException e)
        {
            parts.Warn($"{entry.Site} could not be admitted: {e.Message}");
            return JoinTalk.Postpone(parts.Site, e.Message);
        }
    }

    // The news may close the invitation: the disk has gone back, or a site was stolen meanwhile.
    private async Task AwaitFirstNewsAsync(string id, string what)
    {
        if (what == JoinTalk.Greet || !kept.Inherited.ContainsKey(id)) return;
        while (!kept.HasHeard && kept.State?.Others.Any() == true && parts.Time.GetElapsedTime(_startedAt).TotalMilliseconds < FirstNewsMs)
            await Task.Delay(TimeSpan.FromMilliseconds(FirstNewsPauseMs), parts.Time);
        try
        {
            await links.StepAsync();
        }
        catch (IOException)
        {
            // The admission takes the same step, and reports the error.
        }
    }

    private static bool HasJoined(MemberState state, SiteEntry entry) => state.Catalog.Of(entry.Key)?.Joined == entry.Joined;

    // A site that had struck this one off its list has no link over which to say that it lists it again.
    private void LearnOfRefused(string key, ReadOnlyMemory<byte> written)
    {
        if (kept.State?.Catalog.Of(key) is null || written.IsEmpty || SiteEntry.Read(written) is not { } entry || entry.Key != key) return;
        try
        {
            talk.News.Learn(Catalog.Unjudged.With(entry));
        }
        catch (IOException e)
        {
            parts.Warn($"an update from {entry.Site} could not be saved: {e.Message}");
        }
    }

    // What a site behind NAT has asked for is not this site's invitation: the signature only tells that site who came.
    private MemberState Admit(MemberState state, Invitation invitation, SiteEntry entry)
    {
        var isOwn = invitation.AskedBy.Length == 0;
        var deed = kept.Sign(state, isOwn ? DeedKind.Invited : DeedKind.Admitted, entry.Key, entry.Site, invitation.Id);

        // Who asks again, as its answer was lost, needs no second signature.
        return state.Learn(Catalog.Unjudged.With(entry).With(invitation.EndedAt == 0 ? [deed] : []), parts.Mesh.Policy);
    }

    // A member that comes again keeps its labels, and is not counted.
    private MemberState AdmitOneOfMany(MemberState state, string id, SiteEntry entry)
    {
        if (state.Catalog.Of(KnownKeyOf(state, entry)) is not null) return state.Learn(Catalog.Unjudged.With(entry), parts.Mesh.Policy);

        // The labels go first: the name may have those of a removed site.
        var invitation = state.Invitations.First(one => one.Id == id);
        if (!invitation.Labels.IsEmpty || !parts.LabelsOf(entry.Site).IsEmpty) parts.LabelNewBox(entry.Site, invitation.Labels);
        var counted = state.Invitations.Replace(invitation, invitation with { Users = invitation.Users.Add(Invitation.MarkOf(entry.Key)) });
        var invited = Catalog.Unjudged.With(entry).With([kept.SignInvited(state, entry, invitation)]);
        return (state with { Invitations = counted }).Learn(invited, parts.Mesh.Policy);
    }

    // A box chooses its name, and must not get what the settings give to another. It goes on trying, since a name may become free.
    private string? WhyNameIsTaken(MemberState state, string name)
    {
        var isGiven = parts.Mesh.Policy.Named.Concat(parts.Named()).Contains(name, StringComparer.OrdinalIgnoreCase)
            || state.Others.Any(other => other.Facts.Admins is { IsEmpty: false } admins && Admission.Takes(admins.Span, name));
        return state.Catalog.Called(name).Any()
            ? $"a site called {name} already exists. If this machine replaces it, run 'cheops sites remove {name}' at {parts.Site}"
            : isGiven ? $"{name} appears in an admin site's settings, so it needs its own invitation. Run 'cheops invite {name}' there"
            : parts.Listed() is { } listed && !listed.Contains(name) ? Joining.Unlisted(name)
            : null;
    }

    // Of thousands it gets the rest by gossip when it is linked.
    private Welcome WelcomeOf(MemberState state, SiteEntry entry, GivenCertificates[] certificates)
    {
        // With those that have joined meanwhile, the newcomer can ask for all its certificates at once.
        if (kept.State is { } present && certificates.All(one => present.Catalog.Of(one.By) is not null)) state = present;
        var members = state.Catalog;
        var told = Catalog.Unjudged.Merge(members.Part(static _ => true, Bounds.ToldSizeMax, out _));
        foreach (var one in certificates) told = told.With(members.Of(one.By)!);
        var removals = state.Heard.Deeds.Where(one => one.Kind == DeedKind.Removed && members.Of(one.Key) is not null).ToArray();
        var signers = removals.Select(one => one.Signer).ToHashSet();
        var declined = Catalog.Unjudged.With(removals).Merge(state.Heard.Only(one => signers.Contains(one.Key)));
        foreach (var mark in state.Heard.Removed.Where(one => members.Of(one.Key) is not null)) declined = declined.Without(mark);
        return new Welcome(told.With(state.DeedsAbout(entry.Key, DeedKind.Invited)), [.. certificates])
        {
            Declined = declined.Part(static _ => true, Bounds.ToldSizeMax, out _),
            Distrust = state.Distrust,
            Further = [.. members.Members.Where(one => told.Of(one.Key) is null).Select(one => Honouring.ExemptionOf(one.Key, one.Site))],
        };
    }

    // A site may have new keys that nobody has heard of.
    private static string KnownKeyOf(MemberState state, SiteEntry entry) => (state.Catalog.FormerOf(entry) ?? entry).Key;

    private string? Obstacle(MemberState state, string id, SiteEntry entry)
    {
        var invitation = state.Invitations.First(one => one.Id == id);
        if (invitation.Refusal(KnownKeyOf(state, entry), kept.NowMs, parts.Site) is { } refusal) return refusal;
        if (invitation is { EndedAt: 0, AskedBy: { Length: > 0 } asker } && !Honouring.IsOpen(parts.Mesh.Policy)
            && (state.Other(asker) is null || !kept.Honours(asker)))
            return $"{parts.Site} no longer accepts invitations by {asker} (CHEOPS_ADMINS). Get an invitation from another site";
        if (state.Catalog.RemovalOf(entry.Key) is { } removal)
            return $"this machine was removed from the mesh as {removal.Site} by {removal.By}. Run 'cheops leave' on it, "
                + "then join with a new invitation";
        if (state.Distrust.IsSuspended(KnownKeyOf(state, entry)) && (invitation.IsForMany || invitation.EndedAt != 0))
            return Disagreements.OfSuspension(state, state.Catalog.Of(KnownKeyOf(state, entry)) ?? entry);
        if (state.Catalog.Of(KnownKeyOf(state, entry)) is not null) return null;
        return invitation.IsForMany && WhyNameIsTaken(state, entry.Site) is { } taken
            ? JoinTalk.Postponement(parts.Site, taken)
            : SiteNames.Mistake(entry.Site, [parts.Site, .. state.Others.Select(one => one.Site)], parts.Named());
    }
}
