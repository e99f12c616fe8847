using Cheops.Agent.Fleets.State;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>
/// Compares the resources that the sweep suspects with their edition. <c>CHEOPS_DRIFT</c> decides whether they are repaired.
/// </summary>
internal sealed class DriftWatch(FleetParts parts, Fleet fleet)
{
    /// <summary>The finding of a resource that is gone.</summary>
    public const string Missing = "is missing";

    private readonly HashSet<string> _suspects = new(StringComparer.Ordinal);

    // A crash may have set their baselines back to a state that the service has too.
    private readonly HashSet<string> _uncomparedSinceStart = new(StringComparer.Ordinal);

    // A person has written them for this site alone, and so accepts what their own fields hide.
    private readonly HashSet<string> _accepted = new(StringComparer.Ordinal);

    private readonly RepairBudget _budget = new(Edition.EntriesMax, parts.Time);

    /// <summary>What is wrong with each resource that has drifted.</summary>
    public IEnumerable<string> Findings =>
        fleet.Holdings.All.Where(static held => held is { Finding.Length: > 0, State: not HoldingState.Failed })
            .Select(static held => $"{held.Entry.Address} {held.Finding}")
            .Concat(fleet.Holdings.All.Where(static held => held.Own is [{ HidesChange: true }, ..]).Select(held =>
                $"{held.Entry.Address} keeps its own {held.Own[0].Name}, which hides a change of the fleet. To take the change, run "
                + $"'cheops replicants reset {held.Entry.Address}' at {parts.Site}. To keep the field, "
                + $"write it with only({parts.Site}) again"));

    /// <summary>This site's own fields, for people; empty for none.</summary>
    public string OwnFields => fleet.Holdings.All.Where(static held => !held.Own.IsEmpty).ToList() is [var first, ..] all
        ? Report.Shorten(
            $"{string.Join(", ", first.Own.Select(static own => own.Name).Order(StringComparer.Ordinal))} of {first.Entry.Address}"
            + (all.Count > 1 ? $" (and fields of {Plural.Of(all.Count - 1, "more resource")})" : ""))
        : "";

    /// <summary>Has each resource compared at its next observation, whatever that shows.</summary>
    public void Start()
    {
        lock (_suspects) _uncomparedSinceStart.UnionWith(Comparable.Select(static held => held.Entry.Address));
    }

    /// <summary>Takes the result of an observation. A resource with a finding is compared also when it is as its baseline has it.</summary>
    public void Notice(string address, bool isSuspect)
    {
        if (fleet.Holdings.At(address) is not { } held || held.Entry.Is(EntryMarks.Run)) return;
        lock (_suspects)
        {
            if (!isSuspect && held.Finding.Length == 0 && !_uncomparedSinceStart.Contains(address)) return;
            _suspects.Add(address);
        }

        fleet.Follower.Chore.Enqueue();
    }

    /// <summary>Has a resource compared at once whose own fields have changed. A box may be lost at any time.</summary>
    public void NoteOwnFields(string address, bool areAccepted)
    {
        lock (_suspects)
        {
            _suspects.Add(address);
            if (areAccepted) _accepted.Add(address);
        }

        fleet.Follower.Chore.Enqueue();
        if (!areAccepted) return;
        fleet.Follower.Chore.Request();
        fleet.Follower.Chore.Tick();
    }

    /// <summary>Stores that a read has not shown a resource, until the next pass compares it. The caller has the fleet's turn.</summary>
    public void NoteMissing(Holding held)
    {
        fleet.Holdings.Put(held with { Finding = Missing });
        Notice(held.Entry.Address, isSuspect: true);
    }

    /// <summary>Has the next pass compare every resource.</summary>
    public void SuspectAll()
    {
        lock (_suspects) _suspects.UnionWith(Comparable.Select(static held => held.Entry.Address));
    }

    /// <summary>The resources that can drift. A run is not missed.</summary>
    public IEnumerable<Holding> Comparable => fleet.Holdings.All.Where(static held => held.Exists && !held.Entry.Is(EntryMarks.Run));

    /// <summary>Compares the suspects, and marks those that the next steps are to repair. The caller has the fleet's turn.</summary>
    /// <param name="edition">The edition that those steps follow.</param>
    /// <param name="isNewEdition">Whether all resources are compared, and their drift is repaired whatever the setting.</param>
    public async Task LookAsync(Edition edition, bool isNewEdition)
    {
        List<string> suspects, accepted;
        lock (_suspects)
        {
            (suspects, accepted) = ([.. _suspects.Order(StringComparer.Ordinal)], [.. _accepted]);
            _suspects.Clear();
            _accepted.Clear();
        }

        foreach (var held in accepted.Select(fleet.Holdings.At).Where(static held => held?.Own is [{ HidesChange: true }, ..]))
            fleet.Holdings.Put(held! with { Own = [.. held.Own.Select(static own => own with { HidesChange = false })] });

        foreach (var held in isNewEdition ? Comparable : suspects.Select(fleet.Holdings.At).OfType<Holding>())
        {
            if (held.IsStale || fleet.Holdings.Find(held.Id) is null || fleet.Editions.Read(held.Entry.Content) is not { } content)
                continue;
            var result = await parts.Resources.CompareAsync(fleet.Head, held, content);
            if (result.State == StepState.Waiting) continue;

            lock (_suspects) _uncomparedSinceStart.Remove(held.Entry.Address);
            parts.Resources.BeginRepair(held, out var cause)?.Dispose();
            var (finding, seen) = (FindingOn(held, result, cause), held.Seeing(result.Own));
            var repairs = finding.Length > 0 && cause.Length == 0 && (isNewEdition || MayRepair(edition, held.Entry, finding));
            if (repairs || finding != held.Finding || seen != held) fleet.Holdings.Put(seen with { Finding = finding, IsStale = repairs });
            if (repairs && result.State == StepState.Missing) await BringContainersAsync(held.Entry);
        }
    }

