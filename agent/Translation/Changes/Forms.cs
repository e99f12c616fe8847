using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Changes;

/// <summary>The parameters of a query or a form, each written as <c>name=value</c> and joined by <c>&amp;</c>.</summary>
internal static class Forms
{
    public const string Encoded = "application/x-www-form-urlencoded";

    public const string Multipart = "multipart/form-data";

    /// <summary>The name under which a form has a field. A form repeats the name for each element of a list.</summary>
    public static string NameOf(FieldPath field) => string.Join('.', field.Segments.Where(static segment => segment != FieldPath.Each));

    /// <summary>A parameter's decoded name, without the brackets by which some forms mark a list.</summary>
    public static string NameOf(string parameter) =>
        KeyOf(parameter) is var name && name.EndsWith(FieldPath.Each, StringComparison.Ordinal) ? name[..^2] : name;

    /// <summary>A parameter's decoded name, with all its brackets.</summary>
    public static string KeyOf(string parameter) => Decode(parameter.Split('=')[0]);

    /// <summary>The members and lists that a key names: <c>team[users][0][id]</c> is <c>team.users[].id</c>.</summary>
    public static List<string> PlaceOf(string key) =>
        [.. key.Split('[').Select(static one => one.TrimEnd(']') is var step && !step.All(char.IsAsciiDigit) ? step : FieldPath.Each)];

    /// <summary>A parameter's decoded value; empty for none.</summary>
    public static string ValueOf(string parameter) => parameter.Split('=', 2) is [_, var value] ? Decode(value) : "";

    /// <summary>Whether a parameter has one of the names.</summary>
    public static bool Has(string parameters, IEnumerable<string> names) => parameters.Split('&').Any(one => names.Contains(NameOf(one)));

    /// <summary>The parameters with another value in those of the names. All others stay as they were written.</summary>
    public static string With(string parameters, IEnumerable<string> names, string value) => string.Join(
        '&', parameters.Split('&').Select(one => names.Contains(NameOf(one)) ? $"{one.Split('=')[0]}={Uri.EscapeDataString(value)}" : one));

    private static string Decode(string text) => Uri.UnescapeDataString(text.Replace('+', ' '));
}
