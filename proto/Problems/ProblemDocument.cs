using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Cheops.Proto.Problems;

/// <summary>Writes the JSON of a problem. An application's own error format wraps the same members.</summary>
public static class ProblemDocument
{
    // The document is JSON, never HTML: quotes and ampersands of a scope stay readable.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>A JSON object with the members that <paramref name="writeMembers"/> writes.</summary>
    public static ReadOnlyMemory<byte> Write(Action<Utf8JsonWriter> writeMembers)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            json.WriteStartObject();
            writeMembers(json);
            json.WriteEndObject();
        }

        return buffer.WrittenMemory;
    }

    /// <summary>
    /// Writes a problem's members into an open object. <paramref name="withStatus"/> is false for a format with a <c>status</c> of its own.
    /// </summary>
    public static void WriteMembers(Utf8JsonWriter json, Problem problem, bool withStatus = true)
    {
        json.WriteString("type", "urn:cheops:problem:" + problem.Kind);
        json.WriteString("title", problem.Title);
        if (withStatus) json.WriteNumber("status", problem.Status);
        json.WriteString("detail", Quotes.Shown(problem.Detail));
        if (problem.Site.Length > 0) json.WriteString("site", problem.Site);
        if (problem.Service.Length > 0) json.WriteString("service", problem.Service);
        json.WriteString("stage", Problem.NameOf(problem.Stage));
        json.WriteBoolean("retrySafe", problem.RetrySafe);
        foreach (var (name, value) in problem.Members)
        {
            json.WritePropertyName(name);
            WriteValue(json, value);
        }
    }

    /// <summary>The problem in one sentence, for clients that print nothing else.</summary>
    public static string MessageOf(Problem problem) =>
        problem.Detail.Length > 0 ? $"{problem.Title}: {Quotes.Shown(problem.Detail)}" : problem.Title;

    private static void WriteValue(Utf8JsonWriter json, object value)
    {
        switch (value)
        {
            case int number: json.WriteNumberValue(number); break;
            case bool flag: json.WriteBooleanValue(flag); break;
            case IEnumerable<string> list:
                json.WriteStartArray();
                foreach (var item in list) json.WriteStringValue(item);
                json.WriteEndArray();
                break;
            default: json.WriteStringValue(value.ToString()); break;
        }
    }
}
