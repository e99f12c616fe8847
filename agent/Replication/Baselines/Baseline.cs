using System.Collections.Immutable;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>What is known of a watched field beyond its value. The numbers are stored, and agents send them to each other.</summary>
[Flags]
internal enum WatchMarks : byte
{
    None = 0,

    /// <summary>It is in the effect of the last operation.</summary>
    Latest = 1,

    /// <summary>Each service has made its own value of what a user wrote, so sites do not compare it.</summary>
    Unshared = 2,

    /// <summary>It lacks the effect of an operation, and counts as moved whatever its value is.</summary>
    Lacking = 4,

    /// <summary>No user's request has named it. It comes from a copy or a comparison.</summary>
    Guessed = 8,

    /// <summary>In a <see cref="SiteObservation"/> only: it has left the baseline.</summary>
    Moved = 16,

    /// <summary>
    /// In a <see cref="SiteObservation"/> only: the log vouches for <see cref="Moved"/>, or its absence (<see cref="LoggedFields"/>).
    /// </summary>
    Certain = 32,

    /// <summary>In a <see cref="SiteObservation"/> only: it is one of the <see cref="ExactValues"/>.</summary>
    Exact = 64,
}

/// <summary>A field of a baseline: its name, and the keyed hash of the values at and below it.</summary>
/// <remarks>
/// Whoever has the table and the sealing key can test guesses of a short secret against these hashes.
/// </remarks>
internal readonly record struct WatchedField(uint Name, uint Value, WatchMarks Marks)
{
    public bool Has(WatchMarks marks) => (Marks & marks) != 0;
}

/// <summary>Asks a baseline to take a field's present value. The path is null where only the name of an absent field is known.</summary>
internal sealed record Renewal(uint Name, string? Path, WatchMarks Marks)
{
    public static Renewal Of(string path, WatchMarks marks) => new(FieldNames.Of(path), path, marks);
}

/// <summary>What users have written to one replica, as hashes under a salt of that replica's own.</summary>
/// <param name="Fields">At most <see cref="FieldsMax"/> fields.</param>
/// <param name="Salt">The site's secret and the replicant's key.</param>
/// <param name="IsComplete">Whether it has had all of the replica's fields once, so that any other is an addition.</param>
internal sealed record Baseline(ImmutableArray<WatchedField> Fields, byte[] Salt, bool IsComplete)
{
    /// <summary>Most fields of a baseline or an effect. Beyond that, the deepest fold into their parents.</summary>
    public const int FieldsMax = 64;

    public WatchedField? Find(uint name)
    {
        foreach (var field in Fields)
        {
            if (field.Name == name) return field;
        }

        return null;
    }

    /// <summary>The names of the fields that have left the baseline, and of the additions where those count.</summary>
    public HashSet<uint> MovedIn(ReplicaFields now)
    {
        var (hashes, moved) = (now.HashesOf(Fields.Select(static field => field.Name), Salt), new HashSet<uint>());
        foreach (var field in Fields)
        {
            if ((field.Has(WatchMarks.Lacking) || hashes[field.Name] != field.Value) && !now.IsExempt(field.Name)) moved.Add(field.Name);
        }

        foreach (var leaf in now.AreAllUsers && IsComplete ? now.All : [])
        {
            if (!leaf.LooksOwn && !leaf.IsAmong(hashes.ContainsKey)) moved.Add(leaf.Name);
        }

        moved.UnionWith(now.Overwritten);
        return moved;
    }

    /// <summary>The name by which a path is watched: that of the field into which it is folded, or else its own.</summary>
    public Renewal Covering(string path, WatchMarks marks)
    {
        foreach (var (name, length) in FieldNames.Along(path))
        {
            if (Find(name) is not null) return new(name, path[..length], marks);
        }

        return Renewal.Of(path, marks);
    }

    public Baseline Without(Func<WatchedField, bool> isDropped) => this with { Fields = [.. Fields.Where(field => !isDropped(field))] };

    /// <summary>The baseline of data that were written as a whole. Equal data may have another entity tag at each site.</summary>
    public Baseline OfData(ReplicaFields now) => (this with { Fields = [] }).With(
        now, now.All.Select(static leaf => Renewal.Of(leaf.Path, WatchMarks.Latest | (leaf.LooksOwn ? WatchMarks.Unshared : 0))));

    /// <summary>The baseline before another operation renews its fields.</summary>
    public Baseline WithoutLatest() =>
        this with { Fields = [.. Fields.Select(static field => field with { Marks = field.Marks & ~WatchMarks.Latest })] };

    /// <summary>Takes the present values of some fields, and of no others: that would make earlier drift the truth.</summary>
    /// <remarks>A field that is folded into one that is not renewed stays out, and so shows as a move of that one.</remarks>
    public Baseline With(ReplicaFields now, IEnumerable<Renewal> renewals)
    {
        var renewed = new Dictionary<uint, Renewal>();
        foreach (var renewal in renewals) renewed[renewal.Name] = renewal;
        var kept = Fields.Where(field => !renewed.ContainsKey(field.Name) && !IsBelow(now.PathOf(field.Name), renewed.ContainsKey))
            .ToDictionary(static field => field.Name);
        var added = renewed.Values.Where(one => !IsBelow(one.Path, name => kept.ContainsKey(name) || renewed.ContainsKey(name))).ToList();
        if (kept.Count + added.Count > FieldsMax) added = Fold(now, kept, added);

        var hashes = now.HashesOf(added.Select(static one => one.Name), Salt);
        return this with { Fields = [.. kept.Values, .. added.Select(one => new WatchedField(one.Name, hashes[one.Name], one.Marks))] };

        static bool IsBelow(string? path, Predicate<uint> isAmong) =>
            path is { Length: > 0 } && FieldNames.Covering(FieldPointer.Parent(path), isAmong) is not null;
    }

    // Fields that are watched as absent give way first. A parent takes its children's marks, and lacks what any of them has lost.
    private List<Renewal> Fold(ReplicaFields now, Dictionary<uint, WatchedField> kept, List<Renewal> added)
    {
        var (moved, all) = (MovedIn(now), added.FindAll(static one => one.Path is not null));
        foreach (var field in kept.Values.ToList())
        {
            var marks = field.Marks | (moved.Contains(field.Name) ? WatchMarks.Lacking : WatchMarks.None);
            if (now.PathOf(field.Name) is { } path) all.Add(new(field.Name, path, marks));
            if (!moved.Contains(field.Name) || now.PathOf(field.Name) is not null || kept.Count >= FieldsMax) kept.Remove(field.Name);
        }

        while (all.Count + kept.Count > FieldsMax)
        {
            var (depth, excess) = (all.Max(DepthOf), all.Count + kept.Count - FieldsMax);
            var families = all.Where(one => DepthOf(one) == depth).GroupBy(static one => FieldPointer.Parent(one.Path!)).ToList();
            all.RemoveAll(one => DepthOf(one) == depth);
            foreach (var family in families.OrderByDescending(static one => one.Count())
                .ThenBy(static one => one.Key, StringComparer.Ordinal))
            {
                if (excess <= 0) all.AddRange(family);
                else all.Add(Renewal.Of(family.Key, family.Aggregate(WatchMarks.None, static (marks, one) => marks | one.Marks)));
                excess -= family.Count() - 1;
            }
        }

        return all;

        static int DepthOf(Renewal one) => one.Path.AsSpan().Count('/');
    }
}
