using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// Where the next page of a list of several sites begins, as a word that a client gives back unread: <c>cheops-</c>, then, in base64url, a
/// version and each site's place. It names sites, of which only those of the scope are asked.
/// </summary>
public static class Continuation
{
    private const string Prefix = "cheops-";
    private const byte Version = 2;

    private const byte Done = 1;

    /// <summary>Whether a word may be a continuation; others are the application's own.</summary>
    public static bool IsOne(string word) => word.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Writes a continuation; null when it would be longer than <see cref="Bounds.ListContinuationSizeMax"/>.</summary>
    public static string? Write(IReadOnlyList<ListPlace> places)
    {
        using var bytes = new MemoryStream();
        using (var writer = new BinaryWriter(bytes, Encoding.UTF8, leaveOpen: true))
        {
            writer.Write(Version);
            writer.Write7BitEncodedInt(places.Count);
            foreach (var place in places)
            {
                writer.Write(place.Site);
                writer.Write(place.IsDone ? Done : (byte)0);
                writer.Write(place.Version);
                if (place.IsDone) continue;
                writer.Write(place.From);
                writer.Write7BitEncodedInt(place.Skipped);
                writer.Write(place.After);
            }
        }

        return bytes.Length > Bounds.ListContinuationSizeMax
            ? null : Prefix + Base64Url.EncodeToString(bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
    }

    /// <summary>Writes a continuation.</summary>
    /// <exception cref="IOException">It would be too long.</exception>
    public static string WriteOrRefuse(IReadOnlyList<ListPlace> places) => Write(places)
        ?? throw new NotJoinedException(
            "the list continues at more sites than fit in a continuation token. Name fewer sites, or ask for larger pages");

    /// <summary>Reads a continuation.</summary>
    /// <returns>False when it is none that an agent has written.</returns>
    public static bool TryRead(string word, out ImmutableArray<ListPlace> places)
    {
        places = [];
        if (!IsOne(word) || word.Length > Prefix.Length + 2 * Bounds.ListContinuationSizeMax
            || !Base64Url.IsValid(word.AsSpan(Prefix.Length))) return false;
        var bytes = Base64Url.DecodeFromChars(word.AsSpan(Prefix.Length));
        try
        {
            using var reader = new BinaryReader(new MemoryStream(bytes), new UTF8Encoding(false, throwOnInvalidBytes: true));
            if (reader.ReadByte() != Version) return false;
            var count = reader.Read7BitEncodedInt();
            if (count < 0 || count > bytes.Length) return false;
            var read = ImmutableArray.CreateBuilder<ListPlace>(count);
            for (var i = 0; i < count; i++) read.Add(ReadPlace(reader));
            if (reader.BaseStream.Position != bytes.Length || read.Any(place => place.Skipped < 0)) return false;
            if (read.DistinctBy(place => place.Site).Count() != count) return false;
            places = read.MoveToImmutable();
            return true;
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            return false;
        }
    }

    private static ListPlace ReadPlace(BinaryReader reader)
    {
        var place = new ListPlace(reader.ReadString());
        var isDone = reader.ReadByte() == Done;
        place = place with { Version = reader.ReadString() };
        return isDone
            ? place with { IsDone = true }
            : place with { From = reader.ReadString(), Skipped = reader.Read7BitEncodedInt(), After = reader.ReadString() };
    }
}
