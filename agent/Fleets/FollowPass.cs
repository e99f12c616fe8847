using Cheops.Agent.Fleets.State;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>Runs the steps of one pass in their order, and goes on past a refusal with what does not depend on it.</summary>
/// <param name="parts">The site.</param>
/// <param name="fleet">The fleet. The caller has its turn.</param>
/// <param name="steps">Carries a step out.</param>
/// <param name="whyWaiting">Why a step is not to begin yet; null when it may.</param>
internal sealed class FollowPass(FleetParts parts, Fleet fleet, FollowSteps steps, Func<FollowStep, Task<string?>> whyWaiting)
{
    private readonly Dictionary<ObjectHash, string> _releases = [];
    private readonly List<StepResult> _refusals = [];

    private HeldBack Held => field ??= new(ReleaseOf, fleet.Holdings.Find);

    /// <summary>The first refusal, else the step that waits.</summary>
    /// <param name="all">The steps.</param>
    /// <param name="plan">Their plan; null for steps that are no edition's.</param>
    public async Task<StepResult> RunAsync(List<FollowStep> all, FollowPlan? plan)
    {
        // These refusals are known beforehand, so nothing of their releases is begun.
        var unusable = all.Where(step => step.Kind == FollowStepKind.Write && fleet.SiteEdition.Refusals.ContainsKey(step.Entry.Address));
        foreach (var step in unusable)
        {
            _refusals.Add(await steps.RunAsync(step));
            Held.Refuse(step.Entry);
        }

        foreach (var step in all)
        {
            parts.Closing.ThrowIfCancellationRequested();
            if (Held.Holds(step) || IsEarlyDeletion(step, plan))
            {
                if (Held.Stops(step)) break;
                continue;
            }

            var result = await whyWaiting(step) is { } why ? new(StepState.Waiting, why) : await steps.RunUnlessRefusedAsync(step);
            if (result.State == StepState.Done) continue;
            if (result.MayClash && plan is not null) result = await MakeWayAsync(step, result, plan);
            if (result.State == StepState.Waiting) return _refusals.Count == 0 ? result : Refusal() with { GoesOn = true };

            _refusals.Add(result);
            if (step.Kind == FollowStepKind.AwaitRun) break;
            Held.Refuse(step.Entry);
        }

        return _refusals.Count == 0 ? StepResult.Done : Refusal();
    }

    // A report is cut short, so the numbers come before the service's text.
    private StepResult Refusal()
    {
        string[] others =
        [
            .. _refusals.Count > 1 ? [$"{Plural.Of(_refusals.Count - 1, "more resource")} refused"] : (string[])[],
            .. Held.Waiting > 0 ? [$"{Held.Waiting} held back"] : (string[])[],
        ];
        var (first, at) = (_refusals[0], _refusals[0].Detail.IndexOf(": ", StringComparison.Ordinal));
        return others is [] || at < 0 ? first : first with { Detail = first.Detail.Insert(at, $" ({string.Join(", ", others)})") };
    }

    // A refused change may be what has moved a resource out of the deletion's cascade.
    private bool IsEarlyDeletion(FollowStep step, FollowPlan? plan) =>
        !Held.IsEmpty && step.Kind == FollowStepKind.Delete && plan is not null && WhyNotDeletedEarly(step.Entry, plan) is not null;

    private string ReleaseOf(Entry entry)
    {
        if (entry.Release.Length > 0) return entry.IsSyncHook ? "" : entry.Release;

        // An entry whose overrides are refused has no content of this site's.
        if (entry.Content.IsNone)
            entry = fleet.Editions.Find(fleet.Follower.Progress.Edition.Root)?.Entries.FirstOrDefault(one => one.Id == entry.Id) ?? entry;
        return _releases.TryGetValue(entry.Content, out var known)
            ? known
            : _releases[entry.Content] = EditionReview.FactsOf(parts, fleet, entry)?.Release ?? "";
    }

    // An edition has no earlier states, so a later deletion or change may be what has freed a name at the author.
    private async Task<StepResult> MakeWayAsync(FollowStep refused, StepResult refusal, FollowPlan plan)
    {
        var (collection, hasMoved, advice) = (refused.Entry.Collection, false, "");
        foreach (var step in plan.Steps.SkipWhile(one => one != refused).Skip(1))
        {
            var isSibling = step.Entry.Collection == collection;
            if (Held.Holds(step)) continue;
            if (step.Kind == FollowStepKind.Delete)
            {
                hasMoved |= await WriteEarlierAsync(step.Entry, refused, plan);
                if (WhyNotDeletedEarly(step.Entry, plan) is { } reason)
                {
                    if (isSibling) advice = $". {reason}. Use another name until this site is ready";
                    continue;
                }

                // No profile need name every reference that the service follows.
                fleet.Follower.Drift.SuspectAll();
            }
            else if (!isSibling || step.Kind != FollowStepKind.Write || fleet.Holdings.Find(step.Entry.Id) is not { Exists: true })
            {
                continue;
            }

            hasMoved |= (await steps.RunAsync(step)).State != StepState.Failed;
        }

        if (hasMoved) steps.ForgetRefusals();
        return hasMoved ? refusal with { State = StepState.Waiting } : refusal with { Detail = refusal.Detail + advice };
    }

    // No write passes a run that it waits for, or goes before a resource that it refers to.
    private async Task<bool> WriteEarlierAsync(Entry deleted, FollowStep refused, FollowPlan plan)
    {
        var earlier = plan.OvertakenBy(deleted, fleet.Holdings.All).Select(static entry => entry.Id).ToHashSet();
        var writes = plan.Steps.SkipWhile(one => one != refused).Skip(1).TakeWhile(static one => one.Kind != FollowStepKind.AwaitRun)
            .Where(static one => one.Kind == FollowStepKind.Write);
        var (lacking, hasMoved) = (new HashSet<long>(), false);
        foreach (var write in writes.Prepend(refused))
        {
            if (fleet.Holdings.Find(write.Entry.Id) is null) lacking.Add(Entry.NameOf(write.Entry.Address));
            else if (write != refused && earlier.Contains(write.Entry.Id) && !write.Entry.Needs.Any(lacking.Contains) && !Held.Holds(write))
                hasMoved |= (await steps.RunAsync(write)).State != StepState.Failed;
        }

        return hasMoved;
    }

    private string? WhyNotDeletedEarly(Entry deleted, FollowPlan plan) =>
        plan.EndangeredBy(deleted, fleet.Holdings.All) is { } dependent ? $"{dependent.Address} still depends on a deleted resource"
        : plan.OvertakenBy(deleted, fleet.Holdings.All).FirstOrDefault() is { } changed
            ? $"{changed.Address} may lack a change that preceded the deletion of {deleted.Address}"
        : null;
}
