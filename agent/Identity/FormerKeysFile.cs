using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Identity;

/// <summary>The content of the file with a sealing key's <see cref="KeyHistory"/>.</summary>
/// <remarks>
/// It has a slot for each key that a start may find, encrypted with that key. A new key gets its slot first, so the one write of
/// <c>sealing.key</c>, or of the credential, decides a renewal. The file is the number of slots, and for each its shared public key,
/// the one that this replaces, and encrypted: the lasting secret, the number of signers, and the former keys in PKCS #8.
/// </remarks>
internal sealed class FormerKeysFile
{
    public const string Name = "former.keys";

    private const string Purpose = "cheops former keys 1";

    private readonly string _path;
    private readonly List<Slot> _slots = [];

    /// <exception cref="IOException">The bytes are damaged.</exception>
    public FormerKeysFile(string path, ReadOnlyMemory<byte> stored)
    {
        (_path, var most) = (path, stored.Length);
        var reader = new EntryReader(stored);
        for (var left = stored.IsEmpty ? 0 : reader.Count(most); left > 0; left--)
            _slots.Add(new(reader.Text(most), reader.Text(most), reader.Bytes(most)));
        if (!reader.IsWhole) throw Damaged();
    }

    /// <summary>The history of a key. One without a slot has replaced none.</summary>
    /// <exception cref="IOException">Its slot is damaged.</exception>
    public KeyHistory HistoryOf(KeySet current)
    {
        var key = current.DeriveKey(Purpose);
        if (_slots.Select(slot => Cipher.Open(key, slot.Encrypted.Span)).OfType<byte[]>().FirstOrDefault() is not { } clear)
            return _slots.Exists(slot => slot.Key == current.SharedKey) ? throw Damaged() : KeyHistory.Of(current);

        var reader = new EntryReader(clear);
        var (lasting, signers, former) = (reader.Bytes(clear.Length), reader.Small(), ImmutableArray.CreateBuilder<KeySet>());
        for (var left = reader.Count(clear.Length); left > 0; left--) former.Add(KeySet.Read(reader.Bytes(clear.Length).Span));
        return new(current, former.ToImmutable(), signers, lasting);
    }

    /// <summary>The file with one more slot, for a key that is not in force yet.</summary>
    public byte[] Offering(KeyHistory next) => Write([.. _slots, SlotOf(next)]);

    /// <summary>The file for a key in force. Of the other slots those stay that are to replace it, since a credential may exist.</summary>
    public byte[] Settled(KeyHistory now) => Write([SlotOf(now), .. _slots.Where(slot => slot.Replaces == now.Current.SharedKey)]);

    private static Slot SlotOf(KeyHistory history)
    {
        var writer = new EntryWriter().Bytes(history.Lasting.Span).Small(history.Signers).Small(history.Former.Length);
        foreach (var keys in history.Former) writer.Bytes(keys.Export());
        var encrypted = Cipher.Seal(history.Current.DeriveKey(Purpose), writer.Written.Span);
        return new(history.Current.SharedKey, history.Former.FirstOrDefault()?.SharedKey ?? "", encrypted);
    }

    private static byte[] Write(Slot[] slots)
    {
        var writer = new EntryWriter().Small(slots.Length);
        foreach (var (key, replaces, encrypted) in slots) writer.Text(key).Text(replaces).Bytes(encrypted.Span);
        return writer.Written.ToArray();
    }

    // Without it, files of a former key would read as empty, and every keyed digest would differ.
    private IOException Damaged() =>
        new($"{_path} is damaged. Put back a copy from after the last 'mesh renew --new-key', or move the data away and restore a backup");

    private sealed record Slot(string Key, string Replaces, ReadOnlyMemory<byte> Encrypted);
}
