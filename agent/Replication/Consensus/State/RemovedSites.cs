using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>The sites that a person has removed from a group. No later operation waits for them, and they decide none.</summary>
/// <remarks>
/// During a replay the table may know of a removal before its entry is applied again. So a removal counts only for entries with a higher
/// index, as it did the first time.
/// </remarks>
internal sealed class RemovedSites(ImmutableArray<string> sites, IReadOnlyDictionary<string, long>? stored)
{
    private readonly Dictionary<string, long> _indices = stored is null ? [] : new(stored, StringComparer.Ordinal);

    /// <summary>The index of each site's removal.</summary>
    public IReadOnlyDictionary<string, long> Indices => _indices;

    public void Add(string site, long index) => _indices[site] = index;

    /// <summary>Whether a site was removed before the entry at <paramref name="index"/>.</summary>
    public bool IsRemoved(string site, long index) => _indices.TryGetValue(site, out var removedAt) && removedAt < index;

    /// <summary>The deciding site of the proposal at <paramref name="index"/>: its origin, if that is a remaining site.</summary>
    public string DeciderOf(Operation operation, long index) =>
        sites.Contains(operation.Origin) && !IsRemoved(operation.Origin, index) ? operation.Origin : FirstRemaining(index);

    public string FirstRemaining(long index) => sites.FirstOrDefault(site => !IsRemoved(site, index)) ?? sites[0];

    /// <summary>Ends a new operation's steps at the removed sites.</summary>
    public void ExcludeFrom(OperationState operation, long index)
    {
        foreach (var site in _indices.Keys)
        {
            if (IsRemoved(site, index) && operation.StepAt(site) == SiteStep.Pending) operation.Set(site, SiteStep.Removed, null);
        }
    }
}
