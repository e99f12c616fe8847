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
    Place,
    Screen,
    DryRun,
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

/// <summary>A common step that a policy leaves out, narrows or replaces, and why its writes are safe without it.</summary>
internal sealed record Omission(Type Step, string Reason);

/// <summary>The steps of each phase, in order. It is immutable: a policy derives its own lists from the common ones.</summary>
/// <remarks>
/// A step's type names it, in each phase that lists it. An edit throws if it names a step that is not listed. Whatever takes a step away
/// needs that step's name and a reason, so a new common step reaches every operator.
/// </remarks>
internal sealed class WritePhases
{
    private readonly ImmutableArray<ListedStep> _all;

    // Made on first use, since each edit makes another instance and only the last one is read.
    private ImmutableArray<ListedStep>[]? _byPhase;

    private WritePhases(ImmutableArray<ListedStep> all, ImmutableArray<Omission> omissions) => (_all, Omissions) = (all, omissions);

    public static WritePhases Empty { get; } = new([], []);

    public ImmutableArray<Omission> Omissions { get; }

    public ImmutableArray<ListedStep> this[Phase phase] => (_byPhase ??= ByPhase())[(int)phase];

    /// <summary>Adds steps at the end of a phase.</summary>
    public WritePhases With(Phase phase, params IWriteStep[] steps) =>
        steps.Aggregate(this, (phases, step) => phases.Insert(phases._all.Length, new(phase, step)));

    /// <summary>Adds a step right before another, in the first phase that lists that one.</summary>
    public WritePhases Before<TStep>(IWriteStep step)
        where TStep : IWriteStep
    {
        var at = IndexOf<TStep>();
        return Insert(at, new(_all[at].Phase, step));
    }

    /// <summary>Leaves a step out.</summary>
    public WritePhases Without<TStep>(string reason)
        where TStep : IWriteStep => Edit<TStep>(reason, static _ => null);

    /// <summary>Leaves a step out for the writes that fail a condition.</summary>
    public WritePhases Narrowing<TStep>(Func<WriteContext, bool> condition, string reason)
        where TStep : IWriteStep => Edit<TStep>(reason, listed => listed with { Narrowing = condition });

    /// <summary>Puts a step in the place of the listed one of its type.</summary>
    public WritePhases Replacing<TStep>(TStep step, string reason)
        where TStep : IWriteStep => Edit<TStep>(reason, listed => listed with { Step = step });

    /// <summary>Puts a variant of a listed step in its place.</summary>
    public WritePhases Varying<TStep>(Func<TStep, TStep> variantOf, string reason)
        where TStep : IWriteStep => Replacing(variantOf((TStep)_all[IndexOf<TStep>()].Step), reason);

    /// <summary>The lists of a policy whose common lists are these.</summary>
    /// <exception cref="InvalidOperationException">The policy has lost a step that it does not name, as by starting anew.</exception>
    public WritePhases For(OperatorPolicy policy)
    {
        var own = policy.PhasesFrom(this);
        return _all.Except(own._all).FirstOrDefault(lost => !own.Omissions.Any(one => one.Step == lost.Step.GetType())) is { } unnamed
            ? throw new InvalidOperationException($"{policy.GetType().Name} lacks {unnamed.Step.GetType().Name}, and gives no reason")
            : own;
    }

    private ImmutableArray<ListedStep>[] ByPhase() =>
        Array.ConvertAll(Enum.GetValues<Phase>(), phase => _all.RemoveAll(listed => listed.Phase != phase));

    private WritePhases Insert(int at, ListedStep added) =>
        _all.Any(listed => listed.Phase == added.Phase && listed.Step.GetType() == added.Step.GetType())
            ? throw new InvalidOperationException($"{added.Step.GetType().Name} is listed already")
            : new(_all.Insert(at, added), Omissions);

    private WritePhases Edit<TStep>(string reason, Func<ListedStep, ListedStep?> edit)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        var type = _all[IndexOf<TStep>()].Step.GetType();
        var edited = _all.Select(listed => listed.Step.GetType() == type ? edit(listed) : listed).OfType<ListedStep>();
        return new([.. edited], Omissions.Add(new(type, reason)));
    }

    private int IndexOf<TStep>() => _all.FirstOrDefault(static listed => listed.Step.GetType() == typeof(TStep)) is { } found
        ? _all.IndexOf(found)
        : throw new InvalidOperationException($"{typeof(TStep).Name} is not listed");
}
