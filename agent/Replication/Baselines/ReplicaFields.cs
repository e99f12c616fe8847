using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>One value of a replica that may be watched.</summary>
/// <param name="Path">Its place (<see cref="FieldPointer"/>).</param>
/// <param name="Content">Its JSON text as sites compare it: with meta-ids, and without the host of a link.</param>
/// <param name="LooksOwn">Whether it looks like the service's own. It is then watched only where it is shown as written.</param>
internal sealed record Leaf(string Path, string Content, bool LooksOwn = false)
{
    /// <summary>What makes a value look like the service's own.</summary>
    public const FieldOwner OwnSigns = FieldOwner.Stated | FieldOwner.IdName | FieldOwner.UniqueId | FieldOwner.TimeShape
        | FieldOwner.EpochTime | FieldOwner.LinkName | FieldOwner.LinkUrl | FieldOwner.Counter | FieldOwner.RevisionName
        | FieldOwner.RunningNumber;

    /// <summary>Whether it may be watched where no user's request is known.</summary>
    public bool LooksWritten => !LooksOwn && !LooseValues.IsLoose(Path);

    /// <summary>Its JSON text as the service shows it.</summary>
    public string Shown { get; init; } = Content;

    public uint Name { get; } = FieldNames.Of(Path);

    /// <summary>
    /// Whether it counts for a watched name. A field that others are folded into leaves out what looks like the service's.
    /// </summary>
    public bool IsAmong(Predicate<uint> isWatched) => LooksOwn ? isWatched(Name) : FieldNames.Covering(Path, isWatched) is not null;

    /// <summary>The keyed hash of path and content. It is never 0, which stands for an absent field.</summary>
    public uint HashWith(ReadOnlySpan<byte> salt)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(salt.Length + 1 + Encoding.UTF8.GetMaxByteCount(Path.Length + Content.Length));
        salt.CopyTo(buffer);
        var size = salt.Length + Encoding.UTF8.GetBytes(Path, buffer.AsSpan(salt.Length));
        buffer[size++] = 0;
        size += Encoding.UTF8.GetBytes(Content, buffer.AsSpan(size));
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        Sha256.Hash(buffer.AsSpan(0, size), hash);
        ArrayPool<byte>.Shared.Return(buffer);
        return Math.Max(BinaryPrimitives.ReadUInt32LittleEndian(hash), 1);
    }
}

/// <summary>The values of one read of a replica, without those that a comparison ignores. An unset value counts as absent.</summary>
/// <param name="leaves">The values.</param>
/// <param name="findExempt">Gives the names of the values that the replica has, and that are not among them.</param>
internal sealed class ReplicaFields(IEnumerable<Leaf> leaves, Func<HashSet<uint>>? findExempt = null)
{
    private readonly Dictionary<string, Leaf> _leaves = leaves.ToDictionary(static leaf => leaf.Path, StringComparer.Ordinal);

    /// <summary>What a replica has before its create.</summary>
    public static ReplicaFields None { get; } = new([]);

    /// <summary>Whether the kind says which fields are users', so that all of them are watched, and additions count.</summary>
    public bool AreAllUsers { get; init; }

    /// <summary>The names of this site's own fields that have lost their values. They count as moved, whatever a baseline has.</summary>
    public IReadOnlyCollection<uint> Overwritten { get; private init; } = [];

    public ExactValues Exact { get; init; } = ExactValues.None;

    public IReadOnlyCollection<Leaf> All => _leaves.Values;

    /// <summary>The names of the values that are a controller's, or are ignored for another reason. Their change is no drift.</summary>
    public HashSet<uint> Exempt => field ??= findExempt?.Invoke() ?? [];

    private Dictionary<uint, (string Below, int Length)> Places
    {
        get
        {
            if (field is not null) return field;
            var places = new Dictionary<uint, (string, int)>(_leaves.Count + 1);
            foreach (var path in _leaves.Keys)
            {
                foreach (var (name, length) in FieldNames.Along(path)) places.TryAdd(name, (path, length));
            }

            return field = places;
        }
    }

    public Leaf? this[string path] => _leaves.GetValueOrDefault(path);

    /// <summary>The path that has a name; null when the replica has nothing at or below it.</summary>
    public string? PathOf(uint name) => Places.TryGetValue(name, out var place) ? place.Below[..place.Length] : null;

    /// <summary>Whether the replica has a field, but not as a user's.</summary>
    public bool IsExempt(uint name) => !Places.ContainsKey(name) && Exempt.Contains(name);

    /// <summary>Whether a name is that of a parent, which in a baseline stands for the fields that are folded into it.</summary>
    public bool IsParent(uint name) => PathOf(name) is { } path && this[path] is null;

    /// <summary>For each name, the sum of the hashes of the values at and below it; 0 where there are none.</summary>
    public Dictionary<uint, uint> HashesOf(IEnumerable<uint> names, ReadOnlySpan<byte> salt)
    {
        var sums = new Dictionary<uint, uint>();
        foreach (var name in names) sums[name] = 0;
        if (sums.Count == 0) return sums;
        foreach (var leaf in _leaves.Values)
        {
            foreach (var (name, _) in FieldNames.Along(leaf.Path))
            {
                if ((!leaf.LooksOwn || name == leaf.Name) && sums.TryGetValue(name, out var sum))
                    sums[name] = unchecked(sum + leaf.HashWith(salt));
            }
        }

        return sums;
    }

    /// <summary>The paths of the values that another read lacks or shows otherwise, and of those that only the other has.</summary>
    public IEnumerable<string> PathsDifferingFrom(ReplicaFields other) =>
        All.Where(leaf => other[leaf.Path]?.Content != leaf.Content).Concat(other.All.Where(leaf => this[leaf.Path] is null))
            .Select(static leaf => leaf.Path);

    /// <summary>The same read, in which some values are exempt.</summary>
    public ReplicaFields Exempting(HashSet<string> paths) =>
        new(All.Where(leaf => !paths.Contains(leaf.Path)), () => [.. Exempt, .. paths.Select(FieldNames.Of)])
        {
            AreAllUsers = AreAllUsers,
            Exact = Exact,
        };

    /// <summary>The same read, in which some own fields differ from every other site's. Their values stay at this site.</summary>
    public ReplicaFields WithOverwritten(List<string> paths, string site)
    {
        var marks = paths.Select(path => new Leaf(path, Field.Quote($"not the own value of {site}")));
        return new(All.Where(leaf => !paths.Exists(path => FieldPointer.Overlap(leaf.Path, path))).Concat(marks), () => Exempt)
        {
            AreAllUsers = AreAllUsers,
            Exact = Exact,
            Overwritten = paths.ConvertAll(FieldNames.Of),
        };
    }

    /// <summary>The first of some paths, for a person.</summary>
    public static string Display(IEnumerable<string> paths)
    {
        var names = paths.Select(ExactValues.FieldOf).Select(LooseValues.MemberOf)
            .Select(static path => path.EndsWith(FieldPointer.Empty, StringComparison.Ordinal)
                || path.EndsWith(FieldPointer.Order, StringComparison.Ordinal) ? FieldPointer.Parent(path) : path)
            .Select(static path => path.Length == 0 || FieldPointer.IsOpaque(path) ? ResourceContent.Itself : FieldPointer.Display(path))
            .Distinct().Take(ResourceDiff.ReportedMax + 1).ToList();
        return Excerpts.Of(
            string.Join(", ", names.Take(ResourceDiff.ReportedMax)) + (names.Count > ResourceDiff.ReportedMax ? " and more" : ""));
    }
}
