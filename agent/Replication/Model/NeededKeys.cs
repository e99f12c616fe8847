namespace Cheops.Agent.Replication.Model;

/// <summary>What a sweep of the keyring has found so far.</summary>
/// <param name="names">The names of the keys that stay.</param>
internal sealed class NeededKeys(HashSet<UInt128> names)
{
    /// <summary>Whether a log has requests that are not applied yet. Nothing holds a reference to their large bodies.</summary>
    public bool HasUnapplied { get; set; }

    public void Add(UInt128 name) => names.Add(name);
}
