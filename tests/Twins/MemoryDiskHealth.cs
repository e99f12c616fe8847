using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Tests.Twins;

/// <summary>A disk whose state a test sets.</summary>
public sealed class MemoryDiskHealth : IDiskHealth
{
    /// <inheritdoc/>
    public DiskState State
    {
        get;
        set
        {
            if (field == value) return;
            field = value;
            Changed?.Invoke();
        }
    }

    /// <inheritdoc/>
    public event Action? Changed;
}
