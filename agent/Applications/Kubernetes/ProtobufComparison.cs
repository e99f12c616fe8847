using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Holds an object in Kubernetes' protobuf against the one that was sent, without knowing its type.</summary>
internal static class ProtobufComparison
{
    private const int DepthMax = 32;
    private const int MetaCreationTimestamp = 8;

    /// <summary>Whether a stored object has every value that was sent. Clients send zeros for the values that a server fills in.</summary>
    public static bool Agrees(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> sent) =>
        ObjectIn(sent) is { IsEmpty: false } fields && Has(ObjectIn(stored), fields, depth: 0);

    /// <summary>The object's creation time; null for none.</summary>
    public static DateTimeOffset? CreatedAt(ReadOnlySpan<byte> body)
    {
        var metadata = ProtobufEdit.Content(ObjectIn(body), KubernetesObject.ObjectMetadata);
        var time = new ProtobufReader(ProtobufEdit.Content(metadata, MetaCreationTimestamp));
        return time.TryRead(out var number, out _, out _) && number == 1 && time.Varint is > 0 and <= uint.MaxValue
            ? DateTimeOffset.FromUnixTimeSeconds((long)time.Varint)
            : null;
    }

    private static ReadOnlySpan<byte> ObjectIn(ReadOnlySpan<byte> body) => KubernetesObject.Read(body) is null
        ? default
        : ProtobufEdit.Content(body[KubernetesObject.Magic.Length..], KubernetesObject.UnknownRaw);

    // A text may parse as a message too, so only the object itself may lack a field, as a Secret does its stringData.
    private static bool Has(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> sent, int depth)
    {
        var reader = new ProtobufReader(sent);
        for (var start = 0; reader.Left > 0; start = sent.Length - reader.Left)
        {
            if (!reader.TryRead(out var number, out var content, out var isWhole) || !isWhole) return false;
            var field = sent[start..^reader.Left];
            var isZero = content.IsEmpty && field[^1] == 0 && field.Length <= 3;
            if (!isZero && !(HasField(stored, number, field, content, depth) ?? depth == 0)) return false;
        }

        return true;
    }

    // Null when the message has no field of that number.
    private static bool? HasField(ReadOnlySpan<byte> stored, int number, ReadOnlySpan<byte> field, ReadOnlySpan<byte> content, int depth)
    {
        var reader = new ProtobufReader(stored);
        bool? has = null;
        for (var start = 0; reader.TryRead(out var found, out var inner, out _); start = stored.Length - reader.Left)
        {
            if (found != number) continue;
            if (stored[start..^reader.Left].SequenceEqual(field)) return true;
            if (!content.IsEmpty && depth < DepthMax && Has(inner, content, depth + 1)) return true;
            has = false;
        }

        return has;
    }
}
