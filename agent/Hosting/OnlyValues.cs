using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Differences;
using Cheops.Agent.Replication.Index;
using Cheops.Store.Table;

namespace Cheops.Agent.Hosting;

/// <summary>A site's values of <c>only</c>, as a backup has them.</summary>
/// <param name="Entries">One for each replicant.</param>
/// <param name="Unrecorded">The replicants with a change by <c>only</c> whose effect the agent has not read yet.</param>
internal sealed record OnlyValues(List<ReadOnlyMemory<byte>> Entries, List<string> Unrecorded)
{
    /// <summary>The file in the data directory from which the agent takes restored values.</summary>
    public const string FileName = RestoredFields.FileName;

    /// <summary>Those of some entries of the table.</summary>
    public static OnlyValues Of(ICollection<DifferenceEntry> entries) => new(
        [.. entries.Where(static entry => entry.Fields.Count > 0).Select(SavedFields.Encode)],
        [.. entries.Where(static entry => entry.Before.Length > 0).Select(static entry => entry.Key.ToString())]);

    /// <summary>Reads those of a data directory whose table no agent has open.</summary>
    /// <exception cref="IOException">They cannot all be read.</exception>
    public static async Task<OnlyValues> ReadAsync(string directory) =>
        Of(await ReadEntriesAsync(directory, () => SiteSecrets.ReadKeyring(directory)));

    /// <inheritdoc cref="ReadAsync"/>
    public static async Task<ICollection<DifferenceEntry>> ReadEntriesAsync(string directory, Func<Keyring> keyring)
    {
        // A site that was restored, and whose agent has not opened the table since.
        var entries = SavedFields.ReadFile(ReadFile(directory)).Entries.Where(static entry => entry.HasOwn).ToDictionary(one => one.Key);
        await using var table = FasterReplicantTable.OpenToRead(Path.Combine(directory, "table"));
        if (table?.Damage is { } damage)
            throw new IOException($"the replicant table with the values of 'only' is damaged; keep the last backup: {damage}");
        var stored = table is null ? null : new DifferenceTable(table, keyring());
        if (stored is { HasUnreadable: true })
        {
            throw new IOException(
                "the values of 'only' cannot be read: if the key is a systemd credential, start the agent and repeat. "
                + "Otherwise 'sealing.key' or 'keyring' is lost: keep the last backup");
        }

        foreach (var entry in stored?.All ?? []) entries[entry.Key] = entry;
        return entries.Values;
    }

    /// <summary>The content of <see cref="FileName"/>; empty when there is none.</summary>
    public static byte[] ReadFile(string directory) =>
        Path.Combine(directory, FileName) is var path && File.Exists(path) ? File.ReadAllBytes(path) : [];

    /// <summary>The content of <see cref="FileName"/> for the entries of a backup; null when one of them is malformed.</summary>
    public static byte[]? FileOf(IReadOnlyCollection<ReadOnlyMemory<byte>> entries) =>
        entries.Select(SavedFields.Decode).OfType<DifferenceEntry>().ToList() is var decoded && decoded.Count == entries.Count
            ? SavedFields.WriteFile(0, decoded)
            : null;
}
