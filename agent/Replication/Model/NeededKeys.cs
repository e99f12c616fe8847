using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What a sweep of the keyring has found so far.</summary>
/// <param name="names">The names of the keys that stay.</param>
internal sealed class NeededKeys(HashSet<UInt128> names)
{
    /// <summary>Whether a log has requests that are not applied yet. Nothing holds a reference to their large bodies.</summary>
    public bool HasUnapplied { get; set; }

    /// <summary>The operations and moves whose keys stay.</summary>
    public HashSet<OperationId> Operations { get; } = [];

    /// <summary>Keeps the key of an operation or a move.</summary>
    public void Add(UInt128 id)
    {
        names.Add(id);
        Operations.Add(new(id));
    }

    /// <summary>Keeps the key of something that may last for ever.</summary>
    public void AddLasting(UInt128 name) => names.Add(name);
}
