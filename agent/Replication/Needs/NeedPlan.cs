using System.Collections.Immutable;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Needs;

/// <summary>What <c>deep</c> is to bring to some sites, and what people must be told of the rest.</summary>
/// <param name="user">Who asks.</param>
/// <param name="sites">The sites, this one among them.</param>
internal sealed class NeedPlan(Principal user, ImmutableArray<string> sites)
{
    public Principal User => user;

    public ImmutableArray<string> Sites => sites;

    /// <summary>Whether the user is the site's operator.</summary>
    public bool IsOfOperator { get; init; }

    /// <summary>The operator's command; null for a client's request.</summary>
    public CommandProgress? Progress { get; init; }

    /// <summary>The operator of new replicants.</summary>
    public byte Operator { get; init; }

    /// <summary>Whether an application is placed by <c>%</c>, so that only kinds come along which belong at each site.</summary>
    public bool IsPlacing { get; init; }

    /// <summary>Whether the resource that was asked for is divided between the sites.</summary>
    public bool IsForShares { get; init; }

    /// <summary>The resources that were asked for themselves. They come whatever their kind.</summary>
    public HashSet<ReplicantKey> Wanted { get; } = [];

    public HashSet<ReplicantKey> Seen { get; } = [];

    /// <summary>The needs that it counts on (<see cref="NeedClaims"/>).</summary>
    public List<ReplicantKey> Claimed { get; } = [];

    /// <summary>What is still to be brought, each after what it needs.</summary>
    public List<Cargo> Queue { get; } = [];

    /// <summary>What has been brought.</summary>
    public List<NeedFinding> Brought { get; } = [];

    /// <summary>What stays where it is, and why.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>What was to be brought, and has not arrived.</summary>
    public List<string> Failures { get; } = [];

    /// <summary>Why the resource that was asked for cannot be made at all sites; null when it can.</summary>
    public Problem? Refusal { get; set; }
}

/// <summary>One resource that is to be brought.</summary>
/// <param name="found">Where it is missing.</param>
/// <param name="subject">The resource that needs it, as messages name it.</param>
/// <param name="isRequired">Whether the resource that was asked for cannot be made without it.</param>
internal sealed class Cargo(NeedFinding found, string subject, bool isRequired)
{
    public NeedFinding Found => found;

    public string Subject => subject;

    public bool IsRequired => isRequired;
}
