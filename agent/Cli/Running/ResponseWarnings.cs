using System.Buffers;
using System.Text;
using Cheops.Agent.Calls.Headers;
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

    private void Tell()
    {
        foreach (ref readonly var line in _head.Fields)
        {
            if (Ascii.EqualsIgnoreCase(_head.Name(line), "warning"u8))
                WarningHeader.TextsIn(Encoding.UTF8.GetString(_head.Value(line))).ForEach(warn);
        }
    }
}
