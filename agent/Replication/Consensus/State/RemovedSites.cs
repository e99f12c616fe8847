using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>The sites that a person has removed from a group. No later operation waits for them, and they decide none.</summary>
/// <remarks>
/// During a replay the table may know of a removal before its entry is applied again. So a removal counts only for entries with a higher
/// index, as it did the first time. For the same reason the times are kept during which a site was removed that has come back.
/// </remarks>
internal sealed class RemovedSites(ImmutableArray<string> sites, IReadOnlyDictionary<string, long>? stored, IEnumerable<Absence>? past)
{
    private readonly Dictionary<string, long> _indices = stored is null ? [] : new(stored, StringComparer.Ordinal);
    private readonly List<Absence> _past = [.. past ?? []];

    /// <summary>The index of each site's removal. A site that has come back is not among them.</summary>
    public IReadOnlyDictionary<string, long> Indices => _indices;

    /// <summary>The removals that have ended, oldest first.</summary>
    public IReadOnlyList<Absence> Past => _past;

    public void Add(string site, long index)
    {
        if (!_past.Any(absence => absence.Site == site && absence.From == index)) _indices[site] = index;
    }

    /// <summary>Ends a site's removal with the entry at <paramref name="index"/>, unless a replay finds it ended.</summary>
    public void End(string site, long index)
    {
        if (!_indices.TryGetValue(site, out var removedAt) || removedAt > index) return;
        _indices.Remove(site);
        _past.Add(new Absence(site, removedAt, index));
        if (_past.Count > Bounds.AbsencesKept) _past.RemoveAt(0);
    }

    /// <summary>Whether a site was removed before the entry at <paramref name="index"/>, and had not come back.</summary>
    public bool IsRemoved(string site, long index)
    {
        foreach (var absence in _past)
        {
            if (absence.From < index && index <= absence.Until && absence.Site == site) return true;
        }

        return _indices.TryGetValue(site, out var removedAt) && removedAt < index;
    }

    /// <summary>The deciding site of the proposal at <paramref name="index"/>: its origin, if that is a remaining site.</summary>
    public string DeciderOf(Operation operation, long index) =>
        sites.Contains(operation.Origin) && !IsRemoved(operation.Origin, index) ? operation.Origin : FirstRemaining(index);

    public string FirstRemaining(long index) => sites.FirstOrDefault(site => !IsRemoved(site, index)) ?? sites[0];

    /// <summary>Ends a new operation's steps at the removed sites.</summary>
    public void ExcludeFrom(OperationState operation, long index)
    {
        foreach (var site in sites)
        {
            if (IsRemoved(site, index) && operation.StepAt(site) == SiteStep.Pending) operation.Set(site, SiteStep.Removed, null);
        }
    }
}
