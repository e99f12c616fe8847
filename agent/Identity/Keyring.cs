using System.Buffers.Binary;
using System.Security.Cryptography;
using Cheops.Store;

namespace Cheops.Agent.Identity;

/// <summary>
/// The keys of what this site stores, one for each name. What is no longer needed becomes unreadable when its key is dropped, wherever
/// its bytes lie. Safe from any thread.
/// </summary>
/// <remarks>
/// A new name costs no write: its key is derived from a secret. A sweep replaces that secret, and keeps only the keys of the names that
/// are still needed. What is stored is the secret (32 bytes), each kept name (16) with its key (32), and the byte 1. Without that
/// byte the secret is of an earlier release, and derives by HMAC alone in place of HKDF.
/// </remarks>
public sealed class Keyring : IFileKeys
{
    private const int NameSize = 16, RowSize = NameSize + Cipher.KeySize, CiphersKept = 251;

    private readonly Action<byte[]> _store;
    private readonly Lock _gate = new();
    private readonly KnownCipher?[] _ciphers = new KnownCipher?[CiphersKept];
    private byte[] _secret;
    private bool _isSecretEarlier;
    private Dictionary<UInt128, byte[]> _kept = [];

    // The names that were used since a sweep began; null outside a sweep.
    private HashSet<UInt128>? _used;
    private bool _isSecretUsed;
    private bool _isStored;

    /// <param name="stored">What <paramref name="store"/> was given last; null for a new keyring.</param>
    /// <param name="store">Stores bytes durably in place of those before; throws <see cref="IOException"/> when it cannot.</param>
    public Keyring(byte[]? stored, Action<byte[]> store)
    {
        (_store, _isStored, _isSecretUsed) = (store, stored is not null, stored is not null);
        _secret = stored?[..Cipher.KeySize] ?? RandomNumberGenerator.GetBytes(Cipher.KeySize);
        _isSecretEarlier = (stored?.Length - Cipher.KeySize) % RowSize == 0;
        for (var at = Cipher.KeySize; at + RowSize <= stored?.Length; at += RowSize)
            _kept[BinaryPrimitives.ReadUInt128LittleEndian(stored.AsSpan(at))] = stored[(at + NameSize)..(at + RowSize)];
    }

    /// <summary>A keyring that is stored nowhere.</summary>
    public static Keyring InMemory() => new(null, static _ => { });

    /// <summary>A name that nothing has had.</summary>
    public static UInt128 NewName() => BinaryPrimitives.ReadUInt128LittleEndian(RandomNumberGenerator.GetBytes(NameSize)) | 1;

    /// <summary>Makes the keys outlive a crash. It comes before anything that they lock is made durable.</summary>
    /// <exception cref="IOException">A new keyring cannot be stored.</exception>
    public void RequireStored()
    {
        lock (_gate)
        {
            if (!_isStored) Store(_secret, _isSecretEarlier, _kept);
        }
    }

    /// <summary>Has the next sweep replace the secret, even if no name has used it.</summary>
    public void GiveUpSecret()
    {
        lock (_gate) _isSecretUsed = true;
    }

    /// <summary>Stores it once more, for a file whose own key has changed.</summary>
    /// <exception cref="IOException">It cannot be stored.</exception>
    public void StoreAgain()
    {
        lock (_gate) Store(_secret, _isSecretEarlier, _kept);
    }

    /// <inheritdoc/>
    public UInt128 NewStoredName()
    {
        RequireStored();
        return NewName();
    }

    /// <inheritdoc/>
    public byte[] KeyOf(UInt128 name)
    {
        lock (_gate)
        {
            NoteUsed(name);
            return Find(name);
        }
    }

    /// <summary>Encrypts bytes with the key of a name.</summary>
    /// <param name="name">The name.</param>
    /// <param name="clear">What is encrypted.</param>
    /// <param name="before">What the result begins with, in clear.</param>
    public byte[] Lock(UInt128 name, ReadOnlySpan<byte> clear, ReadOnlySpan<byte> before = default)
    {
        var bytes = new byte[before.Length + Cipher.HeadSize + clear.Length];
        before.CopyTo(bytes);
        lock (_gate)
        {
            NoteUsed(name);
            Cipher.SealInto(bytes.AsSpan(before.Length), CipherOf(name), clear);
        }

        return bytes;
    }

