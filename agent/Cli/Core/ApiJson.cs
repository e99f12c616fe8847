using System.Globalization;
using System.Text.Json;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>Reads the JSON of an agent's responses.</summary>
internal static class ApiJson
{
    /// <summary>Parses a response, and makes something of it.</summary>
    /// <exception cref="ApiUnreachableException">It is no JSON, or lacks what <paramref name="table"/> reads.</exception>
    public static T Format<T>(string body, Func<JsonElement, T> table)
        where T : class?
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return table(document.RootElement);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new ApiUnreachableException("what answers is no agent that replicates", e);
        }
    }

    public static string Text(JsonElement of, string name) =>
        of.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? Printable.Line(value.GetString()!) : "-";

    /// <summary>The texts of an array that is a member; none when there is no such member.</summary>
    public static string[] Texts(JsonElement of, string name) => [.. Items(of, name).Select(static one => one.GetString() ?? "")];

    /// <summary>The elements of an array that is a member; none when there is no such member.</summary>
    public static IEnumerable<JsonElement> Items(JsonElement of, string name) =>
        of.TryGetProperty(name, out var array) ? array.EnumerateArray() : [];

    /// <summary>The members of an object that is a member; none when there is no such member.</summary>
    public static IEnumerable<JsonProperty> Members(JsonElement of, string name) =>
        of.TryGetProperty(name, out var members) ? members.EnumerateObject() : [];

    /// <summary>A text as it is, for a command to copy. <see cref="Text"/> would change what it names.</summary>
    public static string Raw(JsonElement of, string name) => of.GetProperty(name).GetString() ?? "";

    public static bool Has(JsonElement of, string name) => of.TryGetProperty(name, out _);

    public static string Number(JsonElement of, string name) => of.GetProperty(name).GetInt64().ToString(CultureInfo.InvariantCulture);
}
