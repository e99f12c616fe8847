using Cheops.Agent.Fleets.State;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>
/// Carries out a follower's steps at this site's service, and keeps the holdings in step. The caller has the fleet's turn.
/// </summary>
internal sealed class FollowSteps(FleetParts parts, Fleet fleet)
{
    private static readonly StepResult Unread = new(StepState.Waiting, "its content is being fetched");

    /// <summary>How long a refused step is left alone while later ones are polled.</summary>
    private const int RefusalPauseMs = 30_000;

    private readonly Dictionary<(FollowStepKind Kind, long Id, ObjectHash Content), (StepResult Result, long At)> _refused = [];

    // The create that this start has begun and not finished. Any other that is only begun is settled by a read.
    private Holding? _creating;

    private Holdings Holdings => fleet.Holdings;

    private IFleetResources Resources => parts.Resources;

    /// <summary>Whether a person lets creates take over the site's own resources, and writes undo its clients' changes.</summary>
    public bool Overwrites { get; set; }

    /// <summary>The holdings for a plan. The create that goes on is none yet.</summary>
    public IEnumerable<Holding> Settled => Holdings.All.Where(static holding => holding.State != HoldingState.Begun);

    /// <summary>The holding of a create that is about to be sent: 16 random bytes, which name it, and the time.</summary>
    public static Holding Begin(FleetParts parts, Entry entry) => new(entry, HoldingState.Begun)
    {
        Local = new EntryWriter().Number(parts.Random()).Number(parts.Random()).Number(parts.NowUnixMs).Written,
    };

    /// <summary>Finds out what has become of the creates that an edition does not go on with.</summary>
    public async Task<StepResult> SettleBegunAsync(Edition edition)
    {
        foreach (var begun in Holdings.All.Where(static holding => holding.State == HoldingState.Begun))
        {
            if (begun == _creating && edition.Entries.Any(entry => entry.Id == begun.Id && entry.Content == begun.Entry.Content)) continue;
            var found = await FindAsync(begun);
            if (found.State == StepState.Waiting) return About(begun.Entry, found);
            if (found.State == StepState.Done) Keep(begun with { State = HoldingState.Written, Local = found.Local, IsStale = true });
            else Holdings.Forget(begun);
        }

        return StepResult.Done;
    }

    /// <summary>Has each refused step tried again at its next turn.</summary>
    public void ForgetRefusals() => _refused.Clear();

    /// <summary>Runs a step, unless it has just been refused. A pass that waits for a Job is repeated every second.</summary>
    public async Task<StepResult> RunUnlessRefusedAsync(FollowStep step)
    {
        var key = (step.Kind, step.Entry.Id, step.Entry.Content);
        if (_refused.TryGetValue(key, out var last) && !parts.HasPassed(last.At, RefusalPauseMs)) return last.Result;
        var result = await RunAsync(step);
        if (result.State == StepState.Failed) _refused[key] = (result, parts.Time.GetTimestamp());
        return result;
    }

    public async Task<StepResult> RunAsync(FollowStep step)
    {
        if (step.Kind != FollowStepKind.Release && fleet.SiteEdition.Refusals.GetValueOrDefault(step.Entry.Address) is { } refusal)
            return About(step.Entry, new(StepState.Failed, refusal));

        var held = Holdings.Find(step.Entry.Id);
        switch (step.Kind)
        {
            case FollowStepKind.Write:
                return About(step.Entry, await WriteAsync(step.Entry, held));
            case FollowStepKind.AwaitRun:
                return await ObserveAsync(held!);
            case FollowStepKind.Inherit:
                // Until the write that follows, the content says which fields the site has from the former resource.
                var content = step.Entry.Is(EntryMarks.Run) ? step.Entry.Content : step.Former!.Entry.Content;
                var marks = step.Entry.Marks | (step.Former!.Entry.Marks & EntryMarks.Overridden);
                Holdings.Put(step.Former with { Entry = step.Entry with { Content = content, Marks = marks }, IsStale = true });
                Holdings.Forget(step.Former);
                return StepResult.Done;
            case FollowStepKind.Release:
                Holdings.Release(held!);
                return StepResult.Done;
            default:
                return About(step.Entry, await DeleteAsync(step, held!));
        }
    }

    /// <summary>Whether a resource is rolled out, or its run has succeeded. The end of a run is final.</summary>
    public async Task<StepResult> ObserveAsync(Holding held)
    {
        if (held.State == HoldingState.Failed) return About(held.Entry, new(StepState.Failed, held.Finding));
        if (held.State != HoldingState.Written || !held.Entry.Is(EntryMarks.Run | EntryMarks.RollsOut)) return StepResult.Done;

        var result = await Resources.ObserveAsync(fleet.Head, held);
        if (result.State == StepState.Done)
        {
            Holdings.Put(held with { State = HoldingState.Settled });
        }
        else if (result.State != StepState.Waiting && held.Entry.Is(EntryMarks.Run))
        {
            var why = result.State == StepState.Missing ? "the resource was deleted before the agent saw it finish" : result.Detail;
            result = new(StepState.Failed, Report.Shorten($"{why}. To run it again, run {fleet.RepairCommand}"));
            Holdings.Put(held with { State = HoldingState.Failed, Finding = result.Detail });
        }
        else if (result.State == StepState.Missing)
        {
            Holdings.Put(held with { IsStale = true });
            result = new(StepState.Failed, "the resource is missing, and will be created again");
        }

        return About(held.Entry, result);
    }

