using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Documents;

/// <summary>A body that is a form. Its values have no types, so they count only where no read shows them.</summary>
/// <param name="Values">Its text values by their names. Of a name that is repeated, the last counts.</param>
/// <param name="HasFile">Whether it has a file, or is too large to be looked at.</param>
internal sealed record FormBody(JsonObject Values, bool HasFile)
{
    /// <returns>Null for any other body.</returns>
    public static FormBody? Of(DecodedOperation request)
    {
        if (request.MediaType() is not ((Forms.Encoded or Forms.Multipart) and var type)) return null;

        var (text, values, hasFile) = (Encoding.UTF8.GetString(request.Body.Span), new JsonObject(), !request.BodyHash.IsEmpty);
        foreach (var parameter in type == Forms.Encoded ? text.Split('&', StringSplitOptions.RemoveEmptyEntries) : [])
            values[Forms.NameOf(parameter)] = Forms.ValueOf(parameter);

        var boundary = request.Header("Content-Type").Split("boundary=")[^1].Split(';')[0].Trim('"');
        foreach (var part in type == Forms.Multipart ? $"\r\n{text}".Split($"\r\n--{boundary}") : [])
        {
            if (part.Split("\r\n\r\n", 2) is not [var head, var value]) continue;

            if (head.Contains("filename", StringComparison.OrdinalIgnoreCase)) hasFile = true;
            else if (head.Split("name=") is [_, var name, ..]) values[name.Split(';', '\r')[0].Trim('"')] = value;
        }

        return new(values, hasFile);
    }

    /// <summary>Members as an encoded form, which repeats a list's name for each element.</summary>
    public static byte[] Encode(JsonObject members)
    {
        var parameters = new List<string>();
        foreach (var (name, value) in members)
        {
            foreach (var one in value is JsonArray list ? [.. list] : new List<JsonNode?> { value })
                parameters.Add($"{Uri.EscapeDataString(name)}={Uri.EscapeDataString(JsonTree.TextOf(one))}");
        }

        return Encoding.ASCII.GetBytes(string.Join('&', parameters));
    }
}
