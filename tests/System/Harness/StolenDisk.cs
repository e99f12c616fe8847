using System.Text;
using Cheops.Agent.Identity;
using Cheops.Proto.Operations;

namespace Cheops.Tests.System.Harness;

/// <summary>A copy of every byte of a data directory, and what its own keys open of it.</summary>
internal sealed class StolenDisk
{
    private readonly Dictionary<string, byte[]> _files;

    private StolenDisk(Dictionary<string, byte[]> files) => _files = files;

    public static Task<StolenDisk> OfAsync(Site site) => OfAsync(Path.Combine(site.Directory, "data"));

    public static async Task<StolenDisk> OfAsync(string data)
    {
        // By a program, since agents have their files locked against readers that ask. An agent may remove a file meanwhile.
        var copy = Places.NewDirectory();
        await Commands.RunAsync(["cp", "-r", $"{data}/.", copy]);
        var files = Directory.GetFiles(copy, "*", SearchOption.AllDirectories)
            .ToDictionary(file => Path.GetRelativePath(copy, file), File.ReadAllBytes);
        Directory.Delete(copy, recursive: true);
        Assert.Contains("incarnation", files.Keys);
        return new(files);
    }

    /// <summary>The files that have a text in clear.</summary>
    public string[] FilesWith(string text) => FilesWith(Encoding.UTF8.GetBytes(text));

    /// <summary>Whether it has an entry of an operation, sealed or not.</summary>
    public bool HasOperation(string id) => FilesWith([.. Convert.FromHexString(id).Reverse()]).Length > 0;

    /// <summary>The last known states of other sites' resources.</summary>
    public string OpenKnown()
    {
        using var seal = CredentialSeal.Read(_files["sealing.key"]);
        return string.Concat(_files.Where(static file => file.Key.StartsWith("known/", StringComparison.Ordinal))
            .Select(file => Encoding.Latin1.GetString(OpenFile(seal, file.Value) ?? [])));
    }

    /// <summary>The requests and responses in the log that the site can still open.</summary>
    public string OpenLog()
    {
        using var seal = CredentialSeal.Read(_files["sealing.key"]);
        using var envelopes = new Envelopes(seal);
        var (keyring, found) = (new Keyring(OpenFile(seal, _files["keyring"]), static _ => { }), new StringBuilder());
        foreach (var (_, bytes) in _files.Where(static file => file.Key.StartsWith("log/", StringComparison.Ordinal)))
        {
            for (var at = 0; bytes.AsSpan(at).IndexOf(GroupEntry.Sealing) is >= 0 and var skipped; at += skipped + 1)
            {
                var reader = new EntryReader(bytes.AsMemory(at + skipped + 1));
                if (reader.Byte() is 0 or > 3 || reader.Byte() != 1) continue;
                var part = new SealedPart(reader.Id(), reader.Byte() != 0, reader.Bytes(int.MaxValue), reader.Bytes(int.MaxValue));
                if (keyring.Unlock(part.Id.Value, part.Keys.Span) is { } keys)
                    found.Append(Encoding.Latin1.GetString(envelopes.Open(part with { Keys = keys }) ?? []));
            }
        }

        return found.ToString();
    }

    private static byte[]? OpenFile(CredentialSeal seal, byte[] stored) =>
        Cipher.Open(seal.DeriveKey("cheops files 1"), stored.AsSpan(Math.Min(stored.Length, "sealed 1".Length)));

    private string[] FilesWith(byte[] bytes) => [.. _files.Keys.Where(file => _files[file].AsSpan().IndexOf(bytes) >= 0)];
}
