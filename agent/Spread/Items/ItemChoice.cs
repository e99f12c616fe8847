using System.Collections.Immutable;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Spread.Items;

/// <summary>
/// Chooses the site for a request for one resource under <c>%</c>: this site if it has the resource, else the nearest that has it. A read
/// is told which other sites have one of that name; a change is refused then, since nobody knows which is meant. Pure.
/// </summary>
internal sealed class ItemChoice
{
    private readonly ItemFacts _facts;
    private readonly SiteObservations _sites;
    private readonly LocalKnowledge _local;
    private readonly string _trail;
    private readonly List<ResponseNote> _notes = [];

    private ItemChoice(ItemFacts facts, SiteObservations sites, LocalKnowledge local, string trail) =>
        (_facts, _sites, _local, _trail) = (facts, sites, local, trail);

    // A UUID names no other resource at any site, so the first site may get the request whatever the others say.
    private bool IsUniqueParent => _facts is { IsParent: true, MayCreate: true } && IdShape.IsUnique(_facts.Id);

    /// <summary>Whether a change of what no site has goes to the site of its parent, if its path has one.</summary>
    public static bool BelongsToParent(ItemFacts facts, SiteObservations sites) =>
        facts is { IsRead: false, IsParent: false } && sites.All.All(static one => one.HasNone);

    /// <summary>Decides. <paramref name="trail"/> is the value of <c>Cheops-Plan</c>.</summary>
    public static ItemDecision Decide(ItemFacts facts, SiteObservations sites, LocalKnowledge local, string trail)
    {
        var choice = new ItemChoice(facts, sites, local, trail);
        return choice.Decide() with { Notes = choice._notes };
    }

    private ItemDecision Decide()
    {
        var holder = ParentIsOnePlace() ? null : Holder();
        if (holder is null && !_facts.IsLast)
        {
            if (_facts.IsUnscoped) _notes.AddRange(ResponseNote.OfMissing(_sites, _facts.Here, "search"));
            return new(ItemAction.NextAlternative);
        }

        NoteOfSites(ResponseNote.Plan(_trail));
        return holder is null ? WhereNoneHas() : WhereOneHas(holder);
    }

    // A parent that several sites have under one name is one place to create something in.
    private bool ParentIsOnePlace() => _facts is { IsParent: true, MayCreate: true }
        && (!ListSigns.IsId(_facts.Id) || (IsUniqueParent && _sites.All[0] is { Has: true, HasReplica: false }))
        && _sites.Having.Count() > 1;

    // Of other sites' replicas, lists and watches show the first by name, and a read must agree with them.
    private SiteObservation? Holder()
    {
        var nearest = _sites.Nearest(static one => one.Has);
        if (!_facts.HasStatusRules || nearest is not { Replicas.Sites: { Length: > 1 } members } || nearest.Site == _facts.Here)
            return nearest;
        return _sites.All.Where(one => one.HasReplica && members.Contains(one.Site)).MinBy(static one => one.Site, StringComparer.Ordinal)
            ?? nearest;
    }

    private ItemDecision WhereOneHas(SiteObservation holder)
    {
        if (NamesakesOf(holder) is { Length: > 0 } others)
        {
            if (!_facts.IsRead) return ItemDecision.Refuse(SpreadProblems.Several($"{holder.Site}, {others}", _facts.Id));
            _notes.Add(ResponseNote.AnotherAt(holder.Site, others));
        }

        if (_local.Replicant is null) WarnOfOwnResource(holder);
        return Deliver(holder);
    }

    // A replicant is one resource, wherever its replicas are, and what only holds others is meant at all sites.
    private string NamesakesOf(SiteObservation holder)
    {
        if (_facts is { IsRead: true, Kind.HoldsOthers: true }) return "";
        var replicant = _local.Replicant is { } found && found.Sites.Contains(holder.Site) ? found : null;
        return string.Join(", ", _sites.Having.Where(one => one != holder && !IsReplica(one, holder, replicant)).Select(one => one.Site));
    }

