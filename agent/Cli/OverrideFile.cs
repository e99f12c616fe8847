using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary>Reads the file of <c>cheops fleets override</c>, with a byte order mark, comments and trailing commas or without.</summary>
internal static class OverrideFile
{
    private static readonly string[] Members = ["resource", "site", "labels", "field", "value", "replaces"];

    private static readonly JsonDocumentOptions Options =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, AllowDuplicateProperties = false };

    /// <returns>What is wrong with the file, for a person; null for nothing.</returns>
    public static async Task<string?> ReadAsync(string file, CliContext context, List<OverrideInfo> overrides, bool removes)
    {
        try
        {
            using var opened = file == "-" ? null : new StreamReader(file, new UTF8Encoding(false, throwOnInvalidBytes: true));
            var text = new char[Bounds.ApiBodySizeMax + 1];
            var length = await (opened ?? context.In()).ReadBlockAsync(text);
            if (length > Bounds.ApiBodySizeMax) return $"{file} has more than {Bounds.ApiBodySizeMax} bytes. Split it";
            return Parse(new string(text, 0, length).TrimStart('\uFEFF'), overrides, removes) is { } mistake ? $"{file}: {mistake}" : null;
        }
        catch (DecoderFallbackException)
        {
            return $"{file} is neither UTF-8 nor UTF-16 with a byte order mark. Save it as UTF-8";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return $"{file} cannot be read: {e.Message}";
        }
    }

    private static string? Parse(string text, List<OverrideInfo> overrides, bool removes)
    {
        try
        {
            var parsed = JsonNode.Parse(text, documentOptions: Options);
            if (parsed is not (JsonArray { Count: > 0 } or JsonObject))
                return "expected a list of overrides. See 'cheops fleets override --help'";
            foreach (var element in parsed as JsonArray ?? [parsed])
            {
                if (WhyMalformed(element, removes) is { } mistake) return $"override {overrides.Count + 1}: {mistake}";
                var members = element!.AsObject();
                overrides.Add(new()
                {
                    Resource = (string)members["resource"]!,
                    Site = (string?)members["site"],
                    Labels = (string?)members["labels"],
                    Field = (string)members["field"]!,
                    Value = removes ? null : JsonOf(members, "value"),
                    Replaces = JsonOf(members, "replaces"),
                });
            }

            return null;
        }
        catch (JsonException e)
        {
            return e.LineNumber is { } line
                ? $"line {line + 1}, column {e.BytePositionInLine + 1}: this is not JSON"
                : "an object has a member twice";
        }
        catch (InvalidOperationException)
        {
            return "a string has half of a surrogate pair";
        }
    }

    // A misspelt "site" must not make an override one for all sites.
    private static string? WhyMalformed(JsonNode? element, bool removes) =>
        element is not JsonObject members ? "expected an object"
        : members.Select(static one => one.Key).Except(Members).FirstOrDefault() is { } unknown
            ? $"'{Printable.Line(unknown)}' is unknown. The members are {string.Join(", ", Members)}"
        : ((string[])["resource", "field", .. removes ? (string[])[] : ["value"]])
            .FirstOrDefault(name => !members.ContainsKey(name)) is { } lacking
            ? $"it lacks \"{lacking}\""
        : Members[..4].FirstOrDefault(
            name => members.ContainsKey(name) && members[name]?.GetValueKind() != JsonValueKind.String) is { } other
            ? $"\"{other}\" must be a string{(other == "labels" ? ", such as \"region=north,size=big\"" : "")}"
        : null;

    private static string? JsonOf(JsonObject members, string name) =>
        members.ContainsKey(name) ? members[name]?.ToJsonString() ?? "null" : null;
}
