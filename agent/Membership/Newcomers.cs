using Cheops.Agent.Membership.State;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>Admits the sites that come with an invitation of this site.</summary>
internal sealed class Newcomers(MembersParts parts, KeptMembership kept, MemberLinks links, MemberTalk talk)
{
    /// <summary>Responds to a newcomer, or a site that is refused. Which invitation or key it has, its connection has proven.</summary>
    public async Task<ReadOnlyMemory<byte>> HandleAsync(string id, string what, ReadOnlyMemory<byte> request)
    {
        if (what == JoinTalk.Sites && kept.State?.WhyRefused(id) is { } reason) return JoinTalk.Answer(new Welcome(reason, []));
        if (kept.State is not { } state || state.Invitations.FirstOrDefault(one => one.Id == id) is not { } invitation)
            return JoinTalk.Refuse("");
        var entry = what == JoinTalk.Enter ? SiteEntry.Read(request) : null;
        if (entry is null && what != JoinTalk.Greet) return JoinTalk.Refuse("");
        if (invitation.Refusal(entry is null ? "" : KnownKeyOf(state, entry), kept.NowMs, parts.Site) is { } refusal)
            return JoinTalk.Refuse(refusal);
        if (entry is null) return JoinTalk.Answer(new Greeting(kept.NowMs, state.Catalog.Members.Max(one => one.Joined) + 1));
        if (entry.Site != invitation.Site) return JoinTalk.Refuse($"the invitation is for {invitation.Site}, not for {entry.Site}");
        try
        {
            // Once, whoever comes at the same time: only what was kept counts.
            var why = "";
            state = kept.Change(now =>
            {
                why = Obstacle(now, id, entry) ?? "";
                return why.Length > 0 ? now : now.Learn(Catalog.Empty.With(entry)) with
                {
                    Invitations =
                    [
                        .. now.Invitations.Select(one =>
                            one.Id == id && one.EndedAt == 0 ? one with { UsedBy = entry.Key, EndedAt = kept.NowMs } : one),
                    ],
                };
            });
            if (why.Length > 0) return JoinTalk.Refuse(why);
            await links.StepAsync();
            parts.Tell($"{entry.Site} has joined");
            var certificates = (await talk.CertificatesForAsync(state, entry)).OfType<GivenCertificates>().ToArray();
            kept.Wake();

            // Of thousands it gets the rest by gossip when it is linked.
            var part = state.Catalog.Part(static _ => true, Bounds.ToldSizeMax, out _).With(state.Own);
            var told = certificates.Aggregate(part, (all, one) => all.With(state.Catalog.Of(one.By)!));
            return JoinTalk.Answer(new Welcome(told, [kept.Authority.IssueFor(entry, parts.Time.GetUtcNow()), .. certificates]));
        }
        catch (IOException e)
        {
            parts.Warn($"{entry.Site} could not be let in: {e.Message}");
            return JoinTalk.Refuse($"{parts.Site} cannot take it in now: {e.Message}");
        }
    }

    // A site may have new keys that nobody has heard of.
    private static string KnownKeyOf(MemberState state, SiteEntry entry) => (state.Catalog.FormerOf(entry) ?? entry).Key;

    private string? Obstacle(MemberState state, string id, SiteEntry entry)
    {
        if (state.Invitations.First(one => one.Id == id).Refusal(KnownKeyOf(state, entry), kept.NowMs, parts.Site) is { } refusal)
            return refusal;
        if (state.Catalog.RemovalOf(entry.Key) is { } removal)
            return $"this machine was removed from the mesh as {removal.Site} by {removal.By}; say cheops leave at it, "
                + "so that it begins anew, then join with a new invitation";
        return state.Catalog.Of(KnownKeyOf(state, entry)) is not null
            ? null
            : SiteNames.Mistake(entry.Site, [parts.Site, .. state.Others.Select(one => one.Site)], parts.Named());
    }
}
