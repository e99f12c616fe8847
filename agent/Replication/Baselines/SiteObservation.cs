using System.Collections.Immutable;
using System.Globalization;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>What an observation of a replica has shown. Agents send each other the numbers.</summary>
internal enum ObservedState : byte
{
    /// <summary>The site or its service does not respond.</summary>
    Unknown,

    /// <summary>An operation is under way, or the service is still at work.</summary>
    Busy,

    /// <summary>The agent may not read the replica, or does not watch it.</summary>
    Unreadable,

    Gone,

    Present,

    /// <summary>The site knows no such replicant.</summary>
    Unrecorded,
}

/// <summary>What a site says of its baseline. Agents send each other the numbers.</summary>
[Flags]
internal enum ObservationMarks : byte
{
    None = 0,

    /// <summary>It has a baseline, and has had every effect.</summary>
    Trusted = 1,

    /// <inheritdoc cref="NoteMarks.Leads"/>
    Leads = 2,

    /// <inheritdoc cref="NoteMarks.Touched"/>
    Touched = 4,

    /// <inheritdoc cref="NoteMarks.Written"/>
    Written = 8,

    /// <summary>It holds a finding on the replicant.</summary>
    HasFinding = 16,

    /// <summary>Only the replica's existence can be compared.</summary>
    Bulky = 32,

    /// <summary>An operation has failed there, or was skipped.</summary>
    Incomplete = 64,

    /// <summary>A read without any credential has shown the replica; or, where that is unreadable, has got a 404.</summary>
    Anonymous = 128,
}

/// <summary>One site's part of a verdict. Its values are hashes under a key that was made for that verdict.</summary>
internal sealed record SiteObservation(string Site, ObservedState State)
{
    /// <summary>Most values of a replica that are compared. Of a larger one only the existence is.</summary>
    public const int LeavesMax = 65_536;

    public ObservationMarks Marks { get; init; }

    /// <summary>All values that may be watched, each with its hash for its content.</summary>
    public ImmutableArray<Leaf> Leaves { get; init; } = [];

    /// <summary>The names that the site watches, or would watch if no site had a baseline.</summary>
    public ImmutableArray<(uint Name, WatchMarks Marks)> Watched { get; init; } = [];

    /// <inheritdoc cref="ReplicaFields.Exempt"/>
    public ImmutableArray<uint> Exempt { get; init; } = [];

    public bool IsComparable => State is ObservedState.Present or ObservedState.Gone;

    /// <summary>Whether the replica was read, but another site had a change left. Agents of 0.3.0 take it for any busy one.</summary>
    public bool IsBesideChanges => State == ObservedState.Busy && !Leaves.IsEmpty;

    public bool HasMoved => Watched.Any(static one => (one.Marks & (WatchMarks.Moved | WatchMarks.Exact)) == WatchMarks.Moved);

    public bool Has(ObservationMarks any) => (Marks & any) != 0;

    /// <summary>The names that have any of some marks.</summary>
    public HashSet<uint> Names(WatchMarks any) => [.. Watched.Where(one => (one.Marks & any) != 0).Select(static one => one.Name)];

    /// <summary>The observation with a replica's values.</summary>
    public SiteObservation With(ReplicaFields now, Baseline baseline, ReadOnlySpan<byte> key)
    {
        if (now.All.Count + now.Exempt.Count > LeavesMax) return this with { Marks = Marks | ObservationMarks.Bulky };
        var (moved, watched, leaves) = (baseline.MovedIn(now), new List<(uint, WatchMarks)>(), new List<Leaf>());
        foreach (var field in baseline.Fields) watched.Add((field.Name, field.Marks | (moved.Remove(field.Name) ? WatchMarks.Moved : 0)));
        foreach (var added in moved) watched.Add((added, WatchMarks.Moved));
        foreach (var leaf in now.All)
        {
            leaves.Add(Hashed(leaf, key));
            if (!baseline.IsComplete && leaf.LooksWritten && baseline.Find(leaf.Name) is null) watched.Add((leaf.Name, WatchMarks.Guessed));
        }

        return this with { Leaves = [.. leaves], Watched = [.. watched], Exempt = [.. now.Exempt] };
    }

    /// <summary>The observation with a replica's exact values. Agents of 0.3.0 take them for values that each service makes.</summary>
    public SiteObservation WithExact(ExactValues now, ImmutableArray<WatchedField> watched, byte[] salt, ReadOnlySpan<byte> key)
    {
        if (Has(ObservationMarks.Bulky) || Leaves.Length > LeavesMax - 2 * ExactValues.ValuesMax) return this;
        var described = this;
        foreach (var (name, value, hasMoved) in now.Compared(watched, salt).Take(2 * ExactValues.ValuesMax))
        {
            described = described with
            {
                Leaves = value is null ? described.Leaves : described.Leaves.Add(Hashed(value, key)),
                Watched = described.Watched.Add((name, WatchMarks.Exact | WatchMarks.Unshared | (hasMoved ? WatchMarks.Moved : 0))),
            };
        }

        return described;
    }

    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new EntryWriter().Byte((byte)State).Byte((byte)Marks).Small(Leaves.Length);
        foreach (var leaf in Leaves) writer.Text(leaf.Path).Text(leaf.Content).Byte(leaf.LooksOwn ? (byte)1 : (byte)0);
        writer.Small(Watched.Length);
        foreach (var (name, marks) in Watched) writer.Small((int)name).Byte((byte)marks);
        writer.Small(Exempt.Length);
        foreach (var name in Exempt) writer.Small((int)name);
        return writer.Written;
    }

    /// <summary>Null when it is malformed.</summary>
    public static SiteObservation? Decode(string site, ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var read = new SiteObservation(site, (ObservedState)reader.Byte()) { Marks = (ObservationMarks)reader.Byte() };
        var (leaves, watched, exempt) = (new List<Leaf>(), new List<(uint, WatchMarks)>(), new List<uint>());
        for (var left = reader.Count(LeavesMax); left > 0 && !reader.Failed; left--)
            leaves.Add(new(reader.Text(Bounds.ComparedSizeMax), reader.Text(2 * sizeof(uint)), reader.Byte() != 0));
        for (var left = reader.Count(LeavesMax + Baseline.FieldsMax); left > 0 && !reader.Failed; left--)
            watched.Add(((uint)reader.Small(), (WatchMarks)reader.Byte()));
        for (var left = reader.Count(LeavesMax); left > 0 && !reader.Failed; left--) exempt.Add((uint)reader.Small());
        return reader.IsWhole && Enum.IsDefined(read.State) && leaves.TrueForAll(static leaf => leaf.Path.StartsWith('/'))
            ? read with { Leaves = [.. leaves.DistinctBy(static leaf => leaf.Path)], Watched = [.. watched], Exempt = [.. exempt] }
            : null;
    }

    private static Leaf Hashed(Leaf leaf, ReadOnlySpan<byte> key) =>
        new(leaf.Path, leaf.HashWith(key).ToString("x", CultureInfo.InvariantCulture), leaf.LooksOwn);
}
