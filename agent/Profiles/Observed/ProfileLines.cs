using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>Writes observed profile lines for a person, and adds them to a profile's file.</summary>
internal static class ProfileLines
{
    // The profile, its services, a service, its resources and a resource have a line for each member.
    private const int LevelsWithLines = 5;

    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>A profile as text, with a line feed at its end.</summary>
    public static string Format(string profile) => Write(JsonTree.Parse(Encoding.UTF8.GetBytes(profile)), 0) + "\n";

    /// <summary>A profile's file with the lines added. They replace members of the same name, and add to objects.</summary>
    /// <returns>Null for a file that is no plain JSON. Writing it anew would lose its comments.</returns>
    public static string? AddTo(ReadOnlyMemory<byte> file, string lines)
    {
        if (JsonTree.TryParse(WrittenText.ToUtf8(file).Span) is not JsonObject profile) return null;
        var added = JsonTree.Parse(Encoding.UTF8.GetBytes(lines))!.AsObject();
        added.Remove("profile");
        Merge(profile, added);
        return Write(profile, 0) + "\n";
    }

    private static void Merge(JsonObject members, JsonObject added)
    {
        foreach (var (name, value) in added)
        {
            if (members[name] is JsonObject inner && value is JsonObject more) Merge(inner, more);
            else members[name] = value?.DeepClone();
        }
    }

    private static string Write(JsonNode? node, int level)
    {
        if (node is JsonArray list) return $"[{string.Join(", ", list.Select(element => Write(element, LevelsWithLines)))}]";
        if (node is not JsonObject { Count: > 0 } members) return node?.ToJsonString(Plain) ?? "null";
        var written = members.Select(member => $"{Write(member.Key, 0)}: {Write(member.Value, level + 1)}");
        if (level >= LevelsWithLines) return $"{{ {string.Join(", ", written)} }}";
        var indent = new string(' ', 2 * level);
        return $"{{\n{indent}  {string.Join($",\n{indent}  ", written)}\n{indent}}}";
    }
}
