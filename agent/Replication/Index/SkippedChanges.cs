using System.Buffers;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// The sites whose replicas lack a change that a person has skipped there. Their services have not accepted its values, so no automatic
/// repair and no new division may bring them.
/// </summary>
/// <remarks>A replicant's entry has its create's id, and each such site with the last division that was skipped there.</remarks>
internal sealed class SkippedChanges(IReplicantTable table)
{
    /// <summary>Whether a site's replica lacks a skipped change.</summary>
    public bool Has(ReplicantRecord record, string site) => Read(record).ContainsKey(site);

    /// <summary>Whether a divided replicant's totals are those of a change that was skipped at a site.</summary>
    public bool HasTotals(ReplicantRecord record, string site) =>
        Division.ParseChange(Read(record).GetValueOrDefault(site, "")) is { Totals.IsEmpty: false } skipped
        && Division.Parse(record.Shares) is { } recorded && skipped.Totals.All(recorded.Totals.Contains);

    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Add(ReplicantRecord record, string site, string shares)
    {
        var sites = Read(record);
        sites[site] = Division.ParseChange(shares) is { Totals.IsEmpty: false } ? shares : sites.GetValueOrDefault(site, "");
        Write(record, sites);
    }

    /// <summary>Notes that a change has set new totals, which each site judges for itself.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void RemoveTotals(ReplicantRecord record)
    {
        var sites = Read(record);
        foreach (var site in sites.Keys.ToList()) sites[site] = "";
        if (sites.Count > 0) Write(record, sites);
    }

    /// <summary>Notes that a site's replica has the current state.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Remove(ReplicantRecord record, string site)
    {
        if (Read(record) is var sites && sites.Remove(site)) Write(record, sites);
    }

    /// <summary>A replicant's marks for a snapshot: each site with its last skipped division.</summary>
    public SortedDictionary<string, string> Export(ReplicantRecord record) => Read(record);

    /// <summary>Takes a replicant's marks from a snapshot.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Import(ReplicantRecord record, SortedDictionary<string, string> sites) => Write(record, sites);

    private static byte[] KeyOf(ReplicantRecord record) => IndexKeys.Hashed('G', record.Key);

    private SortedDictionary<string, string> Read(ReplicantRecord record)
    {
        var (key, value) = (KeyOf(record), new ArrayBufferWriter<byte>());
        var sites = new SortedDictionary<string, string>(StringComparer.Ordinal);
        if (!table.MayHold(key) || !table.TryGet(key, value)) return sites;

        var reader = new EntryReader(value.WrittenMemory);
        for (var left = reader.Id() == record.CreatedBy ? reader.Count(Bounds.PlanSiteCountMax) : 0; left > 0; left--)
            sites[reader.Text(Bounds.SiteNameLengthMax)] = reader.Text(Bounds.SharesSizeMax);
        return sites;
    }

    private void Write(ReplicantRecord record, SortedDictionary<string, string> sites)
    {
        var writer = new EntryWriter().Id(record.CreatedBy).Small(sites.Count);
        foreach (var (site, shares) in sites) writer.Text(site).Text(shares);
        if (sites.Count > 0) table.Put(KeyOf(record), writer.Written.Span);
        else table.Remove(KeyOf(record));
    }
}
