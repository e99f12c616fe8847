namespace Cheops.Store.Table;

/// <summary>Keeps readers out of FASTER while its index or its pages change. Readers run beside each other.</summary>
/// <remarks>
/// FASTER's own protection has two gaps. A read that was pending ignores a growth of the index. And a reader announces its epoch by a plain
/// store, so a writer may miss it and reuse the page that it reads.
/// </remarks>
internal sealed class TableGate : IDisposable
{
    private readonly ReaderWriterLockSlim _lock = new();

    public Held Read()
    {
        _lock.EnterReadLock();
        return new(_lock);
    }

    public Held Change()
    {
        _lock.EnterWriteLock();
        return new(_lock);
    }

    public void Dispose() => _lock.Dispose();

    /// <summary>The gate, until the same thread disposes of this.</summary>
    public readonly ref struct Held(ReaderWriterLockSlim held)
    {
        public void Dispose()
        {
            if (held.IsWriteLockHeld) held.ExitWriteLock();
            else held.ExitReadLock();
        }
    }
}
