using System.Collections.Frozen;
using System.Collections.Immutable;
using System.IO.Compression;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Hosting;

/// <summary>The profiles in the executable: one for each file in <c>Profiles/BuiltIn</c>.</summary>
public static class BuiltInProfiles
{
    private const string Prefix = "profiles/";
    private const string Suffix = ".json";

    /// <summary>The profiles' names, in ordinal order.</summary>
    public static ImmutableArray<string> Names { get; } =
    [
        .. typeof(BuiltInProfiles).Assembly.GetManifestResourceNames()
            .Where(resource => resource.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(resource => resource[Prefix.Length..^Suffix.Length]).Order(StringComparer.Ordinal),
    ];

    private static readonly FrozenDictionary<string, Lazy<Profile>> All =
        Names.ToFrozenDictionary(name => name, name => new Lazy<Profile>(() => Read(name)));

    /// <summary>A built-in profile, which is parsed on first use; null when there is none of that name.</summary>
    public static Profile? Find(string name) => All.TryGetValue(name, out var profile) ? profile.Value : null;

    /// <summary>A built-in profile's JSON, for people who write their own.</summary>
    /// <exception cref="ArgumentException">There is no profile of that name.</exception>
    public static ReadOnlyMemory<byte> Json(string name)
    {
        using var stream = typeof(BuiltInProfiles).Assembly.GetManifestResourceStream(Prefix + name + Suffix)
            ?? throw new ArgumentException($"No built-in profile '{name}'.", nameof(name));
        using var gzip = new GZipStream(stream, CompressionMode.Decompress);
        using var json = new MemoryStream();
        gzip.CopyTo(json);
        return json.ToArray();
    }

    private static Profile Read(string name) => ProfileLoader.TryRead(Json(name), out var profile, out var mistakes)
        ? profile
        : throw new InvalidOperationException($"The built-in profile {name} is wrong: {string.Join("; ", mistakes)}");
}
