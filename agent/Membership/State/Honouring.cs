using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Membership.State;

/// <summary>Decides what news change in the members of this site (<c>CHEOPS_ADMINS</c>). One instance judges one message.</summary>
/// <remarks>
/// What was honoured stays. A removal is judged once, when it is first heard, so no later setting makes an old one take effect. An
/// invitation is judged again and again, but an old one gives nobody a name that a member has. Unsigned entries and removals count only
/// while nothing is narrowed.
/// An old invitation admits no key that somebody has removed. A newcomer takes the removals that the inviting site has declined as already
/// heard. A site that stays against its removal learns at the <c>MeshDoor</c> who has removed it, and stops dialling that one.
/// A theft is a removal that also ends the stolen key's deeds, and suspends the members that its signer has not listed. It is applied once
/// for each site; invitations then lift suspensions. After a theft, nothing unsigned counts.
/// <c>AdmittedBy</c> and <c>InvitedBy</c> in an entry, and <c>By</c> in a mark, are only shown.
/// </remarks>
internal sealed class Honouring
{
    /// <summary>What stands as <see cref="RemovedKey.By"/> for a site that has left. No site can be called so.</summary>
    public const string OwnWish = "its own wish";

    private readonly MemberState _before;
    private readonly SitePolicy _policy;
    private readonly Catalog _fresh;
    private readonly List<SiteEntry> _successors;
    private readonly List<Deed> _removals;
    private readonly List<Deed> _farewells;
    private readonly Dictionary<Deed, HashSet<string>> _staying = [];
    private HashSet<string?>? _leaked;
    private HashSet<string>? _listed;
    private Distrust _distrust;
    private Catalog _heard;
    private Catalog _members;
    private ImmutableDictionary<string, string> _exempt;
    private ImmutableDictionary<string, string> _renewals;

    private Honouring(MemberState state, Catalog fresh, SitePolicy policy)
    {
        (_before, _policy, _fresh, _exempt, _renewals) = (state, policy, fresh, state.Exempt, state.Renewals);
        _heard = state.Heard.Merge(fresh);
        _distrust = state.Distrust;

        // A key keeps its name: else a member could take another one's.
        _members = state.Catalog.Merge(fresh.Only(one => state.Catalog.Of(one.Key)?.Site == one.Site));
        _successors = [.. _heard.Members.Where(one => one.IsSuccessor && (IsNew(one.Key) || !_members.Knows(one.Key)))];
        _farewells = [.. Deeds.Where(one => one.Kind == DeedKind.Left && one.Key == one.Signer)];

        // A removal may overtake the entry of its signer.
        _removals = [.. Deeds.Where(one => one.Kind is DeedKind.Removed or DeedKind.Stolen && (IsNew(one.Signer) || IsFresh(one)))];

        _removals.AddRange(Deeds.Where(IsPendingTheft).Except(_removals).ToArray());
    }

    // Also those for which the catalog has no room: a flood must not keep a removal from taking effect.
    private IEnumerable<Deed> Deeds => _heard.Deeds.Concat(_fresh.Deeds.Where(one => !_heard.Has(one)));

    private bool TakesUnsigned => IsOpen(_policy) && _distrust.IsEmpty && !Counting().Any(static one => one.Kind == DeedKind.Stolen);

    /// <summary>Whether a site takes every entry and every removal, as agents without <c>CHEOPS_ADMINS</c> do.</summary>
    public static bool IsOpen(SitePolicy policy) => policy is { Admins: null, Narrows: false };

    /// <summary>The key in <see cref="MemberState.Exempt"/> of a key with its name, or with the id of one of its deeds.</summary>
    public static string ExemptionOf(string key, string what) => Deed.IdOf(Encoding.UTF8.GetBytes(key + what));

    /// <summary>The membership after what was not heard before; with nothing, after a change of the policy.</summary>
    public static MemberState Judge(MemberState state, Catalog fresh, SitePolicy policy) => new Honouring(state, fresh, policy).Judge();

