using System.Buffers;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Watches;

/// <summary>Takes a stream of changes apart, from any split of its bytes: one JSON object after the other. Holds one.</summary>
public sealed class EventReader
{
    private readonly JsonTokenizer _tokens = new();
    private ArrayBufferWriter<byte> _event = new(1024);
    private bool _isInside;
    private bool _isGiven;

    /// <summary>Why the stream cannot be read on; null when it can.</summary>
    public string? Mistake { get; private set; }

    /// <summary>The object that was found last, as it came; valid until the next call.</summary>
    public ReadOnlyMemory<byte> Event => _event.WrittenMemory;

    /// <summary>Reads on.</summary>
    /// <param name="input">The next piece of the stream.</param>
    /// <param name="at">How much of it was read; 0 for a new piece.</param>
    /// <returns>True when <see cref="Event"/> is there; false when the piece is used up, or <see cref="Mistake"/> says why not.</returns>
    public bool TryNext(ReadOnlySpan<byte> input, ref int at)
    {
        if (_isGiven) Forget();
        var copied = at;
        while (Mistake is null)
        {
            var token = _tokens.Next(input, ref at);
            switch (token.Kind)
            {
                case JsonTokenKind.Malformed:
                    Mistake = "is not JSON";
                    return false;
                case JsonTokenKind.None:
                    if (_isInside) Keep(input[copied..]);
                    return false;
                case JsonTokenKind.StartObject when !_isInside:
                    (_isInside, copied) = (true, token.Start);
                    break;
                case JsonTokenKind.EndObject when _tokens.Depth == 0:
                    Keep(input[copied..token.End]);
                    return _isGiven = Mistake is null;
                case var _ when !_isInside:
                    Mistake = "has a value that is not an object";
                    return false;
            }
        }

        return false;
    }

    // The buffer of a large event is given back, since a watch lives for hours.
    private void Forget()
    {
        if (_event.Capacity > Bounds.LargeBufferSize) _event = new ArrayBufferWriter<byte>(1024);
        else _event.ResetWrittenCount();
        _isGiven = _isInside = false;
    }

    private void Keep(ReadOnlySpan<byte> bytes)
    {
        if (_event.WrittenCount + bytes.Length > Bounds.ListElementSizeMax)
            Mistake = $"has an element of more than {Bounds.ListElementSizeMax} bytes";
        else _event.Write(bytes);
    }
}
