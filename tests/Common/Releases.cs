using System.Formats.Tar;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;

namespace Cheops.Tests;

/// <summary>The earlier releases: their golden files (tests/Releases/README.md) and their executables.</summary>
internal static class Releases
{
    /// <summary>It has neither invitations nor any of the other formats of docs/internals/formats.md.</summary>
    public const string First = "cac8c06";

    /// <summary>Version 0.1.0. It has invitations, and knows no admins.</summary>
    public const string Second = "2735ef0";

    /// <summary>Version 0.2.0. It has no baselines, stand-ins or fleets, and stores requests unencrypted.</summary>
    public const string Third = "73c17b1a";

    /// <summary>Version 0.3.0. Its stand-ins know no roles.</summary>
    public const string Fourth = "e4b0fa25";

    /// <summary>Whether a release has what 0.3.0 has brought, such as fleets and sealed entries.</summary>
    public static bool HasFleets(string release) => release is not (First or Second or Third);

    /// <summary>Whether a release has what 0.2.0 has brought, such as <c>&amp;&amp;</c>, <c>&amp;~</c> and bundles of frames.</summary>
    public static bool HasAllOperators(string release) => release is not (First or Second);

    /// <summary>The repository from which the tests were built.</summary>
    public static string Repository { get; } = Path.GetFullPath(Path.Combine(ThisFile(), "..", "..", ".."));

    public static string Folder { get; } = Path.Combine(Repository, "tests", "Releases");

    public static IReadOnlyList<string> All { get; } =
        [.. File.ReadLines(Path.Combine(Folder, "releases.txt")).Where(line => line.Length > 0 && line[0] != '#')];

    /// <summary>The newest nats-server that released agents work with.</summary>
    public static string NatsServer
    {
        get
        {
            var cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } given
                ? given
                : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
            return Existing(Path.Combine(cache, "cheops", "nats-server", "2.9", "nats-server"), "scripts/test --full fetches it");
        }
    }

    public static string Executable(string release) =>
        Existing(Path.Combine(Repository, ".work", "releases", release, "cheops"), "scripts/lib/releases puts it there");

    public static JsonNode Json(string release, string name)
    {
        using var stream = Open(release, name);
        return JsonNode.Parse(stream)!;
    }

    /// <summary>Makes <paramref name="to"/> the data directory that a site of the release left behind.</summary>
    public static void Unpack(string release, string site, string to)
    {
        Directory.CreateDirectory(to, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        using var stream = Open(release, $"{site}.tar.gz");
        TarFile.ExtractToDirectory(stream, to, overwriteFiles: false);
    }

    private static Stream Open(string release, string name)
    {
        var file = File.OpenRead(Existing(Path.Combine(Folder, release, name), $"tests/Releases/record {release} makes it"));
        return name.EndsWith(".gz", StringComparison.Ordinal) ? new GZipStream(file, CompressionMode.Decompress) : file;
    }

    private static string Existing(string path, string otherwise) =>
        File.Exists(path) ? path : throw new FileNotFoundException($"{path} is missing: {otherwise}");

    private static string ThisFile([CallerFilePath] string file = "") => file;
}