    private MemberState Judge()
    {
        if (TakesUnsigned)
        {
            foreach (var mark in _fresh.Removed.Where(one => _before.Heard.RemovalOf(one.Key) is null)) _members = _members.Without(mark);
            Admit(one => _heard.RemovalOf(one.Key) is null && (IsNew(one.Key) || !_members.Called(one.Site).Any()));
        }

        if (!_exempt.IsEmpty) Admit(one => _exempt.ContainsKey(ExemptionOf(one.Key, one.Site)));
        ExemptRenewed(_fresh.Deeds);

        // The order matters to a site that was away: the end of a key comes before whatever else that key has signed.
        while (Remove(one => !IsEnding(one.Signer) && !Counting().Any(other => Hits(other, one.Signer)))
            || Remove(one => !IsEnding(one.Signer) && Counting().Any(other => AreMutual(one, other)))
            || Leave() || Succeed() || Remove(static _ => true) || AdmitInvited() || LiftSuspensions())
        {
            // Each step may let further deeds count.
        }

        return ReferenceEquals(_heard, _before.Heard) && ReferenceEquals(_members, _before.Catalog) && _exempt == _before.Exempt
            && ReferenceEquals(_distrust, _before.Distrust)
            ? _before
            : _before with { Heard = _heard, Catalog = _members, Exempt = _exempt, Renewals = _renewals, Distrust = _distrust };
    }

    private bool IsNew(string key) => _before.Heard.Of(key) is null;

    private SiteEntry? EntryOf(string key) => _heard.Of(key) ?? _members.Of(key) ?? _fresh.Of(key);

    // A deed that was heard before is no news with another signature.
    private bool IsFresh(Deed deed) => _fresh.Has(deed)
        && !_before.Heard.Deeds.Any(other => other.Content.SequenceEqual(deed.Content) && other.IsSignedBy(EntryOf(deed.Signer)));

    // The name of the admin that has signed; null when the deed does not count.
    private string? AdminOf(Deed deed)
    {
        var key = deed.Signer;
        if (key != _before.Own.Key && _distrust.Has(key)) return null;
        var name = _members.Of(key) is { } member
            ? key == _before.Own.Key || HasName(member, deed) ? member.Site : null
            : _exempt.ContainsKey(ExemptionOf(key, deed.Id)) ? _members.RemovalOf(key)?.Site : null;
        return name is not null && IsAdmin(name) && deed.IsSignedBy(EntryOf(key)) ? name : null;
    }

    private bool IsAdmin(string name) => name == _before.Own.Site || _policy.Honours(name, isProven: true);

    // A thief must not silence an admin by admitting a second machine of its name. That machine is not this site's namesake, though.
    private bool HasName(SiteEntry member, Deed deed) => !_members.IsContested(member)
        || (deed.Kind == DeedKind.Stolen && member.Site != _before.Own.Site
            && _members.Called(member.Site).All(one => one == member || !deed.Details.Contains(Invitation.MarkOf(one.Key))));

    private IEnumerable<Deed> Counting() => _removals.Where(one => AdminOf(one) is not null);

    private bool AreMutual(Deed one, Deed other) => Hits(one, other.Signer) && Hits(other, one.Signer);

    // Whether a deed removes a key, or suspends it.
    private bool Hits(Deed deed, string key) => TargetOf(deed) == key || (IsNewTheft(deed) && !Stays(deed, key));

    private bool IsNewTheft(Deed deed) => deed.Kind == DeedKind.Stolen && !_distrust.IsStolen(TargetOf(deed));

    // A theft may overtake its signer's invitation. An agent of an earlier release has applied only the removal that came with it.
    private bool IsPendingTheft(Deed deed) => IsNewTheft(deed)
        && (!_members.Knows(deed.Signer) || (_members.RemovalOf(deed.Key) is { } mark && mark.By == EntryOf(deed.Signer)?.Site));

    // The signer cannot list those whom other admins have invited meanwhile.
    private bool Stays(Deed theft, string key)
    {
        if (!_staying.TryGetValue(theft, out var staying))
        {
            var paths = PathsOf(theft);
            _staying[theft] = staying = paths.ReachedFrom([Invitation.MarkOf(theft.Signer), .. theft.Details], paths.KinOf([theft.Key]));
        }

        return staying.Contains(Invitation.MarkOf(key));
    }

