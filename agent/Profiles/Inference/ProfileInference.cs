using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Proto;

namespace Cheops.Agent.Profiles.Inference;

/// <summary>
/// Writes a profile from an OpenAPI document: what can be told from it (paths, ids, who chooses them, fields that only the
/// service sets, actions below items) and nothing that cannot (dependencies, natural keys, visibility).
/// </summary>
public static class ProfileInference
{
    private static readonly JsonWriterOptions Options = new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Infers a profile of one service.</summary>
    /// <param name="applications">They give the conventions, which the profile need not state.</param>
    /// <param name="openApi">
    /// The document, OpenAPI 3 or Swagger 2 in JSON or YAML, in any encoding that <see cref="WrittenText"/> knows.
    /// </param>
    /// <param name="name">The profile's name.</param>
    /// <param name="service">The service's name, as in the settings.</param>
    /// <param name="leftOut">The document's paths of which the profile says nothing.</param>
    /// <returns>The profile's JSON, which <see cref="ProfileReader"/> takes, with a line feed at its end.</returns>
    /// <exception cref="FormatException">
    /// The document is too large, neither JSON nor YAML, no OpenAPI, or describes no collection.
    /// </exception>
    public static string Infer(
        ApplicationCatalog applications, ReadOnlyMemory<byte> openApi, string name, string service, out ImmutableArray<string> leftOut)
    {
        (var json, leftOut) = OpenApiText.Read(openApi, document =>
        {
            var paths = new OpenApiPaths(document);
            string[] usual = [.. applications.RulesFor(name).Fields.Ids.Select(static field => field.Segments[0])];
            var kinds = paths.Kinds.ConvertAll(kind => new InferredKind(document, paths, kind, usual));
            kinds.RemoveAll(static kind => kind.Placed.Count == 0);
            if (kinds.Count == 0)
                throw new FormatException("the document describes no collection: no path /things beside a path /things/{id}");
            var placed = kinds.SelectMany(static kind => kind.Placed).ToHashSet();
            var others = document.Paths.Where(path => !placed.Contains(path.Shape)).Select(static path => path.Text);
            return (Write(name, service, kinds), others.ToImmutableArray());
        });

        return ProfileReader.TryRead(Encoding.UTF8.GetBytes(json), applications, out _, out var mistakes)
            ? json
            : throw new FormatException($"the document's paths give no valid profile: {string.Join("; ", mistakes.Take(3))}");
    }

    private static string Write(string name, string service, List<InferredKind> kinds)
    {
        var names = new List<string>();
        foreach (var kind in kinds) names.Add(NameOf(kind.Words, names));
        var buffer = new ArrayBufferWriter<byte>(4096);
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            json.WriteStartObject();
            json.WriteString("profile", name);
            json.WriteStartObject("services");
            json.WriteStartObject(service);
            json.WriteStartObject("resources");

            // Of a collection and an action with one path, the reader takes the collection only if that comes first.
            var first = kinds.FindAll(kind => kinds.Exists(kind.IsAtActionOf));
            first.Reverse();
            foreach (var kind in first.Union(kinds))
            {
                json.WriteStartObject(names[kinds.IndexOf(kind)]);
                kind.Write(json);
                json.WriteEndObject();
            }

            json.WriteEndObject();
            json.WriteEndObject();
            json.WriteEndObject();
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan) + "\n";
    }

    // The last word of the collection, with as many of those before it as make it differ.
    private static string NameOf(string[] words, List<string> taken)
    {
        var name = Clean(words[^1]);
        for (var more = 2; taken.Contains(name) && more <= words.Length; more++) name = $"{Clean(words[^more])}-{name}";
        var plain = name;
        for (var number = 2; taken.Contains(name); number++) name = $"{plain}-{number}";
        return name;
    }

    private static string Clean(string word) =>
        string.Concat(word.Select(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' ? c : '-'));
}