    private bool IsReplica(SiteObservation other, SiteObservation holder, Replicant? replicant)
    {
        // Of a group that this site is no member of, the holder's agent names the sites.
        if (!holder.Replicas.Sites.Contains(other.Site) && replicant?.Sites.Contains(other.Site) != true) return false;
        if (!IdShape.IsCounted(_facts.Id) || _facts.Id == replicant?.MetaId) return true;

        // A site may have its replica under another number, and a resource of its own under this one.
        return replicant?.Record?.LocalIds.GetValueOrDefault(other.Site) is { } localId
            ? ReplicaAddress.Parse(localId).NumberInPath == _facts.Id
            : other.HasReplica;
    }

    private void WarnOfOwnResource(SiteObservation holder)
    {
        if (_facts.IsUnscoped) return;
        if (_facts.AppliedPath is { } path && !holder.HasReplica)
        {
            var lacking = _sites.All.Where(static one => one.HasNone).Select(static one => one.Site);
            if (ScopeFit.OfOwn(path, _facts.Kind, holder.Site, lacking) is { } alone)
                _notes.Add(Warning(alone) with { IsForAdmitted = true });
        }

        if (_facts.IsRead || IdShape.IsUnique(_facts.Id) || !_sites.Missing.Any()) return;
        _notes.Add(Warning(
            $"the request went to {holder.Site}, but another site may have its own {_facts.Id}: {_sites.WhoIsMissing()}"));
    }

    private ItemDecision WhereNoneHas()
    {
        if (IsUniqueParent) return new(ItemAction.Create);
        if (_sites.WhyNone() is { Status: 403 or 429 } refusing)
        {
            NoteOfSites(Warning($"this response is from {refusing.Site}, which may have the resource"));
            return new(ItemAction.Relay, refusing);
        }

        // What only looks like a parent's path may have no GET.
        if (_sites.Missing.Any(one => !_facts.IsParent || one.Status is not (405 or 501)))
        {
            if (!GoesOnWithoutMissing()) return ItemDecision.Refuse(SpreadProblems.SitesMissing(_sites.WhoIsMissing(), _trail));
            NoteOfSites(Warning($"the resource may be at a site that could not be searched: {_sites.WhoIsMissing()}"));
        }

        if (_facts.MayCreate) return new(ItemAction.Create);
        return Deliver(_facts.IsRead ? _sites.WhyNone() : _sites.All.FirstOrDefault(static one => one.HasNone) ?? _sites.All[0]);
    }

    // A missing site may have the resource. But what 'deep' has placed is a replicant, or mirrored at all sites of its scope.
    private bool GoesOnWithoutMissing() => !_facts.RefusesPartial
        && (_facts.IsRead
            || (_facts is { IsPlacing: true, IsParent: false } && !_local.IsMirrored && _sites.All.Any(static one => one.HasNone)));

    private ItemDecision Deliver(SiteObservation site)
    {
        if (_facts.Aggregate?.MayBeShownBy(site) == true) return new(ItemAction.Aggregate, site);
        if (NeedsMember(site)) return new(ItemAction.ForwardToMember, site);
        if (_facts is { IsRead: false, IsParent: false, CanReplicate: true } && site.Site == _facts.Here && _local.Replicant is not null)
            return new(ItemAction.Replicate, site);
        return new(_facts.IsPlainGet ? ItemAction.Relay : ItemAction.Forward, site);
    }

    // Only a member of the replicant's group brings a change to all replicas, and knows the aggregate.
    private bool NeedsMember(SiteObservation site)
    {
        if (site.Site == _facts.Here || site.Replicas.IsEmpty) return false;
        var showsAggregate = _facts.Kind is { Divisible.IsEmpty: false } || (_facts.ReadsAggregates && !_facts.IsFromSite);
        return !_facts.IsRead || (_facts.IsPlainGet && showsAggregate);
    }

    private ResponseNote Warning(string text) => ResponseNote.Warning(_facts.Here, text);

    private void NoteOfSites(ResponseNote note) => _notes.Add(note with { IsForAdmitted = _facts.HidesSites });
}
