using System.Collections.Immutable;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>What one read shows beyond the fields of a baseline. Each site watches it by itself, and no effect has it.</summary>
/// <remarks>
/// A baseline levels what services often alter: the order of a list of scalars, an empty selector, and times and links. Such a value is
/// watched only where it is shown as a user wrote it. Parts that only actions change have a digest, which a verdict renews.
/// </remarks>
/// <param name="forms">The lists in their order, and the empty selectors.</param>
/// <param name="parts">The digests of the parts.</param>
/// <param name="findIgnored">Gives the values that a comparison ignores.</param>
internal sealed class ExactValues(IReadOnlyList<Leaf> forms, IReadOnlyList<Leaf> parts, Func<IEnumerable<Leaf>> findIgnored)
{
    /// <summary>Most values that are watched in one replica.</summary>
    public const int ValuesMax = 32;

    // No name has it, since a path escapes the tilde.
    private const string Suffix = "~x";

    public static ExactValues None { get; } = new([], [], static () => []);

    public IReadOnlyList<Leaf> Forms => forms;

    public IReadOnlyList<Leaf> Ignored => field ??= [.. findIgnored()];

    /// <summary>The exact value of the field at a path.</summary>
    public static Leaf Of(string path, string content) => new(path + Suffix, content, LooksOwn: true);

    public static bool IsExact(string path) => path.EndsWith(Suffix, StringComparison.Ordinal);

    public static bool IsDigest(string path) => IsExact(path) && FieldPointer.IsPart(path);

    /// <summary>The path of an exact value's field; any other path as it is.</summary>
    public static string FieldOf(string path) => IsExact(path) ? path[..^Suffix.Length] : path;

    /// <summary>The watched values that have changed, or are gone.</summary>
    public IEnumerable<WatchedField> MovedFrom(ImmutableArray<WatchedField> watched, byte[] salt) =>
        watched.Where(one => !one.Has(WatchMarks.Guessed) && HasMoved(one, salt));

    /// <summary>Whether a part has changed since its last verdict, or has had none.</summary>
    public bool HasUncomparedPart(ImmutableArray<WatchedField> watched, byte[] salt) =>
        parts.Any(part => !watched.Contains(DigestOf(part, salt)));

    /// <summary>What is watched after a write.</summary>
    /// <param name="watched">What was watched before.</param>
    /// <param name="salt">The baseline's salt.</param>
    /// <param name="written">The values that the write has set, and that are shown so.</param>
    /// <param name="hasDrifted">Whether the write cannot have changed a value that has moved. It gets null for one that is gone.</param>
    public ImmutableArray<WatchedField> AfterWrite(
        ImmutableArray<WatchedField> watched, byte[] salt, IEnumerable<Leaf> written, Predicate<Leaf?> hasDrifted) =>
    [
        .. watched.Where(static one => one.Has(WatchMarks.Guessed))
            .Concat(written.Select(leaf => new WatchedField(leaf.Name, leaf.HashWith(salt), WatchMarks.None)))
            .Concat(watched.Where(one => !HasMoved(one, salt) || hasDrifted(Find(one.Name))))
            .DistinctBy(static one => one.Name).Take(ValuesMax),
    ];

    /// <summary>What is watched after a verdict without a finding. A value that has moved without one is the service's.</summary>
    public ImmutableArray<WatchedField> AfterVerdict(ImmutableArray<WatchedField> watched, byte[] salt) =>
    [
        .. parts.Select(part => DigestOf(part, salt)).Concat(watched.Where(one => !one.Has(WatchMarks.Guessed) && !HasMoved(one, salt)))
            .Take(ValuesMax),
    ];

    /// <summary>The values that a verdict compares, each with whether it has moved. One that is gone has only its name.</summary>
    public IEnumerable<(uint Name, Leaf? Value, bool HasMoved)> Compared(ImmutableArray<WatchedField> watched, byte[] salt) =>
        parts.Select(part => (part.Name, (Leaf?)part, !watched.Contains(DigestOf(part, salt))))
            .Concat(watched.Where(static one => !one.Has(WatchMarks.Guessed))
                .Select(one => (one.Name, Find(one.Name), HasMoved(one, salt))));

    public Leaf? Find(uint name) =>
        forms.Concat(parts).FirstOrDefault(leaf => leaf.Name == name) ?? Ignored.FirstOrDefault(leaf => leaf.Name == name);

    // No user has written a digest.
    private static WatchedField DigestOf(Leaf part, byte[] salt) => new(part.Name, part.HashWith(salt), WatchMarks.Guessed);

    private bool HasMoved(WatchedField watched, byte[] salt) => Find(watched.Name)?.HashWith(salt) != watched.Value;
}
