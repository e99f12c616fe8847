using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>An author's response to one report.</summary>
/// <param name="Digest">The report's digest.</param>
/// <param name="Former">
/// The number of that site's report which the author had before; 0 for none. The author keeps the one with the higher number.
/// </param>
internal sealed record Receipt(long Digest, long Former)
{
    /// <summary>Earlier agents write and read only the first of the two lists.</summary>
    public static ReadOnlyMemory<byte> WriteAll(List<Receipt> receipts) => Numbers.Write(
        Numbers.Write(new EntryWriter(), receipts.ConvertAll(static one => one.Digest)),
        receipts.ConvertAll(static one => one.Former)).Written;

    /// <summary>The receipt for a report; null when the response has none.</summary>
    public static Receipt? Find(ReadOnlyMemory<byte>? response, Statement report, int countMax)
    {
        var reader = new EntryReader(response ?? default);
        var at = Numbers.Read(ref reader, countMax).IndexOf(report.Digest);
        return at < 0 ? null : new(report.Digest, reader.IsWhole ? 0 : Numbers.Read(ref reader, countMax).ElementAtOrDefault(at));
    }
}
