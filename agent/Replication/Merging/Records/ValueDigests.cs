using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>Stands for a field's value where only equality counts. Sites compare these, so the hash is a format.</summary>
internal static class ValueDigests
{
    /// <summary>The digest of a path and its content. All ways to show an unset field have the same one.</summary>
    public static long Of(Field value) => Hash($"{value.Path}\0{(IsUnset(value) ? "" : Ordered(Field.Parse(value.Content!)))}");

    /// <summary>The digest that stands for any content at a path.</summary>
    public static long OfAnyAt(string path) => Hash(path);

    public static bool IsUnset(Field value) => value.Kind == FieldKind.Element ? value.Content is null : Field.IsUnset(value.Content);

    /// <summary>Whether a read of a replica could show a value.</summary>
    public static bool IsReadable(Field value) => value is { Overrides: true, IsOpaque: false };

    /// <summary>The digests of all values in a record, also of those that have lost.</summary>
    public static HashSet<long> In(MergeRecord record) =>
        [.. record.Edits.SelectMany(static change => change.Values).Where(IsReadable).Select(Of)];

    private static long Hash(string text) => BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    // Services differ in the order of an object's members.
    private static string Ordered(JsonNode? node) => node switch
    {
        JsonObject members => "{" + string.Join(',', members.OrderBy(static one => one.Key, StringComparer.Ordinal)
            .Select(static one => $"{Field.Quote(one.Key)}:{Ordered(one.Value)}")) + "}",
        JsonArray list => $"[{string.Join(',', list.Select(Ordered))}]",
        _ => node?.ToJsonString() ?? "null",
    };
}
