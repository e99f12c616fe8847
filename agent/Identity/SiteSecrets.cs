using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Support;
using Cheops.Store;

namespace Cheops.Agent.Identity;

/// <summary>A site's sealing key and its keyring, from the data directory or from a systemd credential.</summary>
/// <remarks>Each is opened at its first use, since a site without other sites needs no cryptography in its memory.</remarks>
internal sealed class SiteSecrets : IDisposable
{
    /// <summary>The name of the key's file, and of the credential.</summary>
    public const string KeyName = "sealing.key";

    /// <summary>What the key's file begins with while the key is a credential. The public key follows.</summary>
    private const string Outside = "outside ";

    private const string KeyringName = "keyring", FilePurpose = "cheops files 1";

    private readonly DataDirectory _data;
    private readonly Lock _gate = new();
    private CredentialSeal? _seal;
    private Keyring? _keyring;
    private byte[]? _fileKey;

    /// <param name="data">The data directory.</param>
    /// <param name="credentials">The directory of systemd's credentials; null for none.</param>
    /// <exception cref="IOException">The credential is no key or another site's, or the data need it and it is missing.</exception>
    public SiteSecrets(DataDirectory data, string? credentials)
    {
        _data = data;
        var path = credentials is { Length: > 0 } ? Path.Combine(credentials, KeyName) : null;
        if (!File.Exists(path)) path = null;
        RequireKeyOf(data.Path, path);
        if (path is null) return;

        // The marker has the public key, so that a wrong credential does not pass for a new key and cost the data.
        _seal = ReadKey(path);
        if (MarkerOf(_seal) is var marker && !ReadAll(data.PathOf(KeyName)).SequenceEqual(marker))
            KeyFile.Replace(data.PathOf(KeyName), marker);
    }

    /// <exception cref="IOException">The key cannot be read or made.</exception>
    public CredentialSeal Seal
    {
        get
        {
            lock (_gate) return _seal ??= CredentialSeal.Open(_data.PathOf(KeyName));
        }
    }

    /// <summary>The keyring. One that is missing or unreadable begins anew, and whoever misses a key reports that.</summary>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public Keyring Keyring
    {
        get
        {
            lock (_gate)
            {
                var path = _data.PathOf(KeyringName);
                return _keyring ??= new(OpenFile(ReadAll(path)), bytes => KeyFile.Replace(path, SealFile(bytes)));
            }
        }
    }

    // No file of an earlier release begins with it.
    private static ReadOnlySpan<byte> Mark => "sealed 1"u8;

    private byte[] FileKey => _fileKey ??= Seal.DeriveKey(FilePurpose);

    /// <summary>The keyring of a stopped agent's data, to read with. It opens nothing if the sealing key is not among the data.</summary>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public static Keyring ReadKeyring(string directory)
    {
        var file = Path.Combine(directory, KeyName);
        using var seal = HasKey(ReadAll(file)) ? ReadKey(file) : null;
        var stored = seal is null ? null : OpenFile(ReadAll(Path.Combine(directory, KeyringName)), () => seal.DeriveKey(FilePurpose));
        return new(stored, static _ => throw new InvalidOperationException("only an agent changes its keyring"));
    }

    /// <summary>A directory of small files that the sealing key encrypts. A file of another key reads as empty.</summary>
    public SmallFiles FilesIn(string directory) => new(_data.PathOf(directory))
    {
        ToStored = SealFile,
        FromStored = stored => stored.AsSpan().StartsWith(Mark) ? OpenFile(stored) ?? [] : stored,
    };

    public void Dispose() => _seal?.Dispose();

    private byte[] SealFile(byte[] content) => [.. Mark, .. Cipher.Seal(FileKey, content)];

    private byte[]? OpenFile(byte[] stored) => OpenFile(stored, () => FileKey);

    private static byte[]? OpenFile(byte[] stored, Func<byte[]> key) =>
        stored.AsSpan().StartsWith(Mark) ? Cipher.Open(key(), stored.AsSpan(Mark.Length)) : null;

    /// <summary>Whether the content of the key's file is a key, and no marker.</summary>
    public static bool HasKey(ReadOnlySpan<byte> stored) => !stored.IsEmpty && !stored.StartsWith(Encoding.ASCII.GetBytes(Outside));

    /// <summary>Requires that an agent has the key that a data directory needs. It changes nothing.</summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="credential">The file of the credential; null for none.</param>
    /// <exception cref="IOException">It has not; the message says what to do.</exception>
    public static void RequireKeyOf(string directory, string? credential)
    {
        var file = Path.Combine(directory, KeyName);
        var (stored, restore) = (ReadAll(file), $"If the key is lost, empty {directory} and restore a backup of the site");
        if (credential is null)
        {
            if (stored is [] && Directory.Exists(Path.Combine(directory, "merge")))
                throw new IOException($"{file} is missing, and the data of '&~' in 'merge' needs it. Put the file back. {restore}");
            if (stored is [] || HasKey(stored)) return;
            throw new IOException(
                $"the key of {directory} is the systemd credential '{KeyName}', which the agent did not get. Start the agent with "
                + $"a unit that loads that credential. {restore}");
        }

        using var given = ReadKey(credential);
        using var former = HasKey(stored) ? ReadKey(file) : null;
        if (stored is [] || stored.SequenceEqual(MarkerOf(given)) || former?.PublicKey == given.PublicKey) return;
        var advice = former is null ? $"load the previous credential. {restore}" : $"create the credential from {file}";
        throw new IOException($"the systemd credential '{KeyName}' is not the key of {directory}: {advice}");
    }

    private static byte[] MarkerOf(CredentialSeal key) => Encoding.ASCII.GetBytes($"{Outside}{key.PublicKey}\n");

    private static CredentialSeal ReadKey(string path)
    {
        try
        {
            return CredentialSeal.Read(ReadAll(path));
        }
        catch (CryptographicException e)
        {
            throw new IOException($"{path} holds no P-256 private key ({e.Message}). The file must be the site's {KeyName}", e);
        }
    }

    private static byte[] ReadAll(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllBytes(path) : [];
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }
}
