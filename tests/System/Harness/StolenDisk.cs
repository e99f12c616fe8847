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
    public string OpenKnown(byte[]? sealingKey = null)
    {
        using var seal = OwnKeys(sealingKey);
        return string.Concat(_files.Where(static file => file.Key.StartsWith("known/", StringComparison.Ordinal))
            .Select(file => Encoding.Latin1.GetString(OpenFile(seal, file.Value) ?? [])));
    }

    /// <summary>The requests and responses in the log that the site can still open.</summary>
    public string OpenLog()
    {
        using var seal = OwnKeys();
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

    /// <summary>The content of <c>sealing.key</c>.</summary>
    public byte[] Key => _files["sealing.key"];

    /// <summary>The files of which a sealing key opens all or some bytes, also bytes that the agent would not read any more.</summary>
    public string[] OpenedBy(byte[] sealingKey)
    {
        using var keys = KeySet.Read(sealingKey);
        var (file, fleets) = (keys.DeriveKey("cheops files 1"), keys.DeriveKey("fleets"));
        using var merges = Cipher.For(keys.DeriveKey("cheops merge log 1"));
        return
        [
            .. _files.Where(one => one.Key switch
            {
                "sealing.key" => one.Value.SequenceEqual(sealingKey),
                "former.keys" => !new FormerKeysFile("", one.Value).HistoryOf(keys).Former.IsEmpty,
                _ when one.Key.StartsWith("merge/", StringComparison.Ordinal) => HasRecord(one.Value),
                _ => (Cipher.Open(fleets, one.Value) ?? Cipher.Open(file, one.Value.AsSpan(Math.Min(one.Value.Length, 8)))) is not null,
            }).Select(static one => one.Key.Split('/')[0]).Distinct().Order(StringComparer.Ordinal),
        ];

        bool HasRecord(byte[] segment)
        {
            for (var at = 0; at + sizeof(int) < segment.Length; at += sizeof(int))
            {
                // A record follows its length, and has a head before the encrypted piece.
                var size = BitConverter.ToInt32(segment, at);
                if (size is <= Cipher.HeadSize or > 40_000 || at + sizeof(int) + size > segment.Length) continue;
                var record = segment.AsMemory(at + sizeof(int), size);
                if (Enumerable.Range(0, Math.Min(size, 64)).Any(head => Cipher.Open(merges, record.Span[head..]) is not null)) return true;
            }

            return false;
        }
    }

    private CredentialSeal OwnKeys(byte[]? sealingKey = null) => new(KeyHistory.Of(KeySet.Read(sealingKey ?? Key)));

    private static byte[]? OpenFile(CredentialSeal seal, byte[] stored) =>
        seal.Keys.Open("cheops files 1", stored.AsSpan(Math.Min(stored.Length, "sealed 1".Length)));

    private string[] FilesWith(byte[] bytes) => [.. _files.Keys.Where(file => _files[file].AsSpan().IndexOf(bytes) >= 0)];
}
