using System.Text.Json.Nodes;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Status;

/// <summary>Makes the API's record of what a restore would do.</summary>
internal static class RestorePreviews
{
    /// <summary>Most characters of a value that are shown.</summary>
    private const int PreviewValueLengthMax = 200;

    public static RestorePreviewInfo Of(string id, string service, string path, RestorePreview preview)
    {
        var (removes, sets) = (new List<string>(), new List<string>());
        if (preview is { Present.Json: var before, Values: { } values })
        {
            var after = DocumentEditor.With(before, values);
            foreach (var value in values.Where(static value => value.Overrides).OrderBy(static value => value.Path, StringComparer.Ordinal))
            {
                var (name, old, now) =
                    (FieldPointer.Display(value.Path), DocumentEditor.At(before, value.Path), DocumentEditor.At(after, value.Path));
                if (JsonNode.DeepEquals(old, now)) continue;

                removes.AddRange(Removed(old, now).Select(gone => $"{name}: {Shown(gone)}"));
                if (now is not null) sets.Add(old is null ? $"{name} to {Shown(now)}" : $"{name} from {Shown(old)} to {Shown(now)}");
            }
        }

        return new() { Id = id, Service = service, Path = path, Removes = [.. removes], Sets = [.. sets], Note = preview.Note };
    }

    // A list without keys is one value, and loses the elements that its new value lacks.
    private static IEnumerable<JsonNode?> Removed(JsonNode? old, JsonNode? now) => (old, now) switch
    {
        (JsonArray list, JsonArray left) => list.Where(element => !left.Any(one => JsonNode.DeepEquals(one, element))),
        (not null, null) or (JsonObject or JsonArray, JsonValue) => [old],
        _ => [],
    };

    private static string Shown(JsonNode? value) =>
        ConflictInfos.ForPeople(value?.ToJsonString() ?? "null", isPart: false) is var text && text.Length <= PreviewValueLengthMax
            ? text
            : text[..(PreviewValueLengthMax - (char.IsLowSurrogate(text[PreviewValueLengthMax]) ? 1 : 0))] + "…";
}
