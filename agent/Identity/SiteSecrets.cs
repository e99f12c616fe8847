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

    /// <summary>An empty file that tells that a command has made the key, and no agent has started with it yet.</summary>
    private const string UnusedName = "sealing.unused";

    private const string KeyringName = "keyring", Known = "known", Fleets = "fleets";
    private const string FilePurpose = "cheops files 1", FleetPurpose = "fleets";

    private readonly DataDirectory _data;
    private readonly Lock _gate = new(), _storing = new();
    private CredentialSeal? _seal;
    private Keyring? _keyring;

    /// <param name="data">The data directory.</param>
    /// <param name="credentials">The directory of systemd's credentials; null for none.</param>
    /// <exception cref="IOException">The credential is no key or another site's, or the data need it and it is missing.</exception>
    public SiteSecrets(DataDirectory data, string? credentials)
    {
        _data = data;
        var path = credentials is { Length: > 0 } ? Path.Combine(credentials, KeyName) : null;
        if (!File.Exists(path)) path = null;
        RequireKeyOf(data.Path, path);
        var isUnused = File.Exists(data.PathOf(UnusedName));
        if (path is not null)
        {
            if (isUnused) Succeed(path);

            // The marker has the public key, so that a wrong credential does not pass for a new key and cost the data.
            (_seal, IsOutside) = (SealOf(ReadKey(path)), true);
            if (MarkerOf(_seal.Keys.Current) is var marker && !ReadAll(data.PathOf(KeyName)).SequenceEqual(marker))
                KeyFile.Replace(data.PathOf(KeyName), marker);
        }

        if (isUnused) data.Delete(UnusedName);
    }

    /// <summary>
    /// The public key that a command announces for a stopped agent. Where there is none, it makes one. The agent may yet start with a
    /// credential, which then replaces that key as in a renewal.
    /// </summary>
    /// <exception cref="IOException">The key cannot be read or made.</exception>
    public static string PublicKeyOf(DataDirectory data)
    {
        var stored = ReadAll(data.PathOf(KeyName));
        if (stored is not [] && !HasKey(stored)) return Encoding.ASCII.GetString(stored)[Outside.Length..].TrimEnd();
        RequireKeyOf(data.Path, null);
        if (stored is []) data.Keep(UnusedName, "");
        using var seal = new CredentialSeal(FormerKeysIn(data.Path).HistoryOf(CredentialSeal.ReadOrCreate(data.PathOf(KeyName))));
        return seal.PublicKey;
    }

    // Other sites may have sealed changes for the announced key, so it goes on opening them.
    private void Succeed(string credential)
    {
        if (!HasKey(ReadAll(_data.PathOf(KeyName)))) return;
        using KeySet announced = ReadKey(_data.PathOf(KeyName)), given = ReadKey(credential);
        var file = FormerKeysIn(_data.Path);
        if (announced.SharedKey != given.SharedKey)
            KeyFile.Replace(_data.PathOf(FormerKeysFile.Name), file.Offering(file.HistoryOf(announced).With(given)));
    }

    /// <summary>Whether the key is a credential, which only root can replace.</summary>
    public bool IsOutside { get; }

    /// <exception cref="IOException">The key cannot be read or made.</exception>
    public CredentialSeal Seal
    {
        get
        {
            if (Volatile.Read(ref _seal) is { } opened) return opened;
            lock (_gate) return _seal ??= SealOf(CredentialSeal.ReadOrCreate(_data.PathOf(KeyName)));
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

    /// <summary>The keyring of a stopped agent's data, to read with. It opens nothing if the sealing key is not among the data.</summary>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public static Keyring ReadKeyring(string directory)
    {
        var file = Path.Combine(directory, KeyName);
        using var seal = HasKey(ReadAll(file)) ? new CredentialSeal(FormerKeysIn(directory).HistoryOf(ReadKey(file))) : null;
        var stored = seal is null ? null : OpenFile(ReadAll(Path.Combine(directory, KeyringName)), () => seal.Keys);
        return new(stored, static _ => throw new InvalidOperationException("only an agent changes its keyring"));
    }

    /// <summary>The last known states of other sites' resources. A file of another key reads as empty.</summary>
    public SmallFiles KnownFiles() => new(_data.PathOf(Known))
    {
        ToStored = SealFile,
        FromStored = stored => stored.AsSpan().StartsWith(Mark) ? OpenFile(stored) ?? [] : stored,
    };

    /// <summary>A folder of the fleets. A file that does not open reads as empty.</summary>
    public SmallFiles FleetFiles(string folder) => new(Path.Combine(_data.PathOf(Fleets), folder))
    {
        ToStored = content => Cipher.Seal(Seal.Keys.Current.DeriveKey(FleetPurpose), content),
        FromStored = stored => Seal.Keys.Open(FleetPurpose, stored) ?? [],
    };

    /// <summary>Makes a key that the next start accepts as the credential, in the place of the present one.</summary>
    /// <param name="directory">Where its file is written. That must be in memory, since no disk may have the key in clear.</param>
    /// <returns>The file.</returns>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public string OfferKey(string directory)
    {
        using var next = KeySet.Create();
        var keys = Seal.Keys.With(next);
        lock (_storing) KeyFile.Replace(_data.PathOf(FormerKeysFile.Name), FormerKeysIn(_data.Path).Offering(keys));

        // Other users may write in such a directory, so the name is one that they cannot foresee.
        var path = Path.Combine(directory, $"cheops-{RandomNumberGenerator.GetHexString(16, lowercase: true)}.key");
        var mode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = mode };
        using (var file = new FileStream(path, options)) file.Write(next.Export());
        return path;
    }

    /// <summary>Encrypts all files with the present key that a former one opens. A crash leaves each file whole, with either key.</summary>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public void EncryptAnew()
    {
        try
        {
            // That takes the former key's own slot out of its file.
            Seal.Change(static keys => keys with { });
            Keyring.StoreAgain();
            SmallFiles.Rewrite(_data.PathOf(Known), stored =>
                stored.AsSpan().StartsWith(Mark) && Anew(FilePurpose, stored[Mark.Length..]) is { } bytes ? [.. Mark, .. bytes] : null);
            SmallFiles.Rewrite(_data.PathOf(Fleets), stored => Anew(FleetPurpose, stored));
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }

        byte[]? Anew(string purpose, byte[] stored) => Seal.Keys is var keys && keys.Current.DeriveKey(purpose) is var key
            && Cipher.Open(key, stored) is null && keys.Open(purpose, stored) is { } content
            ? Cipher.Seal(key, content)
            : null;
    }

    public void Dispose() => _seal?.Dispose();

    private CredentialSeal SealOf(KeySet key) => new(FormerKeysIn(_data.Path).HistoryOf(key), Store);

    private void Store(KeyHistory keys)
    {
        lock (_storing)
        {
            var (file, path) = (FormerKeysIn(_data.Path), _data.PathOf(FormerKeysFile.Name));
            var isRenewed = keys.Current != Seal.Keys.Current;
            if (isRenewed && IsOutside) throw new InvalidOperationException("a credential is replaced by a start");
            KeyFile.Replace(path, isRenewed ? file.Offering(keys) : file.Settled(keys));
            if (isRenewed) KeyFile.Replace(_data.PathOf(KeyName), keys.Current.Export());
        }
    }

    private static FormerKeysFile FormerKeysIn(string directory)
    {
        var path = Path.Combine(directory, FormerKeysFile.Name);
        return new(path, ReadAll(path));
    }

    private byte[] SealFile(byte[] content) => [.. Mark, .. Cipher.Seal(Seal.Keys.Current.DeriveKey(FilePurpose), content)];

    private byte[]? OpenFile(byte[] stored) => OpenFile(stored, () => Seal.Keys);

    private static byte[]? OpenFile(byte[] stored, Func<KeyHistory> keys) =>
        stored.AsSpan().StartsWith(Mark) ? keys().Open(FilePurpose, stored.AsSpan(Mark.Length)) : null;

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

        using var given = new CredentialSeal(FormerKeysIn(directory).HistoryOf(ReadKey(credential)));
        using var former = HasKey(stored) ? ReadKey(file) : null;
        if (former is not null && File.Exists(Path.Combine(directory, UnusedName))) return;
        if (stored is [] || given.Keys.All.Any(keys => stored.SequenceEqual(MarkerOf(keys)) || former?.SharedKey == keys.SharedKey)) return;
        var advice = former is null ? $"load the previous credential. {restore}" : $"create the credential from {file}";
        throw new IOException($"the systemd credential '{KeyName}' is not the key of {directory}: {advice}");
    }

    private static byte[] MarkerOf(KeySet key) => Encoding.ASCII.GetBytes($"{Outside}{key.SharedKey}\n");

    private static KeySet ReadKey(string path)
    {
        try
        {
            return KeySet.Read(ReadAll(path));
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
