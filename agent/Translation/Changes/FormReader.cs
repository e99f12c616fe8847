using System.Buffers;
using System.Text;

namespace Cheops.Agent.Translation.Changes;

/// <summary>Finds the short text fields of one streamed form, in either encoding. It holds one parameter or line at a time.</summary>
/// <param name="isMultipart">Whether the form is <see cref="Forms.Multipart"/>. Its files and values of several lines are skipped.</param>
/// <param name="take">Gets each field's decoded name and value.</param>
internal sealed class FormReader(bool isMultipart, Action<string, string> take)
{
    /// <summary>The longest parameter or line that is read.</summary>
    private const int PieceSizeMax = 16 * 1024;

    private readonly ArrayBufferWriter<byte> _held = new();
    private bool _isTooLong;
    private byte[]? _delimiter;
    private Place _place;
    private string? _name;
    private string? _value;

    private enum Place
    {
        Skipped,
        Headers,
        Value,
    }

    /// <summary>A reader for a media type; null for one that is no form.</summary>
    public static FormReader? For(string mediaType, Action<string, string> take) =>
        mediaType is Forms.Encoded or Forms.Multipart ? new(mediaType == Forms.Multipart, take) : null;

    /// <summary>Takes the next piece of the body.</summary>
    public void Feed(ReadOnlySpan<byte> input)
    {
        for (int end; (end = input.IndexOf((byte)(isMultipart ? '\n' : '&'))) >= 0; input = input[(end + 1)..])
        {
            Hold(input[..end]);
            Complete();
        }

        Hold(input);
    }

    /// <summary>Ends the body.</summary>
    public void Complete()
    {
        if (isMultipart) TakeLine(_held.WrittenSpan.TrimEnd((byte)'\r'));
        else if (!_isTooLong && Encoding.UTF8.GetString(_held.WrittenSpan) is [_, ..] one) take(Forms.KeyOf(one), Forms.ValueOf(one));
        _held.ResetWrittenCount();
        _isTooLong = false;
    }

    private void Hold(ReadOnlySpan<byte> bytes)
    {
        _isTooLong |= _held.WrittenCount + bytes.Length > PieceSizeMax;
        _held.Write(bytes[..Math.Min(bytes.Length, PieceSizeMax - _held.WrittenCount)]);
    }

    // The first line that begins with two hyphens is the delimiter.
    private void TakeLine(ReadOnlySpan<byte> line)
    {
        if (line.StartsWith(_delimiter ?? "--"u8))
        {
            if (_place == Place.Value && _name is not null && _value is not null) take(_name, _value);
            _delimiter ??= line.TrimEnd(" \t"u8).ToArray();
            (_place, _name, _value) = (Place.Headers, null, null);
        }
        else if (_place == Place.Headers)
        {
            if (line.IsEmpty) _place = _name is null ? Place.Skipped : Place.Value;
            else _name ??= NameIn(Encoding.UTF8.GetString(line));
        }
        else if (_place == Place.Value)
        {
            if (_value is null && !_isTooLong) _value = Encoding.UTF8.GetString(line);
            else _place = Place.Skipped;
        }
    }

    // Null for another header, and for a file.
    private static string? NameIn(string header)
    {
        var parameters = header.Split(';', StringSplitOptions.TrimEntries);
        return Begins(header, "Content-Disposition:") && !parameters.Any(static one => Begins(one, "filename"))
            && Array.Find(parameters, static one => Begins(one, "name=")) is { } name
                ? name["name=".Length..].Trim('"')
                : null;

        static bool Begins(string text, string start) => text.StartsWith(start, StringComparison.OrdinalIgnoreCase);
    }
}
