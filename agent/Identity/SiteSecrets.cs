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
        if (credentials is { Length: > 0 } && Path.Combine(credentials, KeyName) is var path && File.Exists(path))
        {
            _seal = TakeCredential(path);
        }
        else if (data.Read(KeyName).StartsWith(Outside, StringComparison.Ordinal))
        {
            throw new IOException(
                $"the key of {data.Path} is kept outside it, and the agent has not got the systemd credential '{KeyName}': start it by "
                + $"the unit that loads that credential. If the key is lost, empty {data.Path} and restore a backup of the site");
        }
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

    // The marker has the public key, so that a wrong credential does not pass for a new key and cost the data.
    private CredentialSeal TakeCredential(string path)
    {
        var (file, given) = (_data.PathOf(KeyName), ReadKey(path));
        try
        {
            var (stored, marker) = (ReadAll(file), Encoding.ASCII.GetBytes($"{Outside}{given.PublicKey}\n"));
            if (stored.AsSpan().SequenceEqual(marker)) return given;

            using var former = HasKey(stored) ? ReadKey(file) : null;
            if (stored is not [] && former?.PublicKey != given.PublicKey)
            {
                throw new IOException($"the systemd credential '{KeyName}' is not the key of {_data.Path}: " + (former is null
                    ? $"load the one that it had before. If that is lost, empty {_data.Path} and restore a backup of the site"
                    : $"make the credential from {file}"));
            }

            KeyFile.Replace(file, marker);
            return given;
        }
        catch
        {
            given.Dispose();
            throw;
        }
    }

    private static CredentialSeal ReadKey(string path)
    {
        try
        {
            return CredentialSeal.Read(ReadAll(path));
        }
        catch (CryptographicException e)
        {
            throw new IOException($"{path} holds no private key of P-256 ({e.Message}): it must be the site's {KeyName}", e);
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