    private Theft PathsOf(Deed theft)
    {
        var renewals = Theft.WithFormerKeys(_renewals, [theft.Key], EntryOf);
        var leaked = LeakedBy(new Theft(renewals, []).KinOf([theft.Key]).Contains);
        return new(renewals, Deeds.Where(one => one.Kind == DeedKind.Invited && !leaked.Contains(one.SharedInvitation) && IsByAdmin(one)));
    }

    private bool IsByAdmin(Deed deed) => EntryOf(deed.Signer) is { } signer && IsAdmin(signer.Site) && deed.IsSignedBy(signer);

    // The invitations for many that stolen disks have.
    private HashSet<string?> LeakedBy(Func<string, bool> isStolenMark) =>
    [
        .. Deeds.Where(one => one.Kind == DeedKind.Invited && isStolenMark(Invitation.MarkOf(one.Key)))
            .Where(one => one.IsSignedBy(EntryOf(one.Signer))).Select(static one => one.SharedInvitation).OfType<string>(),
    ];

    // An inviter that was down has gone on admitting boxes with such an invitation. Only those count that a theft lists.
    private bool IsLeaked(Deed invitation) => !_distrust.IsEmpty && invitation.SharedInvitation is { } id
        && (_leaked ??= LeakedBy(_distrust.Stolen.Contains)).Contains(id)
        && !(_listed ??= Listed()).Contains(Invitation.MarkOf(invitation.Key));

    private HashSet<string> Listed() =>
    [
        .. Deeds.Where(one => one.Kind == DeedKind.Stolen && _distrust.IsStolen(one.Key) && !_distrust.Has(one.Signer) && IsByAdmin(one))
            .SelectMany(static one => one.Details),
    ];

    private HashSet<string> KinOf(IEnumerable<string> keys) => new Theft(_renewals, []).KinOf(keys);

    // The list stands for the invitations that the stolen site had signed, which count no more.
    private void ShutOut(Deed theft, string admin)
    {
        var listed = theft.Details.ToHashSet();
        var others = _members.Members.Where(one => !Stays(theft, one.Key)).ToArray();
        Admit(one => listed.Contains(Invitation.MarkOf(one.Key)) && !one.IsSuccessor && _heard.RemovalOf(one.Key) is null);

        // A box that has left may have signed labels or invitations before.
        var paths = PathsOf(theft);
        var stolen = paths.KinOf([theft.Key]);
        var reached = paths.ReachedFrom(stolen, []).Where(mark => !stolen.Contains(mark) && !Stays(theft, mark));
        _distrust = _distrust.With(stolen, reached.Concat(KinOf(others.Select(static one => one.Key))));
        (_leaked, _listed) = (null, null);

        // A suspended machine would go on contesting a name, or keep the stolen name in the groups.
        foreach (var one in others.Where(one => SiteNames.AreSame(one.Site, theft.Site) || _members.Called(one.Site).Except(others).Any()))
            End(new RemovedKey(one.Key, one.Site, admin, theft.At));
    }

    private bool LiftSuspensions()
    {
        if (_distrust.Suspended.IsEmpty) return false;
        var invited = Deeds.Where(one => one.Kind == DeedKind.Invited && _distrust.IsSuspended(one.Key) && !_distrust.Has(one.Signer)
            && _members.Of(TargetOf(one))?.Site == one.Site && _members.Of(LatestOf(one.Signer)) is not null && Vouches(one));
        var lifted = KinOf(invited.Select(static one => one.Key));
        if (lifted.Count > 0) _distrust = _distrust with { Suspended = _distrust.Suspended.Except(lifted) };
        return lifted.Count > 0;
    }

    // New keys are no way out of a removal.
    private string TargetOf(Deed removal) => LatestOf(removal.Key);

    private string LatestOf(string key)
    {
        while (_renewals.TryGetValue(key, out var next)) key = next;
        return key;
    }

