using System.Collections.Immutable;

namespace Cheops.Agent.Membership.State;

/// <summary>The keys whose signatures count for nothing since a theft. Each is known by its <see cref="Invitation.MarkOf"/>.</summary>
/// <param name="Stolen">All keys that the stolen sites have had.</param>
/// <param name="Suspended">The keys that only such a site has admitted. An admin's invitation takes one out again.</param>
internal sealed record Distrust(ImmutableSortedSet<string> Stolen, ImmutableSortedSet<string> Suspended)
{
    private static readonly ImmutableSortedSet<string> NoKeys = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>Of a mesh without a theft.</summary>
    public static Distrust None { get; } = new(NoKeys, NoKeys);

    public bool IsEmpty => Stolen.IsEmpty;

    /// <summary>Whether a key is stolen or suspended.</summary>
    public bool Has(string key) => IsStolen(key) || IsSuspended(key);

    public bool IsStolen(string key) => !IsEmpty && Deed.IsKey(key) && Stolen.Contains(Invitation.MarkOf(key));

    public bool IsSuspended(string key) => !IsEmpty && Deed.IsKey(key) && Suspended.Contains(Invitation.MarkOf(key));

    /// <summary>With further marks of each kind.</summary>
    public Distrust With(IEnumerable<string> stolen, IEnumerable<string> suspended) =>
        new(Stolen.Union(stolen), Suspended.Union(suspended));
}
