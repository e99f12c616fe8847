using System.Collections.Immutable;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>A stretch of a write's way. <c>CommonPhases</c> says what each is for, and lists its steps.</summary>
internal enum Phase
{
    Sites,
    Route,
    RouteOnly,
    RouteDryRun,
    Capture,
    DryRun,
    Place,
    Content,
    Enter,
    Admit,
    Commit,
    Report,
}

/// <summary>A step at its place in a phase. <c>Narrowing</c> is a policy's condition beside the step's own.</summary>
internal sealed record ListedStep(Phase Phase, IWriteStep Step, Func<WriteContext, bool>? Narrowing = null)
{
    public bool AppliesTo(WriteContext write) => Step.AppliesTo(write) && (Narrowing is null || Narrowing(write));
}

/// <summary>The steps of each phase, in order. It is immutable: a policy derives its own lists from the common ones.</summary>
/// <remarks>A step is listed once, so its type names it. An edit that names a step which is not listed throws.</remarks>
internal sealed class WritePhases
{
    private readonly ImmutableArray<ListedStep> _all;
    private readonly ImmutableArray<ListedStep>[] _byPhase;

    private WritePhases(ImmutableArray<ListedStep> all)
    {
        _all = all;
        _byPhase = Array.ConvertAll(Enum.GetValues<Phase>(), phase => all.RemoveAll(listed => listed.Phase != phase));
    }

    public static WritePhases Empty { get; } = new([]);

    public ImmutableArray<ListedStep> this[Phase phase] => _byPhase[(int)phase];

    /// <summary>Adds steps at the end of a phase.</summary>
    public WritePhases With(Phase phase, params IWriteStep[] steps) =>
        steps.Aggregate(this, (phases, step) => phases.Insert(phases._all.Length, new(phase, step)));

    /// <summary>Adds a step right before another, in that one's phase.</summary>
    public WritePhases Before<TStep>(IWriteStep step)
        where TStep : IWriteStep
    {
        var at = IndexOf<TStep>();
        return Insert(at, new(_all[at].Phase, step));
    }

    public WritePhases Without<TStep>()
        where TStep : IWriteStep => new(_all.RemoveAt(IndexOf<TStep>()));

    /// <summary>Leaves all steps of a phase out, but for those of some types.</summary>
    public WritePhases Only(Phase phase, params Type[] kept) =>
        new(_all.RemoveAll(listed => listed.Phase == phase && Array.IndexOf(kept, listed.Step.GetType()) < 0));

    /// <summary>Puts a step in the place of the listed one of its type.</summary>
    public WritePhases Replacing<TStep>(TStep step)
        where TStep : IWriteStep => Edit(IndexOf<TStep>(), listed => listed with { Step = step });

    /// <summary>Leaves a step out for the writes that fail a condition.</summary>
    public WritePhases Narrowing<TStep>(Func<WriteContext, bool> condition)
        where TStep : IWriteStep => Edit(IndexOf<TStep>(), listed => listed with { Narrowing = condition });

    private WritePhases Insert(int at, ListedStep added) => _all.Any(listed => listed.Step.GetType() == added.Step.GetType())
        ? throw new InvalidOperationException($"{added.Step.GetType().Name} is listed already")
        : new(_all.Insert(at, added));

    private WritePhases Edit(int at, Func<ListedStep, ListedStep> edit) => new(_all.SetItem(at, edit(_all[at])));

    private int IndexOf<TStep>() => _all.FirstOrDefault(static listed => listed.Step is TStep) is { } found
        ? _all.IndexOf(found)
        : throw new InvalidOperationException($"{typeof(TStep).Name} is not listed");
}
