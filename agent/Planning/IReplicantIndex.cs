using System.Collections.Immutable;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>Tells which requests name a replicant, by meta-id or by a local id.</summary>
public interface IReplicantIndex
{
    /// <summary>Whether there may be any replicant; false is certain. Never blocks.</summary>
    bool Any => true;

    /// <summary>
    /// Whether a path may name a replicant; false is certain. Asked once for every request that comes from a client or a
    /// workflow: answers in well under a microsecond, allocates nothing and never blocks.
    /// </summary>
    /// <param name="service">The service that is addressed.</param>
    /// <param name="path">The path as it came, percent-encoded, without the scope prefix and the query.</param>
    bool MayName(string service, ReadOnlySpan<byte> path);

    /// <summary>The replicant that a path names, or null: not replicated. May read the disk: not for threads that serve sockets.</summary>
    /// <param name="service">The service that is addressed.</param>
    /// <param name="path">The path as it came, percent-encoded, without the scope prefix and the query.</param>
    Replicant? Find(string service, ReadOnlySpan<byte> path);

    /// <summary>
    /// The sites that have the replicant of which a path has the meta-id, where this site is to have a replica and has none; none for
    /// everything else. May read the disk: not for threads that serve sockets.
    /// </summary>
    IEnumerable<string> SitesInstead(string service, ReadOnlySpan<byte> path) => [];

    /// <summary>Whether that replicant of <see cref="SitesInstead"/> has the operator <c>&amp;&amp;</c>. May read the disk.</summary>
    bool IsStrongElsewhere(string service, ReadOnlySpan<byte> path) => false;

    /// <summary>Whether a service may have a resource of which several sites have shares; false is certain. Never blocks.</summary>
    bool HasDivided(string service) => false;

    /// <summary>
    /// Whether a service may have something that only holds others and is one place at several sites; false is certain. Never blocks,
    /// allocates nothing.
    /// </summary>
    bool HasPlaces(string service) => false;

    /// <summary>The paths of a service's such places. May read the disk: not for threads that serve sockets.</summary>
    IReadOnlyCollection<string> PlacesOf(string service) => [];

    /// <summary>
    /// The sites that have, or had, shares of a service's resources here. May read the disk: not for threads that serve sockets.
    /// </summary>
    IReadOnlyCollection<string> SitesWithShares(string service) => [];

    /// <summary>
    /// Whether a site that is there has still to carry out a change of the replicant that a path names. May read the disk: not for threads
    /// that serve sockets.
    /// </summary>
    bool IsUnderWay(string service, ReadOnlySpan<byte> path) => false;
}

/// <summary>One replicated resource, as far as planning needs it.</summary>
/// <param name="MetaId">The id that stands for it at every site.</param>
/// <param name="Operator">How its replicas are kept the same.</param>
/// <param name="Sites">The sites that hold a replica, at least one.</param>
/// <param name="Record">What the table keeps of it; null where only the plan matters.</param>
public sealed record Replicant(string MetaId, ReplicationOperator Operator, ImmutableArray<string> Sites, ReplicantRecord? Record = null)
{
    /// <summary>Whether no command can give another site a copy of it.</summary>
    public bool IsNeverCopied { get; init; }
}

/// <summary>The index of an agent that holds no replicants.</summary>
public sealed class EmptyReplicantIndex : IReplicantIndex
{
    /// <summary>The one there is.</summary>
    public static EmptyReplicantIndex Instance { get; } = new();

    private EmptyReplicantIndex()
    {
    }

    /// <inheritdoc/>
    public bool Any => false;

    /// <inheritdoc/>
    public bool MayName(string service, ReadOnlySpan<byte> path) => false;

    /// <inheritdoc/>
    public Replicant? Find(string service, ReadOnlySpan<byte> path) => null;
}
