using System.Buffers;
using System.Globalization;
using System.Text;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Replaces each <see cref="JointVersion"/> in one streamed body by the version of the site that gets the body.</summary>
/// <remarks>
/// Clients write back the versions that a watch gave them, or use them as preconditions. The body keeps its length: in JSON and YAML white
/// space fills the gap, and in protobuf an unknown field.
/// </remarks>
internal sealed class OwnVersions(string site) : IBodyFilter
{
    // In protobuf a text's length precedes it, here in up to two bytes. The filler field after it has a head of four bytes.
    private const int LengthSizeMax = 2;
    private const int FillerField = 2047;
    private const int FillerHeadSize = 4;

    private static readonly SearchValues<byte> Digits = SearchValues.Create("0123456789"u8);

    private byte[] _held = [];

    /// <inheritdoc/>
    public void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        byte[] all = [.. _held, .. input];
        var done = ReplaceIn(all, isLast: false, output);

        // Hold back digits that may continue in the next piece, with the length before them.
        var open = all.AsSpan(done).LastIndexOfAnyExcept(Digits) + 1 + done;
        var end = all.Length - open > JointVersion.SizeMax ? all.Length : Math.Max(done, open - LengthSizeMax);
        output.Write(all.AsSpan(done..end));
        _held = all[end..];
    }

    /// <inheritdoc/>
    public void Complete(IBufferWriter<byte> output) => output.Write(_held.AsSpan(ReplaceIn(_held, isLast: true, output)));

    private int ReplaceIn(byte[] all, bool isLast, IBufferWriter<byte> output)
    {
        var (done, at) = (0, 0);
        while (all.AsSpan(at).IndexOfAny(Digits) is >= 0 and var next)
        {
            at += next;
            var length = all.AsSpan(at).IndexOfAnyExcept(Digits);
            if (length < 0 && !isLast) break;
            if (length < 0) length = all.Length - at;
            if (length >= JointVersion.SizeMin && at > done) done = Replace(all, done, at, length, output);
            at += length;
        }

        return done;
    }

    private int Replace(byte[] all, int done, int at, int length, IBufferWriter<byte> output)
    {
        var end = at + length;
        if (all[at - 1] is (byte)'"' or (byte)'\'')
        {
            if (end == all.Length || all[end] != all[at - 1] || OwnOf(all.AsSpan(at, length)) is not { } text) return done;
            output.Write(all.AsSpan(done..at));
            output.Write(Encoding.ASCII.GetBytes($"{text}{(char)all[end]}{new string(' ', length - text.Length)}"));
            return end + 1;
        }

        // In protobuf the byte after the version may be a digit too, so the length decides.
        var isLong = at - done > 1 && all[at - 2] > 0x7F;
        var size = isLong ? (all[at - 2] & 0x7F) | (all[at - 1] << 7) : all[at - 1];
        if (size > length || OwnOf(all.AsSpan(at, size)) is not { } own) return done;
        var before = at - (isLong ? 2 : 1);
        var filled = at + size - before - 1 - own.Length - FillerHeadSize;
        output.Write(all.AsSpan(done..before));
        output.Write<byte>([(byte)own.Length, .. Encoding.ASCII.GetBytes(own)]);
        output.Write<byte>([((FillerField << 3) & 0x7F) | 0x80 | 2, FillerField >> 4]);
        output.Write<byte>([(byte)((filled & 0x7F) | 0x80), (byte)(filled >> 7), .. new byte[filled]]);
        return at + size;
    }

    // A site that the joint version lacks gets version 1. No object has that any more, so the service refuses it as outdated.
    private string? OwnOf(ReadOnlySpan<byte> digits) =>
        JointVersion.Read(Encoding.ASCII.GetString(digits)) is { } joint
            ? Math.Max(1, joint.Of(site)?.Number ?? 0).ToString(CultureInfo.InvariantCulture)
            : null;
}
