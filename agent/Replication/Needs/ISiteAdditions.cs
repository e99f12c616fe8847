using System.Collections.Immutable;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>On whose behalf, and how, sites get a replica.</summary>
internal sealed class Addition
{
    /// <summary>The user who reads, copies and moves; null for the operator.</summary>
    public Principal? User { get; init; }

    /// <summary>The operator that a resource gets which is no replicant yet.</summary>
    public byte Operator { get; init; }

    /// <summary>Whether a different resource of the name is overwritten.</summary>
    public bool ReplacesOthers { get; init; }

    /// <summary>Further sites of a new replicant, which get their copies when they are back.</summary>
    public ImmutableArray<string> Away { get; init; } = [];

    /// <summary>The operator's command that this is part of; null for none.</summary>
    public CommandProgress? Progress { get; init; }
}

/// <summary>Gives a replicant, or an ordinary resource of this site, replicas at more sites.</summary>
internal interface ISiteAdditions
{
    /// <summary>Returns when the sites have whole copies: with an empty text, or with what is still under way.</summary>
    /// <exception cref="CommandException">A site gets no whole copy.</exception>
    Task<string> AddAsync(ReplicantKey key, ImmutableArray<string> sites, Addition how, CancellationToken cancellation);
}
