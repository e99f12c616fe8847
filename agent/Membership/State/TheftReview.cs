using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Membership.State;

/// <summary>What a stolen site has done to the membership, as the site sees it that shuts it out.</summary>
internal sealed class TheftReview
{
    private readonly MemberState _state;
    private readonly Theft _theft;
    private readonly HashSet<string> _stolen;
    private readonly HashSet<string> _barred;
    private readonly HashSet<string> _clean;

    /// <param name="state">The membership.</param>
    /// <param name="policy">Says whose invitations count.</param>
    /// <param name="keys">The keys of the stolen site. They may have been removed.</param>
    public TheftReview(MemberState state, SitePolicy policy, string[] keys)
    {
        (_state, Keys) = (state, keys);
        Site = state.Catalog.RemovalOf(keys[0])?.Site ?? (state.Catalog.Of(keys[0]) ?? state.Heard.Of(keys[0]))!.Site;
        _theft = new(state.Renewals, state.Heard.Deeds.Where(Counts));
        _stolen = _theft.KinOf(keys);
        _barred = [.. _stolen, .. state.Distrust.Stolen];

        // Without a signature there is only the entry's own word on who has admitted it.
        var signed = _theft.Signed();
        var unsigned = state.Others.Where(one => !signed.Contains(MarkOf(one)) && !_stolen.Contains(MarkOf(one))).ToArray();
        var own = Invitation.MarkOf(state.Own.Key);

        // A theft suspends once. Whoever has stayed then is not doubted again.
        var touched = keys.All(state.Distrust.IsStolen)
            ? []
            : _theft.ReachedFrom([.. _stolen, .. unsigned.Where(one => InviterOf(one) == Site).Select(MarkOf)], [own]);
        var untouched = state.Catalog.Members.Where(one => !touched.Contains(MarkOf(one)) && !state.Distrust.Has(one.Key));
        _clean = _theft.ReachedFrom([own, .. untouched.Select(MarkOf)], _barred);
        Doubted = [.. state.Others.Where(one => !IsClean(one) && !_stolen.Contains(MarkOf(one)))];
        Unsigned = [.. unsigned.Where(IsClean)];

        bool Counts(Deed deed) => deed.Kind == DeedKind.Invited && state.Heard.Of(deed.Signer) is { } signer && deed.IsSignedBy(signer)
            && (signer.Site == state.Own.Site || signer.Site == Site || policy.Honours(signer.Site, isProven: true));
    }

    /// <summary>The stolen site's name.</summary>
    public string Site { get; }

    /// <summary>Its latest keys; several only if several machines have its name.</summary>
    public string[] Keys { get; }

    /// <summary>The members whom only the stolen site has admitted, directly or not, and those that are suspended already.</summary>
    public SiteEntry[] Doubted { get; }

    /// <summary>The members that stay, and whose admission nobody has signed: the first site, and those of the first release.</summary>
    public SiteEntry[] Unsigned { get; }

    /// <summary>The valid removals of other sites that the stolen one has signed, and that are in effect here.</summary>
    public IEnumerable<RemovedKey> Removed => _state.Heard.Deeds
        .Where(one => one.Kind is DeedKind.Removed && IsStolen(one.Signer) && !IsStolen(one.Key))
        .Where(one => one.IsSignedBy(_state.Heard.Of(one.Signer)))
        .Select(one => _state.Catalog.RemovalOf(one.Key)).OfType<RemovedKey>().Distinct();

    /// <summary>Who has invited a member, by its own word.</summary>
    public static string InviterOf(SiteEntry site) => site.Facts is { InvitedBy: { Length: > 0 } asker } ? asker : site.Facts.AdmittedBy;

    /// <summary>Whether a key is one that the stolen site has had.</summary>
    public bool IsStolen(string key) => _stolen.Contains(Invitation.MarkOf(key));

    /// <summary>Whether a member stays, if these doubted ones are kept.</summary>
    public Func<SiteEntry, bool> Stays(IReadOnlyCollection<SiteEntry> kept)
    {
        var staying = Staying(kept);
        return site => staying.Contains(MarkOf(site));
    }

    /// <summary>The marks of the keys whose signatures will not count, if these doubted members are kept.</summary>
    public HashSet<string> Distrusted(IReadOnlyCollection<SiteEntry> kept)
    {
        var staying = Staying(kept);
        return [.. _stolen, .. _theft.KinOf(Doubted.Where(one => !staying.Contains(MarkOf(one))).Select(static one => one.Key))];
    }

    /// <summary>Whether a doubted member can be kept. A second machine with the name of a site that stays is removed.</summary>
    public bool MayKeep(SiteEntry doubted) => !SiteNames.AreSame(doubted.Site, Site) && !_state.Catalog.Called(doubted.Site).Any(IsClean);

    /// <summary>
    /// The deeds that shut the site out. Earlier releases understand all but <see cref="DeedKind.Stolen"/>. They are new each time, since a
    /// site that has declined a removal does not judge it again.
    /// </summary>
    /// <param name="kept">The doubted members that stay.</param>
    /// <param name="sign">Signs a deed of a kind about a key and its name, with details.</param>
    public List<Deed> Deeds(IReadOnlyCollection<SiteEntry> kept, Func<DeedKind, string, string, string[], Deed> sign)
    {
        var staying = Staying(kept);
        var members = _state.Catalog.Members.Select(MarkOf).Where(staying.Contains).ToArray();

        // A site that was down may know a member by a former key.
        string[] listed = [.. members.Union(_theft.KinOf(members)).Take(Bounds.DeedsListedMax)];
        var vouched = _state.Heard.Deeds.Where(one =>
            one.Kind == DeedKind.Invited && IsStolen(one.Signer) && staying.Contains(Invitation.MarkOf(one.Key)));
        string[] inEffect = [.. vouched.Select(static one => one.Id).Take(Bounds.DeedsListedMax)];
        var deeds = kept.Select(one => sign(DeedKind.Invited, one.Key, one.Site, [])).ToList();
        deeds.AddRange(Removed.Select(one => sign(DeedKind.Removed, one.Key, one.Site, _state.InEffectOf(one.Key))));
        deeds.AddRange(Keys.Select(key => sign(DeedKind.Removed, key, Site, inEffect)));
        deeds.AddRange(Keys.Select(key => sign(DeedKind.Stolen, key, Site, listed)));
        return deeds;
    }

    private static string MarkOf(SiteEntry site) => Invitation.MarkOf(site.Key);

    private bool IsClean(SiteEntry site) => _clean.Contains(MarkOf(site));

    private HashSet<string> Staying(IReadOnlyCollection<SiteEntry> kept) =>
        _theft.ReachedFrom([.. _clean, .. kept.Select(MarkOf)], _barred);
}
