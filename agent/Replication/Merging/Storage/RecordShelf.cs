using Cheops.Agent.Replication.Merging.Records;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>
/// Keeps a group's resting records on the disk, and those that were used last in memory too. The group's lock guards it.
/// </summary>
/// <remarks>
/// The log alone makes records durable. A record that one of its frames has whole is read from there. Any other goes to the site's shelf,
/// until the next sweep of keys gives it such a frame. A record leaves memory only where nobody can hold it for a
/// change: at a start, in <see cref="Trim"/> and <see cref="Tick"/>, whose callers hold none, and at the end of a <see cref="Loan"/>.
/// A record stays in memory while this site works on it, while it has a change that a site has passed without carrying it out, and with a
/// full disk. A record that cannot be read stops the log until the next start.
/// </remarks>
internal sealed class RecordShelf(RecordStore store, MergeLog log)
{
    /// <summary>Ticks without a use after which a record leaves memory.</summary>
    private const int IdleTicksMax = 3;

    /// <summary>Slots that are looked at for each one that has come into memory.</summary>
    private const int LooksForEach = 4;

    private readonly Queue<RecordSlot> _inMemory = new();
    private long _size;
    private long _restingSize;
    private int _looksLeft;
    private bool _isRefused;

    /// <summary>About how many bytes all records take as frames.</summary>
    public long Size => _size + _restingSize;

    /// <summary>Lets a shelved record stay in memory only until it is disposed of.</summary>
    public readonly struct Loan(RecordShelf shelf, RecordSlot? shelved) : IDisposable
    {
        public void Dispose()
        {
            if (shelved is null) return;

            shelved.IsLent = false;
            shelf.TryShelve(shelved);
        }
    }

    /// <summary>For whoever looks at very many records, one after the other.</summary>
    /// <remarks>Only the outermost loan of a slot counts, or each inner one would read the record again.</remarks>
    public Loan Borrow(RecordSlot? slot)
    {
        if (slot is not { IsShelved: true, IsLent: false }) return new(this, null);

        slot.IsLent = true;
        return new(this, slot);
    }

    /// <summary>Notes that a slot's record is in memory, with about so many bytes as a frame.</summary>
    public void Note(RecordSlot slot, int size)
    {
        (_size, slot.Size) = (_size + size - slot.Size, size);
        if (slot.IsQueued) return;
        (slot.IsQueued, _looksLeft) = (true, _looksLeft + LooksForEach);
        _inMemory.Enqueue(slot);
    }

    /// <summary>Brings a shelved record back into memory.</summary>
    /// <exception cref="IOException">The disk has lost it.</exception>
    public Delta Load(RecordSlot slot)
    {
        var frame = StoreFrames.Unpack(FrameOf(slot));
        (_restingSize, slot.RestingSize) = (_restingSize - slot.RestingSize, 0);
        Note(slot, frame.Length);
        return StoreFrames.DeltaIn(frame)!;
    }

    /// <summary>A slot's whole record as a frame. That of a shelved one may be compressed.</summary>
    /// <exception cref="IOException">The disk has lost it.</exception>
    public ReadOnlyMemory<byte> FrameOf(RecordSlot slot)
    {
        if (!slot.IsShelved) return StoreFrames.OfRecord(store.Id, slot.Record, slot.Size);
        try
        {
            if (slot.Logged is not { } logged) return log.Storage.Shelf!.Read(slot.Place);

            return StoreFrames.UnlockPacked(log.Read(logged), log.Keyring) is { IsEmpty: false } frame
                ? frame
                : throw new IOException("'keyring' lacks its key");
        }
        catch (IOException e)
        {
            throw log.Fail(
                $"the record of {slot.Key} cannot be read from the disk ({e.Message}): check the disk, and restart the agent", e);
        }
    }

    /// <summary>Notes that a frame of the log has a slot's whole record.</summary>
    public void NoteLogged(RecordSlot slot, LogFrame frame)
    {
        Free(slot);
        slot.Logged = frame;
    }

    /// <summary>The same at a start. The record leaves memory at once, or the garbage collector would move each in turn.</summary>
    public void NoteRecovered(RecordSlot slot, LogFrame frame)
    {
        NoteLogged(slot, frame);
        TryShelve(slot);
    }

    /// <summary>Gives up what the disk has of a slot, whose record has changed or is gone.</summary>
    public void Free(RecordSlot slot)
    {
        slot.Logged = null;
        if (slot.Place == default) return;
        log.Storage.Shelf!.Free(slot.Place);
        slot.Place = default;
    }

    /// <summary>Shelves the records that have been in memory longest, while there are too many.</summary>
    public void Trim()
    {
        for (; _looksLeft > 0 && _size > log.Storage.InMemorySizeMax && _inMemory.TryDequeue(out var slot); _looksLeft--)
            Pass(slot, isDue: true);
        _looksLeft = Math.Min(_looksLeft, LooksForEach * _inMemory.Count);
    }

    /// <summary>Shelves the records that nobody has used for a while.</summary>
    public void Tick()
    {
        _isRefused = false;
        for (var left = _inMemory.Count; left > 0; left--)
        {
            var slot = _inMemory.Dequeue();
            Pass(slot, isDue: ++slot.IdleTicks > IdleTicksMax || _size > log.Storage.InMemorySizeMax);
        }

        if (_inMemory.Count == 0) _inMemory.TrimExcess();
    }

    private void Pass(RecordSlot slot, bool isDue)
    {
        if (slot.IsShelved || store.Find(slot.Key) != slot || (isDue && TryShelve(slot)))
            (_size, slot.Size, slot.IsQueued) = (_size - slot.Size, 0, false);
        else
            _inMemory.Enqueue(slot);
    }

    private bool TryShelve(RecordSlot slot)
    {
        if (log.Storage.Shelf is not { } shelf || !slot.MayRest || store.Turns.IsTaken(slot.Key)) return false;
        if (slot.Place == default && slot.Logged is null)
        {
            if (_isRefused) return false;
            try
            {
                slot.Place = shelf.Put(StoreFrames.Pack(FrameOf(slot)).Span);
            }
            catch (IOException)
            {
                // The record stays in memory, and the disk has an alert of its own.
                _isRefused = true;
                return false;
            }
        }

        slot.Unload();
        _restingSize += slot.RestingSize = slot.Logged?.Size ?? slot.Place.Size;
        (_size, slot.Size) = (_size - slot.Size, 0);
        return true;
    }
}
