using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Spread.Items;

/// <summary>What is known of a request for one resource among the sites of <c>&amp;</c> before they are asked.</summary>
internal sealed class ReplicaFacts
{
    /// <summary>This site.</summary>
    public required string Here { get; init; }

    /// <summary>The resource's id or name in the path.</summary>
    public required string Id { get; init; }

    /// <summary>The resource's kind; null where no profile has it.</summary>
    public ResourceProfile? Kind { get; init; }

    public bool IsRead { get; init; }

    /// <summary>Whether the request reads the resource itself, so that the first site's response may serve the client.</summary>
    public bool ReadsItem { get; init; }

    public bool IsDeletion { get; init; }

    /// <summary>Whether the client only shows what it reads, and never creates what it does not find.</summary>
    public bool OnlyShows { get; init; }

    /// <summary>Whether the client applies a manifest, and so creates what it does not find.</summary>
    public bool Applies { get; init; }

    /// <summary>Whether resources of the kind belong to their sites, so that nobody means to create one at all sites.</summary>
    public bool IsOfItsSite => Kind is { IsFoundAnywhere: true } or { Visibility: Visibility.Local };

    /// <summary>Whether the request means any site's own resource of that name.</summary>
    public bool MeansAnySite => IsOfItsSite || (IsRead && (OnlyShows || IdShape.IsUnique(Id)));

    /// <summary>Whether a site's controller may have made the resource, which then never becomes a replicant.</summary>
    public bool MayBeOwned => Kind is { StaysHere.IsEmpty: false };
}

/// <summary>What the other sites show after a 404 at the first.</summary>
/// <param name="First">The site with the 404.</param>
/// <param name="Others">The other sites of the scope.</param>
/// <param name="Ending">The replicant that the first site has, or has deleted of late, at that path; null for none.</param>
internal sealed record ReplicaSearch(SiteObservation First, SiteObservations Others, Replicant? Ending = null)
{
    /// <summary>A site with a replica of a replicant that the first site belongs to; null for none.</summary>
    public SiteObservation? Replica => Others.Having.FirstOrDefault(one => one.Replicas.Sites.Contains(First.Site));

    /// <summary>That site, else any that has something at the path; null for none.</summary>
    public SiteObservation? Found => Replica ?? Others.Having.FirstOrDefault();

    /// <summary>The states of <see cref="Ending"/>.</summary>
    public ReplicaStates EndingStates { get; init; } = ReplicaStates.None;

    /// <summary>Whether a controller has made what was found (<see cref="ReplicaChoice.DependsOnOwner"/>).</summary>
    public bool IsOwned { get; init; }

    /// <summary>Whether the client is shown <see cref="Replica"/> as an aggregate.</summary>
    public bool HasAggregate { get; init; }
}

/// <summary>
/// Chooses the site for a request for one resource under <c>&amp;</c>: 1. the first site has it, and a replicant is shown as the
/// aggregate; 2. after a 404 there, another site may still have its replica; 3. or a resource of its own, which gets the request if nobody
/// could mean to create it at all sites. Otherwise the 404 stands, so that a client that looks before it creates goes on to create it.
/// Pure.
/// </summary>
internal static class ReplicaChoice
{
    /// <summary>Decides after the response of the first site.</summary>
    public static ItemDecision AfterFirst(ReplicaFacts facts, SiteObservation first, bool hasAggregate)
    {
        // A client that is shown another site's replica would not bring back the one that is gone here.
        if (first.Status == 404) return facts.Applies && first.Site == facts.Here ? AsPlanned(facts, first) : new(ItemAction.AskOthers);
        if (!first.Has) return AsPlanned(facts, first);
        if (hasAggregate) return new(ItemAction.Aggregate, first);
        if (!facts.IsOfItsSite) return AsPlanned(facts, first);
        if (first.Site == facts.Here) return facts.IsDeletion ? new(ItemAction.DeleteOwn, first) : AsPlanned(facts, first);

        // A site outside the scope has no resource of its own to change instead.
        return facts.IsRead || first.HasReplica ? AsPlanned(facts, first) : new(ItemAction.Forward, first);
    }

    /// <summary>Whether the decision needs <see cref="ReplicaSearch.IsOwned"/>, which only the body of the response shows.</summary>
    public static bool DependsOnOwner(ReplicaFacts facts, ReplicaSearch search) =>
        facts is { MayBeOwned: true, MeansAnySite: false } && search.Found is { HasReplica: false };

    /// <summary>Decides after the responses of the other sites.</summary>
    public static ItemDecision AfterSearch(ReplicaFacts facts, ReplicaSearch search)
    {
        if (search.Found is not { } found) return WhereNoneHas(facts, search);
        if (IsMeant(facts, search, found)) return new(search.HasAggregate ? ItemAction.AskAndAggregate : ItemAction.Forward, found);
        var (at, planned) = (search.First.Site, AsPlanned(facts, search.First));
        if (!facts.IsRead && found.HasReplica) return planned;
        var text = $"{at} has no {facts.Id}, but {found.Site} has one of its own. Use the scope {found.Site} to reach it";
        return planned with { Notes = [ResponseNote.Warning(at, text)] };
    }

    private static bool IsMeant(ReplicaFacts facts, ReplicaSearch search, SiteObservation found) => search.IsOwned
        || (facts.IsRead ? facts.MeansAnySite || search.Replica is not null : facts.MeansAnySite && !found.HasReplica);

    private static ItemDecision WhereNoneHas(ReplicaFacts facts, ReplicaSearch search)
    {
        var (first, others, ending) = search;
        if (ending is not null && others.Missing.FirstOrDefault(IsStillToDelete) is { } late)
            return ItemDecision.Refuse(SpreadProblems.NotGoneYet(late.Site, others.NameWithReason(late)));
        if (facts.IsRead && ending is null && others.All.FirstOrDefault(static one => one.Outcome.RefusesReader) is { } refusing)
        {
            var warning = ResponseNote.Warning(first.Site, $"this response is from {refusing.Site}, which may have the resource");
            return new(ItemAction.Relay, refusing) { Notes = [warning] };
        }

        var planned = AsPlanned(facts, first);
        if (!facts.MeansAnySite && ending is null) return planned;
        return planned with { Notes = [.. ResponseNote.OfMissing(others, facts.Here, "search")] };

        bool IsStillToDelete(SiteObservation one) =>
            others.IsSilent(one) && ending.Sites.Contains(one.Site) && search.EndingStates.Is(one.Site, ReportedState.Pending);
    }

    // What another site's 401 means, the collaboration for one site knows.
    private static ItemDecision AsPlanned(ReplicaFacts facts, SiteObservation first)
    {
        if (facts.ReadsItem && (first.Status != 401 || first.Site == facts.Here)) return new(ItemAction.Relay, first);
        return new(facts.IsRead ? ItemAction.Forward : ItemAction.Replicate, first);
    }
}
