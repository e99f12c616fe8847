using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Aggregates;

namespace Cheops.Agent.Spread.Items;

/// <summary>What is known of a request for one resource at several sites before they are asked.</summary>
internal sealed class ItemFacts
{
    /// <summary>This site.</summary>
    public required string Here { get; init; }

    /// <summary>The resource's id or name in the path.</summary>
    public required string Id { get; init; }

    /// <summary>The resource's kind; null where no profile has it.</summary>
    public ResourceProfile? Kind { get; init; }

    public bool IsRead { get; init; }

    /// <summary>Whether the sites are asked the client's own GET, so that the chosen site's response serves the client.</summary>
    public bool IsPlainGet { get; init; }

    /// <summary>Whether the resource is the parent below which the request acts, and not the request's own.</summary>
    public bool IsParent { get; init; }

    /// <summary>Whether the request may create something, or delete something that no read shows, if no site has the resource.</summary>
    public bool MayCreate { get; init; }

    /// <summary>Whether <c>deep</c> places the resource.</summary>
    public bool IsPlacing { get; init; }

    /// <summary>Whether no alternative of the scope follows.</summary>
    public bool IsLast { get; init; } = true;

    /// <summary>Whether the sites are those that are shown here, and not those of a scope.</summary>
    public bool IsUnscoped { get; init; }

    /// <summary>Whether only the index has named the sites, so that only a user whom the service admits may learn of them.</summary>
    public bool HidesSites { get; init; }

    /// <summary>Whether another site's agent has sent the request.</summary>
    public bool IsFromSite { get; init; }

    /// <summary>Whether the client sends <c>Cheops-Partial: refuse</c>.</summary>
    public bool RefusesPartial { get; init; }

    /// <summary>Whether the statuses of the kind's replicas can be combined.</summary>
    public bool HasStatusRules { get; init; }

    /// <summary>Whether the client is shown replicas as an aggregate.</summary>
    public bool ReadsAggregates { get; init; }

    /// <summary>Whether this agent can replicate a change.</summary>
    public bool CanReplicate { get; init; }

    /// <summary>The resource's path, where a client with a scope sets its state or is about to; else null.</summary>
    public string? AppliedPath { get; init; }

    /// <summary>The aggregate that the client is shown if the chosen site is one of its sites; null for none.</summary>
    public Aggregate? Aggregate { get; init; }
}

/// <summary>What this site knows of a resource once the sites have responded.</summary>
/// <param name="Replicant">What the index has at its path; null for nothing.</param>
/// <param name="IsMirrored">Whether it lives at one site and is mirrored here.</param>
internal readonly record struct LocalKnowledge(Replicant? Replicant, bool IsMirrored);
