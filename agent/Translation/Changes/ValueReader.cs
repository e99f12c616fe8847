using System.Text;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Changes;

/// <summary>A text or a whole number in a request, with the name that says what it is.</summary>
/// <param name="Field">Its place, as a profile names it: <c>members[].user_id</c>.</param>
/// <param name="Name">Its member's name. A bare <c>id</c> has that of its object before it.</param>
/// <param name="IsInList">Whether that member has a list.</param>
/// <param name="Value">The value as text.</param>
public readonly record struct NamedValue(string Field, string Name, bool IsInList, string Value);

/// <summary>Finds the values of one streamed body that may be ids of other resources: in JSON, a JSON Patch or a form.</summary>
public sealed class ValueReader
{
    /// <summary>The longest value that may be an id, and the longest that may be a URL with one.</summary>
    private const int IdSizeMax = Bounds.LocalIdSizeMax / 8, UrlSizeMax = Bounds.LocalIdSizeMax / 2;

    /// <summary>Most values of one operation of a JSON Patch that wait for its path.</summary>
    private const int UnplacedMax = 16_384;

    private readonly Func<NamedValue, bool> _isWanted;
    private readonly FormReader? _form;
    private readonly JsonTokenizer _tokens = new();

    // The member or FieldPath.Each at each open level.
    private readonly List<string> _place = [];

    // Null unless the body is a JSON Patch. An operation's value belongs to its path, which may come after it.
    private readonly List<(List<string> Below, string Value)>? _unplaced;
    private string[]? _patched;
    private bool _isOver;

    /// <summary>Creates a reader.</summary>
    /// <param name="mediaType">The body's type, in lower case without parameters.</param>
    /// <param name="isWanted">Judges each value. After the first that it accepts, the rest is not read.</param>
    public ValueReader(string mediaType, Func<NamedValue, bool> isWanted)
    {
        (_isWanted, _unplaced) = (isWanted, RequestBodies.IsJsonPatch(mediaType) ? [] : null);
        if (!RequestBodies.IsJson(mediaType)) _form = FormReader.For(mediaType, TakeParameter);
    }

    /// <summary>The values of a query.</summary>
    public static IEnumerable<NamedValue> InQuery(string query) => query.Split('&', StringSplitOptions.RemoveEmptyEntries)
        .SelectMany(static parameter => InParameter(Forms.KeyOf(parameter), Forms.ValueOf(parameter)));

    /// <summary>Takes the next piece of the body.</summary>
    public void Feed(ReadOnlySpan<byte> input)
    {
        if (_form is null) FeedJson(input);
        else if (!_isOver) _form.Feed(input);
    }

    /// <summary>Ends the body.</summary>
    public void Complete() => _form?.Complete();

    private static IEnumerable<NamedValue> InParameter(string key, string values) =>
        values.Split(',').Select(value => At(Forms.PlaceOf(key), value)).OfType<NamedValue>();

    private static NamedValue? At(List<string> place, string value)
    {
        var at = place.FindLastIndex(static step => step != FieldPath.Each);
        var sizeMax = value.StartsWith("http", StringComparison.Ordinal) ? UrlSizeMax : IdSizeMax;
        if (at < 0 || value.Length == 0 || value.Length > sizeMax) return null;

        var (name, owner) = (place[at], at == 0 ? -1 : place.FindLastIndex(at - 1, static step => step != FieldPath.Each));
        if (owner >= 0 && IdNames.IsBare(name)) name = $"{place[owner]}_{name}";
        var field = string.Join('.', place).Replace($".{FieldPath.Each}", FieldPath.Each, StringComparison.Ordinal);
        return new(field, name, at < place.Count - 1, value);
    }

    private void FeedJson(ReadOnlySpan<byte> input)
    {
        for (var at = 0; !_isOver && _tokens.Next(input, ref at) is { Kind: not JsonTokenKind.None } token;)
        {
            switch (token.Kind)
            {
                case JsonTokenKind.StartObject or JsonTokenKind.StartArray:
                    _place.Add(token.Kind == JsonTokenKind.StartArray ? FieldPath.Each : "");
                    break;
                case JsonTokenKind.EndObject or JsonTokenKind.EndArray:
                    _place.RemoveAt(_place.Count - 1);
                    if (_place.Count > 1) break;
                    _patched = null;
                    _unplaced?.Clear();
                    break;
                case JsonTokenKind.Name or JsonTokenKind.LongName:
                    _place[^1] = token.Kind == JsonTokenKind.Name ? TextOf(token.Bytes) : "";
                    break;
                case JsonTokenKind.String when token.Bytes.Length <= IdSizeMax + 2 || _place is [_, "path"]:
                    Take(TextOf(token.Bytes));
                    break;
                case JsonTokenKind.Number when JsonText.IsPlainInteger(token.Bytes):
                    Take(Encoding.ASCII.GetString(token.Bytes));
                    break;
                case JsonTokenKind.Malformed:
                    _isOver = true;
                    break;
            }
        }
    }

    private static string TextOf(ReadOnlySpan<byte> quoted) =>
        !quoted.Contains((byte)'\\') ? Encoding.UTF8.GetString(quoted[1..^1])
        : JsonText.TryUnescape(quoted[1..^1], new byte[quoted.Length], out var text) ? Encoding.UTF8.GetString(text)
        : "";

    private void TakeParameter(string key, string values) => _isOver = _isOver || InParameter(key, values).Any(_isWanted);

    private void Take(string value)
    {
        if (_unplaced is null)
        {
            Offer(_place, value);
        }
        else if (_place is [_, "path"])
        {
            _patched = [.. value.Split('/').Skip(1).Select(static one => one == "-" || one.All(char.IsAsciiDigit) ? FieldPath.Each : one)];
            foreach (var (below, early) in _unplaced) Offer([.. _patched, .. below], early);
        }
        else if (_place is [_, "value", ..])
        {
            if (_patched is not null) Offer([.. _patched, .. _place[2..]], value);
            else if (_unplaced.Count < UnplacedMax) _unplaced.Add((_place[2..], value));
        }
    }

    private void Offer(List<string> place, string value) => _isOver = _isOver || (At(place, value) is { } named && _isWanted(named));
}
