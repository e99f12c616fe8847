namespace Cheops.Tests.Mutation;

/// <summary>Looks for a test that fails with a mutation and passes without it, among the cheapest first.</summary>
/// <param name="workshop">Has the projects of the tests prepared.</param>
/// <param name="earlier">What found each mutation before. That one test is tried ahead of the layers.</param>
/// <param name="mutations">All that are to be tried.</param>
internal sealed class Search(Workshop workshop, FoundTable earlier, IReadOnlyList<Mutation> mutations)
{
    private readonly Dictionary<(string Project, string Filter), bool> _passesUnmutated = [];

    /// <summary>What comes of a mutation. One that cannot be tried is told of too, so that a run of hours goes on.</summary>
    public Found Find(Mutation mutation, TestLayer[] layers)
    {
        var (project, filter, run) = RunUntilFailure(mutation, layers);
        var finder = run.Failed + run.Ended;
        if (finder.Length == 0) return new Found(mutation.Name, mutation.File, "", run.Unusable);

        // A test that fails anyhow would seem to find everything. One run checks all that have found these faults before.
        var isKnown = EarlierFindersIn(project) is var known && known.Contains(run.Failed)
            && PassesUnmutated(project, string.Join('|', known.Select(FilterOf)));
        return isKnown || PassesUnmutated(project, run.Failed.Length > 0 ? FilterOf(run.Failed) : filter)
            ? new Found(mutation.Name, mutation.File, project, finder)
            : new Found(mutation.Name, mutation.File, "", $"also without the fault: {finder}");
    }

    private List<string> EarlierFindersIn(string project) =>
    [
        .. mutations.Select(one => earlier.Of(one.Name)).OfType<Found>()
            .Where(found => found.Layer == project && found.Test is [not '(', ..]).Select(static found => found.Test).Distinct(),
    ];

    private static string FilterOf(string test) => $"FullyQualifiedName={test}";

    private (string Project, string Filter, TestRun Run) RunUntilFailure(Mutation mutation, TestLayer[] layers)
    {
        var built = new HashSet<string>();
        foreach (var (project, filter, isListed) in Candidates(mutation, layers))
        {
            if (!workshop.HasSwitch(mutation) && built.Add(project) && workshop.BuildWith(mutation, project) is { } error)
                return (project, filter, new TestRun(Unusable: $"does not compile: {error}"));

            // The test that found it before may have another name by now.
            var run = workshop.Test(project, filter, mutation);
            if (run != new TestRun() && (isListed || run.Unusable.Length == 0)) return (project, filter, run);
        }

        return ("", "", new TestRun());
    }

    private IEnumerable<(string Project, string Filter, bool IsListed)> Candidates(Mutation mutation, TestLayer[] layers)
    {
        if (earlier.Of(mutation.Name) is { Test: [not '(', ..] } found && layers.Any(layer => layer.Project == found.Layer))
            yield return (found.Layer, FilterOf(found.Test), false);
        foreach (var layer in layers) yield return (layer.Project, layer.Filter, true);
    }

    private bool PassesUnmutated(string project, string filter)
    {
        if (_passesUnmutated.TryGetValue((project, filter), out var passes)) return passes;
        return _passesUnmutated[(project, filter)] = workshop.Test(project, filter, mutation: null) == new TestRun();
    }
}