    /// <summary>Undoes <see cref="Lock"/>; null when the key was dropped or lost.</summary>
    public byte[]? Unlock(UInt128 name, ReadOnlySpan<byte> locked)
    {
        lock (_gate) return Cipher.Open(CipherOf(name), locked);
    }

    /// <summary>Drops the keys that are not needed. One sweep runs at a time.</summary>
    /// <param name="findNeeded">
    /// Adds the names of all that is still needed and was locked before this call. What is locked meanwhile keeps its key anyway. It
    /// returns false when it cannot tell now.
    /// </param>
    /// <returns>What <paramref name="findNeeded"/> has returned.</returns>
    /// <exception cref="IOException">The keyring cannot be stored, and keeps its keys.</exception>
    public async Task<bool> SweepAsync(Func<HashSet<UInt128>, Task<bool>> findNeeded)
    {
        var needed = new HashSet<UInt128>();
        lock (_gate) _used = [];
        try
        {
            if (!await findNeeded(needed)) return false;
            lock (_gate) KeepOnly(needed);
            return true;
        }
        finally
        {
            lock (_gate) _used = null;
        }
    }

    private void KeepOnly(HashSet<UInt128> needed)
    {
        needed.UnionWith(_used!);
        if (!_isSecretUsed && _kept.Keys.All(needed.Contains)) return;

        var (secret, kept) = (RandomNumberGenerator.GetBytes(Cipher.KeySize), needed.ToDictionary(static name => name, Find));
        Store(secret, isEarlier: false, kept);
        (_secret, _kept, _isSecretUsed, _isSecretEarlier) = (secret, kept, false, false);
        foreach (var known in _ciphers) known?.Cipher.Dispose();
        Array.Clear(_ciphers);
    }

    private void NoteUsed(UInt128 name)
    {
        _used?.Add(name);
        _isSecretUsed |= !_kept.ContainsKey(name);
    }

    // An operation, or a record that changes, uses its key several times in a row.
    private AesGcm CipherOf(UInt128 name)
    {
        ref var place = ref _ciphers[(uint)name.GetHashCode() % CiphersKept];
        if (place?.Name == name) return place.Cipher;
        var (former, next) = (place, new KnownCipher(name, Cipher.For(Find(name))));
        place = next;
        former?.Cipher.Dispose();
        return next.Cipher;
    }

    // A full disk keeps the former version. After another failure it may have either, so the one in memory has to be stored again.
    private void Store(byte[] secret, bool isEarlier, Dictionary<UInt128, byte[]> kept)
    {
        var (bytes, at) = (new byte[Cipher.KeySize + (RowSize * kept.Count) + (isEarlier ? 0 : 1)], Cipher.KeySize);
        bytes[^1] = 1;
        secret.CopyTo(bytes, 0);
        foreach (var (name, key) in kept)
        {
            BinaryPrimitives.WriteUInt128LittleEndian(bytes.AsSpan(at), name);
            key.CopyTo(bytes, at + NameSize);
            at += RowSize;
        }

        try
        {
            _store(bytes);
            _isStored = true;
        }
        catch (IOException e) when (!LinuxFile.IsFull(e))
        {
            _isStored = false;
            throw;
        }
    }

    private byte[] Find(UInt128 name)
    {
        if (_kept.TryGetValue(name, out var key)) return key;
        var bytes = new byte[NameSize];
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, name);
        return _isSecretEarlier
            ? HMACSHA256.HashData(_secret, bytes)
            : HKDF.Expand(HashAlgorithmName.SHA256, _secret, Cipher.KeySize, bytes);
    }

    private sealed record KnownCipher(UInt128 Name, AesGcm Cipher);
}
