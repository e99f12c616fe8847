using System.Buffers;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Cli.Running;

/// <summary>Finds the warnings in the head of one response, from any split of its bytes.</summary>
/// <param name="warn">Told the text of each.</param>
internal sealed class ResponseWarnings(Action<string> warn)
{
    private readonly ResponseHead _head = new() { IsFromAgent = true };
    private ArrayBufferWriter<byte>? _bytes = new();
    private HeadParser _parser;

    /// <summary>Takes the next bytes of the response.</summary>
    public void Feed(ReadOnlySpan<byte> piece)
    {
        if (_bytes is null) return;
        _bytes.Write(piece);
        var status = _parser.Parse(_bytes.WrittenSpan, _head, out var consumed, out _);
        if (status == ParseStatus.NeedMore) return;
        var rest = _bytes.WrittenMemory[(status == ParseStatus.Done ? (int)consumed : 0)..];
        _bytes = status == ParseStatus.Done && _head.IsInterim ? new() : null;
        if (status == ParseStatus.Done) Tell();
        _head.Reset();
        _parser = default;
        if (!rest.IsEmpty) Feed(rest.Span);
    }

    /// <summary>The texts with code 299 in the value of a <c>Warning</c> header (RFC 7234 5.5), fit for a terminal.</summary>
    public static List<string> TextsIn(string value)
    {
        var (texts, text, start) = (new List<string>(), new StringBuilder(), 0);
        for (var at = 0; at < value.Length; at++)
        {
            if (value[at] == ',') start = at + 1;
            if (value[at] != '"') continue;

            // A second quoted string is the warning's date.
            var isText = start >= 0 && value.AsSpan(start).TrimStart().StartsWith("299 ");
            for (at++; at < value.Length && value[at] != '"'; at++)
            {
                if (value[at] == '\\' && at + 1 < value.Length) at++;
                text.Append(Printable.IsControl(value[at]) ? ' ' : value[at]);
            }

            if (isText && text.ToString().Trim() is { Length: > 0 } said) texts.Add(said);
            text.Clear();
            start = -1;
        }

        return texts;
    }

    private void Tell()
    {
        foreach (ref readonly var line in _head.Fields)
        {
            if (Ascii.EqualsIgnoreCase(_head.Name(line), "warning"u8)) TextsIn(Encoding.UTF8.GetString(_head.Value(line))).ForEach(warn);
        }
    }
}
