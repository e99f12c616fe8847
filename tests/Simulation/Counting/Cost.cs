using System.Globalization;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>What operations have cost all sites together, in things that need no clock.</summary>
internal sealed record Cost
{
    /// <summary>Allocated, including by the twins of clients, lines and logs.</summary>
    public double Kilobytes { get; init; }

    public double ServiceRequests { get; init; }

    public double TablePuts { get; init; }

    public double PathMatches { get; init; }

    public double Deltas { get; init; }

    public double Syncs { get; init; }

    /// <summary>On links. Each has all frames that were waiting for its lane.</summary>
    public double Messages { get; init; }

    /// <summary>Continuations and timers that have run. The real agent runs many of them at once, without the thread pool.</summary>
    public double WorkItems { get; init; }

    public double Exceptions { get; init; }

    /// <summary>What each of so many operations has added to an earlier count.</summary>
    public Cost Since(Cost earlier, int operations) => Combine(earlier, (now, before) => (now - before) / operations);

    public Cost Plus(Cost other) => Combine(other, static (one, two) => one + two);

    /// <summary>Whether no count is above its bound.</summary>
    public bool IsWithin(Cost bounds) => Combine(bounds, Math.Max) == bounds;

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Kilobytes,6:0.0} KB {ServiceRequests,5:0.00} requests {TablePuts,5:0.0} puts {PathMatches,5:0.0} matches {Deltas,4:0.0} deltas "
        + $"{Syncs,5:0.00} syncs {Messages,5:0.00} messages {WorkItems,5:0.0} work items {Exceptions:0.###} exceptions");

    private Cost Combine(Cost other, Func<double, double, double> by) => new()
    {
        Kilobytes = by(Kilobytes, other.Kilobytes),
        ServiceRequests = by(ServiceRequests, other.ServiceRequests),
        TablePuts = by(TablePuts, other.TablePuts),
        PathMatches = by(PathMatches, other.PathMatches),
        Deltas = by(Deltas, other.Deltas),
        Syncs = by(Syncs, other.Syncs),
        Messages = by(Messages, other.Messages),
        WorkItems = by(WorkItems, other.WorkItems),
        Exceptions = by(Exceptions, other.Exceptions),
    };
}
