using System.Collections.Frozen;
using System.Text;
using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>
/// Tells what a refusal is about, for places that get no text of a service. The response only chooses among the request's field names
/// and a fixed list of words, so it cannot bring a value there.
/// </summary>
internal static class RefusalSigns
{
    private const int ReadSizeMax = 16 * 1024;
    private const int ReasonsMax = 2;
    private const int ReasonLengthMax = 48;

    /// <summary>A text that names more fields only repeats the request.</summary>
    private const int FieldsMax = 5;

    private static readonly string[] ReasonMembers = ["reason", "code", "type", "error", "errcode", "error_code", "errorCode"];

    private static readonly FrozenSet<string> Words = (
        "acceptable access allowed already argument auth authentication authorized bad body conflict constraint content credentials "
        + "denied disabled duplicate empty entity error exceeded exception exhausted exist exists expired failed field forbidden format "
        + "found gone immutable in input insufficient internal invalid key large limit locked long malformed many media method mismatch "
        + "missing no not of only out over param parameter parse payload permission precondition quota range rate read request requests "
        + "required resource schema server service short space such supported taken timeout token too type unauthenticated unauthorized "
        + "unavailable unique unknown unprocessable unsupported use validation value version violation")
        .Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>The words that follow a status, such as <c> (Invalid, about spec.replicas)</c>; empty when nothing is known.</summary>
    public static string Of(ReadOnlySpan<byte> refusal, ReadOnlySpan<byte> request)
    {
        refusal = refusal[..Math.Min(refusal.Length, ReadSizeMax)];
        var (sent, members) = (MembersIn(request), MembersIn(refusal));

        // A value of the request may happen to be a known word, or a name.
        var values = sent.Select(static member => member.Text).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var names = sent.Select(static member => member.Name).Where(name => !values.Contains(name)).ToHashSet(StringComparer.Ordinal);
        var reasons = members.Where(one => ReasonMembers.Contains(one.Name) && IsReason(one.Text) && !values.Contains(one.Text))
            .Select(static one => one.Text).Distinct().Take(ReasonsMax).ToList();

        // Some services list their complaints below each field's name.
        var texts = members.Count == 0
            ? [Encoding.UTF8.GetString(refusal)]
            : members.Select(static one => one.IsListed ? $"{one.Name} {one.Text}" : one.Text);
        var fields = texts.SelectMany(PathsIn).Where(path => names.Contains(path) || path.Split('.').All(names.Contains))
            .Distinct().ToList();
        if (fields.Count is > 0 and <= FieldsMax) reasons.Add($"about {string.Join(", ", fields)}");
        return reasons.Count == 0 ? "" : $" ({string.Join(", ", reasons)})";
    }

    // Such as AlreadyExists or QUOTA_EXCEEDED.
    private static bool IsReason(string text) => text.Length is > 0 and <= ReasonLengthMax
        && string.Concat(text.Select((c, at) => at > 0 && char.IsUpper(c) && char.IsLower(text[at - 1]) ? $"_{c}" : $"{c}"))
            .Split('_', '-').All(Words.Contains);

    // The words of a text, where dots join names. Positions in lists are left out.
    private static IEnumerable<string> PathsIn(string text)
    {
        var (plain, isPosition) = (new StringBuilder(), false);
        foreach (var c in text)
        {
            var isSkipped = c == '[' || (isPosition && (char.IsAsciiDigit(c) || c == ']'));
            if (!isSkipped) plain.Append(char.IsLetterOrDigit(c) || c is '_' or '-' or '.' ? c : ' ');
            isPosition = isSkipped && c != ']';
        }

        return plain.ToString().Split(' ').Select(static word => word.Trim('.')).Where(static word => word.Length > 0);
    }

    // Each member's name, and each string with the name that it stands below. A body that is cut off counts as far as it goes.
    private static List<(string Name, string Text, bool IsListed)> MembersIn(ReadOnlySpan<byte> body)
    {
        var (members, name, isListed) = (new List<(string, string, bool)>(), "", false);
        var reader = new Utf8JsonReader(body, isFinalBlock: false, default);
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType == JsonTokenType.PropertyName) members.Add((name = reader.GetString()!, "", false));
                if (reader.TokenType == JsonTokenType.String) members.Add((name, reader.GetString()!, isListed));
                isListed = reader.TokenType == JsonTokenType.StartArray;
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The body is not JSON, but a page or plain text.
        }

        return members;
    }
}
