using System.Collections.Immutable;

namespace Cheops.Agent.Profiles;

/// <summary>The requests that change something although their method is GET.</summary>
/// <param name="Paths">Those that a path tells.</param>
/// <param name="Parameters">The names of the query parameters that tell the others.</param>
public sealed record UnsafeReads(ImmutableArray<SitePath> Paths, ImmutableArray<string> Parameters)
{
    private const string Member = "unsafeReads";

    /// <summary>For a service whose reads change nothing.</summary>
    public static UnsafeReads None { get; } = new([], []);

    /// <summary>Reads a service's member <c>unsafeReads</c>; null when it has none.</summary>
    internal static UnsafeReads? Read(ProfileObject service)
    {
        if (!service.Has(Member)) return null;
        var all = service.Each<object>(
            Member,
            static text => text is ['?', _, ..] && text.AsSpan(1).IndexOfAny("?=&;") < 0 ? text[1..] : SitePath.Parse(text),
            "a path such as /v1/hosts/{host}/reboot, or a parameter without a value, such as ?reset");
        return new([.. all.OfType<SitePath>()], [.. all.OfType<string>()]);
    }
}
