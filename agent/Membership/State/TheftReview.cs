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
    private readonly HashSet<string> _signed;
    private readonly HashSet<string> _doubted;
    private readonly HashSet<string> _clean;

    /// <param name="state">The membership.</param>
    /// <param name="policy">Says whose invitations count.</param>
    /// <param name="keys">The keys of the stolen site. They may have been removed.</param>
    public TheftReview(MemberState state, SitePolicy policy, string[] keys)
    {
        (_state, Keys) = (state, keys);
        Site = state.Catalog.RemovalOf(keys[0])?.Site ?? state.Catalog.Of(keys[0])!.Site;
        var renewals = Theft.WithFormerKeys(
            state.Renewals, keys.Concat(state.Catalog.Members.Select(static one => one.Key)), state.Heard.Of);
        _theft = new(renewals, state.Heard.Deeds.Where(one => Counts(one, policy)));
        (_stolen, _signed) = (_theft.KinOf(keys), _theft.Signed());
        _barred = [.. _stolen, .. state.Distrust.Stolen];
        _doubted = FindDoubted();
        var trusted = state.Catalog.Members.Where(one => !_doubted.Contains(MarkOf(one)) && !state.Distrust.Has(one.Key));
        _clean = _theft.ReachedFrom([MarkOf(state.Own), .. trusted.Select(MarkOf)], _barred);
        _doubted.ExceptWith(_clean);
        Doubted = [.. state.Others.Where(one => _doubted.Contains(MarkOf(one)))];
    }

    /// <summary>The stolen site's name.</summary>
    public string Site { get; }

    /// <summary>Its latest keys; several only if several machines have its name.</summary>
    public string[] Keys { get; }

    /// <summary>The members whom only the stolen site has admitted, directly or not.</summary>
    public SiteEntry[] Doubted { get; }

    /// <summary>
    /// The members that stay although no chain of signatures leads to them from the first site. They are of the first release, or a
    /// modified agent has made them up.
    /// </summary>
    public IEnumerable<SiteEntry> Unvouched
    {
        get
        {
            var roots = _state.Heard.Members.Where(one => _state.Catalog.Knows(one.Key) && !_signed.Contains(MarkOf(one))).ToArray();
            var first = roots.Where(static one => one.Facts.AdmittedBy.Length == 0).DistinctBy(static one => one.Site).ToArray();
            var vouched = _theft.ReachedFrom([MarkOf(_state.Own), .. first.Length == 1 ? first.Select(MarkOf) : []], []);
            return _state.Others.Where(one => IsClean(one) && !vouched.Contains(MarkOf(one)));
        }
    }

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

    /// <summary>The marks of the keys whose signatures will not count, if these doubted members are kept. Some may have left.</summary>
    public HashSet<string> Distrusted(IReadOnlyCollection<SiteEntry> kept) => [.. _stolen, .. _doubted.Except(Staying(kept))];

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

    private bool Counts(Deed deed, SitePolicy policy) => deed.Kind == DeedKind.Invited && _state.Heard.Of(deed.Signer) is { } signer
        && (signer.Site == _state.Own.Site || signer.Site == Site || policy.Honours(signer.Site, isProven: true))
        && deed.IsSignedBy(signer) && (deed.SharedInvitation is null || !_state.Distrust.IsSuspended(deed.Key));

    private HashSet<string> FindDoubted()
    {
        // Without a signature there is only the entry's own word on who has admitted it.
        var claiming = _state.Others.Where(one => !_signed.Contains(MarkOf(one)) && InviterOf(one) == Site).Select(MarkOf);
        var (distrust, reached) = (_state.Distrust, _theft.ReachedFrom([.. _stolen, .. claiming], [MarkOf(_state.Own)]));
        if (Keys.All(distrust.IsStolen))
        {
            // A theft suspends once, so whoever has stayed then is not doubted again. Another theft's boxes are kept only under that one.
            var others = _theft.ReachedFrom(distrust.Stolen.Except(_stolen), [MarkOf(_state.Own)]);
            reached = [.. distrust.Suspended.Where(mark => reached.Contains(mark) || !others.Contains(mark))];
        }

        reached.ExceptWith(_barred);
        return reached;
    }

    private bool IsClean(SiteEntry site) => _clean.Contains(MarkOf(site));

    private HashSet<string> Staying(IReadOnlyCollection<SiteEntry> kept) =>
        _theft.ReachedFrom([.. _clean, .. kept.Select(MarkOf)], _barred);
}
