using System.Text.Json.Nodes;
using Google.Protobuf;
using OpenTelemetry.Proto.Collector.Trace.V1;
using OpenTelemetry.Proto.Common.V1;

namespace Cheops.Tests.Otlp;

/// <summary>Decodes exports by OpenTelemetry's schema. A field that the schema lacks, or has with another type, is an error.</summary>
public static class Exports
{
    private static readonly string[] Ids = ["traceId", "spanId", "parentSpanId"];

    public static ExportTraceServiceRequest FromProtobuf(byte[] body)
    {
        var request = ExportTraceServiceRequest.Parser.WithDiscardUnknownFields(true).ParseFrom(body);
        return request.CalculateSize() == body.Length ? request : throw new InvalidDataException("the export has unknown fields");
    }

    /// <summary>OTLP's JSON is protobuf's, but for its hexadecimal ids.</summary>
    public static ExportTraceServiceRequest FromJson(byte[] body)
    {
        var document = JsonNode.Parse(body)!;
        var spans = document["resourceSpans"]!.AsArray().SelectMany(one => one!["scopeSpans"]!.AsArray())
            .SelectMany(one => one!["spans"]!.AsArray());
        foreach (var span in spans)
        {
            foreach (var id in Ids.Where(id => span![id] is not null))
                span![id] = Convert.ToBase64String(Convert.FromHexString(span[id]!.GetValue<string>()));
        }

        return ExportTraceServiceRequest.Parser.ParseJson(document.ToJsonString());
    }

    /// <summary>Attributes by name, each a string or a long.</summary>
    public static Dictionary<string, object> ByName(this IEnumerable<KeyValue> attributes) =>
        attributes.ToDictionary(one => one.Key, one => one.Value.HasIntValue ? one.Value.IntValue : (object)one.Value.StringValue);

    public static string Hex(this ByteString id) => Convert.ToHexStringLower(id.Span);
}
