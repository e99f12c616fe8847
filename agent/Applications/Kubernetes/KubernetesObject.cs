using System.Text;
using System.Text.Unicode;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// The head of an object in Kubernetes' protobuf: <c>k8s\0</c>, then a <c>runtime.Unknown</c> whose <c>raw</c> is the object, whose first
/// field is its <c>ObjectMeta</c>. The rest is not parsed.
/// </summary>
/// <param name="Kind">The kind, such as <c>Pod</c>; empty when absent.</param>
/// <param name="Name">Empty when the object has none yet.</param>
/// <param name="GenerateName">The prefix of a name that the server is to generate; empty for none.</param>
/// <param name="Namespace">Empty when the object has none, or only the path gives it.</param>
internal sealed record KubernetesObject(string Kind, string Name, string GenerateName, string Namespace)
{
    /// <summary>The object's UID; empty when absent.</summary>
    public string Uid { get; init; } = "";

    internal const int UnknownTypeMeta = 1;
    internal const int UnknownRaw = 2;
    private const int UnknownContentEncoding = 3;
    internal const int TypeMetaKind = 2;
    internal const int ObjectMetadata = 1;
    internal const int MetaName = 1;
    private const int MetaGenerateName = 2;
    private const int MetaNamespace = 3;
    internal const int MetaUid = 5;

    /// <summary>The bytes with which such a body begins.</summary>
    public static ReadOnlySpan<byte> Magic => "k8s\0"u8;

    /// <summary>
    /// Reads the head from a body or its beginning. Metadata come first, so bytes past <see cref="Bounds.BodyHeadSizeMax"/> are ignored.
    /// </summary>
    /// <returns>Null for another format, a list, a status, a body with a content encoding, or a damaged one.</returns>
    public static KubernetesObject? Read(ReadOnlySpan<byte> body)
    {
        if (!body.StartsWith(Magic)) return null;
        var unknown = new ProtobufReader(body[Magic.Length..Math.Min(body.Length, Bounds.BodyHeadSizeMax)]);
        var found = new KubernetesObject("", "", "", "");
        while (unknown.TryRead(out var number, out var bytes, out _))
        {
            switch (number)
            {
                case UnknownTypeMeta:
                    found = found with { Kind = KindOf(bytes) };
                    break;
                case UnknownRaw:
                    found = found.WithObject(bytes);
                    break;
                case UnknownContentEncoding when !bytes.IsEmpty:
                    return null;
            }
        }

        // The first field of a Status or a list is not an ObjectMeta.
        return found.Kind == "Status" || found.Kind.EndsWith("List", StringComparison.Ordinal) ? null : found;
    }

    private static string KindOf(ReadOnlySpan<byte> typeMeta)
    {
        var kind = "";
        var reader = new ProtobufReader(typeMeta);
        while (reader.TryRead(out var number, out var bytes, out var isWhole))
        {
            if (number == TypeMetaKind) kind = TextOf(bytes, isWhole);
        }

        return kind;
    }

    private KubernetesObject WithObject(ReadOnlySpan<byte> raw)
    {
        var found = this;
        var reader = new ProtobufReader(raw);
        while (reader.TryRead(out var number, out var bytes, out _))
        {
            if (number == ObjectMetadata) found = found.WithMetadata(bytes);
        }

        return found;
    }

    private KubernetesObject WithMetadata(ReadOnlySpan<byte> metadata)
    {
        var found = this;
        var reader = new ProtobufReader(metadata);
        while (reader.TryRead(out var number, out var bytes, out var isWhole))
        {
            found = number switch
            {
                MetaName => found with { Name = TextOf(bytes, isWhole) },
                MetaGenerateName => found with { GenerateName = TextOf(bytes, isWhole) },
                MetaNamespace => found with { Namespace = TextOf(bytes, isWhole) },
                MetaUid => found with { Uid = TextOf(bytes, isWhole) },
                _ => found,
            };
        }

        return found;
    }

    // A truncated name counts as absent.
    private static string TextOf(ReadOnlySpan<byte> bytes, bool isWhole) =>
        isWhole && bytes.Length <= Bounds.LocalIdSizeMax && Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : "";
}
