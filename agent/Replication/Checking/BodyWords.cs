using System.Buffers;
using System.Net;
using System.Text;
using System.Text.Json;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Splits a body, piece by piece, into the words that may be ids: JSON's strings and numbers, or the values of XML and forms.
/// </summary>
/// <remarks>It validates nothing, since the service judges the body. Its memory does not grow with the body.</remarks>
internal sealed class BodyWords(Action<string> found)
{
    private static readonly SearchValues<byte> AroundText = SearchValues.Create("\"'&=\r\n"u8);
    private static readonly SearchValues<byte> AroundMarkup = SearchValues.Create("<\"\r\n"u8);
    private static readonly SearchValues<byte> InTags = SearchValues.Create(">\"'"u8);
    private static readonly SearchValues<byte> AroundNumbers = SearchValues.Create("\"{}[],: \t\r\n"u8);
    private static readonly SearchValues<byte> InStrings = SearchValues.Create("\"\\"u8);

    private readonly ArrayBufferWriter<byte> _word = new();
    private Place _place;
    private bool _isTooLong;

    private enum Place
    {
        Start,
        Text,
        Markup,
        Tag,
        Json,
        String,
        Escape,
    }

    private SearchValues<byte> Separators => _place switch
    {
        Place.Text => AroundText,
        Place.Markup => AroundMarkup,
        Place.Tag => InTags,
        Place.Json => AroundNumbers,
        _ => InStrings,
    };

    public void Add(ReadOnlySpan<byte> piece)
    {
        if (_place == Place.Start && (piece = piece.TrimStart(" \t\r\n\uFEFF"u8)) is [var first, ..])
            _place = first is (byte)'{' or (byte)'[' ? Place.Json : first == '<' ? Place.Markup : Place.Text;
        while (!piece.IsEmpty) piece = piece[Step(piece)..];
    }

    /// <summary>Ends the word that has begun, as the end of the body does.</summary>
    public void EndWord()
    {
        if (_word.WrittenCount > 0 && !_isTooLong) found(Decoded(_word.WrittenSpan));
        _word.ResetWrittenCount();
        _isTooLong = false;
    }

    // Returns how many bytes it has taken.
    private int Step(ReadOnlySpan<byte> rest)
    {
        if (_place == Place.Escape)
        {
            Append([(byte)'\\', rest[0]]);
            _place = Place.String;
            return 1;
        }

        var end = rest.IndexOfAny(Separators);
        Append(end < 0 ? rest : rest[..end]);
        if (end < 0) return rest.Length;
        if (rest[end] != '\\') EndWord();
        _place = (_place, (char)rest[end]) switch
        {
            (Place.Json, '"') => Place.String,
            (Place.String, '"') => Place.Json,
            (Place.String, _) => Place.Escape,
            (Place.Markup, '<') => Place.Tag,
            (Place.Tag, '>') => Place.Markup,
            _ => _place,
        };
        return end + 1;
    }

    private void Append(ReadOnlySpan<byte> part)
    {
        _isTooLong |= _word.WrittenCount + part.Length > Bounds.LocalIdSizeMax;
        if (!_isTooLong) _word.Write(part);
    }

    private string Decoded(ReadOnlySpan<byte> word) => _place switch
    {
        Place.String => Unescaped(word),
        Place.Markup or Place.Tag => WebUtility.HtmlDecode(TextOf(word)),
        Place.Text => WebUtility.UrlDecode(TextOf(word)),
        _ => TextOf(word),
    };

    private static string TextOf(ReadOnlySpan<byte> word) => Encoding.UTF8.GetString(word);

    private static string Unescaped(ReadOnlySpan<byte> word)
    {
        if (!word.Contains((byte)'\\')) return TextOf(word);
        try
        {
            var reader = new Utf8JsonReader([(byte)'"', .. word, (byte)'"']);
            reader.Read();
            return reader.GetString()!;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return TextOf(word);
        }
    }
}
