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

/// <summary>Finds the values of one streamed JSON body, or JSON Patch, that may be ids of other resources.</summary>
/// <param name="isPatch">Whether the body is a JSON Patch, whose values belong to the places that its paths name.</param>
/// <param name="isWanted">Judges each value. After the first that it accepts, the rest is not read.</param>
public sealed class ValueReader(bool isPatch, Func<NamedValue, bool> isWanted)
{
    /// <summary>The longest value that may be an id.</summary>
    private const int IdSizeMax = Bounds.LocalIdSizeMax / 8;

    private readonly JsonTokenizer _tokens = new();

    // The member or FieldPath.Each at each open level.
    private readonly List<string> _place = [];
    private string[] _patched = [];
    private bool _isOver;

    /// <summary>The values of a query or a form.</summary>
    public static IEnumerable<NamedValue> InParameters(string parameters) =>
        from parameter in parameters.Split('&', StringSplitOptions.RemoveEmptyEntries)
        let name = Forms.NameOf(parameter)
        from value in Forms.ValueOf(parameter).Split(',')
        where value.Length is > 0 and <= IdSizeMax
        select new NamedValue(name, name.TrimEnd(']').Split('[')[^1], IsInList: false, value);

    /// <summary>Takes the next piece of the body.</summary>
    public void Feed(ReadOnlySpan<byte> input)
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
                    break;
                case JsonTokenKind.Name or JsonTokenKind.LongName:
                    _place[^1] = token.Kind == JsonTokenKind.Name ? TextOf(token.Bytes) : "";
                    break;
                case JsonTokenKind.String when token.Bytes.Length <= IdSizeMax:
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

    private void Take(string value)
    {
        if (isPatch && _place is [_, "path"])
            _patched = [.. value.Split('/').Skip(1).Select(static one => one == "-" || one.All(char.IsAsciiDigit) ? FieldPath.Each : one)];
        var place = !isPatch ? _place : _place is [_, "value", ..] ? [.. _patched, .. _place[2..]] : [];
        var at = place.FindLastIndex(static step => step != FieldPath.Each);
        if (at < 0 || value.Length == 0) return;

        var (name, owner) = (place[at], at == 0 ? -1 : place.FindLastIndex(at - 1, static step => step != FieldPath.Each));
        if (owner >= 0 && IdNames.IsBare(name)) name = $"{place[owner]}_{name}";
        var field = string.Join('.', place).Replace($".{FieldPath.Each}", FieldPath.Each, StringComparison.Ordinal);
        _isOver = isWanted(new(field, name, at < place.Count - 1, value));
    }
}