    private bool IsEnding(string key) => _members.Of(key) is { } member
        && (_farewells.Exists(one => one.IsSignedBy(member)) || _successors.Exists(one => _members.FormerOf(one) == member));

    private bool Remove(Func<Deed, bool> isDue)
    {
        // The signers are named first: of two that remove each other, both go.
        var due = Counting().Where(isDue).ToArray();
        var marks = Array.ConvertAll(
            due, one => new RemovedKey(TargetOf(one), _members.Of(TargetOf(one))?.Site ?? one.Site, AdminOf(one)!, one.At));
        foreach (var mark in marks) End(mark);
        foreach (var (deed, mark) in due.Zip(marks))
        {
            if (IsNewTheft(deed)) ShutOut(deed, mark.By);
            if (deed.Kind == DeedKind.Removed) Exempt(deed);
            _removals.Remove(deed);
        }

        return due.Length > 0;
    }

    private bool Leave()
    {
        if (_farewells.Find(one => one.IsSignedBy(_members.Of(one.Key))) is not { } farewell) return false;
        End(new RemovedKey(farewell.Key, _members.Of(farewell.Key)!.Site, OwnWish, farewell.At));
        Exempt(farewell);
        return true;
    }

    private bool Succeed()
    {
        if (_successors.Find(one => _members.FormerOf(one) is not null) is not { } successor) return false;
        var former = _members.FormerOf(successor)!;
        End(new RemovedKey(former.Key, former.Site, former.Site, successor.Facts.At));
        _members = _members.With(successor);
        if (!_renewals.ContainsKey(successor.Key)) _renewals = _renewals.SetItem(former.Key, successor.Key);
        if (_distrust.IsSuspended(former.Key)) _distrust = _distrust.With([], [Invitation.MarkOf(successor.Key)]);
        _staying.Clear();
        ExemptRenewed(Deeds);
        return true;
    }

    // The mark is passed on, too: it is all that released agents understand.
    private void End(RemovedKey mark)
    {
        if (_members.RemovalOf(mark.Key) is null) (_members, _heard) = (_members.Without(mark), _heard.Without(mark));
    }

    private void ExemptRenewed(IEnumerable<Deed> deeds)
    {
        foreach (var deed in deeds.Where(one => one.Kind == DeedKind.Renewed && _renewals.GetValueOrDefault(one.Key) == one.Signer))
        {
            if (deed.IsSignedBy(_members.Of(deed.Signer))) Exempt(deed);
        }
    }

    private void Exempt(Deed ending)
    {
        foreach (var id in ending.Details)
        {
            if (_exempt.Count < Bounds.DeedsMax) _exempt = _exempt.SetItem(ExemptionOf(ending.Key, id), "");
        }
    }

    private bool AdmitInvited()
    {
        if (_heard.Members.Concat(_fresh.Members).All(one => _members.Knows(one.Key))) return false;
        var invited = new HashSet<string>();
        foreach (var deed in Deeds)
        {
            if (deed.Kind != DeedKind.Invited && (deed.Kind != DeedKind.Admitted || deed.Signer != _before.Own.Key)) continue;
            if (_members.Knows(deed.Key) || EntryOf(deed.Key) is not { } entry || entry.Site != deed.Site) continue;
            if (!Vouches(deed)) continue;
            var isGone = _heard.RemovalOf(entry.Key) is { } mark && mark.By != mark.Site;
            if (IsNew(entry.Key) || IsFresh(deed) || (!isGone && !_members.Called(entry.Site).Any())) invited.Add(entry.Key);
        }

        return Admit(one => invited.Contains(one.Key) && one == EntryOf(one.Key));
    }

    private bool Vouches(Deed invitation) => AdminOf(invitation) is not null && !IsLeaked(invitation);

    private bool Admit(Func<SiteEntry, bool> isTaken)
    {
        var before = _members;
        _members = before.Merge(_heard.Only(IsTaken)).Merge(_fresh.Only(one => _heard.Of(one.Key) is null && IsTaken(one)));
        return _members.Members.Count > before.Members.Count;

        bool IsTaken(SiteEntry one) => !before.Knows(one.Key) && isTaken(one);
    }
}
