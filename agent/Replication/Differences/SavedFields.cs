using System.Security.Cryptography;
using Cheops.Agent.Replication.Index;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Own fields outside the table: in a backup, and on their way from it. The table's own encoding is not involved.</summary>
internal static class SavedFields
{
    private const byte Format = 1;
    private const int Most = Bounds.TableValueSizeMax;

    /// <summary>One replicant's own fields. A change whose effect is not recorded yet means nothing later, and is left out.</summary>
    public static ReadOnlyMemory<byte> Encode(DifferenceEntry entry)
    {
        var writer = new EntryWriter().Byte(Format).Text(entry.Key.Service).Text(entry.Key.Collection).Text(entry.Key.MetaId)
            .Id(entry.CreatedBy).Byte((byte)(entry.IsOverwritten ? 1 : 0)).Small(entry.Fields.Count);
        foreach (var field in entry.Fields)
            writer.Text(field.Path).Text(field.Written ?? "").Text(field.Common ?? "").Small(field.Position);
        return writer.Written;
    }

    /// <summary>Null for bytes that <see cref="Encode"/> has not made.</summary>
    public static DifferenceEntry? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Format) return null;
        var entry = new DifferenceEntry(new(reader.Text(Most), reader.Text(Most), reader.Text(Most)), reader.Id());
        entry.IsOverwritten = reader.Byte() == 1;
        for (var left = reader.Count(Most); left > 0; left--)
            entry.Fields.Add(new(reader.Text(Most), OrNone(reader.Text(Most)), OrNone(reader.Text(Most)), reader.Small()));
        return reader.IsWhole ? entry : null;

        static string? OrNone(string text) => text.Length > 0 ? text : null;
    }

    /// <summary>The file of <see cref="RestoredFields"/>. Its entries have fields only until the table has them.</summary>
    public static byte[] WriteFile(int hoursRun, IReadOnlyCollection<DifferenceEntry> entries)
    {
        var writer = new EntryWriter().Byte(Format).Small(hoursRun).Small(entries.Count);
        foreach (var entry in entries) writer.Bytes(Encode(entry).Span);
        return [.. SHA256.HashData(writer.Written.Span), .. writer.Written.Span];
    }

    /// <summary>Reads what <see cref="WriteFile"/> has made; no bytes are no entries.</summary>
    /// <exception cref="IOException">It is damaged.</exception>
    public static (int HoursRun, List<DifferenceEntry> Entries) ReadFile(ReadOnlyMemory<byte> file)
    {
        if (file.IsEmpty) return (0, []);
        var content = file[Math.Min(file.Length, SHA256.HashSizeInBytes)..];
        var reader = new EntryReader(content);
        reader.Require(file.Span.StartsWith(SHA256.HashData(content.Span)) && reader.Byte() == Format);
        var (hoursRun, entries) = (reader.Small(), new List<DifferenceEntry>());
        for (var left = reader.Count(int.MaxValue); left > 0 && !reader.Failed; left--)
        {
            if (Decode(reader.Bytes(2 * Most)) is { } entry) entries.Add(entry);
            else reader.Require(false);
        }

        return reader.IsWhole ? (hoursRun, entries) : throw new IOException(
            $"the file '{RestoredFields.FileName}' of the data directory is damaged, or comes from a newer version of Cheops: "
            + "restore the backup again, "
            + "or delete the file and repeat the requests with 'only'");
    }
}