    /// <summary>Forgets those of some resources that are gone, and returns the others. The caller has the fleet's turn.</summary>
    public async Task<List<Holding>> ReleaseMissingAsync(IEnumerable<Holding> holdings)
    {
        var left = new List<Holding>();
        foreach (var held in holdings)
        {
            if (await IsMissingAsync(held)) fleet.Holdings.Release(held);
            else left.Add(held);
        }

        return left;
    }

    /// <summary>Keeps a step from writing a resource that a client may have changed here. The caller has the fleet's turn.</summary>
    /// <param name="held">The resource.</param>
    /// <param name="wanted">The content that the step would write.</param>
    /// <param name="cause">That client's request.</param>
    /// <returns>The step's result; null when the resource has no such change.</returns>
    public async Task<StepResult?> WithholdAsync(Holding held, byte[] wanted, string cause)
    {
        var result = await parts.Resources.CompareAsync(fleet.Head, held, wanted);
        if (result.State == StepState.Failed && fleet.Editions.Read(held.Entry.Content) is { } former)
            result = await parts.Resources.CompareAsync(fleet.Head, held, former);
        if (result.State is StepState.Done or StepState.Waiting) return result.State == StepState.Done ? null : result;

        var finding = FindingOn(held, result, cause);
        if (held.IsStale || finding != held.Finding) fleet.Holdings.Put(held with { Finding = finding, IsStale = false });
        return StepResult.Done;
    }

    /// <summary>Reads all resources for a person's check, after a pass without findings. Returns what is wrong; null for nothing.</summary>
    /// <remarks>A field that no write has set is no finding, since the service may make it for itself. Only a person can tell.</remarks>
    public async Task<string?> CheckWholeAsync()
    {
        using var turn = await fleet.TakeTurnAsync();
        var differing = new List<string>();
        foreach (var held in Comparable)
        {
            var result = fleet.Editions.Read(held.Entry.Content) is { } content
                ? await parts.Resources.CompareWholeAsync(fleet.Head, held, content)
                : new(StepState.Waiting, "its content is being fetched");
            if (result.State == StepState.Failed) differing.Add($"{held.Entry.Address} {Report.Shorten(result.Detail)}");
            else if (result.State == StepState.Missing) return $"{held.Entry.Address} {Missing}";
            else if (result.State != StepState.Done) return $"{held.Entry.Address} cannot be checked: {Report.Shorten(result.Detail)}";
        }

        return differing is not [var first, ..] ? null
            : $"{first}{(differing.Count > 1 ? $" (and {Plural.Of(differing.Count - 1, "more resource")})" : "")}. "
                + $"No write to the fleet {fleet.Name} "
                + "has set the differing fields. Set them with the fleet's scope, or list them as 'siteSpecific' in the profile";
    }

    // The cause that was named first stays, since later writes came after the difference.
    private string FindingOn(Holding held, StepResult result, string cause)
    {
        var finding = result.State == StepState.Missing ? Missing : Report.Shorten(result.Detail);
        if (finding.Length == 0 || cause.Length == 0) return finding;
        finding += ", possibly by ";
        return held.Finding.StartsWith(finding, StringComparison.Ordinal)
            ? held.Finding
            : Report.Shorten($"{finding}{cause}. No edition changes it until you run {fleet.RepairCommand}");
    }

    private bool MayRepair(Edition edition, Entry entry, string finding)
    {
        if (!edition.Entries.Any(one => one.Address == entry.Address)) return false;
        if (parts.DriftOf(fleet.Head.Service) != DriftMode.Repair || _budget.IsSpent(entry.Address)) return false;
        _budget.Spend(entry.Address);
        parts.Warn($"{entry.Address} of the fleet {fleet.Name} {finding}. The agent is repairing it (CHEOPS_DRIFT)");
        return true;
    }

    // The sweep does not look at a container that is only brought along, and may come to another one later than to its contents.
    private async Task BringContainersAsync(Entry entry)
    {
        foreach (var held in fleet.Holdings.All.Where(one => entry.Containers.Contains(Entry.NameOf(one.Entry.Address))))
        {
            if (held is { State: HoldingState.Passed, IsStale: false })
                fleet.Holdings.Put(held with { IsStale = true });
            else if (held is { Exists: true, IsStale: false } && await IsMissingAsync(held))
                fleet.Holdings.Release(held);
        }
    }

    private async Task<bool> IsMissingAsync(Holding held) => fleet.Editions.Read(held.Entry.Content) is { } content
        && (await parts.Resources.CompareAsync(fleet.Head, held, content)).State == StepState.Missing;
}
