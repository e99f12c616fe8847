using Cheops.Proto;

namespace Cheops.Store;

/// <summary>The state of this site's disk. Asking never touches the disk.</summary>
public interface IDiskHealth
{
    /// <summary>A disk that nobody watches, and that counts as working.</summary>
    static IDiskHealth Unwatched { get; } = new UnwatchedDisk();

    /// <summary>The state now.</summary>
    DiskState State { get; }

    /// <summary>Cancelled when the disk stalls, or at once if it is stalled. It ends a wait that would last as long.</summary>
    /// <remarks>It is also cancelled at the moment when a store fails for good.</remarks>
    CancellationToken Stalled => default;

    /// <summary>Raised after each change of <see cref="State"/>, with no lock held. A handler must not block.</summary>
    event Action? Changed;

    private sealed class UnwatchedDisk : IDiskHealth
    {
        public DiskState State => DiskState.Working;

        public event Action? Changed
        {
            add { }
            remove { }
        }
    }
}