    private static StepResult About(Entry entry, StepResult result) =>
        result.State == StepState.Done ? result : result with { Detail = $"{entry.Address}: {result.Detail}" };

    private async Task<StepResult> FindAsync(Holding begun)
    {
        if (fleet.Editions.Read(begun.Entry.Content) is { } content) return await Resources.FindAsync(fleet.Head, begun, content);
        parts.RaiseIncident(
            $"{begun.Entry.Address} of the fleet {fleet.Name} may exist twice at {parts.Site}, since the file of its interrupted create "
            + "is damaged. Look for a duplicate there, and delete the older one");
        return new(StepState.Missing);
    }

    private async Task<StepResult> WriteAsync(Entry entry, Holding? held)
    {
        if (fleet.Editions.Read(entry.Content) is not { } content) return Unread;

        // A container that the fleet has made for another resource's sake becomes the fleet's when a user writes it.
        if (held is { State: HoldingState.Passed, Local.IsEmpty: false } && !entry.Is(EntryMarks.Brought)
            && Resources.Claim(fleet.Head, held))
            held = held with { State = HoldingState.Written };
        if (held is not { Exists: true }) return await CreateAsync(entry, held, content);

        using var repair = Resources.BeginRepair(held, out var cause);
        if (cause.Length > 0 && !Overwrites && !entry.Is(EntryMarks.Run)
            && await fleet.Follower.Drift.WithholdAsync(held, content, cause) is { } withheld)
        {
            return withheld;
        }

        if (!held.IsStale) held = Holdings.Put(held with { IsStale = true });
        if (await ChangeAsync(entry, held, content) is { State: not StepState.Missing } changed) return changed;
        Holdings.Release(held);
        return await CreateAsync(entry, null, content);
    }

    private async Task<StepResult> ChangeAsync(Entry entry, Holding held, byte[] content)
    {
        var isRun = entry.Is(EntryMarks.Run);
        var result = isRun && held.Entry.Content == entry.Content
            ? StepResult.Done
            : await Resources.ChangeAsync(fleet.Head, held, content, Overwrites);
        if (result is { State: StepState.Failed, Local.IsEmpty: false } && !result.Local.Span.SequenceEqual(held.Local.Span))
            Holdings.Put(held with { Local = result.Local });

        // A run that is gone is not missed.
        if (result.State != StepState.Done && !(isRun && result.State == StepState.Missing)) return result;
        Holdings.Put(held.Seeing(result.Own) with
        {
            Entry = entry,
            IsStale = false,
            State = isRun ? held.State : HoldingState.Written,
            Local = result.Local.IsEmpty ? held.Local : result.Local,
            Finding = held.State == HoldingState.Failed ? held.Finding : "",
        });
        return StepResult.Done;
    }

    private async Task<StepResult> CreateAsync(Entry entry, Holding? held, byte[] content)
    {
        var begun = _creating = held is { State: HoldingState.Begun }
            ? held
            : Holdings.Put(Begin(parts, entry));
        var result = await Resources.CreateAsync(fleet.Head, begun, content, Overwrites);
        if (result.State != StepState.Waiting || result.IsSent) _creating = null;
        if (result.State == StepState.Waiting) return result;

        if (result.State == StepState.Shared)
        {
            var made = result.Local.IsEmpty && held is { State: HoldingState.Passed } ? held.Local : result.Local;
            Holdings.Put(new(entry, HoldingState.Passed) { Local = made });
            return StepResult.Done;
        }

        if (result.State != StepState.Done)
        {
            Holdings.Forget(begun);
            return result with { State = StepState.Failed };
        }

        // Only a read shows that a copy is whole. A run has begun, and is not changed any more.
        var isRun = entry.Is(EntryMarks.Run);
        held = Keep(new(entry, HoldingState.Written) { Local = result.Local, IsStale = !isRun });
        if (isRun) return StepResult.Done;
        result = await ChangeAsync(entry, held, content);
        return result.State == StepState.Missing
            ? new(StepState.Failed, "the resource was created, but the service does not show it")
            : result;
    }

    private Holding Keep(Holding made)
    {
        Resources.Claim(fleet.Head, Holdings.Put(made));
        return made;
    }

    private async Task<StepResult> DeleteAsync(FollowStep step, Holding held)
    {
        var deletes = held.Exists && !held.Entry.Is(EntryMarks.Lasting);
        if (deletes && await Resources.DeleteAsync(fleet.Head, held) is { State: not StepState.Done } undone) return undone;

        if (step.Kind == FollowStepKind.Delete)
        {
            Holdings.Release(held);
            return StepResult.Done;
        }

        if (held.Exists) Resources.Release(fleet.Head, held);
        Holdings.Put(new(step.Entry, HoldingState.Passed));
        return StepResult.Done;
    }
}
