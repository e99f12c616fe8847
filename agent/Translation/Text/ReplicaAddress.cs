using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Text;

/// <summary>What a site knows of the path of its replica.</summary>
public enum AddressKind
{
    /// <summary>The path is the collection's, followed by the id.</summary>
    ById,

    /// <summary>The path is another one, and is known.</summary>
    Elsewhere,

    /// <summary>The path by the id is a guess that no read has confirmed. It is read again before each change.</summary>
    Unconfirmed,

    /// <summary>The path is not the one by the id, and no other was found.</summary>
    Unknown,
}

/// <summary>How a site's service identifies a replica: by an id in bodies, and by a path that need not have that id.</summary>
/// <remarks>
/// Its text is the local id in entries and records, so its form is stored (<c>proto/Operations/ENTRIES.md</c>). Each site uses only its
/// own local ids in requests, so agents that do not know this form are not misled by it.
/// </remarks>
/// <param name="Id">The id in the resource's body; empty when it has none.</param>
/// <param name="Kind">What is known of the path.</param>
/// <param name="Detail">
/// For a replica that is elsewhere its path, with meta-ids for its parents. For an unknown path the id's field, if that is not a
/// conventional one. For a guess that is still to be checked the <see cref="OtherPaths"/>.
/// </param>
public readonly record struct ReplicaAddress(string Id, AddressKind Kind = AddressKind.ById, string Detail = "")
{
    // No id has control characters.
    private const char Separator = '\t';

    /// <summary>Whether the path is not known for certain.</summary>
    public bool IsUncertain => Kind is AddressKind.Unconfirmed or AddressKind.Unknown;

    /// <summary>Whether the collection's path with the id is taken for the replica's.</summary>
    public bool HasIdInPath => Kind is AddressKind.ById or AddressKind.Unconfirmed;

    /// <summary>The number that ends the replica's path, if its site has counted that up; else null.</summary>
    public string? NumberInPath =>
        (Kind == AddressKind.Elsewhere ? Detail[(Detail.LastIndexOf('/') + 1)..] : Id) is var last && IdShape.IsCounted(last) ? last : null;

    /// <summary>The paths at this site that are tried if the guess is wrong.</summary>
    public string[] OtherPaths => Kind == AddressKind.Unconfirmed ? Detail.Split(Separator, StringSplitOptions.RemoveEmptyEntries) : [];

    /// <summary>Whether its text is within the bound of a local id.</summary>
    public bool FitsRecord => Encoding.UTF8.GetByteCount(ToString()) <= Bounds.LocalIdSizeMax;

    /// <summary>A guess that is still to be checked, with as many other paths as fit.</summary>
    public static ReplicaAddress Guess(string id, ReadOnlySpan<string> otherPaths) =>
        new ReplicaAddress(id, AddressKind.Unconfirmed, string.Join(Separator, otherPaths)) is { FitsRecord: true } guess ? guess
        : otherPaths.IsEmpty ? new(id)
        : Guess(id, otherPaths[..^1]);

    /// <summary>Reads a local id.</summary>
    public static ReplicaAddress Parse(string localId)
    {
        var at = localId.IndexOf(Separator, StringComparison.Ordinal);
        if (at < 0) return new(localId);
        return localId.AsSpan(at + 1) switch
        {
            ['/', ..] => new(localId[..at], AddressKind.Elsewhere, localId[(at + 1)..]),
            ['?', ..] => new(localId[..at], AddressKind.Unconfirmed, localId[(at + 2)..]),
            ['-', ..] => new(localId[..at], AddressKind.Unknown, localId[(at + 2)..]),
            _ => new(localId),
        };
    }

    /// <summary>The address as a local id.</summary>
    public override string ToString() => Kind switch
    {
        AddressKind.ById => Id,
        AddressKind.Elsewhere => $"{Id}{Separator}{Detail}",
        AddressKind.Unconfirmed => $"{Id}{Separator}?{Detail}",
        _ => $"{Id}{Separator}-{Detail}",
    };
}
