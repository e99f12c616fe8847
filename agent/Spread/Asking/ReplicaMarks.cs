using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls.Sites;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Asking;

/// <summary>The replicas of one element of a list.</summary>
/// <param name="MetaId">The replicant's meta-id.</param>
/// <param name="Sites">The sites that have a replica.</param>
/// <param name="Ids">The id of the replica at each of them.</param>
internal sealed record Replicas(string MetaId, ImmutableArray<string> Sites, ImmutableArray<string> Ids)
{
    /// <summary>Whether a site has still to execute a change of the replicant, so that <see cref="Sites"/> may be outdated.</summary>
    public bool IsChanging { get; init; }
}

/// <summary>
/// How a site's agent tells an agent that joins lists which elements are replicas: each element is sent as <c>["mark",element]</c>.
/// The mark is empty for the site's own resources, else <c>META-ID SITE=ID SITE=ID</c> with percent-encoded ids. While the
/// replicant is changing, each pair is <c>SITE==ID</c>, which earlier agents read as the same pair.
/// </summary>
/// <remarks>
/// Agents of 0.1.0 mark replicas in <c>siteField</c> instead, and say <c>Cheops-Shared: ?1</c>. Its preview does neither: at a site outside
/// their group, each replica stands in the list.
/// </remarks>
internal static class ReplicaMarks
{
    /// <summary>Whether a request asks for marks, or a response has them.</summary>
    public static bool AreIn(MessageHead head) =>
        head.TryGet(SiteClient.SharedField, out var line) && head.Value(line).SequenceEqual(SiteClient.SharedAsMarks);

    /// <summary>The mark of an element; <paramref name="replicas"/> is null for a site's own.</summary>
    public static string Write(Replicas? replicas) => replicas is null ? "" : string.Join(' ', [
        Uri.EscapeDataString(replicas.MetaId),
        .. replicas.Sites.Select((site, i) => $"{site}{(replicas.IsChanging ? "==" : "=")}{Uri.EscapeDataString(replicas.Ids[i])}")]);

    /// <summary>The replicas that a mark names; null for none.</summary>
    public static Replicas? Read(string mark)
    {
        if (mark.Length == 0) return null;
        var words = mark.Split(' ');
        var pairs = words[1..].Select(static word => word.Split('=')).ToArray();
        return new Replicas(
            Uri.UnescapeDataString(words[0]),
            [.. pairs.Select(static pair => pair[0])],
            [.. pairs.Select(static pair => Uri.UnescapeDataString(pair[^1]))])
        {
            IsChanging = pairs is [{ Length: > 2 }, ..],
        };
    }

    /// <summary>Writes an element with its mark.</summary>
    public static void Wrap(ReadOnlySpan<byte> element, string mark, IBufferWriter<byte> output)
    {
        output.Write(Encoding.ASCII.GetBytes($"[\"{mark}\","));
        output.Write(element);
        output.Write("]"u8);
    }

    /// <summary>Takes an element out of its wrapping.</summary>
    /// <exception cref="IOException">It has none.</exception>
    public static ReadOnlyMemory<byte> Unwrap(ReadOnlyMemory<byte> wrapped, out string mark)
    {
        var text = wrapped.Span;
        var length = text.StartsWith("[\""u8) && text[^1] == ']' ? text[2..].IndexOf("\","u8) : -1;
        if (length < 0) throw new IOException("another site's agent sent a list with a malformed element");
        mark = Encoding.ASCII.GetString(text.Slice(2, length));
        return wrapped[(length + 4)..^1];
    }
}
