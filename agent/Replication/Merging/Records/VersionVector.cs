using System.Collections.Immutable;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>The id of a fact.</summary>
/// <param name="Writer">One run of one agent. A site that has lost its data thus never uses an id again.</param>
/// <param name="Number">Above all numbers that the writer knew in the group, so that a cause has a lower one than its effect.</param>
internal sealed record Dot(long Writer, long Number)
{
    /// <summary>Stands for the id of a fact that is not recorded yet.</summary>
    public static Dot None { get; } = new(0, 0);

    public bool IsBefore(Dot other) => Number < other.Number || (Number == other.Number && Writer < other.Writer);
}

/// <summary>The highest number of each writer. It covers that writer's lower numbers too.</summary>
/// <param name="dots">One for each writer, in the order of the writers.</param>
internal sealed class VersionVector(ImmutableArray<Dot> dots)
{
    public static VersionVector Empty { get; } = new([]);

    public ImmutableArray<Dot> Dots => dots;

    public long Highest
    {
        get
        {
            var highest = 0L;
            foreach (var dot in dots) highest = Math.Max(highest, dot.Number);
            return highest;
        }
    }

    public long this[long writer] => PlaceOf(writer) is var at && at < dots.Length && dots[at].Writer == writer ? dots[at].Number : 0;

    public bool Covers(Dot dot) => this[dot.Writer] >= dot.Number;

    public bool Covers(VersionVector other)
    {
        foreach (var dot in other.Dots)
        {
            if (!Covers(dot)) return false;
        }

        return true;
    }

    public bool IsSameAs(VersionVector other) => dots.SequenceEqual(other.Dots);

    public VersionVector With(Dot dot) => Covers(dot) ? this
        : this[dot.Writer] > 0 ? new(dots.SetItem(PlaceOf(dot.Writer), dot))
        : new(dots.Insert(PlaceOf(dot.Writer), dot));

    public VersionVector With(VersionVector other) =>
        other.Covers(this) && other.Dots.Length >= dots.Length ? other : other.Dots.Aggregate(this, static (all, dot) => all.With(dot));

    private int PlaceOf(long writer)
    {
        var (low, high) = (0, dots.Length);
        while (low < high)
        {
            if (dots[(low + high) / 2].Writer < writer) low = ((low + high) / 2) + 1;
            else high = (low + high) / 2;
        }

        return low;
    }
}
