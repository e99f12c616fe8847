namespace Cheops.Agent.Profiles;

/// <summary>What a service does with one kind of resource beyond the conventions of REST. The default value has no trait.</summary>
/// <remarks>
/// A profile states only <see cref="NamesAllSiteFields"/>.
/// A kind with a <c>guard</c> or a <c>deletionGuard</c> is taken to behave like Kubernetes' kinds, and
/// <see cref="Of"/> alone draws that conclusion.
/// </remarks>
public readonly struct KindTraits
{
    /// <summary>
    /// Whether the profile names every field that belongs to a site. No other field is then guessed to be an id, a time, a link, a
    /// counter or a revision.
    /// </summary>
    public bool NamesAllSiteFields { get; init; }

    /// <summary>
    /// Whether reads show what a write has set, writes take what a read has shown, and the response to a write is the resource. No
    /// field is then write-only or an instruction, and the service derives the same values at each site.
    /// </summary>
    public bool EchoesWrites { get; init; }

    /// <summary>Whether a resource records who has written each field, so that the fields of a site's controllers are known.</summary>
    public bool RecordsWriters { get; init; }

    /// <summary>Whether a change may name the resource's version in its body, among the site-specific fields.</summary>
    public bool HasVersionInBody { get; init; }

    /// <summary>Whether the service certainly takes a PATCH, so that no PUT has to stand in for one.</summary>
    public bool TakesPatches { get; init; }

    /// <summary>Whether the service itself refuses a change that would bring a deleted resource back.</summary>
    public bool RefusesRevival { get; init; }

    /// <summary>Whether the body of a request below an item has the item's own fields.</summary>
    public bool ActionsHaveItemFields { get; init; }

    /// <summary>Whether a starting service may respond with 404 because it has not loaded the kind yet.</summary>
    public bool MayBeServedLate { get; init; }

    /// <summary>Whether a DELETE has its options in its body, and is confirmed with a body.</summary>
    public bool DeletesWithBodies { get; init; }

    /// <summary>The traits that a kind's preconditions imply.</summary>
    public static KindTraits Of(bool hasGuard, bool hasDeletionGuard, bool listsAllSiteFields = false) => new()
    {
        NamesAllSiteFields = hasGuard || listsAllSiteFields,
        EchoesWrites = hasGuard,
        RecordsWriters = hasGuard,
        HasVersionInBody = hasGuard,
        TakesPatches = hasGuard,
        RefusesRevival = hasGuard,
        ActionsHaveItemFields = hasGuard,
        MayBeServedLate = hasGuard,
        DeletesWithBodies = hasDeletionGuard,
    };
}
