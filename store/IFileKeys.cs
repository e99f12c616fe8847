namespace Cheops.Store;

/// <summary>Has a key of 256 bits for each name. A key is dropped some time after nobody says that it is needed.</summary>
public interface IFileKeys
{
    /// <summary>A new name, whose key outlives a crash.</summary>
    /// <exception cref="IOException">The keys cannot be stored.</exception>
    UInt128 NewStoredName();

    /// <summary>The key of a name. After it was dropped, the name has another.</summary>
    byte[] KeyOf(UInt128 name);
}
