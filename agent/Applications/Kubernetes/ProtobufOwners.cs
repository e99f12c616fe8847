using System.Buffers;
using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Reads and writes the owners of an object in Kubernetes' protobuf, as <see cref="JsonOwners"/> does in JSON.</summary>
internal static class ProtobufOwners
{
    internal const int MetaOwners = 13;
    private const int OwnerKind = 1;
    private const int OwnerName = 3;
    private const int OwnerUid = 4;
    private const int OwnerApiVersion = 5;

    /// <summary>The owners that an object names.</summary>
    public static ImmutableArray<OwnerReference> In(ReadOnlySpan<byte> body)
    {
        var owners = ImmutableArray.CreateBuilder<OwnerReference>();
        var metadata = MetadataOf(body);
        for (var at = 0; ProtobufEdit.Content(metadata, MetaOwners, at) is { IsEmpty: false } owner; at++) owners.Add(Read(owner));
        return owners.ToImmutable();
    }

    /// <summary>
    /// Adds to an object without owners those of <paramref name="original"/> for which <paramref name="uidOf"/> gives a UID; null when
    /// there are none.
    /// </summary>
    public static byte[]? Put(ReadOnlySpan<byte> body, ReadOnlySpan<byte> original, Func<OwnerReference, string?> uidOf)
    {
        var added = new ArrayBufferWriter<byte>(256);
        var metadata = MetadataOf(original);
        for (var at = 0; ProtobufEdit.Content(metadata, MetaOwners, at) is { IsEmpty: false } owner; at++)
        {
            if (uidOf(Read(owner)) is not { } uid) continue;
            var here = new ArrayBufferWriter<byte>(owner.Length + uid.Length);
            if (!ProtobufEdit.TryCopy(owner, 1UL << OwnerUid, here)) return null;
            ProtobufEdit.WriteField(OwnerUid, Encoding.UTF8.GetBytes(uid), here);
            ProtobufEdit.WriteField(MetaOwners, here.WrittenSpan, added);
        }

        return added.WrittenCount == 0 ? null : ProtobufEdit.WithMetadata(body, 0, added.WrittenSpan);
    }

    /// <summary>The message of an object's metadata; empty when the body is no object.</summary>
    public static ReadOnlySpan<byte> MetadataOf(ReadOnlySpan<byte> body) => KubernetesObject.Read(body) is null
        ? default
        : ProtobufEdit.Content(
            ProtobufEdit.Content(body[KubernetesObject.Magic.Length..], KubernetesObject.UnknownRaw), KubernetesObject.ObjectMetadata);

    private static OwnerReference Read(ReadOnlySpan<byte> owner) =>
        new(TextOf(owner, OwnerApiVersion), TextOf(owner, OwnerKind), TextOf(owner, OwnerName), TextOf(owner, OwnerUid));

    private static string TextOf(ReadOnlySpan<byte> owner, int number) => Encoding.UTF8.GetString(ProtobufEdit.Content(owner, number));
}
