using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>A group with one order of its operations, in which a read can take a place.</summary>
internal interface IOrderedGroup : ISiteGroup
{
    /// <summary>Gives a read its place after the decided operations on a replicant, and waits until those are done here.</summary>
    Task<ReplicaHold> HoldAsync(ReplicantKey key, CancellationToken cancellation);

    /// <summary>Why a site's replica may differ from what the operations so far have made; null when nothing says so.</summary>
    string? WhyUnfit(ReplicantKey key, string site);
}

/// <summary>A protocol whose groups are ordered, as <c>&amp;&amp;</c> needs them.</summary>
internal interface IOrderedProtocol : IReplicationProtocol
{
    /// <inheritdoc cref="IReplicationProtocol.Find"/>
    new IOrderedGroup? Find(GroupId id);

    /// <inheritdoc cref="IReplicationProtocol.OpenAsync"/>
    new Task<IOrderedGroup> OpenAsync(ImmutableArray<string> sites, CancellationToken cancellation);

    /// <summary>Before this site ends: waits a while for the outcomes that other sites cannot record without it.</summary>
    Task DrainAsync() => Task.CompletedTask;

    ISiteGroup? IReplicationProtocol.Find(GroupId id) => Find(id);

    async Task<ISiteGroup> IReplicationProtocol.OpenAsync(ImmutableArray<string> sites, CancellationToken cancellation) =>
        await OpenAsync(sites, cancellation);
}
