using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Spread.Watches;

/// <summary>What a watch has sent last of one replicant.</summary>
/// <param name="stamp">What the aggregate depended on then, beside what the sites have.</param>
internal sealed class SentAggregate(string stamp, string[] sites)
{
    public string Stamp { get; set; } = stamp;

    public string[] Sites => sites;

    /// <summary>The site whose representation stands for the replicant.</summary>
    public string By { get; set; } = "";

    public long? Version { get; set; }

    public int Hash { get; set; }

    public long AtMs { get; set; }

    public bool IsGone { get; set; }

    public bool IsHeld { get; set; }

    public bool IsUnsure { get; set; }

    /// <summary>The event, kept while only other sites have the resource, since these may go away without one.</summary>
    public WatchEvent? Event { get; set; }
}

/// <summary>What a watch does with news of a replicant that no site shows.</summary>
internal enum Absence
{
    /// <summary>The client gets nothing.</summary>
    Hide,

    /// <summary>The client gets nothing yet: either the deletion is still to come, or no site has responded.</summary>
    LookAgain,

    /// <summary>The news is of a site's own resource, and the replicant is forgotten.</summary>
    Forget,

    /// <summary>The client gets the deletion.</summary>
    Delete,
}

/// <summary>One piece of news of a replicant, and what the client of a watch is to get for it. Pure.</summary>
/// <param name="news">A site's event, or the occasion to look again without one.</param>
/// <param name="last">What the client got last; null for nothing.</param>
internal sealed class AggregateEvent(SiteNews news, Aggregate aggregate, SentAggregate? last, string here)
{
    public SiteNews News => news;

    public Aggregate Aggregate => aggregate;

    public SentAggregate? Last => last;

    /// <summary>Whether the resource may be divided between other sites, so that only a member knows the sum.</summary>
    public bool NeedsMember { get; init; }

    public bool IsDeletion => news.Event?.Kind == WatchEventKind.Deleted;

    /// <summary>Whether a site has sent the resource in a new state.</summary>
    public bool IsUpdate => news.Event is not null && !IsDeletion;

    /// <summary>The replicant's sites, as the client is told them.</summary>
    public string SiteNames => string.Join(',', aggregate.Sites.Order(StringComparer.Ordinal));

    /// <summary>
    /// Whether the event is of its site's own resource. The name may be one's after the deletion here, and at a site without a replica.
    /// </summary>
    public bool IsOfNamesake => (news.Event is not null && !aggregate.Sites.Contains(news.Site))
        || (IsUpdate && aggregate.Division is null
            && (aggregate.LacksReplica(news.Site) || (aggregate.IsDeletedHere && news.Site == here)));

    private bool IsSum => aggregate.Division is not null || NeedsMember;

    /// <summary>Whether a site's representation may stand for the replicant.</summary>
    public bool MayShow(string site) => aggregate.Sites.Contains(site) && (aggregate.Division is not null || !aggregate.LacksReplica(site));

    /// <summary>Whether the event itself has a site's representation.</summary>
    public bool HasStateOf(string site) => site == news.Site && IsUpdate && !aggregate.IsDeletedHere;

    /// <summary>Whether the news is an event of a site.</summary>
    public bool IsEventOf(string site) => site == news.Site && news.Event is not null;

    /// <summary>Decides where none of the <paramref name="candidates"/> has shown the resource.</summary>
    public Absence WhereNoneShows(string[] candidates)
    {
        if (IsUpdate) return aggregate.IsDeletedHere ? Absence.Forget : Absence.Hide;
        if (last is { IsGone: true }) return Absence.Hide;
        if (!IsDeletion) return last?.Event is null ? Absence.LookAgain : Absence.Delete;

        // The site that shows it sends the deletion too, after the events that it has still to send.
        return last is { IsUnsure: false } && last.By != news.Site && candidates.Contains(last.By) ? Absence.Hide : Absence.Delete;
    }

    /// <summary>
    /// Whether the state that was fetched from the showing site must wait: that site's own event is still to come, or the client has let go
    /// of the resource. A sum is sent with each share.
    /// </summary>
    /// <param name="seen">How far the client has seen the showing site.</param>
    public bool IsPremature(string by, WatchEvent shown, SiteVersion? seen)
    {
        if (IsEventOf(by)) return false;
        var isComing = !IsSum && (seen is not { Shown: Shown.All } || shown.Version > seen.Value.Number);
        return isComing || (last is { IsGone: true } && last.By == by);
    }

    /// <summary>Whether the client has <paramref name="now"/> already.</summary>
    /// <param name="needsParts">Whether the other sites' replicas count for it.</param>
    public bool Repeats(SentAggregate now, bool needsParts)
    {
        if (IsSum) return false;
        var changesNothing = IsUpdate && !IsEventOf(now.By) && !needsParts && !now.IsHeld;
        if (last is null) return changesNothing;
        return !last.IsGone && last.By == now.By && last.Hash == now.Hash && (changesNothing || last.Version == now.Version);
    }
}
