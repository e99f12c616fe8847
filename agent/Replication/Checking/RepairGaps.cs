using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Watching;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Finds what a site's replica lacks although a verdict calls it right. No repair can bring that.</summary>
/// <remarks>A missing JSON file of an object store is copied byte for byte. A changed one gets the right values, in any spacing.</remarks>
internal sealed class RepairGaps(CheckingParts parts)
{
    private const string Headers = "the headers that a client wrote with it, such as its metadata: upload it again";
    private const string Secret = "its password or secret, which no read shows: set the secret again";

    private readonly ReplicationContext _context = parts.Context;

    /// <summary>What a replica lacks that was just repaired; null for nothing.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="site">The repaired site.</param>
    /// <param name="isCopied">Whether the replica was missing.</param>
    /// <param name="own">The site's own fields that it has not got again.</param>
    public async Task<string?> UncopiedAsync(ReplicantRecord record, string site, bool isCopied, string[] own)
    {
        var note = parts.Index.Notes.Of(record);
        if (note.Has(NoteMarks.WithHeaders)) return Headers;
        if (!isCopied)
        {
            return note.Has(NoteMarks.AsWritten) && !await HasSameBytesAsync(record, site)
                ? "the spacing of its JSON, so its checksum may differ: upload it again"
                : null;
        }

        return _context.ResourceOf(record) is { Copy.HoldsData: true } ? "the data that it holds"
            : own.Length > 0 ? $"that site's own {string.Join(", ", own)}: set the values again, with only({site})"
            : note.Has(NoteMarks.WriteOnly) ? Secret
            : null;
    }

    /// <summary>The result of a command, unless the replica has differing parts, or is an incomplete copy.</summary>
    public async Task<SiteRepairResult> AddToAsync(SiteRepairResult result, ReplicantRecord record, string site)
    {
        if (result.State is not (RepairState.Right or RepairState.Repaired)) return result;
        return (await DifferingPartsAsync(record, site) ?? await IncompleteCopyAsync(record, site)) is { } gap
            ? new(RepairState.Unrepaired, gap)
            : result;
    }

    private async Task<bool> HasSameBytesAsync(ReplicantRecord record, string site) =>
        await parts.VerdictCalls.CopyFactsAsync(_context.Site, record) is { FileDigest: not 0 and var digest }
        && (await parts.VerdictCalls.CopyFactsAsync(site, record))?.FileDigest == digest;

    // A client's write of the secret or the headers gives the copy's note that mark too.
    private async Task<string?> IncompleteCopyAsync(ReplicantRecord record, string site)
    {
        var written = parts.Index.Notes.Of(record).Marks & (NoteMarks.WriteOnly | NoteMarks.WithHeaders);
        if (written == 0 || await parts.VerdictCalls.CopyFactsAsync(site, record) is not { Marks: var marks }
            || !marks.HasFlag(NoteMarks.Guessed) || (written & ~marks) == 0)
        {
            return null;
        }

        return $"the replica was copied without {((written & ~marks).HasFlag(NoteMarks.WithHeaders) ? Headers : Secret)}";
    }

    // Parts change by actions, so nothing says which site is right.
    private async Task<string?> DifferingPartsAsync(ReplicantRecord record, string site)
    {
        if (_context.ResourceOf(record) is not { Copy.Parts.IsEmpty: false }) return null;
        var compared = await parts.Comparison.CompareAsync(record, withData: false, isUnlimited: false, _context.Closing);
        var other = compared.FirstOrDefault(check => check.State == ReplicaState.Differs && (check.Site == site || site == _context.Site));
        if (other is null) return null;

        var advice = UnwritableParts.AdviceOn(_context.ResourceOf(record), other.Detail)
            ?? $"Name the right site: {record.Key.Advice("repair", "--from", "SITE")}";
        return $"{_context.Site} and {other.Site} differ in {other.Detail}. {advice}";
    }
}
