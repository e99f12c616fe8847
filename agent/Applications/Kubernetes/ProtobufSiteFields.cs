using System.Buffers;
using System.Text;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Replaces the site-specific fields of an object in Kubernetes' protobuf, and keeps all else byte for byte.</summary>
internal static class ProtobufSiteFields
{
    /// <summary>See <see cref="IBodyFormat.Fit"/>.</summary>
    public static byte[]? Fit(ReadOnlySpan<byte> body, ReadOnlySpan<byte> replica, BodyChanges siteSpecific)
    {
        if (KubernetesObject.Read(body) is not { } read) return null;
        var unknown = body[KubernetesObject.Magic.Length..];
        var own = KubernetesObject.Read(replica) is null
            ? default
            : ProtobufEdit.Content(replica[KubernetesObject.Magic.Length..], KubernetesObject.UnknownRaw);
        var changed = new ArrayBufferWriter<byte>(body.Length);
        var sent = ProtobufEdit.Content(unknown, KubernetesObject.UnknownRaw);
        if (!TryWrite(sent, own, ProtobufFields.Of(read.Kind), siteSpecific.Root, changed)) return null;
        var written = new ArrayBufferWriter<byte>(body.Length);
        written.Write(KubernetesObject.Magic);
        return ProtobufEdit.TryReplace(unknown, KubernetesObject.UnknownRaw, changed.WrittenSpan, written)
            ? written.WrittenSpan.ToArray()
            : null;
    }

    private static bool TryWrite(
        ReadOnlySpan<byte> sent, ReadOnlySpan<byte> own, ProtobufFields message, FieldNode<FieldEdit> node, IBufferWriter<byte> output)
    {
        var reader = new ProtobufReader(sent);
        var start = 0;
        var seen = new Dictionary<int, int>();
        while (reader.TryRead(out var number, out var bytes, out var isWhole))
        {
            if (!isWhole) return false;
            var whole = sent[start..(sent.Length - reader.Left)];
            start = sent.Length - reader.Left;
            if (message.Find(number) is not { } field || node.Find(Encoding.ASCII.GetBytes(field.Name)) is not { } inside)
            {
                output.Write(whole);
                continue;
            }

            var at = seen.GetValueOrDefault(number);
            seen[number] = at + 1;
            if (inside.Data.IsRemoved && !(inside.Data.Kept is { } kept && bytes.SequenceEqual(kept)))
            {
                if (at == 0) WriteOwn(own, number, default, output);
            }
            else if (field.IsMap && ProtobufEdit.Content(bytes, 1) is var key && inside.Find(key)?.Data.IsRemoved == true)
            {
                WriteOwn(own, number, key, output);
            }
            else if (field.Inside is { } next)
            {
                var written = new ArrayBufferWriter<byte>(bytes.Length + 1);
                if (!TryWrite(bytes, ProtobufEdit.Content(own, number, at), next, inside.Each ?? inside, written)) return false;
                ProtobufEdit.WriteField(number, written.WrittenSpan, output);
            }
            else
            {
                output.Write(whole);
            }
        }

        return reader.Left == 0;
    }

    // Copies the replica's field of a number. Of a map, it copies only the entry with the key.
    private static void WriteOwn(ReadOnlySpan<byte> own, int number, ReadOnlySpan<byte> key, IBufferWriter<byte> output)
    {
        var reader = new ProtobufReader(own);
        var start = 0;
        while (reader.TryRead(out var found, out var bytes, out _))
        {
            var end = own.Length - reader.Left;
            if (found == number && (key.IsEmpty || ProtobufEdit.Content(bytes, 1).SequenceEqual(key))) output.Write(own[start..end]);
            start = end;
        }
    }
}
