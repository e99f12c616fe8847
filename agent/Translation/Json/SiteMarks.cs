using System.Buffers;
using System.Text;

namespace Cheops.Agent.Translation.Json;

/// <summary>
/// Removes the member by which a joined list names an element's site, so that it is not stored when a client writes the element back. White
/// space replaces it, so the body keeps its length. For one body.
/// </summary>
public sealed class SiteMarks(string name) : IBodyFilter
{
    private const int HeldSizeMax = 16 * 1024;

    private readonly byte[] _name = Encoding.UTF8.GetBytes($"\"{name}\"");
    private byte[] _held = [];

    /// <inheritdoc/>
    public void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output) => Write([.. _held, .. input], isLast: false, output);

    /// <inheritdoc/>
    public void Complete(IBufferWriter<byte> output) => Write(_held, isLast: true, output);

    private void Write(byte[] all, bool isLast, IBufferWriter<byte> output)
    {
        var (done, at) = (0, 0);
        while (all.AsSpan(at).IndexOf(_name) is >= 0 and var next)
        {
            var begin = at + next;
            var start = BeforeOf(all, done, begin);
            at = begin + _name.Length;
            if (EndOf(all, at, isFirst: start == begin) is not { } end) continue;
            if (end > all.Length)
            {
                if (isLast) continue;
                Hold(all, done, start, output);
                return;
            }

            output.Write(all.AsSpan(done..start));
            output.Write(Encoding.ASCII.GetBytes(new string(' ', end - start)));
            done = at = end;
        }

        // The piece may end inside the member's name, or after the comma before it.
        var open = Math.Min(_name.Length - 1, all.Length - at);
        while (!all.AsSpan(all.Length - open).SequenceEqual(_name.AsSpan(0, open))) open--;
        Hold(all, done, isLast ? all.Length : BeforeOf(all, done, all.Length - open), output);
    }

    private void Hold(byte[] all, int done, int from, IBufferWriter<byte> output)
    {
        if (all.Length - from > HeldSizeMax) from = all.Length;
        output.Write(all.AsSpan(done..from));
        _held = all[from..];
    }

    // The offset of the comma before a member, or of the member itself when there is no comma.
    private static int BeforeOf(byte[] all, int done, int member)
    {
        var before = all.AsSpan(done..member).TrimEnd(" \t\r\n"u8);
        return before is [.., (byte)','] ? done + before.Length - 1 : member;
    }

    // The end of the member, including the comma after a first member. Null when the name is not that of a string member. An offset beyond
    // the input means that more input is needed.
    private static int? EndOf(byte[] all, int at, bool isFirst)
    {
        var beyond = all.Length + 1;
        if (!TrySkip(all, ref at)) return beyond;
        if (all[at++] != ':') return null;
        if (!TrySkip(all, ref at)) return beyond;
        if (all[at++] != '"') return null;
        var length = all.AsSpan(at).IndexOfAny((byte)'"', (byte)'\\');
        if (length < 0) return beyond;
        if (all[at + length] != '"') return null;
        var end = at + length + 1;
        if (!isFirst) return end;
        at = end;
        return !TrySkip(all, ref at) ? beyond : all[at] == ',' ? at + 1 : end;
    }

    private static bool TrySkip(byte[] all, ref int at)
    {
        while (at < all.Length && all[at] is (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n') at++;
        return at < all.Length;
    }
}
