using System.Globalization;
using System.Text.Json;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>Reads the JSON of an agent's responses.</summary>
internal static class ApiJson
{
    public static string Format(string body, Func<JsonElement, string> table)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return table(document.RootElement);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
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

    public static bool Has(JsonElement of, string name) => of.TryGetProperty(name, out _);

    public static string Number(JsonElement of, string name) => of.GetProperty(name).GetInt64().ToString(CultureInfo.InvariantCulture);
}
