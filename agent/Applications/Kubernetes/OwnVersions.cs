using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Replaces a <see cref="JointVersion"/> by the version of the site that gets one body: in the object's metadata, and in the preconditions
/// of a deletion or an eviction. The same digits anywhere else are a user's value.
/// </summary>
/// <remarks>
/// Clients write back the versions that a watch gave them, or use them as preconditions. The body keeps its length: in JSON and YAML white
/// space fills the gap, and in protobuf an unknown field. It is held until its end; one that is larger than any object passes unchanged.
/// </remarks>
internal sealed class OwnVersions(string site) : IBodyFilter
{
    // The filler field has a head of four bytes.
    private const int FillerField = 2047;
    private const int FillerHeadSize = 4;

    private static readonly ImmutableArray<FieldPath> Fields =
        FieldConventions.Paths("metadata.resourceVersion", "preconditions.resourceVersion", "deleteOptions.preconditions.resourceVersion");

    // The same fields by their numbers, from the envelope on.
    private static readonly int[] InMetadata = [KubernetesObject.UnknownRaw, KubernetesObject.ObjectMetadata, 6];
    private static readonly int[] InDeleteOptions = [KubernetesObject.UnknownRaw, 2, 2];
    private static readonly int[] InEviction = [KubernetesObject.UnknownRaw, 2, 2, 2];

    private ArrayBufferWriter<byte>? _held = new();

    /// <inheritdoc/>
    public void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        if (_held is not null && _held.WrittenCount + input.Length > Bounds.OwnedObjectSizeMax)
        {
            output.Write(_held.WrittenSpan);
            _held = null;
        }

        (_held ?? output).Write(input);
    }

    /// <inheritdoc/>
    public void Complete(IBufferWriter<byte> output)
    {
        if (_held is not { WrittenCount: > 0 }) return;
        var body = output.GetSpan(_held.WrittenCount)[.._held.WrittenCount];
        _held.WrittenSpan.CopyTo(body);
        if (body.StartsWith(KubernetesObject.Magic)) ReplaceInProtobuf(body);
        else if (HasLongNumber(body)) ReplaceInText(body);
        output.Advance(body.Length);
    }

    /// <summary>The version in a body, or several that differ, joined by commas; empty for none.</summary>
    public static string In(ReadOnlySpan<byte> body)
    {
        if (body.StartsWith(KubernetesObject.Magic))
        {
            var kind = KubernetesObject.Read(body)?.Kind;
            body = body[KubernetesObject.Magic.Length..];
            foreach (var number in kind == "DeleteOptions" ? InDeleteOptions : kind == "Eviction" ? InEviction : InMetadata)
                body = ProtobufEdit.Content(body, number);
            return Encoding.ASCII.GetString(body);
        }

        var (found, isPatch) = ("", body.TrimStart(" \t\r\n"u8) is [(byte)'[', ..]);
        foreach (var place in body.IsEmpty ? [] : ValuePlaces.In(body, Fields, isPatch) ?? YamlPlaces.In(body, Fields) ?? [])
        {
            var version = Encoding.ASCII.GetString(body[place.Start..place.End].Trim("\"'"u8));
            if (version is not ("" or "null") && version != found) found = found.Length == 0 ? version : $"{found},{version}";
        }

        return found;
    }

    // Few bodies have one, so most need no parsing.
    private static bool HasLongNumber(ReadOnlySpan<byte> body)
    {
        var digits = 0;
        foreach (var one in body)
        {
            digits = char.IsAsciiDigit((char)one) ? digits + 1 : 0;
            if (digits == JointVersion.SizeMin) return true;
        }

        return false;
    }

    private void ReplaceInText(Span<byte> body)
    {
        var isPatch = body.TrimStart(" \t\r\n"u8) is [(byte)'[', ..];
        foreach (var place in ValuePlaces.In(body, Fields, isPatch) ?? YamlPlaces.In(body, Fields) ?? [])
        {
            var written = body[place.Start..place.End];
            if (written is not [(byte)'"' or (byte)'\'', _, .., var quote] || OwnOf(written[1..^1]) is not { } own) continue;
            written[1..].Fill((byte)' ');
            own.CopyTo(written[1..]);
            written[1 + own.Length] = quote;
        }
    }

    private void ReplaceInProtobuf(Span<byte> body)
    {
        var (kind, envelope) = (KubernetesObject.Read(body)?.Kind, KubernetesObject.Magic.Length);
        if (kind is null) return;
        Replace(body[envelope..], kind == "DeleteOptions" ? InDeleteOptions : InMetadata);
        if (kind == "Eviction") Replace(body[envelope..], InEviction);
    }

    private void Replace(Span<byte> message, ReadOnlySpan<int> path)
    {
        var reader = new ProtobufReader(message);
        for (var start = 0; reader.TryRead(out var number, out var bytes, out var isWhole); start = message.Length - reader.Left)
        {
            if (number != path[0] || !isWhole) continue;
            var end = message.Length - reader.Left;
            if (path.Length > 1) Replace(message[(end - bytes.Length)..end], path[1..]);
            else if (OwnOf(bytes) is { } own) Overwrite(message[start..end], number, own);
        }
    }

    private static void Overwrite(Span<byte> field, int number, byte[] own)
    {
        var filled = field.Length - 2 - own.Length - FillerHeadSize;
        byte[] head =
        [
            (byte)(number << 3 | 2), (byte)own.Length, .. own,
            ((FillerField << 3) & 0x7F) | 0x80 | 2, FillerField >> 4, (byte)((filled & 0x7F) | 0x80), (byte)(filled >> 7),
        ];
        field.Clear();
        head.CopyTo(field);
    }

    // A site that the joint version lacks gets version 1. No object has that any more, so the service refuses it as outdated.
    private byte[]? OwnOf(ReadOnlySpan<byte> digits) =>
        digits.Length <= JointVersion.SizeMax && JointVersion.Read(Encoding.ASCII.GetString(digits)) is { } joint
            ? Encoding.ASCII.GetBytes(Math.Max(1, joint.Of(site)?.Number ?? 0).ToString(CultureInfo.InvariantCulture))
            : null;
}
